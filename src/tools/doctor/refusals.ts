/** Lists why brokers refuse a Produce or a Fetch, and reports what they have lately refused to any client. */

import { ErrorCode, type ErrorName, errorName } from '#protocol/errors.js'
import { DescribeCluster } from '#protocol/messages/describe-cluster.js'
import { PRODUCER_REFUSAL_TAG, REFUSALS_TAG, type ReportedRefusal } from '#protocol/ottla/refusals-tag.js'
import { allFinished } from '../../base/concurrency.js'
import { groupBy, sortedBy, sum, unique } from '../../base/lists.js'
import type { Client } from '../../kafka-client/client.js'
import { fallback } from '../../kafka-client/failure.js'
import type { Millis } from '../../runtime/ports.js'
import { abridged, counted, durationText, nodesText } from '../../runtime/text.js'
import { doubt, limit, type Note } from './claims.js'
import { type Finding, newWarning } from './finding.js'

export type Refusal = {
  /** Every reason for which a broker sends the error. */
  readonly reason: string
} & ({ readonly findings: readonly Finding['id'][] } | { readonly exemption: string })

const RECOVERS = 'Clients recover by themselves.'
const OWN_BUG = 'No client library sends such a request.'
const TRANSACTION = 'It concerns one transaction, which its producer aborts or repeats.'

/**
 * All errors of Produce and Fetch, each with the findings that report it or the reason why none does. A test compares
 * this table with the source of both paths. `requests-refused` comes from the brokers' reports, and so covers the
 * faults of clients that the doctor cannot imitate.
 */
