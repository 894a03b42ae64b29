/** The first line of a report: can clients write and read, is data at risk, and may another node be stopped? */

import { groupBy, unique } from '../../base/lists.js'
import { OFFSETS_TOPIC } from '../../controller/internal-topics.js'
import { findRisk, quorumRisks } from '../../kafka-client/admin/stop-risks.js'
import { abridged, counted } from '../../runtime/text.js'
import { doubt, type Note, textsOf } from './claims.js'
import { type Cause, type Finding, isError, type Summary, sentenceStart } from './finding.js'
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
  /** True if the cluster has an authorizer, so that the evidence holds only for the doctor's user. */
  readonly hasAcls: boolean
  /** The topics whose permissions, configs and leaders were checked, or null if that check has not run. */
  readonly topics: readonly string[] | null
  readonly notes: readonly Note[]
}

/** The findings that put data at risk although the ISRs are complete. */
const DATA_RISKS: Partial<Record<Finding['id'], string>> = {
  'brokers-wiped': 'the brokers have lost their earlier records',
  'records-damaged': 'no intact copy of some records is known',
  'records-lost': 'some records are lost',
  'records-set-aside': 'some records may exist only as a set-aside copy',
  'other-history': 'some nodes may have records that the running cluster lacks',
  'unread-records-deleted': 'a group may have missed records',
  'offset-beyond-end': 'a group may skip records',
}
/** The findings beside which nobody can say that no data is at risk. */
const DATA_DOUBTS: readonly Finding['id'][] = [
  'replica-damaged',
  'stray-logs',
  'disk-stalled',
  'partitions-offline',
  'no-controller',
  'overridden-setting',
  'ineffective-acl',
  'open-listener',
  'open-directory',
  'store-missing',
  'store-failing',
  'remote-unreadable',
  'remote-metadata',
  'backup-old',
  'mirror-silent',
  'mirror-behind',
  'mirror-partitions-stopped',
  'mirror-problems',
  'unfinished-restore',
]
/** The errors that affect clients only through partitions and topics that the first line names. */
const NAMED_ERRORS: readonly Finding['id'][] = [
  'disk-offline',
  'no-controller',
  'hanging-transaction',
  'records-damaged',
  'topic-config',
  'unfinished-promotion',
]
/** The findings that may affect clients. Every other error makes some requests fail. */
const CLIENT_DOUBTS: readonly Finding['id'][] = ['incomplete', 'disk-stalled', 'other-history', 'replica-damaged']
/** With these findings, an ISR or a voter that looks complete may not be able to take over, or to return. */
const STOP_BLOCKERS: readonly Finding['id'][] = [
  'replica-damaged',
  'voter-unreachable',
  'other-history',
  'disk-stalled',
  'node-locked-out',
]
const FIRST_SENTENCE = /^.*?\.(?= |$)/s
const UNSURE = 'a problem in this report leaves that open'
const NODES_NAMED_MAX = 8

/** Summarizes a report. Without a state, the doctor has not reached a broker, or has not read the partitions. */
export function summarize(
  state: ClusterState | 'unreachable' | 'unknown',
  causes: readonly Cause[],
  findings: readonly Finding[],
): Summary {
  const problem = causes[0]?.problem
  const headline = problem === undefined ? undefined : (FIRST_SENTENCE.exec(problem)?.[0] ?? problem)
  if (typeof state === 'string') {
    // A check that is only slow proves nothing about clients.
    const works =
      state === 'unreachable' && findings.some(one => isError(one) && one.id !== 'incomplete') ? false : null
    const rest =
      works === false
        ? 'Clients cannot use the cluster from here. The doctor cannot tell whether data is at risk'
        : 'The doctor cannot tell whether clients can write and read, or whether data is at risk'
    const text = `${headline ?? 'The partitions could not be read.'} ${rest}, so stop no node.`
    return { text, canWrite: works, canRead: works, isDataAtRisk: null, safeToStop: null }
  }

  const all = { ...state, notes: [...findings.flatMap(({ notes = [] }) => notes), ...state.notes] }
  const [clients, data, stop] = [clientsOf(all, findings), dataOf(all, findings), stopOf(all, findings)]
  const isRefused = clients.canWrite === false || clients.canRead === false
  const isWhole = data.isDataAtRisk === false && (state.topics?.length === 0 || (clients.canWrite && clients.canRead))
  const noFault = data.isDataAtRisk === false ? 'The nodes show no fault.' : []
  const calm = isRefused ? noFault : `No problems found${isWhole ? '' : ' in what could be checked'}.`
  const more = causes.length > 1 ? [`The report has ${counted(causes.length - 1, 'more problem')}.`] : []
  const text = [headline ?? calm, clients.text, data.text, stop.text, ...more].flat().join(' ')
  return { ...clients, ...data, ...stop, text }
}

