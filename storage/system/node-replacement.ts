import * as fs from 'node:fs'
import { isMissing } from '../disk.js'
import { offLoop } from './node-calls.js'
import { writeOffLoop } from './node-descriptors.js'
import { runOffLoop } from './node-jobs.js'
import { createReplacement } from './node-modes.js'
import { movedError, type PathStep } from './path-steps.js'

/** Replaces a small file off the event loop, through a temporary file. */
export class Replacement implements PathStep {
  readonly path: string
  /** The temporary file. Its name differs from the name that `replaceFile` uses, because both may run at once. */
  readonly #temporary: string
  #stage: 'writing' | 'moved' | 'renaming' | 'renamed' = 'writing'

  constructor(path: string) {
    this.path = path
    this.#temporary = `${path}.async.tmp`
  }

  /** Writes, syncs and renames the temporary file, without a folder sync. Returns false if `isStale` cancels it. */
  async run(content: Uint8Array, isStale?: () => boolean): Promise<boolean> {
    const descriptor = await runOffLoop(createReplacement(this.#temporary, this.path))
    try {
      await writeOffLoop(descriptor, [content], 0)
      await offLoop('fsync', descriptor)
    } finally {
      await offLoop('close', descriptor)
    }
    if (this.#stage === 'moved') throw movedError(this.path)
    if (isStale?.() === true) {
      await offLoop('unlink', this.#temporary)
      return false
    }
    this.#stage = 'renaming'
    await offLoop('rename', this.#temporary, this.path).catch(error => {
      if (this.#stage !== 'renamed') throw error
    })
    return true
  }

  beforeChange(changed: string): void {
    if (this.#stage === 'writing' && changed !== this.path) this.#stage = 'moved'
    if (this.#stage !== 'renaming') return
    // A thread is about to rename the temporary file. Do that rename here first. Otherwise it could run after the
    // caller's change and overwrite newer content.
    try {
      fs.renameSync(this.#temporary, this.path)
      this.#stage = 'renamed'
    } catch (error) {
      if (!isMissing(error)) throw error
    }
  }
}