export const REFUSALS: Partial<Record<ErrorName, Refusal>> = {
  TOPIC_AUTHORIZATION_FAILED: {
    reason: 'the user lacks the Write or Read ACL on the topic',
    findings: ['not-authorized', 'requests-refused'],
  },
  TRANSACTIONAL_ID_AUTHORIZATION_FAILED: {
    reason: 'the user lacks the Write ACL on its transactional id',
    findings: ['not-authorized', 'requests-refused'],
  },
  MESSAGE_TOO_LARGE: {
    reason: 'a batch exceeds max.message.bytes, or inflates too much',
    findings: ['topic-config', 'client-options', 'requests-refused'],
  },
  RECORD_LIST_TOO_LARGE: { reason: 'a batch exceeds segment.bytes', findings: ['topic-config', 'requests-refused'] },
  INVALID_TIMESTAMP: {
    reason: "a record's time is outside message.timestamp.before.max.ms or message.timestamp.after.max.ms",
    findings: ['topic-config', 'clock', 'requests-refused'],
  },
  INVALID_RECORD: {
    reason:
      'a record has no key in a compacted topic, fails schema validation, exceeds max.decompressed.message.bytes, or is malformed',
    findings: ['topic-config', 'requests-refused'],
  },
  CORRUPT_MESSAGE: {
    reason: "a producer's batch or the broker's log is damaged",
    findings: ['records-damaged', 'requests-refused'],
  },
  UNSUPPORTED_COMPRESSION_TYPE: {
    reason: 'the broker or the version of the request lacks the codec',
    findings: ['requests-refused'],
  },
  POLICY_VIOLATION: {
    reason: 'only a mirror or a restore may write to the topic',
    findings: ['unfinished-promotion', 'unfinished-restore', 'requests-refused'],
  },
  INVALID_TOPIC_EXCEPTION: { reason: 'the topic is internal', findings: ['requests-refused'] },
  INVALID_REQUIRED_ACKS: { reason: 'acks is not 0, 1 or all', findings: ['requests-refused'] },
  UNKNOWN_SERVER_ERROR: {
    reason: 'a request cannot be decoded, or the broker has a fault that its log explains',
    findings: ['requests-refused'],
  },
  NOT_ENOUGH_REPLICAS: {
    reason:
      'too few replicas are in sync, the broker has no room for new producers, or the transaction coordinator or the schema registry is unavailable',
    findings: ['under-min-isr', 'producers-refused', 'partitions-offline', 'no-controller'],
  },
  NOT_ENOUGH_REPLICAS_AFTER_APPEND: { reason: 'the ISR has shrunk during the write', findings: ['under-min-isr'] },
  NOT_LEADER_OR_FOLLOWER: {
    reason: 'the broker does not lead the partition, is cut off, or waits for an earlier batch of the producer',
    findings: ['partitions-offline', 'broker-sick', 'advertised-elsewhere'],
  },
  KAFKA_STORAGE_ERROR: {
    reason: 'a log directory is offline, a log waits for its repair, or the object store fails',
    findings: ['disk-offline', 'replica-damaged', 'remote-unreadable'],
  },
  REQUEST_TIMED_OUT: {
    reason: "a disk, a follower or the object store is slow, or the broker's clock is not confirmed",
    findings: ['disk-stalled', 'broker-sick', 'remote-unreadable', 'clock-skew'],
  },
  REPLICA_NOT_AVAILABLE: {
    reason: 'the topic is being restored, or its remote segments are not loaded',
    findings: ['unfinished-restore', 'remote-unreadable'],
  },
  OFFSET_OUT_OF_RANGE: {
    reason: 'the offset is deleted, or beyond the end of the log',
    findings: ['unread-records-deleted', 'offset-beyond-end'],
  },
  UNKNOWN_TOPIC_OR_PARTITION: {
    reason: 'the topic or the partition does not exist',
    exemption: 'The first line speaks only of topics that exist.',
  },
  UNKNOWN_TOPIC_ID: { reason: 'the topic was deleted, or is new to the broker', exemption: RECOVERS },
  FENCED_LEADER_EPOCH: { reason: "the client's metadata is old", exemption: RECOVERS },
  UNKNOWN_LEADER_EPOCH: { reason: "the broker's metadata is old", exemption: RECOVERS },
  FETCH_SESSION_ID_NOT_FOUND: { reason: 'the fetch session was evicted', exemption: RECOVERS },
  INVALID_FETCH_SESSION_EPOCH: { reason: 'a fetch of the session was lost', exemption: RECOVERS },
  FETCH_SESSION_TOPIC_ID_ERROR: { reason: 'the session mixes topic names and ids', exemption: RECOVERS },
  OFFSET_MOVED_TO_TIERED_STORAGE: { reason: 'the records are only remote', exemption: 'Only followers get it.' },
  OUT_OF_ORDER_SEQUENCE_NUMBER: { reason: 'an earlier batch of the producer has failed', exemption: RECOVERS },
  UNKNOWN_PRODUCER_ID: { reason: 'the batch belongs to a transaction that has ended', exemption: TRANSACTION },
  INVALID_PRODUCER_EPOCH: {
    reason: 'a newer producer has the transactional id, or the transaction has timed out',
    findings: ['requests-refused'],
  },
  INVALID_TXN_STATE: { reason: 'the partition is not in an open transaction', exemption: TRANSACTION },
  INVALID_PRODUCER_ID_MAPPING: { reason: 'a request has batches of several producers', exemption: OWN_BUG },
  CONCURRENT_TRANSACTIONS: { reason: "the producer's last transaction is still ending", exemption: RECOVERS },
}

/** Fewer refusals are an accident or an experiment. They show in the first line, but are no finding. */
const LASTING_COUNT = 3
/** How long refusals are a finding while the topic serves nobody, and while it serves other requests. */
const LASTING_MS: Millis = 60_000
const ONGOING_MS: Millis = 10_000

