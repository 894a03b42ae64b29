/** Finds the risks of stopping some nodes, given the state of their cluster. */

import type { NodeLoginsReport } from '#protocol/ottla/node-logins-tag.js'
import type { LinkReport } from '#protocol/ottla/voter-links-tag.js'
import { ascending, groupBy, unique } from '../../base/lists.js'
import { brokenLinks, describeLink, hasConnectedGroup } from '../../metadata/voter-links.js'
import { abridged, counted, nodesText, printable } from '../../runtime/text.js'
import { nameOf, type PartitionInfo } from '../partitions.js'
import { majorityOf, votersOf, type WatchedMember, type WatchedQuorum } from './quorum.js'

export interface Risk {
  readonly reason:
    | keyof typeof PARTITION_RISKS
    | 'quorum'
    | 'voter-unreachable'
    | 'no-spare-voter'
    | 'unknown-node'
    | 'locked-out'
    | 'hidden'
    | 'no-answer'
  readonly message: string
  /** Whether waiting may remove the risk. False if it would remain with all nodes running and in sync. */
  readonly mayPass: boolean
  readonly partitions?: readonly string[]
}

export interface StopPartition extends PartitionInfo {
  readonly minIsr: number
  /** The running replicas outside the ISR. Excludes replicas on failed disks and those being added. */
  readonly catchingUp: readonly number[]
}

export interface StopQuestion {
  readonly stopping: readonly number[]
  /** Whether the user accepts downtime that is unavoidable because there is no spare replica or spare voter. */
  readonly acceptsDowntime: boolean
}

const NAMES_MAX = 5
const ACCEPT = 'Waiting does not help; add --accept-downtime to accept that'
const PARTITION_RISKS = {
  'no-spare-replica': `would refuse writes or go offline, for lack of a spare replica. ${ACCEPT}`,
  'too-many-nodes': 'would keep too few replicas even if all were in sync. Stop fewer nodes at once',
  offline: 'would go offline',
  'under-min-isr': 'would have fewer replicas in sync than min.insync.replicas',
  'catching-up': 'would lose a replica while another is still catching up',
} as const

/**
 * Finds the partitions at risk if the nodes stop. Only brokers in `serving` count as live ISR members. `silenceOf`
 * tells why a broker has not answered.
 */
export function partitionRisks(
  partitions: readonly StopPartition[],
  serving: ReadonlySet<number>,
  question: StopQuestion,
  silenceOf: (broker: number) => string | undefined = () => undefined,
): Risk[] {
  const groups = groupBy(partitions, partition => findRisk(partition, serving, question))
  return (Object.keys(PARTITION_RISKS) as (keyof typeof PARTITION_RISKS)[]).flatMap(reason => {
    const some = groups.get(reason) ?? []
    if (some.length === 0) return []
    const mayPass = reason !== 'no-spare-replica' && reason !== 'too-many-nodes'
    const lacking = some.flatMap(({ replicas, isr }) => replicas.filter(id => !isr.includes(id) || !serving.has(id)))
    const others = ascending(unique(lacking)).filter(id => !question.stopping.includes(id))
    const silences = others.slice(0, NAMES_MAX).flatMap(id => silenceOf(id) ?? [])
    const detail = silences.length > 0 ? ` (no answer: ${silences.join('; ')})` : ''
    const cause = mayPass && others.length > 0 ? ` Not in sync: ${nodesText(others)}${detail}.` : ''
    const names = some.map(nameOf)
    const message = `${counted(names.length, 'partition')} (${abridged(names)}) ${PARTITION_RISKS[reason]}.${cause}`
    return [{ reason, message, mayPass, partitions: names }]
  })
}

