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
import { abridged, counted } from '../../runtime/text.js'
import { ageText, type Examined, type Finding, firstFew, newWarning } from './finding.js'

/** A partition in which a group has not committed old records. */
interface Backlog extends PartitionInfo {
  readonly group: ListedGroup
  readonly topicId: string
  readonly offset: number
  readonly lag: number
}

interface Suspect extends Backlog {
  readonly member: AssignedMember
  /** The first offset that the consumer has to process, and the time of its batch. */
  readonly next: { readonly offset: number; readonly timeMs: Millis }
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
  const suspects = (await findSuspects(client, backlogs)).filter(({ next }) => nowMs - next.timeMs > WAIT_MS_MAX)
  const stuck = await keepUnmoved(survey, suspects, watchMs)

  const findings = firstFew([...groupBy(stuck, ({ group }) => group).values()]).map(own =>
    stuckGroup(own, nowMs, watchMs),
  )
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
  // The offset -1 means that all records are older.
  const isOld = (one: Backlog) => recent.get(nameOf(one)) === -1 || one.offset < (recent.get(nameOf(one)) ?? 0)
  return sortedBy(lagging.filter(isOld), ({ lag }) => -lag).slice(0, BACKLOGS_MAX)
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

/** Returns null if the fetch fails, or if a transaction holds the consumer up. Other checks report those causes. */
async function nextRecord(client: Client, backlog: Backlog): Promise<Suspect['next'] | null> {
  const { errorCode, records, abortedTransactions } = (await fetchFromLeader(client, [backlog], FETCH))[0]!
  if (errorCode !== ErrorCode.NONE) return null
  for (const { batch, isVisible } of fetchedBatches(records, abortedTransactions)) {
    if (!isVisible || batch.lastOffset < backlog.offset) continue
    return { offset: Math.max(backlog.offset, batch.baseOffset), timeMs: batch.maxTimestamp }
  }
  return null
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

function stuckGroup(stuck: readonly Suspect[], nowMs: Millis, watchMs: Millis): Finding {
  const first = sortedBy(stuck, ({ next }) => next.timeMs)[0]!
  const { group, member, topic, partition, next } = first
  const name = shellWord(group.group)
  const skip = `ottla groups reset-offsets ${name} --topic ${topic} --partition ${partition} --to ${next.offset + 1}`
  return newWarning('stuck-consumer', {
    problem:
      `Group '${group.group}' seems stuck in ${abridged(stuck.map(nameOf))}. Its next record in ${nameOf(first)} has ` +
      `the offset ${next.offset} and is ${ageText(nowMs - next.timeMs)} old. The lag there is ${first.lag}, and the ` +
      `group did not advance in the ${ageText(watchMs)} for which the doctor watched.`,
    fix:
      `Read the log of the consumer with the client id '${member.clientId}', which connects from ${member.host}. It may hang or fail on that record. ` +
      'Fix or restart that consumer. To see the record:',
    commands: [`ottla consume ${topic} --partition ${partition} --from ${next.offset} --count 1`],
    alternative: {
      text: "If the application can do without that record, stop all of the group's consumers, and skip it:",
      commands: [skip],
    },
  })
}
