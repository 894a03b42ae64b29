import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import type { Times } from './running-step.js'

interface Passed extends Times {
  readonly summary: string
  /** What `git describe` said when the command ran. */
  readonly version: string
}

/** The commands of a run that have passed, so that an interrupted or failed run can continue. */
export class Journal {
  /** A continued run keeps its seed, which is part of its commands. */
  readonly seed: number
  readonly #file: string
  readonly #passed: Record<string, Passed>

  /** With `resumes`, it continues the file if there is one. Otherwise `save` replaces the file. */
  constructor(file: string, seed: number, resumes: boolean) {
    const earlier = resumes && existsSync(file) ? JSON.parse(readFileSync(file, 'utf8')) : { seed, passed: {} }
    this.#file = file
    this.seed = earlier.seed
    this.#passed = earlier.passed
  }

  passed(command: string): Passed | undefined {
    return this.#passed[command]
  }

  add(command: string, result: Passed): void {
    this.#passed[command] = result
    this.save()
  }

  save(): void {
    mkdirSync(dirname(this.#file), { recursive: true })
    writeFileSync(`${this.#file}.new`, JSON.stringify({ seed: this.seed, passed: this.#passed }, null, 2))
    renameSync(`${this.#file}.new`, this.#file)
  }
}
