/** In all of these types, null stands for a number that is unknown. */

import type { CopyState } from '../../../../kafka-client/admin/copy-states.js'
import type { RetentionLimits } from '../../../../kafka-client/admin/tier-options.js'
import type { Tiers, TierTotals } from '../../../../kafka-client/admin/tiers.js'
import type { ReplicationHealth } from '../../../../kafka-client/admin/topics.js'
import type { GroupLags } from '../groups/types.js'

export type { CopyState, RetentionLimits as Retention, TierTotals }

export interface TopicRow {
  readonly name: string
  readonly isInternal: boolean
  readonly partitions: number
  readonly replicas: number
  readonly health: ReplicationHealth
  /** The number of offsets, which includes transaction markers and the gaps of compaction. */
  readonly messages: number | null
  /** The size of the topic on local disks, counting one replica of each partition. */
  readonly bytes: number | null
  /** Messages per second since the previous sample. */
  readonly rate: number | null
  /** The highest lag of any group. Null if it is unknown, or if no group has committed offsets. */
  readonly lag: number | null
  /** The totals of tiered storage. Absent unless the topic is tiered. */
  readonly tiers?: TierTotals
  /** Absent unless a mirror or a restore writes the topic. */
  readonly copy?: CopyState
}

export interface PartitionRow {
  readonly partition: number
  readonly leader: number | null
  readonly replicas: readonly number[]
  readonly isr: readonly number[]
  readonly health: ReplicationHealth
  readonly start: number | null
  readonly end: number | null
  readonly bytes: number | null
  /** The state of tiered storage. Absent unless the topic is tiered. */
  readonly tiers?: Tiers
}

export interface TopicGroup extends GroupLags {
  readonly group: string
  readonly state: string
}

/** A group that has committed offsets or assigned partitions in one topic. */
export interface GroupOfTopic extends TopicGroup {
  readonly hasOffsets: boolean
  /** False only if the group's committed offsets are past all messages of the topic. */
  readonly mayHaveUnread: boolean
}

export interface HistoryPoint {
  /** The time of this point, in Unix milliseconds. */
  readonly time: number
  readonly rate: number | null
  readonly lag: number | null
}

export interface TopicList {
  readonly topics: readonly TopicRow[]
  /** Explanations for the user of why some numbers could not be read. */
  readonly gaps: readonly string[]
}

export interface TopicDetail {
  readonly id: string
  readonly topic: TopicRow
  readonly partitions: readonly PartitionRow[]
  readonly groups: readonly GroupOfTopic[]
  readonly history: readonly HistoryPoint[]
  readonly gaps: readonly string[]
}

export interface TopicChange {
  /** A warning about a successful change: a partition has no leader yet, or a topic config has no effect. */
  readonly warning: string | null
}

/** The new start offsets that empty a topic. They are fixed by the preview, so later messages are kept. */
export interface EmptyingPlan {
  readonly topic: string
  readonly id: string
  readonly starts: readonly { readonly partition: number; readonly start: number }[]
}

export interface EmptyingPreview {
  readonly plan: EmptyingPlan
  readonly deleted: number
  /** The number of offsets that are not deleted because they are at or after the start of an open transaction. */
  readonly kept: number
}

export interface TopicRetention {
  /** Whether cleanup.policy includes `compact` and `delete`. The retention limits apply only with `delete`. */
  readonly isCompacted: boolean
  readonly isDeleted: boolean
  /** retention.ms and retention.bytes (per partition). Null means no limit. */
  readonly ms: number | null
  readonly bytes: number | null
  /** The local retention of a tiered topic. `ms` and `bytes` then cover local and remote data together. */
  readonly local?: RetentionLimits
}

export interface RetentionList {
  /** `retention` is null if the user may not describe the topic's configs. It never includes `local`. */
  readonly topics: readonly { readonly name: string; readonly retention: TopicRetention | null }[]
}

/** The latest schema of a topic's keys or values. 'hidden' means that the user may not read the subject. */
export type TopicSchema =
  { readonly subject: string; readonly version: number; readonly type: string } | 'none' | 'hidden'

export type TopicSchemas = Readonly<Record<'key' | 'value', TopicSchema>>
