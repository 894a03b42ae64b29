import * as batch from '#protocol/records/batch.js'
import type { MetadataRecord } from '../metadata/record.js'
import { metadataRecordsOf } from '../metadata/snapshot-file.js'
import type { RaftLog } from './log/raft-log.js'
import type { SnapshotStore } from './snapshots/snapshot-store.js'

const READ_BYTES = 1024 * 1024

/** Yields the records of the newest snapshot and the log after it, committed or not. Do not await while iterating. */
export function* storedRecords(log: RaftLog, snapshots: SnapshotStore): Iterable<MetadataRecord> {
  const { latest } = snapshots
  let next = log.logStartOffset
  // Skip the snapshot at offset 0. Its bootstrap records count only once they are in the log.
  if (latest !== null && latest.endOffset > 0) {
    for (const records of snapshots.open(latest).batches()) yield* records
    next = latest.endOffset
  }
  while (next < log.logEndOffset) {
    const from = next
    const buffer = log.read(from, READ_BYTES, log.logEndOffset, true)?.buffer ?? Buffer.alloc(0)
    for (const position of batch.batchPositions(buffer)) {
      if (!batch.isControl(buffer, position)) yield* metadataRecordsOf(buffer, position)
      next = batch.lastOffset(buffer, position) + 1
    }
    if (next === from) throw new Error(`${log.directoryPath}: cannot read offset ${from}`)
  }
}
