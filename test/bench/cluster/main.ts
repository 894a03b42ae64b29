import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { number, toggle } from '../../harness/flags.js'
import { findOrBuild } from '../../releases/builds.js'
import { atEnd } from '../../support/system/at-end.js'
import { alternate, byName, describeTiming, type Timing, warmUp } from '../alternate.js'
import { DEFAULT_SYNCS, discard, discardAtEnd } from '../brokers.js'
import { BESIDE, readFlags, turnFlags } from '../flags.js'
import { describeRounds } from '../page.js'
import {
  compileFloor,
  compileLoad,
  Figures,
  formatTable,
  Measurements,
  publishRows,
  type Row,
  row,
  temporaryFolder,
} from '../table.js'
import { isSelected, p50, p99, perCpu, RUN_IN_SECONDS, rate, type Work } from '../works.js'
import { type Cluster, type Name, NODES, type NodeId, portsOf, startFloor, startNodes } from './nodes.js'
import { untilAll } from './partition-probe.js'
import { partitionRows } from './partitions.js'
import { activeController, createTopic, GapProducer } from './producer.js'

const ABOUT = `Compares three nodes of Ottla with three of Apache Kafka. Each node is broker and controller. Topics
have three replicas and min.insync.replicas=2, and producers use acks=all.
Words for --only: produce, latency, start, gap, partitions.`

const FLAGS = {
  ...turnFlags(6, 60),
  partitions: number('the number of partitions for the rows about them', 10_000),
  beside: BESIDE,
  'skip-ottla': toggle('only measure Kafka'),
  floor: toggle('also measure the C program in floor.c, which can only produce'),
  alone: toggle('run one cluster at a time: each round starts it, warms it up and stops it'),
}

const NAMES: readonly Name[] = ['Ottla', 'Kafka']
const SETTLE_MS = 3000
const IN_SYNC_MS_MAX = 60_000
const WARM_BATCHES = 200

const TOPIC = 'bench'

interface Options extends Timing {
  readonly names: readonly Name[]
  readonly partitions: number
  /** The script that starts the version of `--beside`. */
  readonly earlierMain: string | undefined
  readonly hasFloor: boolean
  readonly isAlone: boolean
  readonly isWanted: (name: string) => boolean
}

function produce(name: string, batchBytes: number): Work {
  const args = ['produce', '--acks', '-1', '--conns', '1', '--depth', '4', '--batch', String(batchBytes)]
  return {
    name,
    topic: TOPIC,
    args: [...args, '--record', '1024'],
    figures: [perCpu, rate, p99],
  }
}

/** Limits a workload to a rate that both brokers sustain, so that their latencies are compared under equal load. */
function paced(work: Work, mibPerSecond: number): Work {
  const args = [...work.args, '--mib-rate', String(mibPerSecond)]
  return { ...work, name: `${work.name}, ${mibPerSecond} MiB/s`, args, figures: [p50, p99] }
}

export const CLUSTER_WORKS: readonly Work[] = [
  produce('produce 16 KiB batches, RF 3', 16384),
  produce('produce 64 KiB batches, RF 3', 65536),
  produce('produce 1 MiB batches, RF 3', 1 << 20),
  paced(produce('produce 1 MiB batches, RF 3', 1 << 20), 40),
  {
    name: 'latency: produce to consume, 200 batches/s, RF 3',
    topic: 'tail',
    args: ['latency', '--acks', '-1', '--rate', '200', '--batch', '1024', '--record', '900'],
    figures: [p50, p99],
  },
]

export async function clusterBench(args: readonly string[]): Promise<void> {
  const { values } = readFlags('cluster', ABOUT, FLAGS, args)
  const folder = temporaryFolder()
  const options: Options = {
    ...values,
    load: compileLoad(folder),
    runInSeconds: RUN_IN_SECONDS,
    warmSeconds: values.warm,
    names: NAMES.filter(name => !values[`skip-${name === 'Kafka' ? 'kafka' : 'ottla'}`]),
    earlierMain: values.beside && (await findOrBuild(values.beside)).main,
    hasFloor: values.floor,
    isAlone: values.alone,
    isWanted: name => isSelected(name, values) && !(values.floor && !name.startsWith('produce')),
  }
  const method = describeRounds(options.rounds)
  publishRows(null, await startRows(folder, options), method)
  const rows = await loadRows(folder, options)
  const hasAllWorks = CLUSTER_WORKS.every(work => options.isWanted(work.name))
  publishRows('cluster', rows, describeTiming(options), hasAllWorks)
  if (options.hasFloor) console.log(formatTable(rows, 'Ottla', 'C'))
  publishRows('failover', await gapRows(folder, options), method)
  if (options.isWanted('partitions')) publishRows(null, await partitionRows(folder, options), method)
}

async function startRows(folder: string, { names, rounds, isWanted }: Options): Promise<Row[]> {
  if (!isWanted('start')) return []
  const figures = new Figures()
  for (let round = 0; round < rounds; round++) {
    for (const name of names) {
      const directory = join(folder, `start-${name}-${round}`)
      const begun = performance.now()
      const cluster = startNodes(name, directory, DEFAULT_SYNCS)
      // Formatting Kafka's directories takes a separate process, which does not count.
      const started = performance.now()
      await createTopic(portsOf(name), TOPIC)
      const producer = new GapProducer(portsOf(name), TOPIC)
      await producer.more(1)
      figures.add('start', name, performance.now() - (name === 'Kafka' ? started : begun))
      await producer.stop()
      await sleep(SETTLE_MS)
      figures.add('memory', name, cluster.residentMib())
      await discard(cluster)
    }
  }
  const work = 'three processes'
  return [
    row(work, { name: 'start to the first acks=all record', unit: 'ms' }, figures.of('start')),
    row(work, { name: 'idle resident memory of all', unit: 'MiB' }, figures.of('memory')),
  ]
}

