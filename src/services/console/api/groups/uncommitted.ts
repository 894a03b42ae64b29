/** Finds assigned partitions without a committed offset. Consumer lag ignores them, however many messages they hold. */
import { ErrorCode } from '#protocol/errors.js'
import { ConsumerGroupDescribe } from '#protocol/messages/consumer-group-describe.js'
import { DescribeGroups } from '#protocol/messages/describe-groups.js'
import { ShareGroupDescribe } from '#protocol/messages/share-group-describe.js'
import { StreamsGroupDescribe } from '#protocol/messages/streams-group-describe.js'
import { allFinished } from '../../../../base/concurrency.js'
import { batches, groupBy, unique } from '../../../../base/lists.js'
import { type AskForGroup, describeAnyGroup, type GroupView } from '../../../../kafka-client/admin/described-group.js'
import { totalLag } from '../../../../kafka-client/admin/group-lag.js'
import type { GroupLag, ListedGroup } from '../../../../kafka-client/admin/group-list.js'
import type { Survey } from '../../../../kafka-client/admin/survey.js'
import { EARLIEST, LATEST, type Offsets } from '../../../../kafka-client/offsets.js'
import { nameOf, type TopicPartition } from '../../../../kafka-client/partitions.js'
import type { Uncommitted } from './types.js'

const GROUPS_PER_REQUEST = 200

/** The number of messages by partition name. Null if the partition's leader did not report it. */
export type MessageCounts = ReadonlyMap<string, number | null>

/**
 * Counts the messages in partitions. It leaves out topics that the user may not describe: the coordinator hides their
 * committed offsets, so they only seem to have none.
 */
export async function countMessages(survey: Survey, wanted: readonly TopicPartition[]): Promise<MessageCounts> {
  if (wanted.length === 0) return new Map()
  const names = new Set(wanted.map(nameOf))
  const { topics } = await survey.client.metadata(unique(wanted.map(({ topic }) => topic)))
  const partitions = topics
    .flatMap(({ name, partitions: all }) =>
      all.map(({ partitionIndex: partition, leaderId, replicaNodes: replicas, isrNodes: isr }) => {
        return { topic: name!, partition, leader: leaderId < 0 ? null : leaderId, replicas, isr }
      }),
    )
    .filter(one => names.has(nameOf(one)))

  const starts = await survey.offsets(partitions, EARLIEST)
  const ends = await survey.offsets(partitions, LATEST)
  return countsBetween(partitions, starts, ends)
}

export function countsBetween(partitions: readonly TopicPartition[], starts: Offsets, ends: Offsets): MessageCounts {
  return new Map(
    partitions.map(nameOf).map(name => {
      const [start, end] = [starts.get(name), ends.get(name)]
      return [name, start === undefined || end === undefined ? null : Math.max(0, end - start)]
    }),
  )
}

/** Adds up the messages of a group's partitions without a committed offset. Returns undefined if it has none. */
export function totalOf(partitions: readonly TopicPartition[], counts: MessageCounts): Uncommitted | undefined {
  const names = unique(partitions.map(nameOf)).filter(name => counts.has(name))
  if (names.length === 0) return undefined
  return { partitions: names.length, messages: totalLag(names.map(name => counts.get(name) ?? null)) }
}

/** Adds the number of members to each group, and its assigned partitions that have no committed offset. */
export async function withAssignments(survey: Survey, groups: readonly GroupLag[]) {
  const described = await membersOfGroups(
    survey,
    groups.filter(({ state }) => state !== 'Empty'),
  )
  return groups.map(group => {
    const members = group.state === 'Empty' ? [] : described.get(group.group)
    const committed = new Set(group.offsets?.map(nameOf))
    const assigned = (members ?? [])
      .flatMap(({ assignment }) => assignment)
      .flatMap(({ topicName: topic, partitions }) => partitions.map(partition => ({ topic, partition })))
    const withoutOffset = group.offsets === undefined ? [] : assigned.filter(one => !committed.has(nameOf(one)))
    return { ...group, members: members?.length ?? null, withoutOffset }
  })
}

/** Describes the members of many groups with few requests. Omits a group if its coordinator does not describe it. */
async function membersOfGroups(survey: Survey, groups: readonly ListedGroup[]) {
  const members = new Map<string, GroupView['members']>()
  const describeAlike = async (alike: readonly ListedGroup[]) => {
    for (const batch of batches(alike, GROUPS_PER_REQUEST)) {
      const { api, response } = await describeBatch(survey, batch)
      for (const described of response?.groups ?? []) {
        if (described.errorCode !== ErrorCode.NONE) continue
        // `describeAnyGroup` decodes the assignments of each group type. Give it the response that we already have.
        const replay = async (asked: unknown) => (asked === api ? described : null)
        const view = await describeAnyGroup(described.groupId, replay as AskForGroup)
        members.set(described.groupId, view?.members ?? [])
      }
    }
  }
  await allFinished(
    [...groupBy(groups, ({ coordinator, type }) => `${coordinator} ${type}`).values()].map(describeAlike),
  )
  return members
}

/** Describes groups that have the same type and coordinator. */
async function describeBatch(survey: Survey, groups: readonly ListedGroup[]) {
  const { type, coordinator: broker } = groups[0]!
  const request = { groupIds: groups.map(({ group }) => group), includeAuthorizedOperations: false }
  switch (type) {
    case 'consumer':
      return { api: ConsumerGroupDescribe, response: await survey.ask(broker, ConsumerGroupDescribe, request) }
    case 'share':
      return { api: ShareGroupDescribe, response: await survey.ask(broker, ShareGroupDescribe, request) }
    case 'streams':
      return { api: StreamsGroupDescribe, response: await survey.ask(broker, StreamsGroupDescribe, request) }
    default:
      return { api: DescribeGroups, response: await survey.ask(broker, DescribeGroups, { groups: request.groupIds }) }
  }
}
