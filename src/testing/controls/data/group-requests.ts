import { ErrorCode } from '#protocol/errors.js'
import { DescribeShareGroupOffsets } from '#protocol/messages/describe-share-group-offsets.js'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { partitionOf } from '../../../base/java-order.js'
import { listed } from '../../../base/place.js'
import { OFFSETS_TOPIC } from '../../../controller/internal-topics.js'
import { compileTopicPattern } from '../../../coordinator/group/consumer/topic-pattern.js'
import type { GroupTurn } from '../../../coordinator/group/group-turn.js'
import type { Group } from '../../../coordinator/group/group-types.js'
import { describeAnyGroup, type GroupView } from '../../../kafka-client/admin/described-group.js'
import { NO_LEADER } from '../../../metadata/image.js'
import { counted } from '../../../runtime/text.js'
import { NotYet, type Operation } from './operation.js'

const OTHER_TYPE: readonly number[] = [ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION]

/** Committed offsets or lags by topic and partition. */
export type GroupOffsets = ReadonlyMap<string, ReadonlyMap<number, number>>

/** Describes a group of any type; null if it does not exist. May throw NotYet. */
export function describeGroup(operation: Operation, groupId: string): Promise<GroupView | null> {
  return describeAnyGroup(groupId, async (api, request, groupOf) => {
    const response = await callCoordinator(operation, groupId, api, request)
    const group = response === null ? null : groupOf(response)
    if (group === null || OTHER_TYPE.includes(group.errorCode)) return null
    operation.expect(group, 'the group coordinator')
    return group
  })
}

/** Returns a share group's lag for each partition where it is known. May throw NotYet. */
export async function shareLags(operation: Operation, groupId: string): Promise<GroupOffsets> {
  const request = { groups: [{ groupId, topics: null }] }
  const group = (await callCoordinator(operation, groupId, DescribeShareGroupOffsets, request))?.groups[0]
  if (group !== undefined) operation.expect(group, 'the group coordinator')
  return new Map(
    group?.topics.map(({ topicName, partitions }) => {
      const known = partitions.filter(each => each.errorCode === ErrorCode.NONE && each.lag >= 0)
      return [topicName, new Map(known.map(each => [each.partitionIndex, each.lag]))]
    }),
  )
}

/** Returns a group's committed offsets, without those in open transactions. May throw NotYet. */
export async function committedOffsets(operation: Operation, groupId: string): Promise<GroupOffsets> {
  const request = { groups: [{ groupId, topics: null }] }
  const group = (await callCoordinator(operation, groupId, OffsetFetch, request))?.groups[0]
  const offsets = new Map<string, Map<number, number>>()
  if (group === undefined) return offsets
  operation.expect(group, 'the group coordinator')
  for (const { name, topicId, partitions } of group.topics) {
    const topic = name || operation.image.topics.byId(topicId)?.name
    const committed = partitions.filter(({ committedOffset }) => committedOffset >= 0)
    if (topic !== undefined)
      offsets.set(topic, new Map(committed.map(each => [each.partitionIndex, each.committedOffset])))
  }
  return offsets
}

/** Lists the group ids of all brokers that respond, optionally filtered by state. */
export async function listGroups(operation: Operation, states: readonly string[] = []): Promise<string[]> {
  const brokers = [...operation.image.cluster.brokers.values()].filter(({ fenced }) => !fenced)
  const results = await Promise.allSettled(
    brokers.map(({ id }) => operation.call(id, ListGroups, { statesFilter: states })),
  )
  const groups = results.flatMap(result => (result.status === 'fulfilled' ? result.value.groups : []))
  return [...new Set(groups.map(({ groupId }) => groupId))].sort()
}

export async function missingGroupError(operation: Operation): Promise<Error> {
  return operation.error(`the group does not exist; groups: ${listed(await listGroups(operation))}`)
}

/** Retries `attempt` with the group's latest state. If the group is missing, the timeout error lists all groups. */
export function watchGroup<T>(
  operation: Operation,
  groupId: string,
  attempt: (group: GroupView | null) => Promise<T>,
): Promise<T> {
  let isMissing = false
  return operation.retry(
    async () => {
      const group = await describeGroup(operation, groupId)
      isMissing = group === null
      return await attempt(group && (await withMatches(operation, group)))
    },
    async () => (isMissing ? `\n  Groups: ${listed(await listGroups(operation))}` : ''),
  )
}

/**
 * Adds the topics that match the group's regex subscriptions, which the coordinator may not have resolved yet. This is
 * skipped with an authorizer, because only the coordinator knows which topics the members may see.
 */
async function withMatches({ node, image }: Operation, group: GroupView): Promise<GroupView> {
  if (node.parts!.config().get('authorizer.class.name')) return group
  const subscribed = new Set(group.subscribed)
  for (const regex of group.regexes ?? []) {
    const matches = await compileTopicPattern(regex)
    if (typeof matches === 'string') continue
    for (const { name } of image.topics.all()) if (matches(name)) subscribed.add(name)
  }
  return { ...group, subscribed }
}

export function stateText(group: GroupView | null): string {
  if (group === null) return 'the group does not exist'
  const { state, members } = group
  const clients = members.length === 0 ? '' : ` (${listed(members.map(({ clientId }) => clientId))})`
  return `the group is ${state} with ${counted(members.length, 'member')}${clients}`
}

/**
 * Runs `work` inside the group's coordinator, for changes that no Kafka request can make. Returns null if the group
 * does not exist. May throw NotYet.
 */
export async function runInCoordinator<T>(
  operation: Operation,
  groupId: string,
  work: (turn: GroupTurn, group: Group) => T,
): Promise<T | null> {
  const topic = operation.image.topics.byName(OFFSETS_TOPIC)
  if (topic === undefined) return null
  const { leader } = topic.partitions[partitionOf(groupId, topic.partitions.length)]!
  const groups = operation.nodes.find(({ nodeId }) => nodeId === leader)?.parts?.broker?.groups
  if (leader === NO_LEADER) throw new NotYet('the group has no coordinator')
  if (groups === undefined)
    throw new NotYet(`the group coordinator is node ${leader}, which does not run in this process`)
  const result = groups.run(
    groupId,
    turn => (turn.groups.has(groupId) ? work(turn, turn.groups.get(groupId)!) : null),
    (errorCode, errorMessage) => {
      operation.expect({ errorCode, errorMessage }, 'the group coordinator')
      return null
    },
  )
  return await operation.response(result, 'the group coordinator')
}

/**
 * Calls the coordinator of a group. Returns null if no group has ever existed. It avoids FindCoordinator, which would
 * create the internal topic.
 */
export async function callCoordinator<Q extends Fields, R extends Fields>(
  operation: Operation,
  groupId: string,
  api: Api<Q, R>,
  request: Encodable<Q>,
): Promise<DecodedFields<R> | null> {
  const topic = operation.image.topics.byName(OFFSETS_TOPIC)
  if (topic === undefined) return null
  return await operation.toLeader([operation.led(topic, partitionOf(groupId, topic.partitions.length))], api, request)
}