async function loadRows(folder: string, options: Options): Promise<Row[]> {
  const works = CLUSTER_WORKS.filter(work => options.isWanted(work.name))
  if (works.length === 0) return []
  const measured = new Measurements()
  const all: readonly Name[] = options.earlierMain === undefined ? options.names : [...options.names, 'Earlier']
  if (options.isAlone) {
    const turns: (readonly Name[])[] = all.map(name => [name])
    if (options.hasFloor) turns.push([])
    for (let round = 0; round < options.rounds; round++) {
      for (const names of turns) {
        const once = { ...options, rounds: 1, hasFloor: names.length === 0 }
        await measureRounds(folder, names, works, once, measured)
      }
    }
  } else await measureRounds(folder, all, works, options, measured)
  return measured.rows()
}

/** Waits until all nodes see all replicas in sync. */
async function untilInSync(name: Name, topic: string): Promise<void> {
  const limit = { what: 'in sync', limitMs: IN_SYNC_MS_MAX }
  await Promise.all(portsOf(name).map(port => untilAll(port, [topic], ({ isr }) => isr.length === NODES.length, limit)))
}

/** Creates the topics of the works, and waits until they accept records with acks=all. */
export async function prepareTopics(name: Name, works: readonly Pick<Work, 'topic'>[]): Promise<void> {
  for (const topic of new Set(works.map(work => work.topic))) {
    await createTopic(portsOf(name), topic)
    await untilInSync(name, topic)
    const producer = new GapProducer(portsOf(name), topic)
    await producer.more(1).finally(() => producer.stop())
  }
}

async function measureRounds(
  folder: string,
  names: readonly Name[],
  works: readonly Work[],
  options: Options,
  measured: Measurements,
): Promise<void> {
  await using clusters = discardAtEnd<Cluster[]>([])
  for (const name of names) {
    const main = name === 'Earlier' ? options.earlierMain : undefined
    const cluster = startNodes(name, join(folder, `load-${name}`), {}, main)
    clusters.push(cluster)
    await prepareTopics(name, works)
    await warmUp(options, cluster, works)
  }
  if (options.hasFloor) {
    clusters.push(startFloor(compileFloor(folder), join(folder, 'load-C')))
    await sleep(SETTLE_MS)
  }
  await alternate(options, byName(clusters), works, measured)
}

/** `victim` gets the signal, and `leader` leads the partition. Each is the active controller or one other node. */
const FAILURES = [
  { work: 'controlled shutdown of a leader', signal: 'SIGTERM', victim: 'other', leader: 'other' },
  { work: '`kill -9` of a leader', signal: 'SIGKILL', victim: 'other', leader: 'other' },
  { work: '`kill -9` of a follower and active controller', signal: 'SIGKILL', victim: 'controller', leader: 'other' },
  {
    work: '`kill -9` of a leader and active controller',
    signal: 'SIGKILL',
    victim: 'controller',
    leader: 'controller',
  },
  { work: 'frozen leader', signal: 'SIGSTOP', victim: 'other', leader: 'other' },
] as const

/** Makes a node fail, and returns the longest time between two acknowledgements of a producer, in ms. */
async function measureGap(cluster: Cluster, topic: string, failure: (typeof FAILURES)[number]): Promise<number> {
  const ports = portsOf(cluster.name)
  const controller = (await activeController(ports)) as NodeId
  const nodes = { controller, other: NODES.find(node => node !== controller)! }
  const leader = nodes[failure.leader]
  await createTopic(ports, topic, [leader, ...NODES.filter(node => node !== leader)])
  await untilInSync(cluster.name, topic)
  const producer = new GapProducer(ports, topic)
  await using _producer = atEnd(() => producer.stop())
  await producer.more(WARM_BATCHES)
  // A node that has just restarted gets time to finish its start.
  await sleep(1000)
  producer.reset()
  const victim = cluster.processes.get(nodes[failure.victim])!
  if (failure.signal === 'SIGSTOP') victim.process.kill('SIGSTOP')
  else await victim.stop(failure.signal)
  await producer.more(WARM_BATCHES)
  const gap = producer.longestGapMs
  await producer.stop()
  if (failure.signal === 'SIGSTOP') victim.process.kill('SIGCONT')
  else await cluster.restart(nodes[failure.victim])
  await untilInSync(cluster.name, topic)
  return gap
}

async function gapRows(folder: string, { names, rounds, isWanted }: Options): Promise<Row[]> {
  if (!isWanted('gap')) return []
  const figures = new Figures()
  for (const name of names) {
    const cluster = startNodes(name, join(folder, `gap-${name}`))
    await using _cluster = atEnd(() => discard(cluster))
    await createTopic(portsOf(name), TOPIC)
    await untilInSync(name, TOPIC)
    for (let round = 0; round < rounds; round++) {
      for (const [index, failure] of FAILURES.entries()) {
        figures.add(failure.work, name, await measureGap(cluster, `gap-${round}-${index}`, failure))
      }
    }
  }
  return FAILURES.map(({ work }) => row(work, { name: 'longest gap', unit: 'ms' }, figures.of(work)))
}
