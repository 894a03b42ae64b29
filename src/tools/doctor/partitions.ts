import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { ListPartitionReassignments } from '#protocol/messages/list-partition-reassignments.js'
import { Metadata, type MetadataResponse } from '#protocol/messages/metadata.js'
import { ascending, groupBy, unique } from '../../base/lists.js'
import { REMOTE_METADATA_TOPIC } from '../../config/tiering/tiering-settings.js'
import { OFFSETS_TOPIC, SHARE_TOPIC, TRANSACTION_TOPIC } from '../../controller/internal-topics.js'
import { abortCommandOf, findHanging } from '../../kafka-client/admin/hanging-transactions.js'
import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import type { Client } from '../../kafka-client/client.js'
import { choosePartitions, nameOf } from '../../kafka-client/partitions.js'
import { AclOperation } from '../../metadata/acl/acl-codes.js'
import { UnsupportedVersionError } from '../../peers/versioned-peer.js'
import { abridged, counted } from '../../runtime/text.js'
import { minIsrOfTopics } from './configs.js'
import { type BrokerLink, METADATA_VERSION_MIN } from './connect.js'
import { type Finding, firstFew, newError, newWarning } from './finding.js'

export interface PartitionState {
  readonly topic: string
  /** The name of the partition, such as 'orders-0'. */
  readonly name: string
  readonly leader: number | null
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

export async function readReplicaOverview(link: BrokerLink): Promise<ReplicaOverview> {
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
      const leader = leaderId < 0 ? null : leaderId
      return { topic, name, leader, replicas, isr, away, minIsr: minIsr.get(topic) ?? 1 }
    }),
  )
  for (const { nodeId } of brokers) known.delete(nodeId)
  return { brokers, down: ascending(known), partitions }
}

/** Whether the user may alter the cluster, and so its ACLs. We assume that nothing is hidden from such a user. */
export async function isAdministrator({ peer }: BrokerLink): Promise<boolean> {
  try {
    const response = await peer.send(DescribeCluster, 0, { includeClusterAuthorizedOperations: true })
    return (response.clusterAuthorizedOperations & (1 << AclOperation.ALTER)) !== 0
  } catch (error) {
    if (error instanceof UnsupportedVersionError) return false
    throw error
  }
}

/** Lists all registered brokers, including fenced ones. The list is empty before Kafka 4.0. */
async function registeredBrokers({ peer }: BrokerLink): Promise<number[]> {
  try {
    const request = { includeClusterAuthorizedOperations: false, includeFencedBrokers: true }
    return (await peer.send(DescribeCluster, 2, request)).brokers.map(({ brokerId }) => brokerId)
  } catch (error) {
    if (error instanceof UnsupportedVersionError) return []
    throw error
  }
}

/** Reads the replicas that reassignments are adding. Ignores errors: another check reports a dead controller. */
async function addedReplicas({ peer }: BrokerLink): Promise<Map<string, readonly number[]>> {
  const { topics } = await peer.send(ListPartitionReassignments, 0, {}).catch(() => ({ topics: [] }))
  return new Map(
    topics.flatMap(({ name, partitions }) =>
      partitions.map(one => [`${name}-${one.partitionIndex}`, one.addingReplicas] as const),
    ),
  )
}

