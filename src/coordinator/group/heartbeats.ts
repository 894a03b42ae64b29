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
 * Throws ApiError if `records` do not fit into one batch, or if `bytes` more would exceed the memory budget. Call it
 * before the first `write`, and pass the records whose size depends on the request.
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

/** An assignment by topic name, without deleted topics. */
export function partitionsByName(assignment: Assignment, topics: TopicView): Map<string, number[]> {
  const byName = new Map<string, number[]>()
  for (const [topicId, partitions] of assignment) {
    const topic = topics.byId(topicId)
    if (topic !== undefined) byName.set(topic.name, [...partitions])
  }
  return byName
}

/** One topic of an assignment in records and responses. */
export interface TopicPartitions {
  readonly topicId: string
  readonly partitions: number[]
}

export function readAssignment(topics: readonly TopicPartitions[]): Assignment {
  return new Map(topics.map(({ topicId, partitions }) => [topicId, new Set(partitions)]))
}

export function topicPartitionsOf(assignment: Assignment): TopicPartitions[] {
  return Array.from(assignment, ([topicId, partitions]) => ({ topicId, partitions: [...partitions] }))
}
