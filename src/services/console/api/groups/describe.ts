import { HttpError } from '../../../../base/http.js'
import { unique } from '../../../../base/lists.js'
import {
  consumedPartitions,
  countDeleted,
  isBeyondEnd,
  partialLag,
  surveyEnds,
  withLag,
} from '../../../../kafka-client/admin/group-lag.js'
import { groupLags } from '../../../../kafka-client/admin/group-list.js'
import { groupOffsets } from '../../../../kafka-client/admin/group-offsets.js'
import { type FoundGroup, findGroup } from '../../../../kafka-client/admin/groups.js'
import { Survey } from '../../../../kafka-client/admin/survey.js'
import type { Client } from '../../../../kafka-client/client.js'
import { EARLIEST } from '../../../../kafka-client/offsets.js'
import { findTopics, nameOf } from '../../../../kafka-client/partitions.js'
import { wallTime } from '../../../../runtime/node/real-time.js'
import type { ConsoleContext } from '../../route.js'
import { awaitBriefly } from '../waiting.js'
import type { GroupDetail, GroupListing, GroupPartition, LagPoint } from './types.js'
import { countMessages, totalOf, withAssignments } from './uncommitted.js'

const NO_OFFSETS = "The group's committed offsets are not available."

export async function groupListing(client: Client, onlyTopic: string | undefined): Promise<GroupListing> {
  const survey = new Survey(client)
  const isWanted = ({ topic }: { readonly topic: string }) => onlyTopic === undefined || topic === onlyTopic
  const found = (await withAssignments(survey, await groupLags(survey))).filter(
    ({ topics, withoutOffset }) => onlyTopic === undefined || topics.some(isWanted) || withoutOffset.some(isWanted),
  )
  const counts = await countMessages(
    survey,
    found.flatMap(({ withoutOffset }) => withoutOffset),
  )

  const groups = found.flatMap(one => {
    const { group, type, state, members, withoutOffset } = one
    const lags = onlyTopic === undefined ? one : one.topics.find(isWanted)
    const uncommitted = totalOf(withoutOffset.filter(isWanted), counts)
    // The filter names an assigned topic that the user may not describe.
    if (lags === undefined && uncommitted === undefined) return []
    const topics = one.topics.map(({ topic }) => topic)
    const visible = withoutOffset.filter(partition => counts.has(nameOf(partition)))
    const assignedOnly = unique(visible.map(({ topic }) => topic)).filter(topic => !topics.includes(topic))
    return {
      group,
      type,
      state,
      members,
      lag: lags?.lag ?? null,
      lagAtLeast: lags?.lagAtLeast,
      topics,
      assignedOnly: assignedOnly.length > 0 ? assignedOnly.sort() : undefined,
      uncommitted,
    }
  })
  return { groups, gaps: survey.gaps }
}

export async function groupDetail(context: ConsoleContext, name: string): Promise<GroupDetail> {
  const survey = new Survey(context.client)
  const { group, hasOffsets } = await readLag(survey, name)
  const current = { time: wallTime(), lag: group.lag }
  const earlier = measuredLags(context, name, group.partitions).filter(({ time }) => time < current.time)

  const withoutOffset = hasOffsets ? group.partitions.filter(({ offset }) => offset === null) : []
  const committed = group.partitions.filter(({ offset }) => offset !== null)
  const topics = await findTopics(
    context.client,
    committed.map(({ topic }) => topic),
  )
  const all = topics.flatMap(({ partitions }) => partitions)
  const listed = new Set(group.partitions.map(nameOf))
  const unassigned = all.filter(one => !listed.has(nameOf(one)))
  const counts = await countMessages(survey, [...withoutOffset, ...unassigned])
  const deleted = await countDeleted(group.partitions, await survey.offsets(all, EARLIEST), () =>
    survey.wait(groupOffsets(survey.client, name, group.type).read(), NO_OFFSETS),
  )
  return {
    ...group,
    lagAtLeast: partialLag(committed.map(({ lag }) => lag)),
    partitions: group.partitions.map(one => ({
      ...one,
      uncommitted: counts.get(nameOf(one)),
      isBeyondEnd: (group.type !== 'share' && isBeyondEnd(one)) || undefined,
      deleted: deleted.get(nameOf(one)),
    })),
    uncommitted: totalOf(withoutOffset, counts),
    unassigned: totalOf(unassigned, counts),
    history: [...earlier, current],
    gaps: survey.gaps,
  }
}

/** Describes a group with the lag of each partition. `hasOffsets` is false if its offsets could not be read. */
export async function readLag(survey: Survey, name: string) {
  const { client } = survey
  const group = await awaitBriefly(client, getGroup(client, name), "The group's coordinator does not respond.")
  const reading = groupOffsets(client, name, group.type).read()
  const committed = await survey.wait(reading, NO_OFFSETS)
  const ends = await surveyEnds(survey, committed ?? [])
  return { group: withLag(group, consumedPartitions(group, committed ?? []), ends), hasOffsets: committed !== null }
}

/** Returns the node's background measurements, limited to the topics whose committed offsets the user could read. */
function measuredLags(context: ConsoleContext, group: string, partitions: readonly GroupPartition[]): LagPoint[] {
  const topics = context.node?.parts?.image().topics
  const ids = partitions.flatMap(({ topic, offset }) => (offset === null ? [] : (topics?.byName(topic)?.id ?? [])))
  return ids.length === 0 ? [] : (context.history?.lagsOf(group, new Set(ids)) ?? [])
}

export async function getGroup(client: Client, name: string): Promise<FoundGroup> {
  const group = await findGroup(client, name)
  if (group === null) throw new HttpError(404, `group '${name}' does not exist`)
  return group
}