/** Checks the replicas. The absence of a `demoted` broker is reported only where it affects clients. */
export function* partitionFindings(overview: ReplicaOverview, demoted?: number): Generator<Finding> {
  const { partitions } = overview
  const down = overview.down.filter(id => id !== demoted)
  if (down.length > 0) {
    yield newWarning('broker-down', {
      problem: `Stopped, fenced, or without this listener: ${brokersText(down)}.`,
      fix:
        'Start each one. If it runs, it probably cannot reach the controllers: check firewalls, its log, ' +
        'controller.quorum.voters and listeners. If it is gone for good, ' +
        're-create its replicas on the other brokers and remove it:',
      commands: firstFew(down).map(id => `ottla cluster remove ${id}`),
    })
  }
  const offline = partitions.filter(({ leader }) => leader === null)
  if (offline.length > 0) {
    yield newError('partitions-offline', {
      problem: `Reads and writes fail in ${partitionsText(offline, 'without a leader')}.`,
      fix:
        `Bring back ${brokersText(offline.flatMap(({ away, replicas }) => (away?.length ? away : replicas)))}, each with its previous disk. ` +
        'As a last resort, elect replicas that are out of sync, which loses records. To see what would be lost:',
      commands: ['ottla cluster elect-leaders --unclean --dry-run'],
    })
  }
  const behind = partitions.filter(one => one.leader !== null && missingOf(one).length > 0)
  const unreachable = findUnreachableLeaders(behind, id => id !== demoted && !down.includes(id))
  for (const [leader, led] of unreachable) yield unreachableLeader(leader, led)
  const explained = new Set([...unreachable.values()].flat())
  const blocked = behind.filter(isBlocked)
  if (blocked.length > 0) {
    const lost = blocked.filter(one => !explained.has(one)).flatMap(missingOf)
    const remedy = lost.length > 0 ? `Bring back or replace ${brokersText(lost)}` : 'Make the leader reachable'
    yield newError('under-min-isr', {
      problem: `Writes with acks=all fail in ${partitionsText(blocked, 'below min.insync.replicas')}.${stoppedUsesText(blocked)}`,
      fix:
        `${remedy}. Until then, a new leader may also hide its last ` +
        'records. To go on with fewer copies, set this on the topics, and set it back afterwards:',
      commands: loweringCommands(blocked),
      settings: { 'min.insync.replicas': String(fewestInSync(blocked)) },
    })
  }
  const weakened = behind.filter(
    one => !isBlocked(one) && !explained.has(one) && missingOf(one).some(id => id !== demoted),
  )
  if (weakened.length > 0) yield underReplicated(weakened, down, demoted)
  const dependent = partitions.filter(({ leader, isr }) => leader !== null && isr.some(id => id === demoted))
  const led = dependent.filter(({ leader }) => leader === demoted)
  const followed = dependent.filter(({ leader }) => leader !== demoted)
  if (led.length > 0) {
    yield newWarning('broker-sick', {
      problem: `Clients may stall in ${partitionsText(led, `that broker ${demoted} still leads`)}.`,
      fix:
        'Repair that broker without a restart, which would lose the records with acks=0 or acks=1 that only it has. ' +
        'A sick leader keeps a partition with such records, with a producer that uses acks=0, or with too few replicas.',
    })
  }
  if (followed.length > 0) {
    yield newWarning('broker-sick', {
      problem: `Clients may stall in ${partitionsText(followed, `whose ISR cannot spare broker ${demoted}`)}.`,
      fix: 'Repair that broker. An ISR can spare it only if at least two replicas, and min.insync.replicas, remain.',
    })
  }
  yield* rackFindings(overview)
}

/**
 * Finds the leaders that are alone in ISRs, although several of the missing followers run and lag behind no other
 * leader. One fault at the leader is then more likely than one at each follower. Returns those partitions by leader.
 */
function findUnreachableLeaders(behind: readonly PartitionState[], isRunning: (id: number) => boolean) {
  const followersOf = (one: PartitionState) => missingOf(one).filter(id => isRunning(id) && !one.away?.includes(id))
  const alone = behind.filter(one => one.isr.length === 1 && followersOf(one).length > 0)
  const suspects = [...groupBy(alone, ({ leader }) => leader!)].filter(([leader, led]) => {
    const laggingElsewhere = new Set(behind.filter(one => one.leader !== leader).flatMap(missingOf))
    return unique(led.flatMap(followersOf)).filter(id => !laggingElsewhere.has(id)).length > 1
  })
  return new Map(suspects)
}

function unreachableLeader(leader: number, led: readonly PartitionState[]): Finding {
  return (led.some(isBlocked) ? newError : newWarning)('leader-unreachable', {
    problem:
      `Followers may be unable to reach broker ${leader}. They run and lag behind no other leader, but broker ` +
      `${leader} is alone in the ISR of ${partitionsText(led, 'that it leads')}.`,
    fix:
      'If the followers have just restarted or are throttled, let them catch up. Otherwise check the inter-broker ' +
      `listener of broker ${leader}: its port in the firewalls, its advertised address and its certificate. Keep ` +
      'its disks, which may have the only copy of the latest records.',
  })
}

