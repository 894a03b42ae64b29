/** Rules that consumer, share and streams groups have in common. */
import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { Millis } from '../../runtime/ports.js'
import { batchBytes } from '../shard-machine.js'
import type { Assignment } from './assignors/assignor.js'
import { type GroupTurn, log } from './group-turn.js'
import type { GroupRecord } from './records.js'
import type { TopicView } from './topic-view.js'

/** Whether a string is empty after Java's `trim`. */
export function isBlank(text: string | null): boolean {
  return text !== null && !/[!-\uffff]/.test(text)
}

/**
 * With `group.fast.rebalance.enable`, throws UNKNOWN_MEMBER_ID if a member's group no longer exists, for example after
 * a test has reset its broker. This error makes clients rejoin, whereas Kafka's GROUP_ID_NOT_FOUND makes them give up.
 */
export function rejoinIfVanished(turn: GroupTurn, groupId: string, memberEpoch: number): void {
  if (turn.config.isFastRebalanceEnabled !== true || memberEpoch <= 0 || turn.groups.has(groupId)) return
  throw new ApiError(ErrorCode.UNKNOWN_MEMBER_ID, `Group ${groupId} not found.`)
}

/** Whether the assignment interval has passed (KIP-1263). The timestamp is 0 before the first assignment. */
export function mayAssign(turn: GroupTurn, assignmentTimestampMs: Millis, intervalMs: Millis): boolean {
  // Use the absolute difference, because the clock of the previous coordinator may have been far ahead.
  return assignmentTimestampMs === 0 || Math.abs(turn.wallTimeMs - assignmentTimestampMs) >= intervalMs
}

/**
 * Throws ApiError if `records` do not fit into one batch, or if the memory budget has fewer than `bytes` bytes left.
 * Call it before the first `write`, which cannot be undone. Pass the records whose size the client controls.
 */
export function requireRoom(turn: GroupTurn, groupId: string, records: readonly GroupRecord[], bytes: number): void {
  if (batchBytes(records) > turn.limits.batchBytesMax) {
    log(turn, 'warn', { group: groupId }, 'refusing a request: it exceeds max.message.bytes of __consumer_offsets')
    throw new ApiError(ErrorCode.UNKNOWN_SERVER_ERROR)
  }
  if (bytes > 0 && !turn.account.hasRoomFor(bytes)) {
    log(turn, 'warn', { group: groupId }, `refusing a request: ${turn.account.fullMessage}`)
    throw new ApiError(ErrorCode.COORDINATOR_NOT_AVAILABLE)
  }
}

/** An assignment in the format of protocol messages and log records. */
export type PartitionList = readonly { readonly topicId: string; readonly partitions: readonly number[] }[]

/** Partitions by topic id, with or without epochs. */
export type AnyPartitions = ReadonlyMap<string, { readonly size: number; keys(): Iterable<number> }>

export function readAssignment(topics: PartitionList): Assignment {
  return new Map(topics.map(({ topicId, partitions }) => [topicId, new Set(partitions)]))
}

export function listPartitions(topics: AnyPartitions): { topicId: string; partitions: number[] }[] {
  return Array.from(topics, ([topicId, partitions]) => ({ topicId, partitions: [...partitions.keys()] }))
}

/** Lists an assignment with the name of each topic, and leaves out topics that do not exist. */
export function withTopicNames(assignment: AnyPartitions, topics: TopicView) {
  return listPartitions(assignment).flatMap(({ topicId, partitions }) => {
    const topicName = topics.byId(topicId)?.name
    return topicName === undefined ? [] : { topicId, topicName, partitions }
  })
}

export function partitionsByName(assignment: AnyPartitions, topics: TopicView): Map<string, number[]> {
  return new Map(withTopicNames(assignment, topics).map(topic => [topic.topicName, topic.partitions]))
}

/** The entry of a describe response for a group that cannot be described. */
export function describeError(groupId: string, errorCode: ErrorCode, errorMessage: string | null = null) {
  const empty = { groupState: '', groupEpoch: 0, assignmentEpoch: 0, assignorName: '', members: [] }
  return { errorCode, errorMessage, groupId, ...empty }
}
