import { HttpError } from '../../../../base/http.js'
import { consumedPartitions, surveyEnds, withLag } from '../../../../kafka-client/admin/group-lag.js'
import { groupLags, offsetsOfGroups } from '../../../../kafka-client/admin/group-list.js'
import { groupOffsets } from '../../../../kafka-client/admin/group-offsets.js'
import { type FoundGroup, findGroup } from '../../../../kafka-client/admin/groups.js'
import { Survey } from '../../../../kafka-client/admin/survey.js'
import type { Client } from '../../../../kafka-client/client.js'
import { nameOf, type TopicPartition } from '../../../../kafka-client/partitions.js'
import { wallTime } from '../../../../runtime/node/real-time.js'
import type { ConsoleContext } from '../../route.js'
import { awaitBriefly } from '../waiting.js'
import type { GroupDetail, GroupListing, GroupPartition, LagPoint } from './types.js'
import { countMessages, membersOfGroups, totalOf } from './uncommitted.js'

const TOPICS_LISTED_MAX = 5

export async function groupListing(client: Client, onlyTopic: string | undefined): Promise<GroupListing> {
  const survey = new Survey(client)
  const found = (await groupLags(survey)).flatMap(group => {
    if (onlyTopic === undefined) return group
    return group.topics.filter(({ topic }) => topic === onlyTopic).map(({ lag }) => ({ ...group, lag }))
  })

  const active = found.filter(({ state }) => state !== 'Empty')
  const members = await membersOfGroups(survey, active)
  const uncommitted = new Map<string, TopicPartition[]>()
  for (const [group, offsets] of await offsetsOfGroups(survey, active)) {
    const committed = new Set(offsets.map(nameOf))
    const assigned = (members.get(group) ?? [])
      .flatMap(({ assignment }) => assignment)
      .filter(({ topicName }) => onlyTopic === undefined || topicName === onlyTopic)
      .flatMap(({ topicName: topic, partitions }) => partitions.map(partition => ({ topic, partition })))
    uncommitted.set(
      group,
      assigned.filter(one => !committed.has(nameOf(one))),
    )
  }
  const counts = await countMessages(survey, [...uncommitted.values()].flat())

  const groups = found.map(({ group, type, state, lag, topics }) => ({
    group,
    type,
    state,
    members: state === 'Empty' ? 0 : (members.get(group)?.length ?? null),
    lag,
    topics: topics.slice(0, TOPICS_LISTED_MAX).map(({ topic }) => topic),
    topicCount: topics.length,
    uncommitted: totalOf(uncommitted.get(group) ?? [], counts),
  }))
  return { groups, gaps: survey.gaps }
}

export async function groupDetail(context: ConsoleContext, name: string): Promise<GroupDetail> {
  const survey = new Survey(context.client)
  const { group, hasOffsets } = await readLag(survey, name)
  const current = { time: wallTime(), lag: group.lag }
  const earlier = measuredLags(context, name, group.partitions).filter(({ time }) => time < current.time)

  const withoutOffset = hasOffsets ? group.partitions.filter(({ offset }) => offset === null) : []
  const counts = await countMessages(survey, withoutOffset)
  return {
    ...group,
    partitions: group.partitions.map(one => ({ ...one, uncommitted: counts.get(nameOf(one)) })),
    uncommitted: totalOf(withoutOffset, counts),
    history: [...earlier, current],
    gaps: survey.gaps,
  }
}

/** Describes a group with the lag of each partition. `hasOffsets` is false if its offsets could not be read. */
export async function readLag(survey: Survey, name: string) {
  const { client } = survey
  const group = await awaitBriefly(client, getGroup(client, name), "The group's coordinator does not respond.")
  const reading = groupOffsets(client, name, group.type).read()
  const committed = await survey.wait(reading, "The group's committed offsets are not available.")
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