/** Returns the risk for one partition, or null if it has none. */
export function findRisk(
  partition: Omit<StopPartition, 'topic' | 'partition'>,
  serving: ReadonlySet<number>,
  { stopping, acceptsDowntime }: StopQuestion,
) {
  const { replicas, isr, catchingUp } = partition
  const stays = (id: number) => !stopping.includes(id)
  // The stop changes nothing if the partition is already offline, or if all of its in-sync replicas stay.
  if (partition.leader === null || isr.every(stays)) return null
  // Brokers cap min.insync.replicas at the replication factor.
  const minIsr = Math.min(partition.minIsr, replicas.length)
  const possible = replicas.filter(stays).length
  const hasSpare = replicas.length > minIsr
  if (possible < (hasSpare ? minIsr : replicas.length - 1)) return 'too-many-nodes'
  if (!hasSpare && !acceptsDowntime) return 'no-spare-replica'
  const left = isr.filter(id => stays(id) && serving.has(id)).length
  if (left < Math.min(minIsr, possible)) return left === 0 ? 'offline' : 'under-min-isr'
  return catchingUp.some(stays) ? 'catching-up' : null
}

export function quorumRisks(
  voters: readonly Pick<WatchedMember, 'node' | 'isCaughtUp'>[],
  { stopping, acceptsDowntime }: StopQuestion,
): Risk[] {
  const others = voters.filter(({ node }) => !stopping.includes(node))
  if (others.length === voters.length) return []
  const majority = majorityOf(voters.length)
  const hasSpare = voters.length > majority
  const needs = `The quorum needs ${majority} of its ${counted(voters.length, 'voter')}`
  if (others.length < (hasSpare ? majority : voters.length - 1)) {
    return [{ reason: 'too-many-nodes', message: `${needs}. Stop fewer nodes at once.`, mayPass: false }]
  }
  if (!hasSpare && !acceptsDowntime) {
    return [{ reason: 'no-spare-voter', message: `${needs}, so it would have no leader. ${ACCEPT}.`, mayPass: false }]
  }
  const behind = others.filter(({ isCaughtUp }) => !isCaughtUp).map(({ node }) => node)
  if (others.length - behind.length >= Math.min(majority, others.length)) return []
  const message = `${needs}, and would lose that majority. Down or behind: ${nodesText(behind)}.`
  return [{ reason: 'quorum', message, mayPass: true }]
}

/** Reports why a node could not come back. For a controller that cannot be asked, `report` is the active one's. */
export function lockoutRisks(node: number, report: NodeLoginsReport | null): Risk[] {
  const lead =
    report?.nodeId === node
      ? `Node ${node} could not come back.`
      : `Node ${node} probably could not come back, because the active controller, node ${report?.nodeId}, could not.`
  return (report?.lockouts ?? []).map(({ problem, fix }) => ({
    reason: 'locked-out',
    message: `${lead} ${problem} ${fix}`,
    mayPass: false,
  }))
}

/** Reports the voters that could not form a quorum again, by the report of the active controller. */
export function unlistedVoterRisks(report: NodeLoginsReport | null): Risk[] {
  const principals = unique((report?.unlistedVoters ?? []).map(({ principal }) => printable(principal)))
  if (principals.length === 0) return []
  const message =
    `The quorum could not form again, because its voters connect as ${abridged(principals)}, which super.users ` +
    'lacks. Add it to the properties file of each voter before that voter starts again.'
  return [{ reason: 'locked-out', message, mayPass: false }]
}

/** Reports a risk if the remaining voters cannot reach each other well enough to elect a new leader. */
export function electionRisks(
  quorum: WatchedQuorum,
  report: LinkReport,
  stopping: readonly number[],
  majority = majorityOf(votersOf(quorum).length),
): Risk[] {
  const others = votersOf(quorum).flatMap(({ node, isCaughtUp }) =>
    isCaughtUp && !stopping.includes(node) ? node : [],
  )
  const broken = brokenLinks(report, quorum.leader, others)
  if (hasConnectedGroup(others, broken, Math.min(majority, others.length))) return []
  const message = `The other voters could not elect a leader. ${broken.slice(0, NAMES_MAX).map(describeLink).join(' ')}`
  return [{ reason: 'voter-unreachable', message, mayPass: true }]
}
