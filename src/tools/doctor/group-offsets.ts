/** Finds committed offsets outside their logs. Such a group has missed records, or is going to skip some. */

import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { COMMIT_TIME_TAG } from '#protocol/ottla/commit-time-tag.js'
import { sum, unique } from '../../base/lists.js'
import { topicValues } from '../../kafka-client/admin/configs.js'
import { countDeleted, isBeyondEnd } from '../../kafka-client/admin/group-lag.js'
import { type ListedGroup, listGroups, offsetsOfGroups } from '../../kafka-client/admin/group-list.js'
import { buildOffsetFetch, type Committed } from '../../kafka-client/admin/group-offsets.js'
import { findGroup } from '../../kafka-client/admin/groups.js'
import type { Survey } from '../../kafka-client/admin/survey.js'
import { isToolGroup } from '../../kafka-client/admin/tool-groups.js'
import { shellWord } from '../../kafka-client/failure.js'
import { EARLIEST, LATEST, type Offsets } from '../../kafka-client/offsets.js'
import { findTopics, nameOf } from '../../kafka-client/partitions.js'
import type { Millis } from '../../runtime/ports.js'
import { abridged, counted } from '../../runtime/text.js'
import { doubt, limit } from './claims.js'
import { type Examined, type Finding, firstFew, newWarning } from './finding.js'

/** A group without members that has committed nothing for this long counts as abandoned. */
const ABANDONED_MS: Millis = 24 * 3_600_000
/** The groups that command-line consumers make up, and never use again. */
const THROWAWAY = /^(console-(share-)?consumer|perf-consumer)(-\d+)?$/
/** How many groups with deleted offsets are examined further. Each takes two requests. */
const GROUPS_MAX = 100

export async function examineOffsets(survey: Survey, nowMs: Millis, scope: string): Promise<Examined> {
  const groups = (await listGroups(survey)).filter(({ group }) => !isToolGroup(group) && !THROWAWAY.test(group))
  const offsets = await offsetsOfGroups(survey, groups)
  const topics = await findTopics(survey.client, unique([...offsets.values()].flat().map(({ topic }) => topic)))
  const policies = await topicValues(survey.client, topics, ['cleanup.policy'])
  // Compaction may move the start of a log, but removes only records that later ones replace.
  const expiring = topics.filter(({ name }) => policies.get(name)?.get('cleanup.policy') !== 'compact')
  const starts = await survey.offsets(
    expiring.flatMap(({ partitions }) => partitions),
    EARLIEST,
  )
  const ends = await survey.offsets(
    topics.flatMap(({ partitions }) => partitions),
    LATEST,
  )

  const [missed, beyond]: [Finding[], Finding[]] = [[], []]
  const idle: string[] = []
  for (const group of groups) {
    const committed = offsets.get(group.group) ?? []
    const ahead = committed.filter(one => isBeyondEnd({ offset: one.offset, end: ends.get(nameOf(one)) ?? null }))
    if (ahead.length > 0 && group.type !== 'share') beyond.push(beyondEnd(group, ahead, ends))
    if (missed.length + idle.length === GROUPS_MAX) continue

    const readAgain = async () => (await offsetsOfGroups(survey, [group])).get(group.group)
    // A single offset is usually the marker of the last transaction that the group has read.
    const deleted = [...(await countDeleted(committed, starts, readAgain))].filter(([, count]) => count > 1)
    if (deleted.length === 0) continue
    const needed = await keepNeeded(survey, group, deleted, nowMs)
    if (needed.length > 0) missed.push(missedRecords(group, needed, committed))
    else idle.push(group.group)
  }

  const notes = survey.gaps.length > 0 ? doubt(['data'], 'some committed offsets could not be checked') : []
  if (idle.length > 0)
    notes.push(...limit('data', `records were deleted that the idle group ${abridged(idle, 3)} had not read`))
  const detail = [`compared with the logs for ${counted(groups.length, 'group')}${scope}`, ...survey.gaps]
  return { detail: detail.join('. '), findings: [...firstFew(missed), ...firstFew(beyond)], notes }
}

type Deletions = readonly (readonly [partition: string, count: number])[]

/** Keeps the partitions that the group still reads. Only Ottla tells when a group without members was last used. */
async function keepNeeded(survey: Survey, listed: ListedGroup, deleted: Deletions, nowMs: Millis): Promise<Deletions> {
  const { group, state, coordinator } = listed
  if (state !== 'Empty') {
    const members = (await findGroup(survey.client, group))?.members ?? []
    const assigned = new Set(members.flatMap(({ partitions }) => partitions.map(nameOf)))
    // During a rebalance, the members have no partitions.
    return assigned.size === 0 ? deleted : deleted.filter(([name]) => assigned.has(name))
  }
  const response = await survey.ask(coordinator, OffsetFetch, {
    ...buildOffsetFetch([group]),
    ...COMMIT_TIME_TAG.request,
  })
  const lastCommitMs = COMMIT_TIME_TAG.read(response?.groups[0])?.lastCommitMs ?? -1
  return nowMs - lastCommitMs < ABANDONED_MS ? deleted : []
}

function resetAdvice(group: string, { topic, partition }: Committed, position: string): string {
  return `ottla groups reset-offsets ${shellWord(group)} --topic ${topic} --partition ${partition} --to ${position}`
}

function missedRecords({ group, state }: ListedGroup, deleted: Deletions, committed: readonly Committed[]): Finding {
  const names = deleted.map(([name]) => name)
  const count = sum(deleted.map(([, count]) => count))
  const retire = `If the group is no longer used, run \`ottla groups delete ${shellWord(group)}\`. `
  return newWarning('unread-records-deleted', {
    problem:
      `Up to ${count} records of ${abridged(names)} were deleted before group '${group}' read them. Its consumers ` +
      'continue where their auto.offset.reset says, so with latest they skip the remaining records too.',
    fix:
      (state === 'Empty' ? retire : '') +
      "If the group needs them, restore a backup or produce them again, and raise the topic's retention. To continue " +
      "at the oldest remaining record, stop the group's consumers and run:",
    commands: firstFew(committed.filter(one => names.includes(nameOf(one)))).map(one =>
      resetAdvice(group, one, 'earliest'),
    ),
  })
}

function beyondEnd({ group }: ListedGroup, ahead: readonly Committed[], ends: Offsets): Finding {
  const places = ahead.map(one => `${nameOf(one)} (offset ${one.offset}, end ${ends.get(nameOf(one))})`)
  return newWarning('offset-beyond-end', {
    problem:
      `Group '${group}' has committed an offset beyond the end of ${abridged(places, 3)}. It may skip the records that ` +
      'are written until the log reaches that offset. Either the log has lost records, or the offset is wrong.',
    fix: "Stop the group's consumers, and set a valid offset. This one repeats records, but skips none:",
    commands: firstFew(ahead).map(one => resetAdvice(group, one, 'earliest')),
  })
}
