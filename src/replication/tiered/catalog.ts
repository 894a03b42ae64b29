import type { EpochEntry } from '#storage/log/epoch-history.js'
import type { RemoteSegment, TieredPartitionId } from './remote-segment.js'

/** The history of a replica, which decides which remote segments belong to it. */
export interface Lineage {
  readonly epochs: readonly EpochEntry[]
  readonly logStartOffset: number
  readonly logEndOffset: number
}

/** What this broker has read in `__remote_log_metadata`. Only finished segments are found. */
export interface Catalog {
  /** Whether the topic was read up to the end that it had when reading began. Before that, segments are missing. */
  isReady(of: TieredPartitionId): boolean
  /** Resolves when all that was written before the call has been read. Rejects if that takes too long. */
  catchUp(of: TieredPartitionId): Promise<void>
  /** The segment in which `offset` has `epoch`, in logarithmic time. */
  segmentAt(of: TieredPartitionId, epoch: number, offset: number): RemoteSegment | undefined
  /**
   * The segments of this history with records at or after `fromOffset` and the log start, by offset. Each ends after
   * the one before, but may overlap it. Finding the first takes logarithmic time.
   */
  segmentsFrom(of: TieredPartitionId, lineage: Lineage, fromOffset: number): Iterable<RemoteSegment>
}
