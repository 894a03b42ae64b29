import { ErrorCode } from '#protocol/errors.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { COMMIT_TIME_TAG } from '#protocol/ottla/commit-time-tag.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { entryOf } from '../base/lists.js'
import type { FetchCommand, FetchedOffsets } from '../coordinator/group/group-commands.js'
import { handler } from '../request/handler.js'
import type { Permissions } from '../security/acl/authorizer.js'
import type { OffsetServices } from './support/committed-partitions.js'
import { RepeatedItems } from './support/repeated-items.js'

type AskedTopic = NonNullable<FetchCommand['topics']>[number]
type FetchedTopic = FetchedOffsets['topics'][number]
type FetchedGroup = FetchedOffsets & { readonly errorCode: ErrorCode }

/**
 * OffsetFetch 1-10.
 * Behaviour: returns committed offsets. A partition without one, like an unknown group, has offset -1 and no error. A
 *            group or partition that the request names twice is returned twice (see `RepeatedItems` for the limit).
 *            On request, a tagged field (not in Kafka) has the time of a group's last commit.
 * Needs:     DESCRIBE on the group and the topic. A request for all topics omits unauthorized ones.
 * Versions:  2 null topics for all, an error for the whole response (before: the same in every partition), 3 throttle
 *            time, 5 leader epoch, 6 flexible, 7 requireStable (KIP-447), 8 several groups (KIP-709), 9 member id and
 *            epoch (KIP-848; ignored for classic groups), 10 topic ids instead of names.
 */
export const offsetFetch = handler(
  OffsetFetch,
  async (services: OffsetServices, request, { apiVersion }, permissions) => {
    const { requireStable } = request
    if (apiVersion >= 8) {
      const usesIds = apiVersion >= 10
      const wantsCommitTime = COMMIT_TIME_TAG.isIn(request)
      const options = { requireStable, usesIds, permissions, wantsCommitTime }
      return { groups: await fetchGroups(services, request.groups, options) }
    }
    const topics = request.topics?.map(topic => ({ ...topic, topicId: ZERO_UUID })) ?? null
    const asked = [{ groupId: request.groupId, topics }]
    const [fetched] = await fetchGroups(services, asked, { requireStable, usesIds: false, permissions })
    if (apiVersion >= 2 || fetched!.errorCode === ErrorCode.NONE) return fetched!
    return { topics: (topics ?? []).map(topic => refusedTopic(topic, fetched!.errorCode)) }
  },
)

interface AskedGroup {
  readonly groupId: string
  readonly memberId?: string | null
  readonly memberEpoch?: number
  /** The topics whose offsets are wanted, or null for all topics. */
  readonly topics: readonly AskedTopic[] | null
}

interface FetchOptions {
  readonly requireStable: boolean
  readonly usesIds: boolean
  readonly wantsCommitTime?: boolean
  readonly permissions: Permissions
}

/** Fetches the groups' offsets, in request order. Entries that ask for all offsets of one group share one lookup. */
async function fetchGroups(
  services: OffsetServices,
  asked: readonly AskedGroup[],
  options: FetchOptions,
): Promise<readonly (FetchedGroup & { readonly groupId: string })[]> {
  const repeated = new RepeatedItems()
  const whole = new Map<string, Promise<FetchedGroup>>()
  const mentioned = new Map<string, Map<string, Set<number>>>()

  const fetched = asked.map(async request => {
    const { groupId, topics } = request
    if (topics !== null) {
      const known = entryOf(mentioned, groupId, () => new Map<string, Set<number>>())
      const group = await fetchGroup(services, request, options)
      for (const topic of group.topics) countRepeated(topic, known, repeated)
      return { ...group, groupId }
    }

    // Fetch the offsets of a repeated group only once. Still check each entry's member id and epoch, which may differ.
    const before = whole.get(groupId)
    const all = before ?? fetchGroup(services, { groupId, topics }, options)
    whole.set(groupId, all)
    const namesMember = request.memberId != null || (request.memberEpoch ?? -1) >= 0
    const [group, checked] = await Promise.all([
      all,
      namesMember ? fetchGroup(services, { ...request, topics: [] }, options) : all,
    ])

    if (checked.errorCode !== ErrorCode.NONE) return { ...checked, groupId }
    if (before !== undefined) repeated.add(group)
    return { ...group, groupId }
  })

  return Promise.all(fetched)
}

function countRepeated(
  { topicId, name, partitions }: FetchedTopic,
  known: Map<string, Set<number>>,
  repeated: RepeatedItems,
): void {
  const key = `${topicId}${name}`
  const indexes = entryOf(known, key, () => new Set<number>())
  for (const partition of partitions) {
    if (indexes.has(partition.partitionIndex)) repeated.add(partition)
    indexes.add(partition.partitionIndex)
  }
}

function refusedTopic({ name, topicId, partitionIndexes }: AskedTopic, errorCode: ErrorCode): FetchedTopic {
  const refused = { committedOffset: -1, committedLeaderEpoch: -1, metadata: '', errorCode }
  return { name, topicId, partitions: partitionIndexes.map(partitionIndex => ({ partitionIndex, ...refused })) }
}

async function fetchGroup(
  { groups, topics: lookup }: OffsetServices,
  { groupId, memberId, memberEpoch, topics: asked }: AskedGroup,
  { requireStable, usesIds, permissions, wantsCommitTime }: FetchOptions,
): Promise<FetchedGroup> {
  if (!permissions.allows('DESCRIBE', 'GROUP', groupId)) {
    return { errorCode: ErrorCode.GROUP_AUTHORIZATION_FAILED, topics: [] }
  }

  const refused: FetchedTopic[] = []
  const known: AskedTopic[] = []
  for (const topic of asked ?? []) {
    const name = usesIds ? lookup.topicNameOf(topic.topicId) : topic.name
    if (name === undefined) refused.push(refusedTopic(topic, ErrorCode.UNKNOWN_TOPIC_ID))
    else if (permissions.allows('DESCRIBE', 'TOPIC', name)) known.push({ ...topic, name })
    else refused.push(refusedTopic(topic, ErrorCode.TOPIC_AUTHORIZATION_FAILED))
  }

  const fetched = await groups.fetch({
    groupId,
    memberId,
    memberEpoch,
    topics: asked === null ? null : known,
    requireStable,
    ...(wantsCommitTime && { wantsCommitTime }),
  })
  if (fetched.errorCode !== ErrorCode.NONE) return { errorCode: fetched.errorCode, topics: [] }
  if (asked !== null) return { errorCode: ErrorCode.NONE, topics: [...fetched.topics, ...refused] }

  const visible = fetched.topics.filter(({ name }) => permissions.allowsQuietly('DESCRIBE', 'TOPIC', name))
  // A deleted topic has no id, so a response with topic ids leaves it out.
  const topics = usesIds
    ? visible.flatMap(topic => {
        const topicId = lookup.topicIdOf(topic.name)
        return topicId === undefined ? [] : [{ ...topic, topicId }]
      })
    : visible
  const { lastCommitMs } = fetched
  return {
    errorCode: ErrorCode.NONE,
    topics,
    ...(lastCommitMs !== undefined && COMMIT_TIME_TAG.write({ lastCommitMs })),
  }
}
