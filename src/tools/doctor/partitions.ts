import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { ListPartitionReassignments } from '#protocol/messages/list-partition-reassignments.js'
import { Metadata, type MetadataResponse } from '#protocol/messages/metadata.js'
import { ascending, groupBy, sortedBy, unique } from '../../base/lists.js'
import { REMOTE_METADATA_TOPIC } from '../../config/tiering/tiering-settings.js'
import { OFFSETS_TOPIC, SHARE_TOPIC, TRANSACTION_TOPIC } from '../../controller/internal-topics.js'
import { abortCommandOf, findHanging } from '../../kafka-client/admin/hanging-transactions.js'
import { SCHEMAS_TOPIC } from '../../kafka-client/admin/topics.js'
import type { Client } from '../../kafka-client/client.js'
import { choosePartitions, nameOf } from '../../kafka-client/partitions.js'
import { AclOperation } from '../../metadata/acl/acl-codes.js'
import type { Address } from '../../runtime/host-addresses.js'
import { abridged, counted, nodesText } from '../../runtime/text.js'
import { minIsrOfTopics } from './configs.js'
import { type BrokerLink, METADATA_VERSION_MIN, nullIfUnsupported } from './connect.js'
import { type Finding, firstFew, newError, newWarning, type Subject, sentenceStart } from './finding.js'
import { runbookOf } from './runbooks.js'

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
  /** True if the ISR has a dead member that no controller can remove, so that writes with acks=all time out. */
  readonly waitsForDead?: boolean
}

export interface ReplicaOverview {
  readonly brokers: MetadataResponse['brokers']
  /** Brokers that belong to the cluster, but do not serve clients. */
  readonly down: readonly number[]
  readonly withOfflineDisk?: readonly number[]
  /** The addresses with which the brokers have registered, if the cluster tells them. */
  readonly addresses?: ReadonlyMap<number, Address>
  readonly partitions: readonly PartitionState[]
}

export async function readReplicaOverview(link: BrokerLink, hasController: boolean): Promise<ReplicaOverview> {
  const request = { topics: null, allowAutoTopicCreation: false }
  const { brokers, topics } = await link.peer.send(Metadata, METADATA_VERSION_MIN, request)
  const minIsr = await minIsrOfTopics(
    link,
    topics.map(({ name }) => name ?? ''),
  )
  const addresses = await registeredBrokers(link)
  const known = new Set(addresses.keys())
  const isAnyBehind = topics.some(topic => topic.partitions.some(one => one.isrNodes.length < one.replicaNodes.length))
  const adding = isAnyBehind && hasController ? await addedReplicas(link) : null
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
  return { brokers, down: ascending(known), addresses, partitions }
}

/**
 * Corrects the partitions for `dead` nodes that the metadata still lists as leaders or in ISRs. Without a controller,
 * the metadata stays as it was when the quorum was lost.
 */
export function withoutDead(partitions: readonly PartitionState[], dead: readonly number[], hasController: boolean) {
  const isDead = (id: number | null) => id !== null && dead.includes(id)
  return partitions.map((one): PartitionState => {
    const away = unique([...(one.away ?? []), ...one.replicas.filter(isDead)])
    const isr = one.isr.filter(id => !away.includes(id))
    const waitsForDead = !hasController && isr.length < one.isr.length
    return { ...one, leader: isDead(one.leader) ? null : one.leader, isr, away, waitsForDead }
  })
}

/** Whether the user may alter the cluster, and so its ACLs. We assume that nothing is hidden from such a user. */
export async function isAdministrator({ peer }: BrokerLink): Promise<boolean> {
  const request = { includeClusterAuthorizedOperations: true }
  const response = await peer.send(DescribeCluster, 0, request).catch(nullIfUnsupported)
  return response !== null && (response.clusterAuthorizedOperations & (1 << AclOperation.ALTER)) !== 0
}

