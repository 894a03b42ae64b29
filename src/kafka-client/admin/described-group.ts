import { ConsumerGroupDescribe } from '#protocol/messages/consumer-group-describe.js'
import { DescribeGroups } from '#protocol/messages/describe-groups.js'
import { ShareGroupDescribe } from '#protocol/messages/share-group-describe.js'
import { StreamsGroupDescribe } from '#protocol/messages/streams-group-describe.js'
import type { Api, DecodedFields, Encodable, Fields, ResponseOutputOf } from '#protocol/schema.js'
import { readAssignedPartitions, readSubscribedTopics } from '../../coordinator/group/consumer-subscription.js'
import type { ApiOutcome } from '../failure.js'

type Assignment = readonly { readonly topicName: string; readonly partitions: readonly number[] }[]

export interface GroupView {
  readonly type: 'classic' | 'consumer' | 'share' | 'streams'
  readonly state: string
  /** The members. In a classic group, their assignments are known only in the state Stable. */
  readonly members: readonly {
    readonly memberId: string
    /** The `group.instance.id` of a static member. */
    readonly instanceId?: string | null
    readonly clientId: string
    readonly clientHost: string
    readonly assignment: Assignment
  }[]
  readonly subscribed: ReadonlySet<string>
  /** The members' regex subscriptions. Matching topics appear in `subscribed` once they are assigned. */
  readonly regexes?: ReadonlySet<string>
}

/** Sends a request to the coordinator. Resolves with null if the group is not of this type, or the type is disabled. */
export type AskForGroup = <Q extends Fields, R extends Fields, G extends Required<ApiOutcome>>(
  api: Api<Q, R>,
  request: Encodable<Q>,
  groupOf: (response: DecodedFields<R>) => G,
) => Promise<G | null>

/** Describes a group of any type by trying each type's API. Returns null if the group does not exist. */
export async function describeAnyGroup(groupId: string, ask: AskForGroup): Promise<GroupView | null> {
  const request = { groupIds: [groupId], includeAuthorizedOperations: false }
  const first = <G>({ groups }: { readonly groups: readonly G[] }) => groups[0]!
  const classic = await ask(DescribeGroups, { groups: [groupId] }, first)
  if (classic !== null && classic.groupState !== 'Dead') return classicView(classic)
  const consumer = await ask(ConsumerGroupDescribe, request, first)
  if (consumer !== null) {
    const regexes = new Set(consumer.members.flatMap(each => each.subscribedTopicRegex || []))
    return { ...subscriberView('consumer', consumer), regexes }
  }
  const streams = await ask(StreamsGroupDescribe, request, first)
  if (streams !== null) return streamsView(streams)
  const share = await ask(ShareGroupDescribe, request, first)
  return share === null ? null : subscriberView('share', share)
}

function classicView(group: ResponseOutputOf<typeof DescribeGroups>['groups'][number]): GroupView {
  const isConsumer = group.protocolType === 'consumer'
  return {
    type: 'classic',
    state: group.groupState,
    members: group.members.map(each => ({
      ...each,
      instanceId: each.groupInstanceId,
      assignment: isConsumer ? decoded(each.memberAssignment) : [],
    })),
    subscribed: readSubscribedTopics(isConsumer ? group.members.map(each => each.memberMetadata) : []) ?? new Set(),
  }
}

/** Decodes a classic member's assignment. The result is empty during a rebalance or for a custom format. */
function decoded(bytes: Uint8Array): Assignment {
  return Array.from(readAssignedPartitions(bytes) ?? [], ([topicName, partitions]) => ({ topicName, partitions }))
}

function subscriberView(
  type: 'consumer' | 'share',
  group: ResponseOutputOf<typeof ShareGroupDescribe>['groups'][number],
): GroupView {
  const members = group.members.map(each => ({ ...each, assignment: each.assignment.topicPartitions }))
  const topics = members.flatMap(each => [...each.subscribedTopicNames, ...each.assignment.map(one => one.topicName)])
  return { type, state: group.groupState, members, subscribed: new Set(topics) }
}

/** Converts a streams group. Active task N counts as an assignment of partition N of each source topic. */
function streamsView(group: ResponseOutputOf<typeof StreamsGroupDescribe>['groups'][number]): GroupView {
  const sources = new Map(
    group.topology?.subtopologies?.map(({ subtopologyId, sourceTopics, repartitionSourceTopics }) => [
      subtopologyId,
      [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)],
    ]),
  )
  const members = group.members.map(each => ({
    ...each,
    assignment: each.assignment.activeTasks.flatMap(
      ({ subtopologyId, partitions }) =>
        sources.get(subtopologyId)?.map(topicName => ({ topicName, partitions })) ?? [],
    ),
  }))
  return { type: 'streams', state: group.groupState, members, subscribed: new Set([...sources.values()].flat()) }
}
