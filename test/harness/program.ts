/** The one way to start a node, or another program that runs beside the checks. */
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
  /** Gets its output. Default: the program's name in the log folder. A later program continues the file. */
  readonly logFile?: string
  readonly cwd?: string
  /** Added to the variables of this process. */
  readonly env?: Readonly<Record<string, string | undefined>>
  /** Gets the lines of standard output. */
  readonly onLine?: ((line: string) => void) | undefined
  /** Default: 5, so that the checks get the CPU first. With 0, the program keeps the priority of this process. */
  readonly niceness?: number
  /** Opens an IPC channel. A node of Ottla ends when that closes, so also if this process gets SIGKILL. */
  readonly hasChannel?: boolean
}

const running = new Set<Program>()
process.once('exit', () => {
  for (const program of running) program.kill()
})

const watchers = new Set<(output: string) => void>()

/** Passes on the output of each program when it ends. Call the result to stop; that passes on the rest. */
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

  /** What this process has printed. */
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

  /** Resolves when `isReady` does so with true. Throws if the program ends first, and kills it if time is up. */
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

  /** Sends a signal to the program and its children, also to those that have outlived it. */
  signalGroup(signal: NodeJS.Signals): void {
    if (this.child.pid !== undefined) ignoreError(() => process.kill(-this.child.pid!, signal))
  }

  /** Lowers the priority against other sessions too. Linux may share the CPU by session before it looks at processes. */
  yieldCpu(niceness: number): void {
    ignoreError(() => setPriority(this.pid, niceness))
    ignoreError(() => writeFileSync(`/proc/${this.pid}/autogroup`, String(niceness)))
  }

  /** Kills the program and its children with SIGKILL. */
  kill(): void {
    if (!this.isRunning) return
    this.signalGroup('SIGKILL')
    // Windows has no process groups.
    this.child.kill('SIGKILL')
  }

  /** Like `exited`, but kills the program if it takes too long. */
  async ended(timeoutMs: number): Promise<number> {
    const late = setTimeout(() => this.kill(), timeoutMs)
    const status = await this.exited
    clearTimeout(late)
    return status
  }

  /** Sends a signal at once, and resolves like `ended`. */
  stop(signal: NodeJS.Signals = 'SIGTERM', timeoutMs = STOP_MS_MAX): Promise<number> {
    if (signal === 'SIGKILL') this.kill()
    else this.signal(signal)
    return this.ended(timeoutMs)
  }
}

/** For calls that fail if the process has just ended. */
function ignoreError(call: () => void): void {
  try {
    call()
  } catch {}
}
