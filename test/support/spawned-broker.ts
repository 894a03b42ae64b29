import type { ChildProcess } from 'node:child_process'
import { rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { Program } from '../harness/program.js'
import { responds } from '../harness/wire.js'

const OUTPUT_KEPT_CHARS = 20_000

/** The Node.js flags that load the buffer guard, which overwrites pooled buffers when they are released. */
export const GUARDING_BUFFERS = ['--require', resolve('dist/test/support/buffer-guard.cjs')]

/** An Ottla broker in its own process. */
export interface SpawnedBroker {
  readonly port: number
  readonly program: Program
  readonly process: ChildProcess
  /** The end of its output. */
  output(): string
  /** Resident memory in MiB. */
  residentMib(): number
  isRunning(): boolean
  /** Sends a signal and waits for the end of the process. */
  stop(signal?: NodeJS.Signals): Promise<number | null>
}

export interface SpawnOptions {
  readonly port: number
  readonly data: string
  readonly overrides?: Readonly<Record<string, string>>
  /** The binary of Node.js; by default that of this process. */
  readonly node?: string
  readonly nodeOptions?: readonly string[]
  /** A command that gets the broker's command as arguments and replaces itself with it. */
  readonly launcher?: readonly string[]
}

/** The brokers' log files. They are deleted at exit, because unit tests must leave no files behind. */
const logFiles = new Set<string>()
process.once('exit', () => {
  for (const file of logFiles) rmSync(file, { force: true })
})

/** Starts `ottla start` and resolves when it answers ApiVersions. */
export async function spawnBroker(options: SpawnOptions): Promise<SpawnedBroker> {
  const overrides = Object.entries(options.overrides ?? {}).flatMap(([name, value]) => [
    '--override',
    `${name}=${value}`,
  ])
  const main = resolve('dist/bundle/main.js')
  const args = [...(options.nodeOptions ?? []), main, 'start', '--port', String(options.port), '--data', options.data]
  const { launcher = [], node = process.execPath } = options
  const whole = [...launcher, node, ...args, '--log-level', 'warn', ...overrides]
  const logFile = join(tmpdir(), `ottla-broker-${process.pid}-${options.port}.log`)
  logFiles.add(logFile)
  // If this process has no SIGINT handler, Ctrl-C ends it before it can kill the broker. So give the broker an IPC
  // channel, and the broker exits when the channel closes. Suites and benchmarks have a handler and need no channel,
  // which could affect their measurements.
  const hasChannel = process.listenerCount('SIGINT') === 0
  const program = new Program('the broker', whole, { logFile, niceness: 0, hasChannel })
  await program.untilServing(`127.0.0.1:${options.port}`)
  return {
    port: options.port,
    program,
    process: program.child,
    output: () => program.output().slice(-OUTPUT_KEPT_CHARS),
    residentMib: () => program.residentMib(),
    isRunning: () => program.isRunning,
    stop: signal => program.stop(signal).then(() => program.child.exitCode),
  }
}

/**
 * Returns whether the broker answers ApiVersions v0.
 * After a failure it pauses briefly, so callers can poll in a loop.
 */
export async function answers(port: number): Promise<boolean> {
  return (await responds(`127.0.0.1:${port}`)) || pause(5, false)
}
