/** Reads the layout of any Kafka cluster, with one request per broker and one per 500 topics. */

import { ErrorCode } from '#protocol/errors.js'
import { DescribeConfigs } from '#protocol/messages/describe-configs.js'
import { DescribeLogDirs } from '#protocol/messages/describe-log-dirs.js'
import type { ResponseOutputOf } from '#protocol/schema.js'
import { allFinished } from '../../base/concurrency.js'
import { entryOf, sortedBy, unique } from '../../base/lists.js'
import { MIN_ISR } from '../../config/replica-defaults.js'
import { DEMOTION_REQUEST, describedDemotion } from '../../kafka-client/admin/brokers.js'
import { moving } from '../../kafka-client/admin/reassignments.js'
import { registeredBrokers } from '../../kafka-client/admin/registrations.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import type { Client, ClusterMetadata } from '../../kafka-client/client.js'
import { checked } from '../../kafka-client/failure.js'
import { byTopic, inOrder, nameOf, type TopicPartition } from '../../kafka-client/partitions.js'
import type { DirectoryLayout, Layout, NodeLayout, PartitionLayout } from '../../planner/layout.js'
import { listReportedLogs } from '../../planner/reported-logs.js'
import { readOptions } from './options.js'

export interface ClusterLayout extends Layout {
  readonly nodes: readonly ClusterNode[]
  readonly partitions: readonly ClusterPartition[]
  /** Logs of topics that are not in the layout: they were just created or deleted, or the user may not see them. */
  readonly unlistedLogs: readonly (TopicPartition & StoredReplica)[]
}

export interface ClusterNode extends NodeLayout {
  /** Set if the controller has demoted the node as sick. It may be up, but a move onto it would not finish. */
  readonly isDemoted?: true
}

export interface ClusterPartition extends PartitionLayout {
  readonly topicId: string
  /** The nodes that a running reassignment adds. They are already listed in `replicas`, unlike `removing`. */
  readonly adding: readonly number[]
  readonly removing: readonly number[]
  /** The partition's logs on the disks of the nodes that responded. */
  readonly stored: readonly StoredReplica[]
}

export interface StoredReplica {
  readonly node: number
  readonly directory: string
  readonly bytes: number
  /** Whether this is a future replica: the copy made by a move between two directories of a node. */
  readonly isFuture: boolean
}

type LogDirs = ResponseOutputOf<typeof DescribeLogDirs>['results']
type Reassignment = Awaited<ReturnType<typeof moving>>[number]
type Described = ClusterMetadata['topics'][number]

/** Used if min.insync.replicas cannot be read. It is so high that no move may shrink the ISR. */
export const UNKNOWN_MIN_ISR = 32_767
const NODE_WAIT_MS = 10_000

/** Creates a survey that waits at most NODE_WAIT_MS for each node. */
export function startSurvey(client: Client): Survey {
  return new Survey(client, Math.min(client.timeoutMs, NODE_WAIT_MS))
}

/** Reads the layout of the cluster, or of the partitions in `only`. A node that does not respond is down. */
export async function readLayout(client: Client, only?: readonly TopicPartition[]): Promise<ClusterLayout> {
  // List reassignments before and after the metadata, to catch those that start or end in between.
  const before = await moving(client)
  const { brokers, topics } = await readMetadata(client, only ? unique(only.map(({ topic }) => topic)) : null)
  const reassignments = new Map([...before, ...(await moving(client))].map(one => [nameOf(one), one]))
  const names = topics.map(({ name }) => name!)
  const [registered, logDirs, options, demotion] = await Promise.all([
    registeredBrokers(client),
    readLogDirs(client, brokers, only),
    readOptions(client, 'topic', names, [MIN_ISR]),
    client.toAny(DescribeConfigs, DEMOTION_REQUEST).then(describedDemotion),
  ])
  const racks = new Map(registered.map(({ brokerId, rack }) => [brokerId, rack]))
  for (const { nodeId, rack } of brokers) racks.set(nodeId, rack)
  const nodes = sortedBy(racks, ([id]) => id).map(([id, rack]): ClusterNode => {
    const node = { id, rack, isUp: logDirs.has(id), directories: logDirs.get(id)?.map(directoryOf) ?? [] }
    return id === demotion?.brokerId ? { ...node, isDemoted: true } : node
  })
  const stored = storedIn(logDirs)
  const wanted = only && new Set(only.map(nameOf))
  const failed = new Map(nodes.map(({ id, directories }) => [id, directories.find(one => !one.isOnline)?.path]))
  const partitions = topics.flatMap(topic => {
    const minIsr = Number(options.get(topic.name!)?.effective.get(MIN_ISR) ?? UNKNOWN_MIN_ISR)
    const isMinIsrDefault = minIsr > 1 && options.get(topic.name!)?.defaults.has(MIN_ISR) === true
    return topic.partitions.flatMap(one => {
      const name = nameOf({ topic: topic.name!, partition: one.partitionIndex })
      if (wanted?.has(name) === false) return []
      const logs = stored.get(topic.name!)?.get(one.partitionIndex) ?? []
      const built = buildPartition(topic, one, { minIsr, stored: logs, reassignment: reassignments.get(name), failed })
      return isMinIsrDefault ? { ...built, isMinIsrDefault } : built
    })
  })
  for (const name of names) stored.delete(name)
  const unlistedLogs = [...stored].flatMap(([topic, logs]) =>
    [...logs].flatMap(([partition, replicas]) => replicas.map(replica => ({ topic, partition, ...replica }))),
  )
  return { nodes, partitions: inOrder(partitions), unlistedLogs }
}