type ClientClaims = Pick<Summary, 'canWrite' | 'canRead' | 'text'>

function clientsOf(state: ClusterState, findings: readonly Finding[]): ClientClaims {
  const { partitions, unreached, demoted } = state
  const offline = partitions.filter(({ leader }) => leader === null || unreached.includes(leader)).length
  const blocked = partitions.filter(one => one.leader !== null && !unreached.includes(one.leader) && isBlocked(one))
  const stalling = partitions.filter(({ isr }) => isr.some(id => id === demoted)).length
  const share = (count: number) =>
    count === partitions.length && count > 1 ? `any of the ${count} partitions` : counted(count, 'partition')

  const byTopics = topicClaimsOf(state, findings)
  const unsure = { canWrite: byTopics.canWrite && null, canRead: byTopics.canRead && null }
  const isFailing = findings.some(one => isError(one) && ![...NAMED_ERRORS, ...CLIENT_DOUBTS].includes(one.id))
  if (offline > 0 && blocked.length === 0)
    return { canWrite: false, canRead: false, text: `Clients cannot write to or read from ${share(offline)}.` }
  if (blocked.length > 0) {
    const hasOtherError = findings.some(
      one => isError(one) && one.dependsOn === undefined && one.explains === undefined,
    )
    const canRead = offline > 0 ? false : hasOtherError ? unsure.canRead : byTopics.canRead
    const read = offline > 0 ? `, and cannot read from ${offline}` : canRead ? ', but can read' : ''
    const text = `Clients cannot write with acks=all to ${share(offline + blocked.length)}${read}.`
    return { canWrite: false, canRead, text }
  }
  if (isFailing) return { ...unsure, text: 'Some requests of clients fail.' }
  if (stalling > 0) return { ...unsure, text: `Writes may stall in ${counted(stalling, 'partition')}.` }
  return byTopics
}

/** Says which topics the client can write and read, given that their partitions are available. */
function topicClaimsOf(state: ClusterState, findings: readonly Finding[]): ClientClaims {
  const { topics, hasAcls, isRestricted, voters } = state
  const who = hasAcls ? 'this user' : 'clients'
  const unsure = findings.find(({ id }) => CLIENT_DOUBTS.includes(id))
  const mayRefuseTopics = voters === 'lost' || findings.some(({ id }) => id === 'unfinished-drain')
  const mayRefuseGroups = mayRefuseTopics && !state.partitions.some(({ topic }) => topic === OFFSETS_TOPIC)
  const notes = [
    ...(mayRefuseGroups
      ? doubt(['read'], `groups need ${OFFSETS_TOPIC}, which the cluster may be unable to create`)
      : []),
    ...(unsure === undefined ? [] : doubt(['write', 'read'], UNSURE)),
    ...state.notes,
    ...(topics === null ? doubt(['write', 'read'], 'the check of writes and reads has not run') : []),
    ...(topics?.length === 0
      ? doubt(['write', 'read'], isRestricted ? 'it sees no topic' : 'there is no topic yet')
      : []),
  ]
  const stuck = unique(findings.flatMap(({ stopsReadsOf = [] }) => stopsReadsOf))
  const [write, read] = [judge('write', topics ?? [], notes), judge('read', topics ?? [], notes)]
  const canRead = stuck.length > 0 ? false : read.answer

  const scope = `${isRestricted ? ' the topics that it may see' : ''}${voters === 'lost' ? ' for now' : ''}`
  const able =
    write.answer && canRead ? [`can write and read${scope}`] : [...write.able, ...(stuck.length > 0 ? [] : read.able)]
  const unable = [...write.unable, ...read.unable, ...(voters === 'lost' ? ['cannot create or change topics'] : [])]
  const limits = [
    ...(stuck.length > 0 ? [`consumers are blocked in ${abridged(stuck, 3)}`] : read.limits),
    ...write.limits,
    // Brokers get their producer ids from the controller.
    ...(voters === 'lost' && write.able.length > 0 ? ['new idempotent producers may not start'] : []),
  ]
  const rest = [...unable, ...limits].join(', and ')
  const subject = able.length + unable.length > 0 ? `${who} ` : ''
  const known = subject + [able.join(' and '), rest].filter(part => part !== '').join(', but ')

  const readReason = stuck.length > 0 ? undefined : read.reason
  const doubts =
    write.reason === readReason
      ? [['write and read', write.reason]]
      : [
          ['write', write.reason],
          ['read', readReason],
        ]
  const unknown = doubts.flatMap(([verbs, reason]) =>
    reason === undefined ? [] : `The doctor cannot tell whether ${who} can ${verbs}: ${reason}.`,
  )
  const text = [...(known === '' ? [] : [`${sentenceStart(known)}.`]), ...unknown].join(' ')
  return { canWrite: voters === 'lost' ? write.answer && null : write.answer, canRead, text }
}

