/**
 * Finds consumers that hold a partition and do not get on with it.
 *
 * Lag alone proves nothing: a busy consumer always has some, and one that catches up has a lot. So a consumer counts as
 * stuck only if its next record is old, and if none of its lagging offsets moves while the doctor watches. The watch
 * begins only when the first condition holds, so it costs a healthy cluster no time.
 */

import { ErrorCode } from '#protocol/errors.js'
import { allFinished } from '../../base/concurrency.js'
import { groupBy, sortedBy, unique } from '../../base/lists.js'
import { poll } from '../../base/retry.js'
import { type ListedGroup, listGroups, offsetsOfGroups } from '../../kafka-client/admin/group-list.js'
import { type AssignedMember, findGroup } from '../../kafka-client/admin/groups.js'
import { Survey } from '../../kafka-client/admin/survey.js'
import type { Client } from '../../kafka-client/client.js'
import { shellWord } from '../../kafka-client/failure.js'
import { fetchedBatches, fetchFromLeader, LATEST } from '../../kafka-client/leader-requests.js'
import { findTopics, nameOf, type PartitionInfo } from '../../kafka-client/partitions.js'
import type { Millis } from '../../runtime/ports.js'
import { abridged, counted, durationText } from '../../runtime/text.js'
import { type Examined, type Finding, firstFew, newWarning } from './finding.js'
import { runbookOf } from './runbooks.js'

/** A partition in which a group has not committed old records. */
interface Backlog extends PartitionInfo {
  readonly group: ListedGroup
  readonly topicId: string
  readonly offset: number
  readonly lag: number
  /** The offset before which all records are old. */
  readonly oldEnd: number
}

interface Suspect extends Backlog {
  readonly member: AssignedMember
  /** The first offset that the consumer has to process, and the time of its batch unless a transaction holds it. */
  readonly next: { readonly offset: number; readonly timeMs: Millis; readonly isHeld?: boolean }
}

/** The default of max.poll.interval.ms, which is the time that Kafka gives a consumer for its records. */
const WAIT_MS_MAX: Millis = 300_000
const PAUSE_MS: Millis = 500
/** How many backlogs are examined, from the largest on. */
const BACKLOGS_MAX = 100
const FETCH = { isCommitted: true, waitMs: 0, partitionBytes: 16 * 1024 }

export async function examineGroups(client: Client, nowMs: Millis, watchMs: Millis, scope: string): Promise<Examined> {
  const survey = new Survey(client, client.timeoutMs)
  const all = await listGroups(survey)
  const active = all.filter(({ type, state }) => type !== 'share' && state !== 'Empty' && state !== 'Dead')
  const backlogs = await findBacklogs(survey, active, nowMs - WAIT_MS_MAX)
  const found = await findSuspects(client, backlogs)
  const suspects = found.filter(({ next }) => next.isHeld || nowMs - next.timeMs > WAIT_MS_MAX)
  const unmoved = await keepUnmoved(survey, suspects, watchMs)
  const [held, stuck] = [unmoved.filter(({ next }) => next.isHeld), unmoved.filter(({ next }) => !next.isHeld)]

  const byGroup = (some: readonly Suspect[]) => firstFew([...groupBy(some, ({ group }) => group).values()])
  const findings = [...byGroup(stuck).map(own => stuckGroup(own, nowMs, watchMs)), ...byGroup(held).map(heldGroup)]
  const detail = `looked for stuck consumers in ${counted(active.length, 'group')} with members${scope}`
  return { detail: [detail, ...survey.gaps].join('. '), findings }
}

/** Lists the committed offsets that lie before the first record from `sinceMs` on. */
async function findBacklogs(survey: Survey, groups: readonly ListedGroup[], sinceMs: Millis): Promise<Backlog[]> {
  const offsets = await offsetsOfGroups(survey, groups)
  const committed = groups.flatMap(group => (offsets.get(group.group) ?? []).map(one => ({ ...one, group })))
  if (committed.length === 0) return []

  const topics = await findTopics(survey.client, unique(committed.map(({ topic }) => topic)))
  const partitions = topics.flatMap(({ id, partitions }) => partitions.map(one => ({ ...one, topicId: id })))
  const known = new Map(partitions.map(one => [nameOf(one), one]))
  const ends = await survey.offsets(partitions, LATEST)
  const lagging = committed.flatMap(one => {
    const lag = (ends.get(nameOf(one)) ?? 0) - one.offset
    return lag > 0 ? { ...known.get(nameOf(one))!, group: one.group, offset: one.offset, lag } : []
  })
  const recent = await survey.offsets(unique(lagging.map(one => known.get(nameOf(one))!)), sinceMs)
  const backlogs = lagging.map(one => {
    // The offset -1 means that all records are older.
    const first = recent.get(nameOf(one)) ?? 0
    return { ...one, oldEnd: first === -1 ? one.offset + one.lag : first }
  })
  return sortedBy(
    backlogs.filter(({ offset, oldEnd }) => offset < oldEnd),
    ({ lag }) => -lag,
  ).slice(0, BACKLOGS_MAX)
}

