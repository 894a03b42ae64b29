import type { PartitionLog } from '#storage/log/log.js'
import { defaultLogConfig, type LogConfig } from '#storage/log/log-config.js'
import type { LogQueries } from '../machine/log-queries.js'
import type { SnapshotStore } from '../snapshots/snapshot-store.js'

/** The log of `__cluster_metadata-0`. */
export type RaftLog = PartitionLog

/** Maximum batch size of the metadata log; Kafka's `internal.metadata.max.batch.size.in.bytes`. */
export const METADATA_BATCH_BYTES_MAX = 8 * 1024 * 1024

/** Options of the metadata log. Retention is off, because only snapshots decide which records can be deleted. */
export function metadataLogConfig(segmentBytes: number, segmentMs: number): LogConfig {
  return {
    ...defaultLogConfig,
    segmentBytes,
    segmentMs,
    maxMessageBytes: METADATA_BATCH_BYTES_MAX,
    retentionMs: -1,
    retentionBytes: -1,
    cleanupPolicy: { delete: false, compact: false },
  }
}

/** Connects the machine's queries to the log and the snapshots. */
export function logQueries(log: RaftLog, snapshots: SnapshotStore): LogQueries {
  return {
    get startOffset() {
      return log.logStartOffset
    },
    get latestSnapshot() {
      return snapshots.latest
    },
    get earliestSnapshot() {
      return snapshots.earliest
    },
    endOffsetOf(epoch) {
      const end = log.endOffsetOf(epoch)
      return end.endOffset < 0 ? null : end
    },
    epochOf: offset => log.epochOf(offset),
    snapshotSize: id => snapshots.sizeOf(id),
  }
}
