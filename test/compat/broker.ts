import { spawn } from 'node:child_process'
import { closeSync, existsSync, mkdirSync, mkdtempSync, openSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { logDirectory } from '../harness/folders.js'
import { freePort } from '../harness/ports.js'
import { runOrThrow } from '../harness/process.js'
import { responds } from '../harness/wire.js'
import { javaPackages } from './cache.js'

/** The root of the project. This file runs as dist/test/compat/broker.js. */
export const projectDirectory = join(dirname(fileURLToPath(import.meta.url)), '..', '..', '..')

/** The folder with the programs in other languages. */
export const compatDirectory = join(projectDirectory, 'test', 'compat')

/** The script that starts Apache Kafka and runs its tools. */
export const oracleScript = join(compatDirectory, 'oracle', 'kafka')

/** A running broker. */
export interface StartedBroker {
  /** host:port */
  readonly bootstrap: string
  readonly name: string
  /** The path of its log, if this process started it. */
  readonly logFile?: string
  /** Stops it and deletes its data. */
  readonly stop: () => Promise<void>
}

export interface BrokerOptions {
  /** Options of the broker as `name=value`. They override those of every run. */
  readonly overrides: readonly string[]
  /** The node id that a client's tests expect. Default: 1. */
  readonly nodeId?: number
}

/** Groups start without a delay, and the offsets topic has few partitions. */
const overridesOfEveryRun = ['group.initial.rebalance.delay.ms=0', 'offsets.topic.num.partitions=5']

function overridesOf({ nodeId, overrides }: BrokerOptions, controllerPort: number): string[] {
  const identity =
    nodeId === undefined ? [] : [`node.id=${nodeId}`, `controller.quorum.voters=${nodeId}@localhost:${controllerPort}`]
  return [...overridesOfEveryRun, ...identity, ...overrides]
}

/** Uses a broker that is already running. */
export async function attachToBroker(bootstrap: string): Promise<StartedBroker> {
  await untilItResponds(bootstrap, 10_000, () => undefined)
  return { bootstrap, name: 'the broker', stop: async () => {} }
}

/** Starts Ottla on a free port with a new data directory. */
export async function startOttla(options: BrokerOptions): Promise<StartedBroker> {
  const main = join(projectDirectory, 'dist', 'bundle', 'main.js')
  if (!existsSync(main)) throw new Error(`${main} does not exist: run npm run build`)
  const data = mkdtempSync(join(tmpdir(), 'ottla-compat-'))
  const port = await freePort(2)
  mkdirSync(logDirectory, { recursive: true })
  const logFile = join(logDirectory, 'ottla.log')
  const log = openSync(logFile, 'w')
  const args = [main, 'start', '--port', String(port), '--data', data]
  for (const override of overridesOf(options, 0)) args.push('--override', override)
  const child = spawn(process.execPath, args, { stdio: ['ignore', log, log] })
  closeSync(log)
  let ended: string | undefined
  const gone = new Promise<void>(resolve => {
    child.on('exit', (code, signal) => {
      ended = `the broker ended with ${signal ?? `status ${code}`}: see ${logFile}`
      resolve()
    })
  })
  const stop = async () => {
    child.kill('SIGTERM')
    const kill = setTimeout(() => child.kill('SIGKILL'), 10_000)
    await gone
    clearTimeout(kill)
    rmSync(data, { recursive: true, force: true })
  }
  const bootstrap = `localhost:${port}`
  try {
    await untilItResponds(bootstrap, 30_000, () => ended)
  } catch (error) {
    await stop()
    throw error
  }
  return { bootstrap, name: 'Ottla', logFile, stop }
}

/** In a short run, the optimizing compiler and the concurrent collector cost more CPU time than they save. */
export const JAVA_OPTIONS = '-Xmx1G -XX:+UseSerialGC -XX:TieredStopAtLevel=1'

/** Starts Apache Kafka on a free port with a new data directory. */
export async function startKafka(options: BrokerOptions): Promise<StartedBroker> {
  await javaPackages()
  const data = mkdtempSync(join(tmpdir(), 'ottla-compat-kafka-'))
  const port = await freePort(2)
  const args = ['start', '--port', String(port), '--dir', data]
  for (const override of overridesOf(options, port + 1)) args.push('--set', override)
  await runOrThrow('bash', [oracleScript, ...args], { env: { KAFKA_HEAP: JAVA_OPTIONS }, timeoutMs: 900_000 })
  const stop = async () => {
    await stopKafka(data, 'SIGKILL')
    rmSync(data, { recursive: true, force: true })
  }
  const bootstrap = `localhost:${port}`
  await untilItResponds(bootstrap, 60_000, () => undefined)
  return { bootstrap, name: 'Apache Kafka', stop }
}

/** A controlled shutdown waits up to five minutes for a controller. */
const STOP_MS_MAX = 360_000

/** Ends the nodes that the script started in a folder. Resolves when they are gone, so the folder can be removed. */
export async function stopKafka(folder: string, signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
  await runOrThrow('bash', [oracleScript, 'stop', '--dir', folder, '--signal', signal], { timeoutMs: STOP_MS_MAX })
}

async function untilItResponds(bootstrap: string, timeoutMs: number, problem: () => string | undefined): Promise<void> {
  const deadline = Date.now() + timeoutMs
  while (!(await responds(bootstrap))) {
    const why = problem()
    if (why !== undefined) throw new Error(why)
    if (Date.now() > deadline) throw new Error(`no response from ${bootstrap}`)
    await pause(20)
  }
}

function pause(ms: number): Promise<void> {
  return new Promise(resolve => setTimeout(resolve, ms))
}
