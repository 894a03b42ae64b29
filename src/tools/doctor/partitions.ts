import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { ListPartitionReassignments } from '#protocol/messages/list-partition-reassignments.js'
import { Metadata, type MetadataResponse } from '#protocol/messages/metadata.js'
import { abortCommandOf, findHanging } from '../../kafka-client/admin/hanging-transactions.js'
import type { Client } from '../../kafka-client/client.js'
import { choosePartitions, nameOf } from '../../kafka-client/partitions.js'
import { UnsupportedVersionError } from '../../peers/versioned-peer.js'
import { counted } from '../../runtime/text.js'
import { minIsrOfTopics } from './configs.js'
import { type BrokerConnection, METADATA_VERSION_MIN } from './connect.js'
import { type Finding, firstFew, listed } from './finding.js'
import { fewestInSync, loweringCommands, stoppedUsesText } from './under-min-isr.js'

export interface PartitionState {
  readonly topic: string
  /** The name of the partition, such as 'orders-0'. */
  readonly name: string
  readonly hasLeader: boolean
  /** The replicas, except those that a reassignment is adding. */
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  /** The replicas whose broker or log directory is missing. */
  readonly away?: readonly number[]
  /** The topic's min.insync.replicas, or 1 if the user may not read it. */
  readonly minIsr: number
}

export interface ReplicaOverview {
  readonly brokers: MetadataResponse['brokers']
  /** Brokers that belong to the cluster, but do not serve clients. */
  readonly down: readonly number[]
  readonly partitions: readonly PartitionState[]
}

export async function readReplicaOverview(link: BrokerConnection): Promise<ReplicaOverview> {
  const request = { topics: null, allowAutoTopicCreation: false }
  const { brokers, topics } = await link.peer.send(Metadata, METADATA_VERSION_MIN, request)
  const minIsr = await minIsrOfTopics(
    link,
    topics.map(({ name }) => name ?? ''),
  )
  const known = new Set(await registeredBrokers(link))
  const isAnyBehind = topics.some(topic => topic.partitions.some(one => one.isrNodes.length < one.replicaNodes.length))
  const adding = isAnyBehind ? await addedReplicas(link) : null
  const partitions = topics.flatMap(({ name: topicName, partitions: ofTopic }) =>
    ofTopic.map(({ partitionIndex, leaderId, replicaNodes, isrNodes: isr, offlineReplicas: away }) => {
      const topic = topicName ?? ''
      const name = `${topic}-${partitionIndex}`
      const replicas = replicaNodes.filter(id => !adding?.get(name)?.includes(id))
      for (const id of replicaNodes) known.add(id)
      return { topic, name, hasLeader: leaderId >= 0, replicas, isr, away, minIsr: minIsr.get(topic) ?? 1 }
    }),
  )
  for (const { nodeId } of brokers) known.delete(nodeId)
  return { brokers, down: sorted(known), partitions }
}

/** Lists all registered brokers, including fenced ones. The list is empty before Kafka 4.0. */
async function registeredBrokers({ peer }: BrokerConnection): Promise<number[]> {
  try {
    const request = { includeClusterAuthorizedOperations: false, includeFencedBrokers: true }
    return (await peer.send(DescribeCluster, 2, request)).brokers.map(({ brokerId }) => brokerId)
  } catch (error) {
    if (error instanceof UnsupportedVersionError) return []
    throw error
  }
}

/** Reads the replicas that reassignments are adding. Errors are ignored, because the quorum check reports them. */
async function addedReplicas({ peer }: BrokerConnection): Promise<Map<string, readonly number[]>> {
  const { topics } = await peer.send(ListPartitionReassignments, 0, {}).catch(() => ({ topics: [] }))
  return new Map(
    topics.flatMap(({ name, partitions }) =>
      partitions.map(one => [`${name}-${one.partitionIndex}`, one.addingReplicas] as const),
    ),
  )
}

