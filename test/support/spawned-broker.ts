import { rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as pause } from 'node:timers/promises'
import { type Launch, TestNode } from '../harness/node.js'
import { responds } from '../harness/wire.js'

/** The Node.js flags that load the buffer guard, which overwrites pooled buffers when they are released. */
export const GUARDING_BUFFERS = ['--require', resolve('dist/test/support/buffer-guard.cjs')]

export interface SpawnOptions extends Launch {
  readonly port: number
  readonly data: string
  readonly overrides?: Readonly<Record<string, string>>
}

/** The brokers' log files. They are deleted at exit, because unit tests must leave no files behind. */
const logFiles = new Set<string>()
process.once('exit', () => {
  for (const file of logFiles) rmSync(file, { force: true })
})

/** Starts `ottla start` and resolves when it answers ApiVersions. */
export async function spawnBroker({ overrides = {}, ...options }: SpawnOptions): Promise<TestNode> {
  const flags = ['--log-level', 'warn', ...Object.entries(overrides).flatMap(pair => ['--override', pair.join('=')])]
  const logFile = join(tmpdir(), `ottla-broker-${process.pid}-${options.port}.log`)
  logFiles.add(logFile)
  // If this process has no SIGINT handler, Ctrl-C ends it before it can kill the broker. So give the broker an IPC
  // channel, and the broker exits when the channel closes. Suites and benchmarks have a handler and need no channel,
  // which could affect their measurements.
  const hasChannel = process.listenerCount('SIGINT') === 0
  const node = new TestNode({ ...options, flags, logFile, niceness: 0, hasChannel })
  await node.start()
  return node
}

/**
 * Returns whether the broker answers ApiVersions v0.
 * After a failure it pauses briefly, so callers can poll in a loop.
 */
export async function answers(port: number): Promise<boolean> {
  return (await responds(`127.0.0.1:${port}`)) || pause(5, false)
}
