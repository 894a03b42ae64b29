/** Builds the batches that a copy writer sends, and describes those of a log. */
import * as batch from '#protocol/records/batch.js'
import { type BatchHeaderOptions, buildBatch } from '#protocol/records/build.js'
import { buildEndTransactionMarker, readControlMarker } from '#protocol/records/control.js'
import { isFiller } from '#protocol/records/foreign-producers.js'

/** The leader epoch of the source, which is above all local ones. */
const SOURCE_EPOCH = 77

interface SourceBatch extends BatchHeaderOptions {
  readonly timestamp?: number
  readonly key?: string
  readonly bytes?: number
}

/** A batch with one record, whose value is its offset. */
export function sourceBatch(baseOffset: number, options: SourceBatch = {}): Buffer {
  const { timestamp = 1000, key = 'key', bytes = 0 } = options
  const records = [{ timestamp, key: Buffer.from(key), value: Buffer.from(String(baseOffset).padEnd(bytes)) }]
  return buildBatch({ partitionLeaderEpoch: SOURCE_EPOCH, ...options, baseOffset, records })
}

export function sourceBatches(offsets: readonly number[], options: SourceBatch = {}): Buffer {
  return Buffer.concat(offsets.map(offset => sourceBatch(offset, options)))
}

export function inTransaction(producerId: number): SourceBatch {
  return { producerId, producerEpoch: 5, baseSequence: 40, isTransactional: true }
}

export function sourceMarker(baseOffset: number, type: 'COMMIT' | 'ABORT', producerId: number): Buffer {
  const epochs = { producerEpoch: 5, coordinatorEpoch: 99, partitionLeaderEpoch: SOURCE_EPOCH }
  return buildEndTransactionMarker({ type, baseOffset, producerId, timestamp: 1000, ...epochs })
}

/** The base offset of each batch, with the type of control batches: `[3, '4 COMMIT', '5 filler']`. */
export function listBatches(bytes: Uint8Array): (number | string)[] {
  return [...batch.batchPositions(bytes)].map(at => {
    const type = isFiller(bytes, at) ? 'filler' : readControlMarker(bytes, at)?.type
    return type === undefined ? batch.baseOffset(bytes, at) : `${batch.baseOffset(bytes, at)} ${type}`
  })
}
