import { ErrorCode } from '#protocol/errors.js'
import { AlterShareGroupOffsets } from '#protocol/messages/alter-share-group-offsets.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { mapConcurrently } from '../../../base/concurrency.js'
import { unique } from '../../../base/lists.js'
import { kindOf, type Place, suggestion } from '../../../base/place.js'
import { buildAlterStartOffsets, buildOffsetCommit, type Committed } from '../../../kafka-client/admin/group-offsets.js'
import type { ApiOutcome } from '../../../kafka-client/failure.js'
import { parseTime } from '../../../serde/files/record-input.js'
import { FormatError } from '../../../serde/formats/format.js'
import { evict } from './evict.js'
import { readOffsets } from './group-offsets.js'
import { callCoordinator, describeGroup, missingGroupError } from './group-requests.js'
import { NotYet, type Operation } from './operation.js'
import { type PartitionRequests, partitionsOf } from './partition-requests.js'

export type RewindTarget = { readonly offset: number } | { readonly timeMs: number }

/** The errors with which a coordinator refuses to set the offsets of a group that has members. */
const HAS_MEMBERS: readonly number[] = [ErrorCode.UNKNOWN_MEMBER_ID, ErrorCode.NON_EMPTY_GROUP]

export function parseRewindTarget(to: unknown, place: Place): RewindTarget {
  if (to === undefined || to === 'earliest') return { offset: 0 }
  if (to === 'latest') return { offset: Infinity }
  if (typeof to === 'number') return { offset: place.integer(to, 0)! }
  try {
    if (kindOf(to) === 'Date') return { timeMs: parseTime(String(Number(to))) }
    // Refuse text that has only digits, because it could mean an offset or milliseconds.
    if (typeof to === 'string' && to.includes('-')) return { timeMs: parseTime(to) }
  } catch (error) {
    if (!(error instanceof FormatError)) throw error
  }
  throw place.error("expected 'earliest', 'latest', an offset, or a time such as 2025-01-31T12:00:00Z")
}

/**
 * Sets a group's offsets. The coordinator accepts them only while the group is empty, so its members are evicted first.
 * That also fences their commits, which would otherwise overwrite the new offsets. If a member joins again before the
 * offsets are set, the attempt is repeated.
 */
export function rewind(
  operation: Operation,
  groupId: string,
  topics: readonly string[] | null,
  target: RewindTarget,
): Promise<void> {
  let names = topics
  return operation.retry(async () => {
    const group = await describeGroup(operation, groupId)
    if (group === null) throw await missingGroupError(operation)
    // Keep the topics that the first attempt found. After the eviction, a retry no longer sees the subscriptions.
    names ??= unique((await readOffsets(operation, groupId, group)).map(({ topic }) => topic))
    if (names.length === 0) throw operation.error('the group has neither offsets nor subscriptions; pass topics')
    const partitions = names.flatMap(name => partitionsOfTopic(operation, name))
    const offsets = await mapConcurrently(partitions, partition => findOffset(partition, target))

    if (group.members.length > 0) await evict(operation, groupId)
    const outcomes = await (group.type === 'share' ? alterStartOffsets : commit)(operation, groupId, offsets)
    if (outcomes.some(({ errorCode }) => HAS_MEMBERS.includes(errorCode))) throw new NotYet('members keep joining')
    for (const outcome of outcomes) operation.expect(outcome, 'the group coordinator')
  })
}

function partitionsOfTopic(operation: Operation, name: string): PartitionRequests[] {
  const { topics } = operation.image
  const topic = topics.byName(name)
  if (topic !== undefined) return partitionsOf(operation, topic)
  throw operation.error(`the topic ${name} does not exist${suggestion(name, topics.sortedNames())}`)
}

/**
 * Returns the offset of `target` in a partition, clamped to the log's start and end. With an offset out of range, the
 * consumer would fall back to `auto.offset.reset`.
 */
async function findOffset(partition: PartitionRequests, target: RewindTarget): Promise<Committed> {
  const [start, end] = [await partition.offset('start'), await partition.offset('end')]
  const wanted = 'offset' in target ? target.offset : await partition.offset(target.timeMs)
  const offset = wanted === -1 ? end : Math.min(Math.max(wanted, start), end)
  return { topic: partition.topic.name, partition: partition.index, offset }
}

async function commit(operation: Operation, groupId: string, offsets: Committed[]): Promise<ApiOutcome[]> {
  const request = buildOffsetCommit(groupId, offsets)
  const topics = request.topics.map(topic => ({ ...topic, topicId: operation.image.topics.byName(topic.name)?.id }))
  const response = await callCoordinator(operation, groupId, OffsetCommit, { ...request, topics })
  return response!.topics.flatMap(({ partitions }) => partitions)
}

async function alterStartOffsets(operation: Operation, groupId: string, offsets: Committed[]): Promise<ApiOutcome[]> {
  const request = buildAlterStartOffsets(groupId, offsets)
  const response = (await callCoordinator(operation, groupId, AlterShareGroupOffsets, request))!
  // Make the partition leaders drop their cached state of the group. They still have the old state in memory if an
  // evicted member has kept fetching.
  for (const { parts } of operation.nodes) parts!.broker?.shareDelivery.leader().unload(groupId)
  return [response, ...response.responses.flatMap(({ partitions }) => partitions)]
}
