import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Times } from './running-step.js'

interface Passed extends Times {
  readonly summary: string
  /** The commit on which the command ran, plus a hash of the uncommitted changes. */
  readonly version: string
}

/** Records which commands have passed, so that an interrupted or failed run can be resumed. */
export class Journal {
  /** The random seed. A resumed run keeps the earlier seed, because the recorded commands contain it. */
  readonly seed: number
  readonly #file: string
  readonly #passed: Record<string, Passed>

  /** Loads the journal from `file`, if it exists. With `resumes`, the stored seed takes precedence over `seed`. */
  constructor(file: string, seed: number, resumes: boolean) {
    const earlier = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : { seed, passed: {} }
    this.#file = file
    this.seed = resumes ? earlier.seed : seed
    this.#passed = earlier.passed
  }

  /** Forgets the results of these commands only, so that repeating one suite keeps the progress of a full run. */
  forget(commands: readonly string[]): void {
    for (const command of commands) delete this.#passed[command]
    this.#save()
  }

  passed(command: string): Passed | undefined {
    return this.#passed[command]
  }

  add(command: string, result: Passed): void {
    this.#passed[command] = result
    this.#save()
  }

  #save(): void {
    mkdirSync(dirname(this.#file), { recursive: true })
    writeFileSync(`${this.#file}.new`, JSON.stringify({ seed: this.seed, passed: this.#passed }, null, 2))
    renameSync(`${this.#file}.new`, this.#file)
  }
}
