/** The JSON of the group routes. A number that could not be read is null, and `gaps` lists the reasons. */

import type { FoundGroup } from '../../../../kafka-client/admin/groups.js'
import type { TopicPartition } from '../../../../kafka-client/partitions.js'

export type GroupMember = FoundGroup['members'][number]

export interface GroupLags {
  readonly lag: number | null
  /** If the lag of some partitions is unknown, the lag of the others. Absent if that is 0. */
  readonly lagAtLeast?: number | undefined
  /** Absent if every assigned partition has a committed offset. */
  readonly uncommitted?: Uncommitted | undefined
}

/** A group with its total lag. If the list is filtered by a topic, it has only the lag in that topic. */
export interface GroupRow extends GroupLags {
  readonly group: string
  readonly type: string
  readonly state: string
  readonly members: number | null
  /** The topics in which the group has offsets. */
  readonly topics: readonly string[]
  /** The topics that are assigned to the group but have no offsets. */
  readonly assignedOnly?: readonly string[] | undefined
}

/** Partitions in which a group has no committed offset. The group's lag does not include them. */
export interface Uncommitted {
  readonly partitions: number
  /** All messages of those partitions. The consumers may have read or skipped some without committing. */
  readonly messages: number | null
}

export interface GroupListing {
  readonly groups: readonly GroupRow[]
  readonly gaps: readonly string[]
}

export interface GroupPartition extends TopicPartition {
  readonly offset: number | null
  readonly end: number | null
  readonly lag: number | null
  /** The number of messages in the partition. Present only if it is assigned and has no committed offset. */
  readonly uncommitted?: number | null | undefined
  /** Present if the committed offset is beyond the end. `lag` is then 0. */
  readonly isBeyondEnd?: true | undefined
  /** The number of offsets between the committed offset and the start of the partition, if they were deleted. */
  readonly deleted?: number | undefined
}

export interface LagPoint {
  /** The time of this point, in Unix milliseconds. */
  readonly time: number
  readonly lag: number | null
}

export interface GroupDetail extends FoundGroup, GroupLags {
  readonly partitions: readonly GroupPartition[]
  /**
   * The partitions of the group's topics that have neither a committed offset nor a member. Absent if there are none.
   */
  readonly unassigned?: Uncommitted | undefined
  /** The lag that the node has measured in the background, if any. The last point is the current lag. */
  readonly history: readonly LagPoint[]
  readonly gaps: readonly string[]
}

/** A group's lag in time: the highest age of the next unread message of each partition with a committed offset. */
export interface TimeLag {
  /** The highest age in `partitions`. Null if it is unknown. */
  readonly ms: number | null
  /** False if some partitions with lag were not read. `ms` is then a lower bound, and `gaps` says why. */
  readonly isComplete: boolean
  /** The partitions whose lag in time is known. `ms` is 0 if no message is waiting. */
  readonly partitions: readonly { readonly topic: string; readonly partition: number; readonly ms: number }[]
  readonly gaps: readonly string[]
}

export type ResetKind = 'earliest' | 'latest' | 'time' | 'offset' | 'shift'

export interface ResetRow extends TopicPartition {
  readonly previous: number | null
  readonly offset: number
  readonly lag: number
}

/** The offsets of a reset. The preview returns this plan, and the page sends it back to apply it. */
export interface ResetPlan {
  readonly group: string
  readonly offsets: readonly ResetRow[]
}

/** The reason why a consumer skips an offset. */
export type Skipped = 'deleted' | 'compacted' | 'marker' | 'aborted'

/** The result of searching a partition for the next message that a group will consume. */
export interface NextMessage {
  /**
   * 'found': the message is at `offset`. 'held': the message is at `offset`, but an open transaction blocks it. 'end':
   * there is no message, and `offset` is the log end. 'unfinished': the search timed out at `offset`.
   */
  readonly outcome: 'found' | 'held' | 'end' | 'unfinished'
  readonly offset: number
  /** The message's timestamp, or -1 if it has none. Absent if no message was found. */
  readonly timestamp?: number
  /** Why the offsets between the committed offset and `offset` were skipped. */
  readonly skipped: readonly Skipped[]
}
