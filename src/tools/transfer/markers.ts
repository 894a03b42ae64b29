import * as batch from '#protocol/records/batch.js'
import { buildEndTransactionMarker, coordinatorEpochOf, readControlMarker } from '#protocol/records/control.js'

/** Replaces the COMMIT markers at `offsets` by ABORT markers. */
export function withCommitsAborted(bytes: Buffer, offsets: ReadonlySet<number>): Buffer {
  if (offsets.size === 0) return bytes
  const batches = [...batch.batchPositions(bytes)].map(at => {
    const baseOffset = batch.baseOffset(bytes, at)
    if (!offsets.has(baseOffset)) return bytes.subarray(at, at + batch.sizeInBytes(bytes, at))
    return buildEndTransactionMarker({
      type: 'ABORT',
      baseOffset,
      coordinatorEpoch: coordinatorEpochOf(readControlMarker(bytes, at)?.value ?? null),
      producerId: batch.producerId(bytes, at),
      producerEpoch: batch.producerEpoch(bytes, at),
      timestamp: batch.maxTimestamp(bytes, at),
      partitionLeaderEpoch: batch.partitionLeaderEpoch(bytes, at),
    })
  })
  return Buffer.concat(batches)
}