/** Reads the reports of the `brokers`. `denied` has the topics for which the doctor's user lacks an ACL. */
export async function examineRefusals(
  client: Client,
  brokers: readonly number[],
  denied: Readonly<Record<'write' | 'read', readonly string[]>>,
) {
  const request = { includeClusterAuthorizedOperations: false, ...REFUSALS_TAG.request }
  const ask = (id: number) =>
    client.toBroker(id, DescribeCluster, request).catch(fallback(undefined, ErrorCode.UNSUPPORTED_VERSION))
  const responses = await allFinished(brokers.map(ask))
  const reported = responses.flatMap(response => REFUSALS_TAG.read(response)?.refusals ?? [])
  const full = brokers.flatMap((node, at) => {
    const refusal = PRODUCER_REFUSAL_TAG.read(responses[at])
    return refusal === null ? [] : { node, ageMs: refusal.ageMs }
  })

  const findings: Finding[] = full.length > 0 ? [refusedProducers(full)] : []
  const notes: Note[] = []
  for (const all of groupBy(reported, ({ isWrite, errorCode }) => `${isWrite} ${errorCode}`).values()) {
    const { isWrite, errorCode } = all[0]!
    if (!isWrite && errorCode === ErrorCode.KAFKA_STORAGE_ERROR) {
      // The doctor reads only the ends of a log, and the success of other reads says nothing about these records.
      const failed = all.filter(({ ageMs }) => ageMs < LASTING_MS)
      if (failed.length > 0)
        notes.push(...doubt(['read', 'data'], `brokers have lately failed ${requestsText(failed)}`))
    }
    const refusal = REFUSALS[errorName(errorCode)]
    if (refusal === undefined || !('findings' in refusal) || !refusal.findings.includes('requests-refused')) continue
    const claim = isWrite ? 'write' : 'read'
    // For its own user, the doctor knows whether the ACL is still missing.
    const isOwnAcl = ({ isOwn }: ReportedRefusal) => isOwn && errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED
    const own = all.filter(one => isOwnAcl(one) && denied[claim].includes(one.topic))
    if (own.length > 0) findings.push(missingAcl(claim, own))

    const others = all.filter(one => !isOwnAcl(one))
    const recent = others.filter(
      ({ ageMs, hasSucceededSince }) => ageMs < (hasSucceededSince ? ONGOING_MS : LASTING_MS),
    )
    const unresolved = others.filter(({ hasSucceededSince }) => !hasSucceededSince)
    if (countOf(recent) >= LASTING_COUNT) findings.push(refusedRequests(claim, recent, refusal.reason))
    else if (unresolved.length > 0) {
      // Another user's missing ACL says nothing about this one.
      const isAcl = errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED
      const text = `brokers have lately refused ${isAcl ? 'another user ' : ''}${requestsText(unresolved)}`
      notes.push(...(isAcl ? limit(claim, text) : doubt([claim], text)))
    }
  }
  return { findings, notes }
}

function countOf(refusals: readonly ReportedRefusal[]): number {
  return sum(refusals.map(({ count }) => count))
}

function requestsText(refusals: readonly ReportedRefusal[]): string {
  const { isWrite, errorCode } = refusals[0]!
  const topics = abridged(unique(refusals.map(({ topic }) => topic)), 3)
  const requests = counted(countOf(refusals), isWrite ? 'write' : 'read')
  return `${requests} ${isWrite ? 'to' : 'from'} ${topics} with ${errorName(errorCode)}`
}

function refusedRequests(claim: 'write' | 'read', refusals: readonly ReportedRefusal[], reason: string): Finding {
  const { ageMs, principal } = sortedBy(refusals, ({ ageMs }) => ageMs)[0]!
  const sender = principal === '' ? '' : `, from ${principal}`
  return newWarning('requests-refused', {
    problem: `Brokers have refused ${requestsText(refusals)}. The last one came ${durationText(ageMs)} ago${sender}.`,
    fix:
      `That error means that ${reason}. ` +
      'The log of the client has the details. This finding ends a minute after the last refusal.',
    notes: doubt([claim], 'brokers refuse some requests'),
  })
}

function refusedProducers(brokers: readonly { readonly node: number; readonly ageMs: Millis }[]): Finding {
  const nodes = nodesText(brokers.map(({ node }) => node))
  const age = durationText(Math.min(...brokers.map(({ ageMs }) => ageMs)))
  return newWarning('producers-refused', {
    problem: `The limit of producers is reached on ${nodes}, so new producers get NOT_ENOUGH_REPLICAS. The last one was refused ${age} ago.`,
    fix:
      'A node remembers each idempotent producer for at least ten minutes. Reuse producers instead of creating one ' +
      'per message, or give the node more memory. This finding ends ten minutes after the last refusal.',
    notes: doubt(['write'], 'brokers refuse new producers'),
  })
}

function missingAcl(operation: 'write' | 'read', refusals: readonly ReportedRefusal[]): Finding {
  const command = `ottla acls create --principal USER --operation ${operation} --topic ${refusals[0]!.topic}`
  return newWarning('not-authorized', {
    problem: `This user lacks an ACL, so brokers have refused ${requestsText(refusals)}.`,
    fix: `If it needs the ACL, run \`${command}\` as an administrator.`,
  })
}
