import { spawnSync } from 'node:child_process'
import { mkdtempSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'

/** This file runs as dist/test/support/slow/calls.js. */
const SOURCE = fileURLToPath(new URL('../../../../test/support/slow/calls.c', import.meta.url))

/**
 * Slow syncs and a mock name service for the processes that get `env` (calls.c). For them, every name is 127.0.0.1
 * unless `failLookups` says otherwise. Changes take effect at once. Needs Linux and a C compiler, but not root.
 */
export class SlowCalls {
  readonly env: Readonly<Record<string, string>>
  readonly #folder: string

  constructor() {
    if (process.platform !== 'linux') throw new Error('slow calls need Linux')
    this.#folder = mkdtempSync(join(tmpdir(), 'ottla-slow-calls-'))
    process.once('exit', this.close)
    const library = join(this.#folder, 'calls.so')
    const built = spawnSync('cc', ['-shared', '-fPIC', '-O1', '-o', library, SOURCE, '-ldl'], { encoding: 'utf8' })
    if (built.status !== 0) {
      this.close()
      throw new Error(`slow calls need a C compiler: ${built.error?.message ?? built.stderr}`)
    }
    this.env = { LD_PRELOAD: library, OTTLA_SLOW_CALLS: this.#folder }
  }

  /** Each sync takes so long instead of reaching the disk, and each write with O_DSYNC so much longer. null ends that. */
  delaySyncs(delayMs: number | null): void {
    this.#set('fsync', delayMs)
  }

  /** Each lookup of the name fails after this time. null ends that. */
  failLookups(name: string, afterMs: number | null): void {
    this.#set(name, afterMs)
  }

  /** How many syncs (`fsync`), syncs of an event loop (`main-thread`) or lookups of a name were delayed so far. */
  delayed(name: string): number {
    return statSync(join(this.#folder, `${name}.count`), { throwIfNoEntry: false })?.size ?? 0
  }

  readonly close = (): void => {
    process.off('exit', this.close)
    rmSync(this.#folder, { recursive: true, force: true })
  }

  #set(name: string, delayMs: number | null): void {
    const path = join(this.#folder, name)
    if (delayMs === null) {
      rmSync(path, { force: true })
      return
    }
    writeFileSync(`${path}.new`, String(delayMs))
    renameSync(`${path}.new`, path)
  }
}