export function* partitionFindings(overview: ReplicaOverview): Generator<Finding> {
  const { down, partitions } = overview
  if (down.length > 0) {
    yield {
      id: 'broker-down',
      severity: 'warning',
      problem: `Stopped, fenced, or without this listener: ${brokersText(down)}.`,
      fix:
        'Start each one. If it runs, check its log, controller.quorum.voters and listeners. If it is gone for good, ' +
        're-create its replicas on the other brokers and remove it:',
      commands: firstFew(down).map(id => `ottla cluster remove ${id}`),
    }
  }
  const offline = partitions.filter(({ hasLeader }) => !hasLeader)
  if (offline.length > 0) {
    yield {
      id: 'partitions-offline',
      severity: 'error',
      problem: `Reads and writes fail in ${partitionsText(offline, 'without a leader')}.`,
      fix:
        `Bring back ${brokersText(offline.flatMap(({ away, replicas }) => (away?.length ? away : replicas)))}, each with its previous disk. ` +
        'As a last resort, elect replicas that are out of sync, which loses records. To see what would be lost:',
      commands: ['ottla cluster elect-leaders --unclean --dry-run'],
    }
  }
  const behind = partitions.filter(one => one.hasLeader && missingOf(one).length > 0)
  const blocked = behind.filter(isBlocked)
  if (blocked.length > 0) {
    yield {
      id: 'under-min-isr',
      severity: 'error',
      problem: `Writes with acks=all fail in ${partitionsText(blocked, 'below min.insync.replicas')}.${stoppedUsesText(blocked)}`,
      fix:
        `Bring back or replace ${brokersText(blocked.flatMap(missingOf))}. Until then, a new leader may also hide its last ` +
        'records. To go on with fewer copies, set this on the topics, and set it back afterwards:',
      commands: loweringCommands(blocked),
      settings: { 'min.insync.replicas': String(fewestInSync(blocked)) },
    }
  }
  const weakened = behind.filter(one => !isBlocked(one))
  if (weakened.length > 0) yield underReplicated(weakened, down)
  yield* rackFindings(overview)
}

function underReplicated(partitions: readonly PartitionState[], down: readonly number[]): Finding {
  const missing = sorted(partitions.flatMap(missingOf))
  const running = missing.filter(id => !down.includes(id))
  const problem = `Replicas on ${brokersText(missing)} are out of sync in ${partitionsText(partitions, 'that can still be used')}.`
  const finding = { id: 'under-replicated', severity: 'warning', problem } as const
  if (running.length === 0) return { ...finding, fix: `Start ${brokersText(missing)}.` }
  return {
    ...finding,
    fix:
      'After a restart, wait for the replicas to catch up. Otherwise check that brokers reach each other at their ' +
      `advertised.listeners, remove follower.replication.throttled.rate, or set on ${brokersText(running)}:`,
    settings: { 'num.replica.fetchers': '<more than now>' },
  }
}

function* rackFindings({ brokers, partitions }: ReplicaOverview): Generator<Finding> {
  const racks = new Map(brokers.map(({ nodeId, rack }) => [nodeId, rack]))
  if (new Set(racks.values()).size < 2) return
  const together = partitions.filter(({ replicas }) => {
    const rack = racks.get(replicas[0]!)
    return replicas.length > 1 && typeof rack === 'string' && replicas.every(id => racks.get(id) === rack)
  })
  if (together.length === 0) return
  yield {
    id: 'single-rack',
    severity: 'warning',
    problem: `The failure of one rack stops ${partitionsText(together, 'with all replicas in it')}.`,
    fix: 'Move replicas to brokers with another broker.rack:',
    commands: ['ottla cluster balance'],
  }
}

/** Whether writes with acks=all fail. Leaders cap min.insync.replicas at the replication factor. */
function isBlocked({ isr, minIsr, replicas }: PartitionState): boolean {
  return isr.length < Math.min(minIsr, replicas.length)
}

function missingOf({ replicas, isr }: PartitionState): number[] {
  return replicas.filter(id => !isr.includes(id))
}

function partitionsText(partitions: readonly PartitionState[], state: string): string {
  return `${counted(partitions.length, 'partition')} ${state}: ${listed(partitions.map(({ name }) => name))}`
}

function brokersText(ids: readonly number[]): string {
  const distinct = sorted(ids)
  return `${distinct.length === 1 ? 'broker' : 'brokers'} ${listed(distinct)}`
}

function sorted(ids: Iterable<number>): number[] {
  return [...new Set(ids)].sort((left, right) => left - right)
}

/** Reports hanging transactions in the partitions that have a leader. */
export async function transactionFindings(client: Client): Promise<Finding[]> {
  const led = (await choosePartitions(client, [])).filter(({ leader }) => leader !== null)
  const hanging = await findHanging(client, led)
  if (hanging.length === 0) return []
  const places = listed(hanging.map(one => `${nameOf(one)} at offset ${one.startOffset}`))
  return [
    {
      id: 'hanging-transaction',
      severity: 'error',
      problem: `Consumers with read_committed stop at transactions that no coordinator will end: ${places}.`,
      fix: 'Abort them. Each command shows what it will do:',
      commands: firstFew(hanging).map(abortCommandOf),
    },
  ]
}
