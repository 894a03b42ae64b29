/** Checks the batches of the metadata log and of its snapshots. */
import * as batch from '#protocol/records/batch.js'
import { completeSizeAt, isIntactAt } from '#storage/segment/any-batch.js'
import { judgeBatch, placeFrom } from '#storage/segment/batch-rule.js'
import { decodeControlRecords } from '../../metadata/snapshot-file.js'

/** How many bytes of a file are read at a time. A larger batch is read whole. */
const CHUNK_BYTES = 1024 * 1024
/** A batch whose header claims more bytes than this is damaged. */
const BATCH_BYTES_MAX = 64 * 1024 * 1024

/** Called with each batch whose checksum is right. Returns a description of any other problem in it, or null. */
export type BatchVisitor = (buffer: Buffer, position: number) => string | null

export interface FileRange {
  readonly position: number
  readonly length: number
}

/**
 * Checks the batches in the first `size` bytes of a file. It does no I/O itself: it yields each byte range that it
 * needs, and the caller reads that range, synchronously or not. Returns what is wrong with the first damaged batch, or
 * null.
 */
export function* checkBatches(size: number, visit: BatchVisitor): Generator<FileRange, string | null, Buffer> {
  let wanted = CHUNK_BYTES
  for (let position = 0; position < size;) {
    const length = Math.min(wanted, size - position)
    const buffer = yield { position, length }
    if (buffer.length < length) return `it has lost the bytes from ${position + buffer.length} on`
    wanted = CHUNK_BYTES
    for (let at = 0; at === 0 || at + batch.BATCH_HEADER_BYTES <= length;) {
      const bytes = completeSizeAt(buffer, at, Math.min(size - position, BATCH_BYTES_MAX))
      if (bytes === 0) return `it has no complete batch at byte ${position}`
      if (at + bytes > length) {
        wanted = Math.max(bytes, CHUNK_BYTES)
        break
      }
      const problem = isIntactAt(buffer, at) ? visit(buffer, at) : 'has a wrong checksum'
      if (problem !== null) return `the batch at byte ${position} ${problem}`
      at += bytes
      position += bytes
    }
  }
  return null
}

/** Like `checkBatches`, with a function that reads synchronously. */
export function checkBatchesNow(size: number, read: (range: FileRange) => Buffer, visit: BatchVisitor): string | null {
  const steps = checkBatches(size, visit)
  let step = steps.next()
  while (step.done !== true) step = steps.next(read(step.value))
  return step.value
}

/** Returns the timestamp in a snapshot's header, which tells snapshots apart; null if the batch is not a header. */
export function headerTimeOf(buffer: Buffer, position: number): number | null {
  const first = batch.isControl(buffer, position) ? decodeControlRecords(buffer, position)[0] : undefined
  // The timestamp follows an int16 version.
  return first?.type === 'SNAPSHOT_HEADER' ? batch.readInt64(first.value, 2) : null
}

/** Returns what is wrong with a whole batch that must have this offset and leader epoch, or null. */
export function checkBatch(buffer: Buffer, at: number, offset: number, epoch: number, checksCrc = true): string | null {
  const place = placeFrom(offset, { gapsEnd: 0, epochOf: () => epoch })
  const verdict = judgeBatch(buffer, at, place, buffer.length, buffer.length, checksCrc)
  return verdict === 'intact' ? null : `has a ${verdict}`
}
