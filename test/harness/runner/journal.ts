import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Times } from './running-step.js'

interface Passed extends Times {
  readonly summary: string
  /** The commit on which the command ran, with a hash of the changes to it. */
  readonly version: string
}

/** The commands of a run that have passed, so that an interrupted or failed run can continue. */
export class Journal {
  /** A continued run keeps its seed, which is part of its commands. */
  readonly seed: number
  readonly #file: string
  readonly #passed: Record<string, Passed>

  /** With `resumes`, the seed is that of the file, if there is one. */
  constructor(file: string, seed: number, resumes: boolean) {
    const earlier = existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : { seed, passed: {} }
    this.#file = file
    this.seed = resumes ? earlier.seed : seed
    this.#passed = earlier.passed
  }

  /** A new run forgets only its own commands, so that repeating one suite keeps the progress of a whole run. */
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
