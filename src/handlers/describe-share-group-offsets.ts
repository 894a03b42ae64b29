import { ErrorCode } from '#protocol/errors.js'
import {
  DescribeShareGroupOffsets,
  type DescribeShareGroupOffsetsRequest,
} from '#protocol/messages/describe-share-group-offsets.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { batches } from '../base/lists.js'
import { codeOf } from '../coordinator/coordinator-error.js'
import { withTopicNames } from '../coordinator/group/heartbeats.js'
import { NO_SHARE_OFFSET } from '../coordinator/group/share/share-groups.js'
import { handler } from '../request/handler.js'
import { type Permissions, splitAllowed } from '../security/acl/authorizer.js'
import { RepeatedItems } from './support/repeated-items.js'
import { outcomeOf, type ShareGroupServices } from './support/share-requests.js'

type AskedGroup = DescribeShareGroupOffsetsRequest['groups'][number]
type AskedTopic = NonNullable<AskedGroup['topics']>[number]

/** The most groups of one request that are read at the same time. */
const GROUPS_AT_ONCE = 16

/**
 * DescribeShareGroupOffsets 0-1 (KIP-932).
 * Behaviour: returns the start offsets of share groups. An unknown group, topic or partition has offset -1 and no
 *            error. A null topic list requests all topics that have share state.
 * Needs:     share.version 1, DESCRIBE on the group and the topic. A request for all topics omits unauthorized ones.
 * Versions:  1 lag (KIP-1226).
 */
export const describeShareGroupOffsets = handler(
  DescribeShareGroupOffsets,
  async (services: ShareGroupServices, request, _context, permissions) => {
    const repeated = new RepeatedItems()
    const groups = []
    for (const asked of batches(request.groups, GROUPS_AT_ONCE)) {
      for (const group of await Promise.all(asked.map(each => describeGroup(services, each, permissions)))) {
        repeated.addIfRepeated(group.groupId, group)
        groups.push(group)
      }
    }
    return { groups }
  },
)

async function describeGroup(services: ShareGroupServices, { groupId, topics }: AskedGroup, permissions: Permissions) {
  if (services.groups.cluster.levelOf('share') === 0)
    return { groupId, topics: [], errorCode: ErrorCode.UNSUPPORTED_VERSION }
  if (!permissions.allows('DESCRIBE', 'GROUP', groupId))
    return { groupId, topics: [], errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED }
  try {
    const asked = topics ?? (await topicsWithState(services, groupId))
    const { allowed, denied } = splitAllowed(asked, ({ topicName }) =>
      permissions.allows('DESCRIBE', 'TOPIC', topicName),
    )
    const refused =
      topics === null ? [] : denied.map(topic => withoutOffsets(topic, ErrorCode.TOPIC_AUTHORIZATION_FAILED))
    return {
      groupId,
      topics: [...(await describeTopics(services, groupId, allowed)), ...refused],
      errorCode: ErrorCode.NONE,
    }
  } catch (error) {
    return { groupId, topics: [], ...outcomeOf(codeOf(error)) }
  }
}

async function topicsWithState({ groups, shareGroups }: ShareGroupServices, groupId: string): Promise<AskedTopic[]> {
  return withTopicNames(await shareGroups.initializedPartitions(groupId), groups.cluster.topics)
}

async function describeTopics(
  { groups, shareGroups }: ShareGroupServices,
  groupId: string,
  asked: readonly AskedTopic[],
) {
  const unknown = []
  const known = new Map<string, { readonly topicName: string; readonly indexes: Set<number> }>()
  const existing = new Map<string, Set<number>>()

  for (const { topicName, partitions } of asked) {
    const topic = groups.cluster.topics.byName(topicName)
    if (topic === undefined) {
      unknown.push(withoutOffsets({ topicName, partitions }, ErrorCode.NONE))
      continue
    }
    for (const index of partitions) {
      if (!known.has(topic.id)) known.set(topic.id, { topicName, indexes: new Set() })
      known.get(topic.id)!.indexes.add(index)
      if (index >= 0 && index < topic.partitionCount)
        existing.set(topic.id, (existing.get(topic.id) ?? new Set<number>()).add(index))
    }
  }

  const offsets = await shareGroups.offsetsOf(groupId, existing)
  const described = Array.from(known, ([topicId, { topicName, indexes }]) => {
    const partitions = [...indexes]
      .sort((a, b) => a - b)
      .map(partitionIndex => {
        const offset = offsets.get(topicId)?.get(partitionIndex) ?? NO_SHARE_OFFSET
        return { partitionIndex, ...offset, ...outcomeOf(offset.errorCode) }
      })
    return { topicName, topicId, partitions }
  })
  return [...described, ...unknown]
}

function withoutOffsets({ topicName, partitions }: AskedTopic, errorCode: ErrorCode) {
  const result = { ...NO_SHARE_OFFSET, ...outcomeOf(errorCode) }
  return {
    topicName,
    topicId: ZERO_UUID,
    partitions: partitions.map(partitionIndex => ({ partitionIndex, ...result })),
  }
}
