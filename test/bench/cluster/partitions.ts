import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { ErrorCode } from '#protocol/errors.js'
import { createPartitions } from '../partitions.js'
import { Figures, type Row, row } from '../table.js'
import { type Cluster, type Name, NODES, type NodeId, portOf, portsOf, startNodes } from './nodes.js'
import {
  electPreferredLeaders,
  type PartitionState,
  partitionsOf,
  reach,
  untilAll,
  writeToAll,
} from './partition-probe.js'
import { activeController, createTopic } from './producer.js'

const PARTITIONS_OF_A_TOPIC = 10
const REPLICAS = 3
/** How many partitions of a killed node get a record. */
const SAMPLE = 100
const IDLE_MS = 10_000
/** The nodes are idle when two such periods in a row need about the same CPU time. */
const QUIET_MS = 3000
const QUIET_MS_MAX = 120_000
const QUIET_SHARE = 0.9
/** The benchmark fails if one of its steps takes longer. */
const LIMIT_MS = 900_000
/** Kafka's default. The topics stay empty, so retention has nothing to do. */
const OPTIONS = { 'log.retention.check.interval.ms': '300000' }

export interface PartitionOptions {
  readonly names: readonly Name[]
  readonly rounds: number
  readonly partitions: number
}

const say = (line: string) => console.error(`${new Date().toISOString().slice(11, 19)} ${line}`)
const seconds = (ms: number) => `${(ms / 1000).toFixed(2)} s`

/** Measures what many replicated partitions cost when idle, and how long they are unavailable when a node fails. */
export async function partitionRows(folder: string, options: PartitionOptions): Promise<Row[]> {
  const figures = new Figures()
  for (const name of options.names) {
    try {
      await measureOne(join(folder, `partitions-${name}`), name, options, figures)
    } catch (error) {
      // Print what was measured so far.
      console.error(error)
      process.exitCode = 1
    }
  }
  const work = `${options.partitions.toLocaleString('en')} partitions`
  const ms = (figure: string) => ({ name: figure, unit: 'ms' })
  const failover = (node: string) => `kill -9 of a node that ${node} the active controller, until all it led`
  return [
    row(work, ms('creating them, until all are in sync and take records'), figures.of('create')),
    row(work, { name: 'idle CPU of all nodes', unit: '%' }, figures.of('idle')),
    row(work, { name: 'idle resident memory of all nodes', unit: 'MiB' }, figures.of('memory')),
    row(work, ms(`${failover('is not')} have a new leader`), figures.of('follower leaders')),
    row(work, ms(`${failover('is not')} take acks=all records`), figures.of('follower')),
    row(work, ms(`${failover('is')} have a new leader`), figures.of('controller leaders')),
    row(work, ms(`${failover('is')} take acks=all records`), figures.of('controller')),
    row(work, ms('start of the killed node, until all are in sync'), figures.of('restart')),
  ]
}

async function measureOne(
  directory: string,
  name: Name,
  { rounds, partitions }: PartitionOptions,
  figures: Figures,
): Promise<void> {
  const add = (figure: string, value: number) => figures.add(figure, name, value)
  say(`${name}: starting three nodes`)
  const cluster = startNodes(name, directory, OPTIONS)
  try {
    await createTopic([portOf(name, 1)], 'bench')
    const topics = Math.ceil(partitions / PARTITIONS_OF_A_TOPIC)
    add('create', await createAll(cluster, topics))
    for (let round = 0; round < rounds; round++) {
      if (round === 0) await untilQuiet(cluster)
      add('idle', 100 * (await idleCpu(cluster)))
      add('memory', cluster.residentMib())
      for (const role of ['follower', 'controller'] as const) {
        const controller = (await activeController(portsOf(name))) as NodeId
        const victim = role === 'controller' ? controller : NODES.find(node => node !== controller)!
        const { leadersMs, recordsMs } = await failover(cluster, victim)
        add(`${role} leaders`, leadersMs)
        add(role, recordsMs)
        add('restart', await restart(cluster, victim, topics))
        if (round === rounds - 1 && role === 'controller') break
        // Spread the leaders evenly again before the next failure.
        await electPreferredLeaders(portOf(name, controller), LIMIT_MS)
        await onAllNodes(cluster, topics, leadsAsPreferred, 'led by their preferred leader')
        await untilQuiet(cluster)
      }
    }
  } finally {
    // Leave the files until the end, because deleting so many keeps the disk busy for minutes.
    await cluster.stop('SIGKILL')
  }
}

