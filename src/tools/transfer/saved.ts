/** Types for the topics, partitions and groups that were read from a source cluster. Backups store them as they are. */

import type { StateBatch } from '../../coordinator/share/share-state.js'
import type { OffsetRange } from '../../kafka-client/gaps.js'
import type { SchemaId } from '../../serde/framing.js'

export interface SavedTopic {
  readonly name: string
  /** The topic id in the source cluster, or null if that has no topic ids. */
  readonly id: string | null
  readonly replicationFactor: number
  /** The options that are set for the topic itself. */
  readonly options: Readonly<Record<string, string>>
  /** The defaults that the topic inherits from its brokers. An absent one is unknown. */
  readonly inherited: Readonly<Record<string, string>>
  /** Some of the schema ids that the records have. Absent if none are known. */
  readonly schemaIds?: readonly SchemaId[]
  /** The partitions, indexed by their number. */
  readonly partitions: readonly SavedPartition[]
}

export interface SavedPartition {
  /** The id under which the backup's index lists this partition's data. Copying from scratch assigns a new id. */
  readonly log: string
  /** The log start offset. The first chunk may have batches before it. */
  readonly startOffset: number
  /** The log end offset. If the last saved batch ends before it, the next backup fetches the offsets between again. */
  readonly endOffset: number
  /** The partition's leader epoch in the source, or -1. */
  readonly leaderEpoch: number
  /** The last saved batch, or null. The next backup checks that the source still has it. */
  readonly lastBatch: LastBatch | null
  /** The transactions without a marker before `endOffset`. A restore must abort them. */
  readonly openTransactions: readonly OpenTransaction[]
  /** The offsets of COMMIT markers that came too late for the snapshot. `readBatches` turns them into ABORT. */
  readonly lateCommits: readonly number[]
  /** The total bytes ever saved for this log, including chunks before `startOffset`. */
  readonly bytes: number
  /** The value of `bytes` after the first backup of this log. */
  readonly firstBytes: number
  /** When the backup last had all records of this partition, in Unix ms. If it never had, when copying began. */
  readonly timeMs: number
  /** Set if the partition could not be copied completely. Earlier backups may have records that this one lacks. */
  readonly isStale?: true
  /** Set while the first copy of this log has not yet reached the partition's end. */
  readonly isUnfinished?: true
  /** The range in which the source had gaps, although the topic is not compacted. */
  readonly missing?: OffsetRange
  /** Set if the source has lost records that earlier backups have, until its log start offset passes them. */
  readonly lost?: LostRecords
  /** If `isStale` is set: the offset range in which unreadable records were skipped. */
  readonly unread?: OffsetRange
  /** If the partition was not copied completely (`isStale`): the state that the next backup needs to continue. */
  readonly progress?: UnfinishedLog
}

/** Describes saved records that the source no longer has, as after an unclean election. Pruning keeps their backup. */
export interface LostRecords {
  /** When a backup last found such a loss, in Unix ms. */
  readonly timeMs: number
  /** All lost records are before this offset. */
  readonly endOffset: number
}

/** Merges the losses of one partition into one. Ignores those that the source would have deleted by now anyway. */
export function joinLosses(startOffset: number, losses: readonly (LostRecords | undefined)[]): LostRecords | undefined {
  const current = losses.flatMap(one => (one !== undefined && one.endOffset > startOffset ? one : []))
  if (current.length === 0) return undefined
  return {
    timeMs: Math.max(...current.map(({ timeMs }) => timeMs)),
    endOffset: Math.max(...current.map(({ endOffset }) => endOffset)),
  }
}

/** The state that a later backup needs to finish copying a partition. `holes.ts` explains how it is used. */
export interface UnfinishedLog {
  /** The largest producer id copied since the partition was last backed up completely, or -1. */
  readonly producerIdMax: number
  /** The lowest `delete.retention.ms` seen since the partition was last backed up completely. */
  readonly tombstoneMs: number
  /** When we last found a compaction gap while saving this log, in ms after `SavedPartition.timeMs`. -1 if never. */
  readonly holeAgeMs: number
  /** Whether compaction may have removed records in favour of newer values that are not saved yet. */
  readonly needsLaterValues: boolean
  /** A hash of the copied batches' checksums and offsets. Null once the partition has been copied completely. */
  readonly digest: number | null
}

export interface LastBatch {
  readonly endOffset: number
  readonly leaderEpoch: number
  readonly crc: number
}

export interface OpenTransaction {
  readonly producerId: number
  readonly producerEpoch: number
  readonly firstOffset: number
}

export interface SavedGroup {
  readonly id: string
  /** The group type: 'classic', 'consumer', 'share' or 'streams'. */
  readonly type: string
  /** The options that are set for the group itself. */
  readonly options: Readonly<Record<string, string>>
  /** The group's offsets in saved partitions, capped at their ends. A share group has its start offsets here. */
  readonly offsets: readonly SavedOffset[]
}

export interface SavedOffset {
  readonly topic: string
  readonly partition: number
  readonly offset: number
  /** The leader epoch that was committed with the offset, or -1. */
  readonly leaderEpoch: number
  readonly metadata: string
  /** For a share group: the delivery states of the records from `offset` on. Absent if they are not known. */
  readonly deliveries?: readonly StateBatch[]
}

export type GroupName = Pick<SavedGroup, 'id' | 'type'>

/** Caps a group's offset and delivery states at `endOffset`, so the restored group skips no new records. */
export function limitOffset(saved: SavedOffset, endOffset: number): SavedOffset {
  const deliveries = saved.deliveries
    ?.filter(({ firstOffset }) => firstOffset < endOffset)
    .map(range => ({ ...range, lastOffset: Math.min(range.lastOffset, endOffset - 1) }))
  return {
    ...saved,
    ...(saved.offset > endOffset && { offset: endOffset, leaderEpoch: -1 }),
    ...(deliveries && { deliveries }),
  }
}

/** Whether this is a share group whose acknowledgements may be partly missing from the backup. */
export function mayRedeliver({ type, offsets }: SavedGroup): boolean {
  return type === 'share' && offsets.some(({ deliveries }) => deliveries === undefined)
}
