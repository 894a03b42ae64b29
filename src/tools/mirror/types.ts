import type { Client } from '../../kafka-client/client.js'
import type { TopicPartition } from '../../kafka-client/partitions.js'
import type { RegistryAccess } from '../../serde/registry/registry-calls.js'
import type { JobClock } from '../transfer/clock.js'
import type { Acceptances, Problem } from '../transfer/report.js'
import type { TopicSelection } from '../transfer/source/selection.js'

/** What a mirror copies. The target stores this, so that a promotion can finish the work of a stopped mirror. */
export interface MirrorSettings extends Acceptances {
  /** The bootstrap addresses of the source, separated by commas. */
  readonly source: string
  readonly selection: TopicSelection
  readonly copiesGroups: boolean
  readonly copiesSchemas: boolean
  readonly copiesAcls: boolean
  /** The replication factor of new topics. Null chooses it from the source and the size of the target. */
  readonly replicationFactor: number | null
  /** The most bytes that may wait in the target for a checkpoint. The default is 20 GiB. */
  readonly stagedBytesMax?: number | undefined
}

export interface MirrorSource {
  readonly client: Client
  /** The source's schema registry, if its schemas must be read through its API instead of from `_schemas`. */
  readonly registry: RegistryAccess | null
}

export interface MirrorJob {
  readonly name: string
  readonly source: MirrorSource
  readonly target: Client
  readonly settings: MirrorSettings
  /** The most bytes to fetch per second, or Infinity. */
  readonly bytesPerSecond: number
  readonly clock: JobClock
  readonly signal: AbortSignal
  /** Gets a sentence for the user. A problem is told once when it begins. */
  say(kind: 'note' | 'problem', sentence: string): void
  /** Is called about once a second. */
  onStatus?(status: MirrorStatus): void
}

export interface PartitionStatus extends TopicPartition {
  /** The end offset in the target, and that in the source at the last contact. */
  readonly endOffset: number
  readonly sourceEndOffset: number
  readonly lagRecords: number
  /** The replication lag in time: the target has every record that reached the source more than `lagMs` ago. */
  readonly lagMs: number
  /** Why the partition is no longer copied, or null. */
  readonly stopped: string | null
}

export interface MirrorStatus {
  readonly name: string
  readonly source: string
  readonly state:
    | 'first copy'
    | 'catching up'
    | 'following'
    | 'source unreachable'
    | 'not running'
    | 'promoting'
    | 'promoted'
  /** When the mirror last reported, in ms since 1970. */
  readonly reportedMs: number
  /** The time of the last checkpoint, to which a promotion without the source returns. Null before the first. */
  readonly checkpointMs: number | null
  readonly lagRecords: number
  readonly lagMs: number
  readonly partitions: readonly PartitionStatus[]
  readonly problems: readonly Problem[]
  /** What delays the next checkpoint, or would delay a failover. These entries do not count as problems. */
  readonly waitsFor: readonly Problem[]
}

export interface PromotionJob {
  readonly name: string
  readonly target: Client
  /** Creates a client for the source, which the caller closes later. It is used only if the mirror does not run. */
  openSource(addresses: string): Promise<MirrorSource>
  /** How long to wait for a lag of 0 while the source answers. Null promotes what has arrived, without waiting. */
  readonly waitMs: number | null
  /** Whether to promote although the first copy of a topic is unfinished, which may show transactions in part. */
  readonly acceptsUnfinished: boolean
  /** Whether to refuse to make the mirrored topics writable if any data is missing, or may be missing. */
  readonly isStrict?: boolean | undefined
  /**
   * Which offsets a group gets if it has read further in the target than in the source. By default, it keeps the
   * target's offsets, and the user gets a warning.
   */
  readonly groupOffsets?: 'source' | 'target' | undefined
  readonly isDryRun: boolean
  readonly clock: JobClock
  readonly signal: AbortSignal
  say(kind: 'note' | 'problem', sentence: string): void
  /** Shows the plan before anything is changed for good. Rejects to cancel. A dry run does not call it. */
  confirm(plan: PromotionPlan): Promise<void>
}

/** A group whose consumers have read further in the target than in the source. */
export interface GroupAhead extends TopicPartition {
  readonly group: string
  readonly offset: number
  /** Null if the source has no offset of this group for the partition. */
  readonly sourceOffset: number | null
}

export interface PromotionPlan {
  readonly name: string
  readonly topics: readonly string[]
  /** Whether the source has answered, and the lag of every selected partition was 0. */
  readonly isCaughtUp: boolean
  /** What the source got after this time may be missing. Null if the first copy is unfinished. */
  readonly checkpointMs: number | null
  /** What is or may be missing. */
  readonly missing: readonly Problem[]
  readonly groupsAhead: readonly GroupAhead[]
  /** The producers whose last transaction is not proven to be whole. */
  readonly unprovenProducers: readonly number[]
  /** Whether the offsets of groups match the committed transactions exactly. */
  readonly hasExactOffsets: boolean
}

export interface Promotion extends PromotionPlan {
  /** Whether an earlier command had completed the promotion. */
  readonly wasPromoted: boolean
  /** The number of transactions that were aborted, counted once for each of their partitions. */
  readonly abortedTransactions: number
  /** For each partition, the first offset that is not from the source. */
  readonly ends: readonly (TopicPartition & { readonly endOffset: number })[]
}
