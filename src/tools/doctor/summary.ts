/** The first line of a report: can clients write and read, is data at risk, and may another node be stopped? */

import { unique } from '../../base/lists.js'
import { findRisk, quorumRisks } from '../../kafka-client/admin/stop-risks.js'
import { abridged, counted } from '../../runtime/text.js'
import { type Cause, type Finding, isError, type Summary } from './finding.js'
import { isBlocked, missingOf, type PartitionState } from './partitions.js'

export interface ClusterState {
  /** The partitions as clients experience them, without dead leaders and dead members of the ISR. */
  readonly partitions: readonly PartitionState[]
  /** The nodes that run, including those that are only controllers. */
  readonly running: readonly number[]
  /** The brokers that run, but that this client does not reach. */
  readonly unreached: readonly number[]
  readonly hasAbsentNode: boolean
  readonly demoted: number | undefined
  /** The voters, 'lost' if no controller responds, or null if the user may not describe the quorum. */
  readonly voters: readonly { readonly node: number; readonly isCaughtUp: boolean }[] | 'lost' | null
  /** True if brokers may hide topics or their configs from the user. */
  readonly isRestricted: boolean
}

/** The findings that put data at risk although the ISRs are complete. */
const DATA_RISKS: Partial<Record<Finding['id'], string>> = {
  'records-damaged': 'no intact copy of some records is known',
  'records-lost': 'some records are lost',
  'records-set-aside': 'some records may exist only as a set-aside copy',
  'other-history': 'some nodes may have records that the running cluster lacks',
}
/** With these findings, an ISR or a voter that looks complete may not be able to take over, or to return. */
const STOP_BLOCKERS: readonly Finding['id'][] = [
  'replica-damaged',
  'voter-unreachable',
  'other-history',
  'disk-stalled',
  'node-locked-out',
]
const FIRST_SENTENCE = /^.*?\.(?= |$)/s
const NODES_NAMED_MAX = 8

/** Summarizes a report. `state` is null if the partitions could not be read, for a reason that the findings give. */
export function summarize(state: ClusterState | null, causes: readonly Cause[], findings: readonly Finding[]): Summary {
  const problem = causes[0]?.problem
  const headline = problem === undefined ? 'No problems found.' : (FIRST_SENTENCE.exec(problem)?.[0] ?? problem)
  const more = causes.length > 1 ? [`The report has ${counted(causes.length - 1, 'more problem')}.`] : []
  if (state === null) {
    // A check that is only slow proves nothing about clients.
    const works = findings.some(one => isError(one) && one.id !== 'incomplete') ? false : null
    const rest =
      works === false
        ? 'Clients cannot use the cluster from here. The doctor cannot tell whether data is at risk'
        : 'The doctor cannot tell whether clients can write and read, or whether data is at risk'
    const text = `${headline} ${rest}, so stop no node.`
    return { text, canWrite: works, canRead: works, isDataAtRisk: null, safeToStop: null }
  }
  const [clients, data, stop] = [clientsOf(state, findings), dataOf(state, findings), stopOf(state, findings)]
  return { ...clients, ...data, ...stop, text: [headline, clients.text, data.text, stop.text, ...more].join(' ') }
}

function clientsOf(state: ClusterState, findings: readonly Finding[]) {
  const { partitions, unreached, demoted, voters, isRestricted } = state
  const offline = partitions.filter(({ leader }) => leader === null || unreached.includes(leader)).length
  const blocked = partitions.filter(one => one.leader !== null && !unreached.includes(one.leader) && isBlocked(one))
  const stuck = unique(findings.flatMap(({ stopsReadsOf = [] }) => stopsReadsOf))
  const stalling = partitions.filter(({ isr }) => isr.some(id => id === demoted)).length
  const share = (count: number) =>
    count === partitions.length && count > 1 ? `any of the ${count} partitions` : counted(count, 'partition')

  const unwritable = offline + blocked.length
  const answers = { canWrite: unwritable === 0, canRead: offline + stuck.length === 0 }
  const say = (text: string) => ({ ...answers, text })
  if (unwritable > 0) {
    const write = `write${blocked.length > 0 ? ' with acks=all' : ''} to ${share(unwritable)}`
    if (blocked.length === 0) return say(`Clients cannot write to or read from ${share(offline)}.`)
    return say(`Clients cannot ${write}, ${offline === 0 ? 'but can read' : `and cannot read from ${offline}`}.`)
  }
  if (stuck.length > 0) return say(`Clients can write, but consumers are blocked in ${abridged(stuck, 3)}.`)
  if (stalling > 0) return say(`Writes may stall in ${counted(stalling, 'partition')}.`)
  if (findings.some(({ id }) => id === 'incomplete'))
    return { canWrite: null, canRead: null, text: 'Clients may be affected.' }
  if (voters === 'lost') return say('Clients can write and read for now, but cannot create or change topics.')
  // An offline disk affects clients only through its partitions, which are counted above.
  if (findings.some(one => isError(one) && one.id !== 'disk-offline')) return say('Some requests of clients fail.')
  return say(`Clients can write and read${isRestricted ? ' the topics that you may see' : ''}.`)
}

