import assert from 'node:assert/strict'
import { AlterPartitionReassignments } from '#protocol/messages/alter-partition-reassignments.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { ElectLeaders } from '#protocol/messages/elect-leaders.js'
import { newTopic } from '../support/fixtures/new-topics.js'
import { assertInSync } from '../support/plain-requests.js'
import type { SeededRandom } from '../support/random.js'
import type { SlowDisk } from '../support/slow/disk.js'
import { until } from '../support/wait.js'
import { ClusterClient, RefusedError } from './cluster-client.js'
import type { Node } from './nodes.js'
import type { ProxyNetwork } from './proxy.js'
import type { SmallDisk } from './small-disk.js'

export const EXACT_TOPIC = 'exact'
export const EXACT_PARTITIONS = 6
/** Time limit for recovery after a fault, ms. */
const CALM_MS_MAX = 90_000
const ASK_MS_MAX = 30_000
const ELECTION_NOT_NEEDED = 84

/** The cluster and tools that faults use. */
export interface Scene {
  readonly nodes: readonly Node[]
  readonly proxy: ProxyNetwork
  readonly client: ClusterClient
  readonly random: SeededRandom
  /** Each list is empty, or has a disk for each node. */
  readonly disks: readonly SmallDisk[]
  readonly slowDisks: readonly SlowDisk[]
  readonly clusterId: string
  /** Writers without a new acknowledgement since this time. */
  readonly unheard: (since: number) => readonly string[]
  readonly say: (text: string) => void
}

export function nodeOf(scene: Scene, id: number): Node {
  const node = scene.nodes.find(candidate => candidate.id === id)
  if (node === undefined) throw new Error(`there is no node ${id}`)
  return node
}

export function otherNodes(scene: Scene, id: number): readonly Node[] {
  return scene.nodes.filter(node => node.id !== id)
}

export function controllerId(scene: Scene): Promise<number> {
  return scene.client.until('the active controller', ASK_MS_MAX, async () => {
    const { leaderId } = await scene.client.quorum()
    return leaderId < 0 ? null : leaderId
  })
}

/** The leader of each partition of the exact topic. */
export function leaders(scene: Scene): Promise<ReadonlyMap<number, number>> {
  return scene.client.until('leaders', ASK_MS_MAX, async () => {
    const { topics } = await scene.client.refresh([EXACT_TOPIC])
    const partitions = topics[0]?.partitions ?? []
    if (partitions.length !== EXACT_PARTITIONS || partitions.some(({ leaderId }) => leaderId < 0)) return null
    return new Map(partitions.map(({ partitionIndex, leaderId }) => [partitionIndex, leaderId]))
  })
}

/** A node that leads partitions. Not the active controller, if possible. */
export async function someLeader(scene: Scene): Promise<Node> {
  const controller = await controllerId(scene)
  const ids = [...new Set((await leaders(scene)).values())].sort()
  const wanted = ids.filter(id => id !== controller)
  return nodeOf(scene, scene.random.pick(wanted.length > 0 ? wanted : ids))
}

/** The topic has three replicas, or one if the cluster is a single node. */
export async function createTopic(
  scene: Pick<Scene, 'client'>,
  name: string,
  numPartitions: number,
  configs: Readonly<Record<string, string | number>> = {},
): Promise<void> {
  await scene.client.until(`topic ${name}`, ASK_MS_MAX, async () => {
    const topics = [newTopic(name, numPartitions, scene.client.addresses.length === 1 ? 1 : 3, configs)]
    const answer = await scene.client.ask(CreateTopics, 5, { topics, timeoutMs: 5000 })
    const code = answer.topics[0]?.errorCode ?? -1
    const TOPIC_ALREADY_EXISTS = 36
    if (code !== 0 && code !== TOPIC_ALREADY_EXISTS) {
      throw new RefusedError('CreateTopics', code, answer.topics[0]?.errorMessage)
    }
    return true
  })
}

/** Assigns replicas to partitions; the first becomes leader. Resolves when the controller has accepted the change. */
export async function reassign(
  scene: Pick<Scene, 'client'>,
  topic: string,
  replicasOf: ReadonlyMap<number, readonly number[]>,
): Promise<void> {
  const partitions = [...replicasOf].map(([partitionIndex, replicas]) => ({ partitionIndex, replicas }))
  await scene.client.until('a reassignment', ASK_MS_MAX, async () => {
    const topics = [{ name: topic, partitions }]
    const answer = await scene.client.ask(AlterPartitionReassignments, 0, { timeoutMs: 5000, topics })
    const failed = answer.responses[0]?.partitions.find(({ errorCode }) => errorCode !== 0)
    const code = answer.errorCode !== 0 ? answer.errorCode : (failed?.errorCode ?? 0)
    if (code !== 0) throw new RefusedError('AlterPartitionReassignments', code, failed?.errorMessage)
    return true
  })
}

async function electPreferred(scene: Scene, topic: string, partitions: readonly number[]): Promise<void> {
  await scene.client.until('an election', ASK_MS_MAX, async () => {
    const topicPartitions = [{ topic, partitions: [...partitions] }]
    const answer = await scene.client.ask(ElectLeaders, 2, { electionType: 0, topicPartitions, timeoutMs: 5000 })
    const codes = answer.replicaElectionResults.flatMap(result => result.partitionResult.map(one => one.errorCode))
    const bad = [answer.errorCode, ...codes].find(code => code !== 0 && code !== ELECTION_NOT_NEEDED)
    if (bad !== undefined) throw new RefusedError('ElectLeaders', bad)
    return true
  })
}

/** Distributes the leadership of the exact topic over these nodes. Resolves when it has moved. */
export async function lead(scene: Scene, ids: readonly number[]): Promise<void> {
  const replicasOf = new Map<number, readonly number[]>()
  for (let p = 0; p < EXACT_PARTITIONS; p++) {
    const first = ids[p % ids.length]!
    replicasOf.set(p, [first, ...scene.nodes.map(({ id }) => id).filter(id => id !== first)])
  }
  await reassign(scene, EXACT_TOPIC, replicasOf)
  await scene.client.until('leaders where they are wanted', ASK_MS_MAX, async () => {
    await electPreferred(scene, EXACT_TOPIC, [...replicasOf.keys()])
    const found = await leaders(scene)
    return [...replicasOf].every(([p, [first]]) => found.get(p) === first) ? true : null
  })
  await calm(scene)
}

/** Throws unless the cluster has recovered according to one node. */
async function assertCalm({ nodes }: Scene, { id, address }: Node): Promise<void> {
  const client = new ClusterClient({ name: 'chaos-calm', addresses: [address], requestTimeoutMs: 5000 })
  try {
    assertInSync(id, await client.refresh(), nodes.length)
    const { leaderId, voters } = await client.quorum()
    const report = `quorum leader ${leaderId}, voters ${voters.map(voter => voter.id)}`
    assert(leaderId >= 0 && voters.length === nodes.length, report)
  } finally {
    client.close()
  }
}

/**
 * Resolves when all nodes run, report all replicas as in sync and a complete quorum, and all writers make progress.
 * Throws after the time limit.
 */
export async function calm(scene: Scene): Promise<void> {
  const since = performance.now()
  const findReasons = async () => {
    const ask = (node: Node) => assertCalm(scene, node).catch(error => `node ${node.id}: ${error}`)
    return [...(await Promise.all(scene.nodes.map(ask))).filter(Boolean), ...scene.unheard(since)]
  }
  const wait = { what: 'the cluster to recover after the last fault', timeoutMs: CALM_MS_MAX, pause: 100 }
  await until(findReasons, reasons => reasons.length === 0, wait)
}
