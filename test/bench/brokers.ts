import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { closeSync, mkdirSync, openSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { TestNode } from '../harness/node.js'
import { responds } from '../harness/wire.js'

const CLOCK_TICKS_PER_SECOND = 100
const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qk'
/** After a kill, a Kafka node with ten thousand partitions needs minutes to start. */
const START_TIMEOUT_MS = 600_000

/** A kind of broker to compare. */
export interface Kind {
  readonly name: 'Ottla' | 'Earlier' | 'Kafka' | 'C'
  readonly port: number
  /** Prepares a data directory and returns the command that starts a broker on it. */
  command(directory: string, options: Readonly<Record<string, string>>): { file: string; args: string[] }
}

/** A broker process under measurement. */
export interface Running {
  readonly kind: Pick<Kind, 'name' | 'port'>
  readonly process: ChildProcess
  readonly pid: number
  /** Contains the data and the output of the broker. */
  readonly directory: string
  /** From the start of the process to the first response to ApiVersions, in ms. */
  readonly startMs: number
  /** CPU time used so far, user and system, in seconds. */
  cpuSeconds(): number
  /** Resident memory, in MiB. */
  residentMib(): number
  stop(signal?: NodeJS.Signals): Promise<void>
}

/**
 * Small segments and short retention, so that the log reuses its memory. Memory that the machine has to provide anew is
 * slow, and would hide the speed of the broker.
 *
 * A segment must not be deleted while Kafka still flushes it: its log directory would fail, and producers would get
 * KAFKA_STORAGE_ERROR (56). At hundreds of MiB/s, the retention lasts for less than a second, so the delay has to cover
 * the flush.
 */
export const LOG_OPTIONS: Readonly<Record<string, string>> = {
  'log.segment.bytes': String(64 * 1024 * 1024),
  'log.retention.bytes': String(192 * 1024 * 1024),
  'log.retention.check.interval.ms': '250',
  'log.initial.task.delay.ms': '250',
  'log.segment.delete.delay.ms': '2000',
  'offsets.topic.num.partitions': '1',
}

export const FLUSH_MESSAGES = 'log.flush.interval.messages'
/** Kafka's default: the broker does not sync a write before it acknowledges it. */
export const NEVER = '9223372036854775807'
/** With this among its options, a broker syncs as it does by default. */
export const DEFAULT_SYNCS: Readonly<Record<string, string>> = { [FLUSH_MESSAGES]: 'default' }

/** Ottla syncs by default and Kafka does not. So that both do the same work, neither syncs unless `options` say so. */
export function withoutSyncs(options: Readonly<Record<string, string>> = {}): Record<string, string> {
  const { [FLUSH_MESSAGES]: messages = NEVER, ...others } = options
  return messages === DEFAULT_SYNCS[FLUSH_MESSAGES] ? others : { ...others, [FLUSH_MESSAGES]: messages }
}

const OTTLA_PORT = Number(process.env.BENCH_OTTLA_PORT ?? 29100)

/** The Node.js binary that runs Ottla. */
export const OTTLA_NODE = process.env.BENCH_NODE ?? process.execPath

/** The script that starts the Ottla of the working directory. */
export const OTTLA_MAIN = process.env.BENCH_OTTLA_MAIN ?? commandOf('.')

/** The script behind the command `ottla` of a built package. */
export function commandOf(directory: string): string {
  const manifest = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8')) as { bin: { ottla: string } }
  return resolve(directory, manifest.bin.ottla)
}

export const ottla: Kind = ottlaOf('Ottla', OTTLA_MAIN, OTTLA_PORT)

export function ottlaOf(name: Kind['name'], main: string, port: number): Kind {
  return {
    name,
    port,
    command(directory, options) {
      const overrides = Object.entries(options).flatMap(([option, value]) => ['--override', `${option}=${value}`])
      const args = [main, 'start', '--port', String(port), '--data', join(directory, 'data'), ...overrides]
      return { file: OTTLA_NODE, args }
    },
  }
}

let classpath: string | null = null

/** The class path of Kafka. */
export function kafkaClasspath(): string {
  classpath ??= execFileSync('test/compat/oracle/kafka', ['classpath'], {
    encoding: 'utf8',
  }).trim()
  return classpath
}

/** Writes the properties file of a combined broker and controller. `ports` lists the client ports, node 1 first. */
export function writeNodeFile(
  directory: string,
  id: number,
  ports: readonly number[],
  options: Readonly<Record<string, string>>,
): string {
  mkdirSync(directory, { recursive: true })
  const place = { host: 'localhost', folder: directory, data: join(directory, 'data') }
  const nodes = ports.map((port, at) => new TestNode({ ...place, id: at + 1, port }))
  const node = nodes[id - 1]!
  node.configure({ ...node.placeIn(nodes), 'advertised.listeners': `PLAINTEXT://${node.address}`, ...options })
  return node.file
}

export const kafka: Kind = {
  name: 'Kafka',
  port: Number(process.env.BENCH_KAFKA_PORT ?? 29200),
  command(directory, options) {
    const file = writeNodeFile(directory, 1, [this.port], {
      'offsets.topic.replication.factor': '1',
      'transaction.state.log.replication.factor': '1',
      'transaction.state.log.min.isr': '1',
      'group.initial.rebalance.delay.ms': '0',
      ...options,
    })
    return prepareKafka(file)
  },
}

/** A C program instead of a broker: shows what the kernel and the checksum cost on this machine. See floor.c. */
export function floorOf(program: string): Kind {
  return {
    name: 'C',
    port: Number(process.env.BENCH_FLOOR_PORT ?? 29250),
    command(directory) {
      return { file: program, args: [String(this.port), directory] }
    },
  }
}

/** Formats the log directories of a properties file, unless they are already formatted. Returns the start command. */
export function prepareKafka(file: string): { file: string; args: string[] } {
  const tool = ['-cp', kafkaClasspath(), 'kafka.tools.StorageTool', 'format', '--ignore-formatted']
  execFileSync('java', [...tool, '-t', CLUSTER_ID, '-c', file], { stdio: 'ignore' })
  return { file: 'java', args: ['-Xmx1G', '-cp', kafkaClasspath(), 'kafka.Kafka', file] }
}

/** Starts a broker. Resolves when it responds. */
export async function start(
  kind: Kind,
  directory: string,
  options: Readonly<Record<string, string>> = LOG_OPTIONS,
): Promise<Running> {
  mkdirSync(directory, { recursive: true })
  const running = spawnBroker(kind, directory, kind.command(directory, withoutSyncs(options)))
  const startMs = await running.firstResponse()
  return { ...running, startMs }
}

/** Leaves out variables that slow down the start, such as NODE_EXTRA_CA_CERTS (50 ms and 3 MiB). */
function plainEnvironment(): NodeJS.ProcessEnv {
  const names = ['PATH', 'HOME', 'LANG', 'TMPDIR', 'JAVA_HOME', 'LD_LIBRARY_PATH']
  return Object.fromEntries(names.flatMap(name => (process.env[name] === undefined ? [] : [[name, process.env[name]]])))
}

/** All running brokers, to kill them if the benchmark is interrupted, before their folders are removed. */
const children = new Set<ChildProcess>()

function killAll(): void {
  for (const child of children) child.kill('SIGKILL')
}

/** Starts a process. `firstResponse` resolves with the time until the broker responded, in ms. */
export function spawnBroker(
  kind: Pick<Kind, 'name' | 'port'>,
  directory: string,
  command: { readonly file: string; readonly args: readonly string[] },
): Omit<Running, 'startMs' | 'kind'> & { readonly kind: typeof kind; firstResponse(): Promise<number> } {
  const { file, args } = command
  const output = openSync(join(directory, 'output.log'), 'a')
  const begun = performance.now()
  const child = spawn(file, [...args], { stdio: ['ignore', output, output], env: plainEnvironment() })
  closeSync(output)
  const pid = child.pid
  if (pid === undefined) throw new Error(`cannot start ${file}`)
  if (children.size === 0) process.prependOnceListener('exit', killAll)
  children.add(child)
  const exited = new Promise<void>(resolve => child.once('exit', () => resolve()))
  exited.then(() => {
    children.delete(child)
    if (children.size === 0) process.off('exit', killAll)
  })
  return {
    kind,
    process: child,
    pid,
    directory,
    firstResponse: async () => {
      await untilResponse(kind, child, directory)
      return performance.now() - begun
    },
    cpuSeconds: () => cpuSecondsOf(pid),
    residentMib: () => Number(/VmRSS:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024,
    stop: async (signal = 'SIGTERM') => {
      child.kill(signal)
      await exited
    },
  }
}

/** The highest resident memory since the start of the process. */
export function readPeakMib({ pid }: Pick<Running, 'pid'>): number {
  return Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]) / 1024
}