/**
 * Keeps the backlogs that are assigned to a member, and that have a record for it. A group keeps the offsets of topics
 * that it no longer reads, and a transaction marker at the end of a log looks like a lag of 1.
 */
async function findSuspects(client: Client, backlogs: readonly Backlog[]): Promise<Suspect[]> {
  const found = await allFinished(
    [...groupBy(backlogs, ({ group }) => group.group)].map(async ([name, own]) => {
      const members = (await findGroup(client, name))?.members ?? []
      const owners = new Map(members.flatMap(member => member.partitions.map(one => [nameOf(one), member])))
      const suspects: Suspect[] = []
      for (const backlog of own) {
        const member = owners.get(nameOf(backlog))
        const next = member && (await nextRecord(client, backlog))
        if (member && next) suspects.push({ ...backlog, member, next })
      }
      return suspects
    }),
  )
  return found.flat()
}

/** Returns null if no record is left, or if the fetch fails. Other checks report the causes of that. */
async function nextRecord(client: Client, backlog: Backlog): Promise<Suspect['next'] | null> {
  const fetched = (await fetchFromLeader(client, [backlog], FETCH))[0]!
  const { errorCode, records, abortedTransactions, lastStableOffset } = fetched
  if (errorCode !== ErrorCode.NONE) return null
  for (const { batch, isVisible } of fetchedBatches(records, abortedTransactions)) {
    if (!isVisible || batch.lastOffset < backlog.offset) continue
    return { offset: Math.max(backlog.offset, batch.baseOffset), timeMs: batch.maxTimestamp }
  }
  // A consumer that has committed an offset within the open transaction does not use read_committed.
  const isHeld = lastStableOffset >= backlog.offset && lastStableOffset < backlog.oldEnd
  return isHeld ? { offset: lastStableOffset, timeMs: 0, isHeld } : null
}

/** Watches the offsets. A consumer works on one partition at a time, so one moving offset clears all of its member. */
async function keepUnmoved(survey: Survey, suspects: readonly Suspect[], watchMs: Millis): Promise<Suspect[]> {
  let left = [...suspects]
  await poll(watchMs, PAUSE_MS, async () => {
    const offsets = await offsetsOfGroups(survey, unique(left.map(({ group }) => group)))
    const isUnmoved = (one: Suspect) =>
      offsets.get(one.group.group)?.some(now => now.offset === one.offset && nameOf(now) === nameOf(one))
    const working = new Set(left.filter(one => !isUnmoved(one)).map(({ member }) => member))
    left = left.filter(({ member }) => !working.has(member))
    return left.length === 0
  })
  return left
}

/**
 * The brokers cannot tell a consumer that hangs from one that commits only after a long batch, as kafkajs does. Nor do
 * they know at which record after the committed offset it is. So the finding names no record to skip.
 */
function stuckGroup(stuck: readonly Suspect[], nowMs: Millis, watchMs: Millis): Finding {
  const first = sortedBy(stuck, ({ next }) => next.timeMs)[0]!
  const { group, member, topic, partition, next } = first
  const skip = `ottla groups reset-offsets ${shellWord(group.group)} --topic ${topic} --partition ${partition}`
  return newWarning('stuck-consumer', {
    problem:
      `Group '${group.group}' is stuck or slow in ${abridged(stuck.map(nameOf))}. Its oldest uncommitted record in ` +
      `${nameOf(first)} has the offset ${next.offset} and is ${durationText(nowMs - next.timeMs)} old. The lag there is ` +
      `${first.lag}, and the group committed nothing new in the ${durationText(watchMs)} for which the doctor watched.`,
    fix:
      `Read the log of the consumer with the client id '${member.clientId}', which connects from ${member.host}. ` +
      'If it works through a long batch, wait. Otherwise it hangs or fails on this record or a later one:',
    commands: [`ottla consume ${topic} --partition ${partition} --from ${next.offset} --count 10`],
    alternative: {
      text:
        "To skip the record that its log names, stop all of the group's consumers, and run " +
        `\`${skip} --to OFFSET\` with the offset after that record.`,
    },
  })
}

function heldGroup(held: readonly Suspect[]): Finding {
  const names = held.map(nameOf)
  const problem = `Group '${held[0]!.group.group}' waits for an open transaction in ${abridged(names)}.`
  return newWarning('stuck-consumer', {
    problem: `${problem} With read_committed, it gets no later record until that transaction ends.`,
    fix: 'Fix or restart its producer, or wait until the transaction times out. To find the producer:',
    commands: ['ottla transactions list'],
    stopsReadsOf: names,
    dependsOn: names.map(name => `transaction in ${name}` as const),
    asConsequence: problem,
    runbook: runbookOf('open-transaction'),
    blockedPartition: names[0]!,
  })
}