/** Lists all registered brokers, including fenced ones. The list is empty before Kafka 4.0. */
async function registeredBrokers({ peer }: BrokerLink): Promise<Map<number, Address>> {
  const request = { includeClusterAuthorizedOperations: false, includeFencedBrokers: true }
  const response = await peer.send(DescribeCluster, 2, request).catch(nullIfUnsupported)
  return new Map(response?.brokers.map(({ brokerId, host, port }) => [brokerId, { host, port }]))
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

/** Checks the replicas. `down` lists all absent nodes, and `demoted` is the sick one, if it runs. */
export function* partitionFindings(overview: ReplicaOverview, demoted?: number): Generator<Finding> {
  const { partitions, down } = overview
  const offline = partitions.filter(({ leader }) => leader === null)
  if (offline.length > 0) yield offlinePartitions(offline, overview)

  const behind = partitions.filter(one => one.leader !== null && missingOf(one).length > 0)
  const unreachable = findUnreachableLeaders(behind, id => id !== demoted && !down.includes(id))
  for (const [leader, led] of unreachable) yield unreachableLeader(leader, led)
  const explained = new Set([...unreachable.values()].flat())
  const blocked = behind.filter(isBlocked)
  if (blocked.length > 0) yield blockedPartitions(blocked, explained)
  const weakened = behind.filter(one => !isBlocked(one) && !explained.has(one))
  if (weakened.length > 0) yield underReplicated(weakened, down)

  if (demoted !== undefined) yield* dependentPartitions(partitions, demoted)
  yield* rackFindings(overview)
}

function replicasOn(ids: readonly number[]): Subject[] {
  return distinct(ids).map(id => `replicas on ${id}` as const)
}

function offlinePartitions(offline: readonly PartitionState[], overview: ReplicaOverview): Finding {
  const { down, withOfflineDisk = [] } = overview
  const missing = distinct(offline.flatMap(({ away, replicas }) => (away?.length ? away : replicas)))
  const works = (id: number) => !down.includes(id) && !withOfflineDisk.includes(id)
  const problem = `Reads and writes fail in ${partitionsText(offline, 'without a leader')}.`
  // An active controller elects a replica in sync by itself, as soon as the dead leader's session has expired.
  const stranded = offline.filter(({ isr }) => isr.length === 0)
  const isFailover = stranded.length === 0 && offline.every(({ waitsForDead }) => !waitsForDead)
  const isWiped = missing.every(id => works(id) && offline.some(({ away }) => away?.includes(id)))
  const names = nodesText(missing)
  return newError('partitions-offline', {
    problem: isWiped ? `The disk that ${names} had for some partitions is gone. ${problem}` : problem,
    fix: isWiped
      ? `If that disk still exists, mount it and restart ${names}.`
      : `Bring back ${names} with the previous data.`,
    ...(stranded.some(({ replicas }) => replicas.some(works)) && {
      alternative: {
        text: 'As a last resort, elect leaders that are out of sync, which loses records. To see what would be lost:',
        commands: ['ottla cluster elect-leaders --unclean --dry-run'],
        needs: 'controller',
      },
    }),
    dependsOn: replicasOn(missing),
    asConsequence: isFailover
      ? `${problem} Replicas in sync take over within seconds, so run the doctor again. If this lasts, the leader lacks the listener of this client.`
      : problem,
    runbook: runbookOf(isWiped ? 'voter-replaced' : 'broker-down'),
  })
}

/** Reports the partitions that refuse writes. The followers of the `cutOff` ones run, but do not reach their leader. */
function blockedPartitions(blocked: readonly PartitionState[], cutOff: ReadonlySet<PartitionState>): Finding {
  const lost = blocked.filter(one => !cutOff.has(one)).flatMap(missingOf)
  const leaders = distinct(blocked.filter(one => cutOff.has(one)).map(({ leader }) => leader!))
  const remedy = lost.length > 0 ? `Bring back or replace ${nodesText(distinct(lost))}` : 'Make the leader reachable'
  return newError('under-min-isr', {
    problem: `Writes with acks=all fail in ${partitionsText(blocked, 'with too few replicas in sync')}.${stoppedUsesText(blocked)}`,
    fix: `${remedy}. Until then, a new leader may also hide its last records.`,
    alternative: {
      text: 'To write with fewer copies until then, lower min.insync.replicas, and set it back afterwards:',
      commands: loweringCommands(blocked),
      settings: { 'min.insync.replicas': String(fewestInSync(blocked)) },
      needs: 'controller',
    },
    dependsOn: [...leaders.map(id => `link to ${id}` as const), ...replicasOn(lost)],
  })
}

/** Reports the partitions that a sick node still leads, or whose ISR it is still in. */
function* dependentPartitions(partitions: readonly PartitionState[], demoted: number): Generator<Finding> {
  const dependent = partitions.filter(({ leader, isr }) => leader !== null && isr.includes(demoted))
  const led = dependent.filter(({ leader }) => leader === demoted)
  const followed = dependent.filter(({ leader }) => leader !== demoted)
  const dependsOn = replicasOn([demoted])
  if (led.length > 0) {
    const problem = `Clients may stall in ${partitionsText(led, `that node ${demoted} still leads`)}.`
    const caution = `Do not restart node ${demoted}: that would lose the records with acks=0 or acks=1 that only it has.`
    yield newWarning('broker-sick', {
      problem,
      fix: `${caution} A sick leader keeps a partition with such records, with a producer that uses acks=0, or with too few replicas.`,
      dependsOn,
      asConsequence: `${problem} ${caution}`,
    })
  }
  if (followed.length > 0) {
    yield newWarning('broker-sick', {
      problem: `Clients may stall in ${partitionsText(followed, `whose ISR cannot spare node ${demoted}`)}.`,
      fix: 'Repair that node. An ISR can spare it only if at least two replicas, and min.insync.replicas, remain.',
      dependsOn,
    })
  }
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
      `Followers may be unable to reach node ${leader}. They run and lag behind no other leader, but node ` +
      `${leader} is alone in the ISR of ${partitionsText(led, 'that it leads')}.`,
    fix:
      'If the followers have just restarted or are throttled, let them catch up. Otherwise check the inter-broker ' +
      `listener of node ${leader}: its port in the firewalls, its advertised address and its certificate. Keep ` +
      'its disks, which may have the only copy of the latest records.',
    explains: [`link to ${leader}`],
  })
}