/** Returns the layout for the planner, in which a demoted node is down, so that it gets no replicas. */
export function withDemotedDown(layout: Layout): Layout {
  const nodes = layout.nodes.map((node: ClusterNode) => (node.isDemoted ? { ...node, isUp: false } : node))
  return { ...layout, nodes }
}

function readMetadata(client: Client, names: readonly string[] | null) {
  return client.retrying(async () => {
    const { brokers, topics } = await client.metadata(names)
    const existing = topics.filter(({ errorCode }) => errorCode !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    return { brokers, topics: existing.map(topic => checked(topic, `topic '${topic.name}'`)) }
  })
}

/** Reads the log directories of each broker that responds, by broker id. */
async function readLogDirs(client: Client, brokers: ClusterMetadata['brokers'], only?: readonly TopicPartition[]) {
  const survey = startSurvey(client)
  const topics = only ? byTopic(only, one => one.partition).map(one => ({ ...one, topic: one.name })) : null
  const found = new Map<number, LogDirs>()
  await allFinished(
    brokers.map(async ({ nodeId }) => {
      const response = await survey.ask(nodeId, DescribeLogDirs, { topics })
      if (response !== null) found.set(nodeId, checked(response, `the directories of node ${nodeId}`).results)
      else if (!survey.isSilent(nodeId)) found.set(nodeId, [])
    }),
  )
  return found
}

function directoryOf({ errorCode, logDir, isCordoned, totalBytes, usableBytes }: LogDirs[number]): DirectoryLayout {
  const space = totalBytes > 0 && usableBytes >= 0 ? { totalBytes, freeBytes: usableBytes } : null
  return { path: logDir, isOnline: errorCode === ErrorCode.NONE, isCordoned, space }
}

/** Indexes the reported logs by topic and partition. */
function storedIn(logDirs: ReadonlyMap<number, LogDirs>) {
  const stored = new Map<string, Map<number, StoredReplica[]>>()
  for (const [node, results] of logDirs) {
    for (const { topic, partition, ...log } of listReportedLogs(results)) {
      const ofTopic = entryOf(stored, topic, () => new Map())
      entryOf(ofTopic, partition, (): StoredReplica[] => []).push({ node, ...log })
    }
  }
  return stored
}

interface Findings {
  readonly minIsr: number
  readonly stored: readonly StoredReplica[]
  readonly reassignment: Reassignment | undefined
  /** The first offline directory of each node. Unreported replicas of that node are assumed to be there. */
  readonly failed: ReadonlyMap<number, string | undefined>
}

function buildPartition(
  topic: Described,
  described: Described['partitions'][number],
  found: Findings,
): ClusterPartition {
  const { minIsr, stored, reassignment, failed } = found
  const { adding = [], removing = [], replicas: all = described.replicaNodes } = reassignment ?? {}
  const replicas = all.filter(id => !removing.includes(id))
  const leader = described.leaderId < 0 ? null : described.leaderId
  const logOf = (id: number | null, isFuture: boolean) =>
    stored.find(one => one.node === id && one.isFuture === isFuture)
  const futureOf = (id: number) => logOf(id, true)
  const directories = replicas.map(id => {
    const mayHaveFailed = described.offlineReplicas.includes(id) || !described.isrNodes.includes(id)
    return (futureOf(id) ?? logOf(id, false))?.directory ?? (mayHaveFailed ? failed.get(id) : null) ?? null
  })
  return {
    topic: topic.name!,
    topicId: topic.topicId,
    partition: described.partitionIndex,
    replicas,
    directories,
    leader,
    isr: described.isrNodes,
    minIsr,
    bytes: logOf(leader, false)?.bytes ?? Math.max(0, ...stored.map(({ bytes }) => bytes)),
    isMoving: reassignment !== undefined || replicas.some(futureOf),
    adding,
    removing,
    stored,
  }
}