function dataOf({ partitions, isRestricted }: ClusterState, findings: readonly Finding[]) {
  const none = partitions.filter(({ leader, isr }) => leader === null && isr.length === 0).length
  const one = partitions.filter(({ replicas, isr }) => replicas.length > 1 && isr.length === 1).length
  const have = (count: number) => `${counted(count, 'partition')} ${count === 1 ? 'has' : 'have'}`
  const risks = [
    ...(none > 0 ? [`${have(none)} no replica in sync`] : []),
    ...(one > 0 ? [`${have(one)} only one replica in sync`] : []),
    ...unique(findings.flatMap(({ id }) => DATA_RISKS[id] ?? [])),
  ]
  if (risks.length > 0) return { isDataAtRisk: true, text: `Data is at risk: ${risks.join(', and ')}.` }

  const single = partitions.filter(({ replicas }) => replicas.length === 1).length
  const isUnsure = isRestricted || findings.some(({ id }) => id === 'incomplete')
  const but = single === 0 ? '' : `, but ${have(single)} only one replica`
  return { isDataAtRisk: isUnsure ? null : false, text: `No data is ${isUnsure ? 'known to be ' : ''}at risk${but}.` }
}

/** Applies the rules of `ottla cluster safe-to-stop` to each running node. */
function stopOf(state: ClusterState, findings: readonly Finding[]) {
  const { running, voters, hasAbsentNode } = state
  const any = hasAbsentNode ? 'another node' : 'any node'
  // A stop may change nothing for an unavailable partition, but it takes the cluster further from health.
  const isOutage = voters === 'lost' || state.partitions.some(one => one.leader === null || isBlocked(one))
  if (isOutage || findings.some(({ id }) => STOP_BLOCKERS.includes(id))) {
    return {
      safeToStop: [],
      text: hasAbsentNode ? 'Do not stop another node.' : 'Stop no node unless the fix says so.',
    }
  }
  const risks = risksByNode(state)
  const unsafe = running.filter(id => risks.has(id))
  const safeToStop = running.filter(id => !risks.has(id))
  const isUnsure = voters === null || state.isRestricted || findings.some(({ id }) => id === 'incomplete')
  if (safeToStop.length > 0 && isUnsure) {
    return { safeToStop: null, text: 'The doctor cannot tell whether a node may be stopped.' }
  }
  if (unsafe.length === 0) return { safeToStop, text: `${hasAbsentNode ? 'One more' : 'Any one'} node may be stopped.` }

  const isByDesign = !hasAbsentNode && unsafe.every(id => risks.get(id) === 'no-spare')
  if (isByDesign) {
    const who = safeToStop.length === 0 && running.length > 1 ? any : oneOf(unsafe)
    return { safeToStop, text: `Stopping ${who} causes downtime.` }
  }
  if (safeToStop.length === 0) return { safeToStop, text: `Do not stop ${any}.` }
  if (safeToStop.length === 1) return { safeToStop, text: `Only node ${safeToStop[0]} may be stopped.` }
  return { safeToStop, text: `Stop at most one node, and not ${oneOf(unsafe)}.` }
}

function oneOf(ids: readonly number[]): string {
  if (ids.length > NODES_NAMED_MAX) return `one of ${ids.length} nodes`
  return `node ${ids.length > 1 ? `${ids.slice(0, -1).join(', ')} or ` : ''}${ids.at(-1)}`
}

/** Maps each node whose stop has a risk to 'no-spare' if that risk exists in a healthy cluster too. */
function risksByNode({ partitions, running, voters, demoted }: ClusterState): Map<number, 'no-spare' | 'degraded'> {
  const risks = new Map<number, 'no-spare' | 'degraded'>()
  const note = (id: number, reason: string | null | undefined) => {
    if (reason == null || risks.get(id) === 'degraded') return
    risks.set(id, reason === 'no-spare-replica' || reason === 'no-spare-voter' ? 'no-spare' : 'degraded')
  }
  const question = (id: number) => ({ stopping: [id], acceptsDowntime: false })
  const serving = new Set(running)
  for (const one of partitions) {
    const catchingUp = missingOf(one).filter(id => serving.has(id) && !one.away?.includes(id))
    // A sick leader may have the only copy of records with acks=1.
    if (demoted !== undefined && one.leader === demoted) note(demoted, 'sick')
    for (const id of one.isr) note(id, findRisk({ ...one, catchingUp }, serving, question(id)))
  }
  if (typeof voters === 'object' && voters !== null) {
    for (const { node } of voters) note(node, quorumRisks(voters, question(node))[0]?.reason)
  }
  return risks
}