function underReplicated(partitions: readonly PartitionState[], down: readonly number[]): Finding {
  const missing = distinct(partitions.flatMap(missingOf))
  const running = missing.filter(id => !down.includes(id))
  const fragile = partitions.filter(one => isBlocked({ ...one, isr: one.isr.slice(1) })).length
  const next =
    fragile === 0 ? '' : ` If another node fails, ${fragile} of them can stop accepting writes with acks=all.`
  const count = counted(partitions.length, 'partition')
  const names = abridged(ownFirst(partitions).map(({ name }) => name))
  const finding = newWarning('under-replicated', {
    problem: `${sentenceStart(nodesText(missing))} ${missing.length === 1 ? 'is' : 'are'} out of sync in ${count}. They are ${names}.${next}`,
    fix: `Start ${nodesText(missing)}.`,
    dependsOn: replicasOn(missing),
    asConsequence: `${count} ${partitions.length === 1 ? 'is' : 'are'} under-replicated: ${names}.${next}`,
  })
  if (running.length === 0) return finding
  const involved = distinct([...running, ...partitions.map(({ leader }) => leader!)])
  const who = involved.length === 2 ? nodesText(involved) : 'nodes'
  return {
    ...finding,
    fix:
      `After a restart, wait for the replicas to catch up. Otherwise check that ${who} reach each other at their ` +
      `advertised.listeners, remove follower.replication.throttled.rate, or set on ${nodesText(running)}:`,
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
    fix: 'Move replicas to nodes with another broker.rack.',
    alternative: { text: 'This command does that:', commands: ['ottla cluster balance'], needs: { relieve: null } },
  })
}

/** Whether writes with acks=all fail. Leaders cap min.insync.replicas at the replication factor. */
export function isBlocked({ isr, minIsr, replicas, waitsForDead = false }: PartitionState): boolean {
  return waitsForDead || isr.length < Math.min(minIsr, replicas.length)
}

export function missingOf({ replicas, isr }: PartitionState): number[] {
  return replicas.filter(id => !isr.includes(id))
}

function partitionsText(partitions: readonly PartitionState[], state: string): string {
  return `${counted(partitions.length, 'partition')} ${state}: ${abridged(ownFirst(partitions).map(({ name }) => name))}`
}

/** Puts internal topics last, so that the few names in a message are those that the user knows. */
function ownFirst(partitions: readonly PartitionState[]): PartitionState[] {
  return sortedBy(partitions, ({ topic }) => Number(USES.has(topic)))
}

function distinct(ids: readonly number[]): number[] {
  return ascending(unique(ids))
}

/** Reports hanging transactions in the partitions that have a leader. */
export async function transactionFindings(client: Client): Promise<Finding[]> {
  const led = (await choosePartitions(client, [])).filter(({ leader }) => leader !== null)
  const hanging = await findHanging(client, led)
  if (hanging.length === 0) return []
  const places = abridged(hanging.map(one => `${nameOf(one)} at offset ${one.startOffset}`))
  return [
    newError('hanging-transaction', {
      problem:
        `${hanging.length === 1 ? 'A transaction hangs' : `${hanging.length} transactions hang`} in ${places}. No ` +
        'coordinator will end such a transaction, and consumers with read_committed stop there.',
      fix: 'Abort each one. Those consumers then skip its records. The command shows the transaction, and asks first:',
      stopsReadsOf: hanging.map(nameOf),
      explains: hanging.map(one => `transaction in ${nameOf(one)}` as const),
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