function underReplicated(partitions: readonly PartitionState[], down: readonly number[], demoted?: number): Finding {
  const missing = ascending(unique(partitions.flatMap(missingOf))).filter(id => id !== demoted)
  const running = missing.filter(id => !down.includes(id))
  // Do not call these partitions usable: the ISR may be stale, and min.insync.replicas may be hidden from the user.
  const names = abridged(partitions.map(({ name }) => name))
  const problem = `Replicas on ${brokersText(missing)} are out of sync in ${counted(partitions.length, 'partition')}: ${names}.`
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
  yield newWarning('single-rack', {
    problem: `The failure of one rack stops ${partitionsText(together, 'with all replicas in it')}.`,
    fix: 'Move replicas to brokers with another broker.rack:',
    commands: ['ottla cluster balance'],
  })
}

/** Whether writes with acks=all fail. Leaders cap min.insync.replicas at the replication factor. */
function isBlocked({ isr, minIsr, replicas }: PartitionState): boolean {
  return isr.length < Math.min(minIsr, replicas.length)
}

function missingOf({ replicas, isr }: PartitionState): number[] {
  return replicas.filter(id => !isr.includes(id))
}

function partitionsText(partitions: readonly PartitionState[], state: string): string {
  return `${counted(partitions.length, 'partition')} ${state}: ${abridged(partitions.map(({ name }) => name))}`
}

function brokersText(ids: readonly number[]): string {
  const distinct = ascending(unique(ids))
  return `${distinct.length === 1 ? 'broker' : 'brokers'} ${abridged(distinct)}`
}

/** Reports hanging transactions in the partitions that have a leader. */
export async function transactionFindings(client: Client): Promise<Finding[]> {
  const led = (await choosePartitions(client, [])).filter(({ leader }) => leader !== null)
  const hanging = await findHanging(client, led)
  if (hanging.length === 0) return []
  const places = abridged(hanging.map(one => `${nameOf(one)} at offset ${one.startOffset}`))
  return [
    newError('hanging-transaction', {
      problem: `Consumers with read_committed stop at transactions that no coordinator will end: ${places}.`,
      fix: 'Abort them. Each command shows what it will do:',
      commands: firstFew(hanging).map(abortCommandOf),
    }),
  ]
}

/** The feature that depends on writes to each internal topic. */
const USES = new Map([
  [OFFSETS_TOPIC, 'consumer groups'],
  [TRANSACTION_TOPIC, 'transactions'],
  [SHARE_TOPIC, 'share groups'],
  [SCHEMAS_TOPIC, 'changes of schemas'],
  [REMOTE_METADATA_TOPIC, 'uploads of tiered topics'],
])

/** Builds a sentence naming the features that fail because an internal topic is blocked, or returns ''. */
function stoppedUsesText(blocked: readonly PartitionState[]): string {
  const uses = [...USES].filter(([name]) => blocked.some(({ topic }) => topic === name)).map(([, use]) => use)
  return uses.length === 0 ? '' : ` That stops ${uses.join(', ')}.`
}

/**
 * Builds commands that lower min.insync.replicas for all blocked internal topics and the first few other topics. The
 * commands set the option per topic, because a topic may override the cluster default, and changing that default would
 * clear all eligible leader replicas.
 */
function loweringCommands(blocked: readonly PartitionState[]): string[] {
  const topics = [...groupBy(blocked, ({ topic }) => topic)]
  const named = [...topics.filter(([name]) => USES.has(name)), ...firstFew(topics.filter(([name]) => !USES.has(name)))]
  return named.map(([name, some]) => `ottla configs set --topic ${name} min.insync.replicas=${fewestInSync(some)}`)
}

function fewestInSync(blocked: readonly PartitionState[]): number {
  return blocked.reduce((least, { isr }) => Math.min(least, isr.length), Infinity)
}
