import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { createWriteStream, mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import type { Readable, Writable } from 'node:stream'
import { logDirectory } from './cache.js'

const running = new Set<Program>()
process.once('exit', () => {
  for (const program of running) program.kill()
})

/** A program that runs beside the checks until it is killed or has nothing more to do. */
export class Program {
  /** Its output. A program with the same name continues the file. */
  readonly logFile: string
  readonly #child: ChildProcessByStdio<Writable, Readable, Readable>
  readonly #ended: Promise<number>
  #hasEnded = false

  /** `onLine` gets the lines of standard output. */
  constructor(name: string, command: readonly string[], onLine: (line: string) => void = () => {}) {
    mkdirSync(logDirectory, { recursive: true })
    this.logFile = join(logDirectory, `${name}.log`)
    const log = createWriteStream(this.logFile, { flags: 'a' })
    // In its own process group, so that its child processes can be killed with it.
    const child = spawn('nice', ['-n', '5', ...command], { stdio: ['pipe', 'pipe', 'pipe'], detached: true })
    this.#child = child
    // Writing fails if the program has ended.
    child.stdin.on('error', () => {})
    child.stderr.pipe(log, { end: false })
    createInterface({ input: child.stdout }).on('line', line => {
      log.write(`${line}\n`)
      onLine(line)
    })
    running.add(this)
    this.#ended = new Promise(resolve => {
      child.once('close', code => {
        this.#hasEnded = true
        running.delete(this)
        log.end()
        resolve(code ?? -1)
      })
    })
  }

  get isRunning(): boolean {
    return !this.#hasEnded
  }

  /** Writes a line to standard input. */
  writeLine(line: string): void {
    this.#child.stdin.write(`${line}\n`)
  }

  /** Closes standard input. */
  endInput(): void {
    this.#child.stdin.end()
  }

  /** Kills the program and its child processes with SIGKILL. */
  kill(): void {
    if (this.#hasEnded || this.#child.pid === undefined) return
    try {
      process.kill(-this.#child.pid, 'SIGKILL')
    } catch {
      // It has just ended.
    }
  }

  /** Resolves with the exit status, -1 after a signal. Kills the program if it takes too long. */
  async ended(timeoutMs: number): Promise<number> {
    const late = setTimeout(() => this.kill(), timeoutMs)
    const code = await this.#ended
    clearTimeout(late)
    return code
  }

  /** Throws with the last lines of the log if the program does not run. */
  assertRunning(): void {
    if (this.isRunning) return
    const lines = readFileSync(this.logFile, 'utf8').trimEnd().split('\n')
    throw new Error(`the program has ended: see ${this.logFile}\n${lines.slice(-20).join('\n')}`)
  }
}