const isServed = ({ leaderId, errorCode }: PartitionState) => leaderId >= 0 && errorCode === ErrorCode.NONE
const isInSync = (partition: PartitionState) => isServed(partition) && partition.isr.length === REPLICAS
const leadsAsPreferred = (partition: PartitionState) =>
  isServed(partition) && partition.leaderId === partition.replicas[0]
const topicNames = (topics: number) => Array.from({ length: topics }, (_, index) => `partitions-${index}`)
const sampleOf = <T>(all: readonly T[]): T[] => all.filter((_, i) => i % Math.ceil(all.length / SAMPLE) === 0)

function portsWithout(cluster: Cluster, node: NodeId | null): Map<number, number> {
  return new Map(NODES.filter(each => each !== node).map(each => [each, portOf(cluster.name, each)]))
}

/** Returns the time in ms until all nodes see all replicas in sync and a sample of partitions accepts records. */
async function createAll(cluster: Cluster, topics: number): Promise<number> {
  const port = portOf(cluster.name, 1)
  const begun = performance.now()
  await createPartitions(port, topics, PARTITIONS_OF_A_TOPIC, REPLICAS, created =>
    say(`${cluster.name}: ${created} of ${topics} topics after ${seconds(performance.now() - begun)}`),
  )
  await onAllNodes(cluster, topics, isInSync, 'in sync')
  const peer = await reach(port)
  const all = await partitionsOf(peer)
  peer.close()
  await writeToAll(portsWithout(cluster, null), sampleOf(all), LIMIT_MS)
  return performance.now() - begun
}

/** Waits until `isDone` is true for all partitions on all nodes. */
async function onAllNodes(
  cluster: Cluster,
  topics: number,
  isDone: (partition: PartitionState) => boolean,
  what: string,
): Promise<void> {
  const ports = portsOf(cluster.name)
  await Promise.all(ports.map(port => untilAll(port, topicNames(topics), isDone, { what, limitMs: LIMIT_MS })))
}

/** Waits until the CPU time per period no longer falls. */
async function untilQuiet(cluster: Cluster): Promise<void> {
  const deadline = performance.now() + QUIET_MS_MAX
  let last = Infinity
  while (performance.now() < deadline) {
    const before = cluster.cpuSeconds()
    await sleep(QUIET_MS)
    const used = cluster.cpuSeconds() - before
    say(`${cluster.name}: settling, ${((used * 1000) / QUIET_MS).toFixed(3)} s/s of CPU`)
    if (used >= last * QUIET_SHARE) return
    last = used
  }
}

async function idleCpu(cluster: Cluster): Promise<number> {
  const begun = performance.now()
  const before = cluster.cpuSeconds()
  await sleep(IDLE_MS)
  return (cluster.cpuSeconds() - before) / ((performance.now() - begun) / 1000)
}

/**
 * Kills a node. Returns the time in ms until both other nodes see new leaders for all its partitions, and until a
 * sample of these partitions accepts records with acks=all.
 */
async function failover(cluster: Cluster, victim: NodeId): Promise<{ leadersMs: number; recordsMs: number }> {
  const survivors = portsWithout(cluster, victim)
  const [first] = survivors.values()
  const peer = await reach(first!)
  const led = (await partitionsOf(peer)).filter(({ leaderId }) => leaderId === victim)
  peer.close()
  say(`${cluster.name}: kill -9 of node ${victim}, leader of ${led.length} partitions`)
  const topics = [...new Set(led.map(({ topic }) => topic))]
  const hasLeader = (partition: PartitionState) => isServed(partition) && partition.leaderId !== victim
  const limit = { what: 'led by a running node', limitMs: LIMIT_MS }
  const begun = performance.now()
  await cluster.processes.get(victim)!.stop('SIGKILL')
  await Promise.all([...survivors.values()].map(port => untilAll(port, topics, hasLeader, limit)))
  const leadersMs = performance.now() - begun
  await writeToAll(survivors, sampleOf(led), LIMIT_MS)
  return { leadersMs, recordsMs: performance.now() - begun }
}

/** Starts a node again. Returns the time in ms until all nodes see all replicas in sync. */
async function restart(cluster: Cluster, node: NodeId, topics: number): Promise<number> {
  const begun = performance.now()
  await cluster.restart(node)
  await onAllNodes(cluster, topics, isInSync, 'in sync')
  return performance.now() - begun
}
