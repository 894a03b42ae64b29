/** Starts and stops nodes, and other programs that run in the background during the checks. */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, existsSync, openSync, readFileSync, statSync, writeFileSync, writeSync } from 'node:fs'
import { setPriority } from 'node:os'
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'
import { logPath } from './folders.js'
import { environmentOf } from './process.js'
import { responds } from './wire.js'

const START_MS_MAX = 240_000
const STOP_MS_MAX = 60_000
const LINES_SHOWN = 20

export interface ProgramOptions {
  /** The file to which the output is appended. By default, it is in the log folder and is named after the program. */
  readonly logFile?: string
  readonly cwd?: string
  /** Environment variables to add to those of this process. */
  readonly env?: Readonly<Record<string, string | undefined>>
  /** Is called for each line of the program's standard output. */
  readonly onLine?: ((line: string) => void) | undefined
  /** The program's nice value. The default is 5, so that the checks get the CPU first. 0 keeps our own priority. */
  readonly niceness?: number
  /** Opens an IPC channel. An Ottla node exits when the channel closes, so it ends even if this process is killed. */
  readonly hasChannel?: boolean
}

const running = new Set<Program>()
process.once('exit', () => {
  for (const program of running) program.kill()
})

const watchers = new Set<(output: string) => void>()

/**
 * Calls `onOutput` with the output of each program when that program ends. The returned function stops watching, and
 * calls `onOutput` for the programs that are still running.
 */
export function watchOutputs(onOutput: (output: string) => void): () => void {
  watchers.add(onOutput)
  return () => {
    watchers.delete(onOutput)
    for (const program of running) if (existsSync(program.logFile)) onOutput(program.output())
  }
}

/**
 * A process in a session of its own: Ctrl-C does not reach it, it gets its own share of the CPU, and its children are
 * killed with it. It is killed when this process exits.
 */
export class Program {
  readonly name: string
  readonly logFile: string
  readonly child: ChildProcess
  /** Resolves with the exit status, or -1 after a signal. */
  readonly exited: Promise<number>
  /** Where the output of this process begins in the log file. */
  readonly #logStart: number

  constructor(name: string, command: readonly string[], options: ProgramOptions = {}) {
    const { onLine, cwd, env, niceness = 5 } = options
    this.name = name
    this.logFile = options.logFile ?? logPath(name)
    const log = openSync(this.logFile, 'a')
    this.#logStart = statSync(this.logFile).size
    const child = spawn(command[0]!, command.slice(1), {
      cwd,
      env: environmentOf(command[0]!, env),
      stdio: ['pipe', onLine === undefined ? log : 'pipe', log, ...(options.hasChannel ? ['ipc' as const] : [])],
      detached: true,
    })
    this.child = child
    running.add(this)
    if (niceness > 0) ignoreError(() => setPriority(child.pid ?? -1, niceness))

    // Writing fails if the program has ended.
    child.stdin?.on('error', () => {})
    child.on('error', error => writeSync(log, `cannot run ${command[0]}: ${error.message}\n`))
    if (onLine !== undefined) {
      createInterface({ input: child.stdout! }).on('line', line => {
        writeSync(log, `${line}\n`)
        onLine(line)
      })
    }
    this.exited = new Promise(resolve => {
      child.once('close', code => {
        running.delete(this)
        closeSync(log)
        if (watchers.size > 0 && existsSync(this.logFile)) for (const onOutput of watchers) onOutput(this.output())
        resolve(code ?? -1)
      })
    })
  }

  get isRunning(): boolean {
    return running.has(this)
  }

  get pid(): number {
    this.assertRunning()
    return this.child.pid!
  }

  /** Returns everything that the program has printed. */
  output(): string {
    return readFileSync(this.logFile).subarray(this.#logStart).toString()
  }

  lastLines(): string {
    return this.output().trimEnd().split('\n').slice(-LINES_SHOWN).join('\n')
  }

  residentMib(): number {
    return Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${this.pid}/status`, 'utf8'))?.[1]) / 1024
  }

  /** Throws with the last lines of the log if the program does not run. */
  assertRunning(): void {
    if (this.isRunning) return
    const how = this.child.signalCode ?? `status ${this.child.exitCode}`
    throw new Error(`${this.name} has ended with ${how}: see ${this.logFile}\n${this.lastLines()}`)
  }

  /**
   * Polls until `isReady` returns true. Throws if the program ends first.
   * On a timeout, kills the program and throws.
   */
  async until(isReady: () => Promise<boolean> | boolean, timeoutMs = START_MS_MAX): Promise<this> {
    const startedAt = performance.now()
    while (!(await isReady())) {
      this.assertRunning()
      const waitedMs = performance.now() - startedAt
      if (waitedMs > timeoutMs) {
        await this.stop('SIGKILL')
        throw new Error(`${this.name} is not ready after ${timeoutMs} ms: see ${this.logFile}\n${this.lastLines()}`)
      }
      await pause(Math.min(100, 5 + waitedMs / 20))
    }
    return this
  }

  /** Resolves when a node answers ApiVersions at `address`, with TLS if there is a `ca`. */
  untilServing(address: string, ca?: Buffer): Promise<this> {
    return this.until(() => responds(address, ca))
  }

  /** Writes a line to standard input. */
  writeLine(line: string): void {
    this.child.stdin?.write(`${line}\n`)
  }

  endInput(): void {
    this.child.stdin?.end()
  }

  /** Sends a signal to the program, but not to its children. */
  signal(signal: NodeJS.Signals): void {
    this.child.kill(signal)
  }

  /** Sends a signal to the program's process group, which includes children that have outlived the program. */
  signalGroup(signal: NodeJS.Signals): void {
    if (this.child.pid !== undefined) ignoreError(() => process.kill(-this.child.pid!, signal))
  }

  /**
   * Lowers the CPU priority of the program and of its session. Linux may divide the CPU among sessions first
   * (autogroup), so the priority of the process alone is not enough.
   */
  yieldCpu(niceness: number): void {
    ignoreError(() => setPriority(this.pid, niceness))
    ignoreError(() => writeFileSync(`/proc/${this.pid}/autogroup`, String(niceness)))
  }

  /** Kills the program and its children with SIGKILL. */
  kill(): void {
    if (!this.isRunning) return
    this.signalGroup('SIGKILL')
    // Also kill the process directly, because Windows has no process groups.
    this.child.kill('SIGKILL')
  }

  /** Like `exited`, but kills the program if it takes too long. */
  async ended(timeoutMs: number): Promise<number> {
    const late = setTimeout(() => this.kill(), timeoutMs)
    const status = await this.exited
    clearTimeout(late)
    return status
  }

  /** Sends a signal, and resolves with the exit status. Kills the program if it has not ended after `timeoutMs`. */
  stop(signal: NodeJS.Signals = 'SIGTERM', timeoutMs = STOP_MS_MAX): Promise<number> {
    if (signal === 'SIGKILL') this.kill()
    else this.signal(signal)
    return this.ended(timeoutMs)
  }
}

/** Runs a call and ignores its error. Calls on a process fail if that process has just ended. */
function ignoreError(call: () => void): void {
  try {
    call()
  } catch {}
}
