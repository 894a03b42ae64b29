import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { withInstallLock } from '../harness/install-lock.js'
import { BUILT_OTTLA, type Kind, TestNode } from '../harness/node.js'
import { freePort } from '../harness/ports.js'
import { runOrThrow } from '../harness/process.js'
import { responds } from '../harness/wire.js'
import { eventually } from '../support/wait.js'
import { installed, requireJava } from './cache.js'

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
  /** Stops the broker, and deletes its data. Ottla gets SIGTERM, and Kafka gets SIGKILL. */
  readonly stop: () => Promise<void>
}

export interface BrokerOptions {
  /** Options of the broker as `name=value`. They override those of every run. */
  readonly overrides: readonly string[]
  /** The client port. The controller listens on the next port. By default, two free ports are chosen. */
  readonly port?: number
}

/** Groups start without a delay, and the offsets topic has few partitions. */
export const OVERRIDES = ['group.initial.rebalance.delay.ms=0', 'offsets.topic.num.partitions=5']
/**
 * The time limit for a stop.
 * It exceeds the five minutes that Kafka's controlled shutdown may wait for a controller.
 */
const STOP_MS_MAX = 360_000

/** The command of the Ottla in this working directory. */
export function builtOttla(): string {
  if (!existsSync(BUILT_OTTLA)) throw new Error(`${BUILT_OTTLA} is not there: run npm run build`)
  return BUILT_OTTLA
}

let kafkaInstallation: Promise<string> | undefined
/** The class archive of each class path that is installed. */
const archives = new Map<string, string>()

/** Installs Java and Kafka's jars, and returns their class path. */
export function kafkaJars(): Promise<string> {
  const oracle = async (...args: string[]) =>
    (await withInstallLock(() => runOrThrow('bash', [oracleScript, ...args], { timeoutMs: 900_000 }))).stdout.trim()
  kafkaInstallation ??= requireJava().then(async () => {
    const classpath = await oracle('classpath')
    archives.set(classpath, join(await oracle('archive', String(await freePort(2))), 'kafka.jsa'))
    return classpath
  })
  return kafkaInstallation
}

/** Returns the version of Apache Kafka that the suites install. */
export function oracleVersion(): string {
  return /<kafka\.version>([^<]+)/.exec(readFileSync(join(compatDirectory, 'oracle', 'pom.xml'), 'utf8'))![1]!
}

/** Returns a class path in which `first` takes precedence over Kafka's jars, and makes a class archive for it. */
export async function beforeKafkaJars(first: string): Promise<string> {
  const jars = await kafkaJars()
  const classpath = `${first}:${jars}`
  const classList = join(dirname(archives.get(jars)!), 'classes')
  const folder = await installed('class-archive', [classpath, classList], async cwd => {
    const flags = ['-Xshare:dump', `-XX:SharedClassListFile=${classList}`, '-XX:SharedArchiveFile=classes.jsa']
    await runOrThrow('java', [...flags, '-cp', classpath], { cwd, timeoutMs: 900_000 })
  })
  archives.set(classpath, join(folder, 'classes.jsa'))
  return classpath
}

/** Returns Java's flags for a class path. If the path begins with one that has an archive, Java starts faster. */
export function classpathFlags(classpath: string): string[] {
  const archive = [...archives].find(([archived]) => classpath.startsWith(archived))?.[1]
  return [...(archive === undefined ? [] : [`-XX:SharedArchiveFile=${archive}`, '-Xlog:cds=off']), '-cp', classpath]
}

/** Uses a broker that is already running. */
export async function attachToBroker(bootstrap: string): Promise<StartedBroker> {
  await eventually(async () => assert.ok(await responds(bootstrap), `no response from ${bootstrap}`), 10_000)
  return { bootstrap, name: 'the broker', stop: async () => {} }
}

export function startOttla(options: BrokerOptions): Promise<StartedBroker> {
  return startNode('ottla', options)
}

export async function startKafka(options: BrokerOptions): Promise<StartedBroker> {
  await kafkaJars()
  return startNode('kafka', options)
}

const KINDS = {
  ottla: { name: 'Ottla', optionFlag: '--override', signal: 'SIGTERM', stopMs: 10_000 },
  kafka: { name: 'Apache Kafka', optionFlag: '--set', signal: 'SIGKILL', stopMs: STOP_MS_MAX },
} as const

async function startNode(kind: Kind, options: BrokerOptions): Promise<StartedBroker> {
  const { name, optionFlag, signal, stopMs } = KINDS[kind]
  const { port = await freePort(2) } = options
  const data = mkdtempSync(join(tmpdir(), `ottla-compat-${kind}-`))
  const flags = [...OVERRIDES, ...options.overrides].flatMap(override => [optionFlag, override])
  const node = new TestNode({ port, data, flags, host: 'localhost', name: kind, niceness: 0 })
  if (kind === 'kafka') node.command = ['bash', oracleScript, 'run', '--port', String(port), '--dir', data]
  const stop = async () => {
    await node.end(signal, stopMs)
    rmSync(data, { recursive: true, force: true })
  }
  await node.start().catch(async error => {
    await stop()
    throw error
  })
  return { bootstrap: node.address, name, stop }
}
