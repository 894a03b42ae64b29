import type { EpochEntry } from '#storage/log/epoch-history.js'
import type { RemoteSegment, TieredPartitionId } from './remote-segment.js'

/** The leader epochs and offsets of a replica's log. They decide which remote segments belong to the replica. */
export interface Lineage {
  readonly epochs: readonly EpochEntry[]
  readonly logStartOffset: number
  readonly logEndOffset: number
}

/** The remote segments that this broker knows from `__remote_log_metadata`. Lookups return only finished segments. */
export interface Catalog {
  /** Whether the partition's segment list has finished its initial load. Until then, lookups may miss segments. */
  isReady(of: TieredPartitionId): boolean
  /** Reads the metadata topic up to its current end. Rejects after a timeout. */
  catchUp(of: TieredPartitionId): Promise<void>
  /** Finds the segment that holds `offset` with the leader epoch `epoch`, in logarithmic time. */
  segmentAt(of: TieredPartitionId, epoch: number, offset: number): RemoteSegment | undefined
  /**
   * Lists the segments of `lineage` in offset order, from `fromOffset` or the log start offset, whichever is higher. A
   * segment may overlap its predecessor, but always ends after it. Finding the first segment takes logarithmic time.
   */
  segmentsFrom(of: TieredPartitionId, lineage: Lineage, fromOffset: number): Iterable<RemoteSegment>
}