/** Resolves when the broker responds to ApiVersions without an error. */
async function untilResponse(kind: Pick<Kind, 'name' | 'port'>, child: ChildProcess, directory: string): Promise<void> {
  const deadline = performance.now() + START_TIMEOUT_MS
  while (performance.now() < deadline) {
    if (child.exitCode !== null) {
      throw new Error(
        `${kind.name} ended with ${child.exitCode}: ${readFileSync(join(directory, 'output.log'), 'utf8').slice(-2000)}`,
      )
    }
    if (await responds(`127.0.0.1:${kind.port}`)) return
    await sleep(2)
  }
  throw new Error(`${kind.name} did not respond within ${START_TIMEOUT_MS} ms`)
}

/** Uses `rm`, because Node.js needs minutes for half a million files. */
export function removeDirectory(directory: string): void {
  // A broker that was just killed may still create a file, which fails the first attempt.
  execFileSync('sh', ['-c', 'rm -rf -- "$0" || rm -rf -- "$0"', directory])
}

export type Discardable = Pick<Running, 'stop' | 'directory'>

/** Kills a broker or a cluster and removes its files. A clean stop would wait for the disk, or for a lost quorum. */
export async function discard(broker: Discardable): Promise<void> {
  await broker.stop('SIGKILL')
  removeDirectory(broker.directory)
}

/** With `await using`, all brokers that the list or map then holds are discarded at the end of the block. */
export function discardAtEnd<All extends { values(): Iterable<Discardable> }>(all: All): All & AsyncDisposable {
  return Object.assign(all, {
    async [Symbol.asyncDispose]() {
      for (const broker of all.values()) await discard(broker)
    },
  })
}

export function cpuSecondsOf(pid: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /, '')
    .split(' ')
  return (Number(fields[11]) + Number(fields[12])) / CLOCK_TICKS_PER_SECOND
}