/** Weighs the notes on one claim. `able` and `unable` are predicates, and `reason` says why the rest is unknown. */
function judge(claim: 'write' | 'read', topics: readonly string[], notes: readonly Note[]) {
  const verb = claim === 'write' ? 'write to' : 'read from'
  const refusals = notes.flatMap(note => (note.kind === 'refused' && note.claim === claim ? note : []))
  const unable = [...groupBy(refusals, ({ lacksAcl }) => lacksAcl)].map(([lacksAcl, same]) => {
    const names = unique(same.flatMap(({ topics, places = topics }) => places))
    return `${lacksAcl ? 'has no ACL to' : 'cannot'} ${verb} ${abridged(names, 3)}`
  })
  const refused = new Set(refusals.flatMap(({ topics }) => topics))
  const rest = topics.filter(name => !refused.has(name))
  const isAllRefused = rest.length === 0 && refused.size > 0
  const reason = isAllRefused ? undefined : textsOf(notes, 'doubt', claim)[0]
  const holds = reason === undefined && !isAllRefused
  return {
    answer: refused.size > 0 ? false : holds || null,
    able: holds ? [refused.size > 0 ? `can ${verb} ${abridged(rest, 3)}` : `can ${claim}`] : [],
    unable,
    limits: holds ? unique(textsOf(notes, 'limit', claim)) : [],
    reason,
  }
}

function dataOf({ partitions, isRestricted, notes }: ClusterState, findings: readonly Finding[]) {
  const none = partitions.filter(({ leader, isr }) => leader === null && isr.length === 0).length
  const one = partitions.filter(({ replicas, isr }) => replicas.length > 1 && isr.length === 1).length
  const have = (count: number) => `${counted(count, 'partition')} ${count === 1 ? 'has' : 'have'}`
  const risks = [
    ...(none > 0 ? [`${have(none)} no replica in sync`] : []),
    ...(one > 0 ? [`${have(one)} only one replica in sync`] : []),
    ...unique(findings.flatMap(({ id }) => DATA_RISKS[id] ?? [])),
  ]
  if (risks.length > 0) return { isDataAtRisk: true, text: `Data is at risk: ${risks.join(', and ')}.` }

  const unsure = findings.find(({ id }) => id === 'incomplete' || DATA_DOUBTS.includes(id))
  const [reason] = [
    ...(unsure === undefined ? [] : [UNSURE]),
    ...(isRestricted ? ['ACLs may hide topics, groups or configs from this user'] : []),
    ...textsOf(notes, 'doubt', 'data'),
  ]
  if (reason !== undefined)
    return { isDataAtRisk: null, text: `The doctor cannot tell whether data is at risk: ${reason}.` }

  const single = partitions.filter(({ replicas }) => replicas.length === 1).length
  const limits = [...(single > 0 ? [`${have(single)} only one replica`] : []), ...textsOf(notes, 'limit', 'data')]
  return {
    isDataAtRisk: false,
    text: `No data is known to be at risk${limits.length > 0 ? `, but ${limits.join(', and ')}` : ''}.`,
  }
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
  const hasGap = textsOf(state.notes, 'doubt', 'stop').length > 0 || findings.some(({ id }) => id === 'incomplete')
  const isUnsure = voters === null || state.isRestricted || hasGap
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
