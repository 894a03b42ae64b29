/** Checks the batches of the metadata log and of its snapshots. */
import * as batch from '#protocol/records/batch.js'
import { completeSizeAt } from '#storage/segment/any-batch.js'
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
      const problem = isIntact(buffer, at) ? visit(buffer, at) : 'has a wrong checksum'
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

export function isIntact(buffer: Buffer, position: number): boolean {
  return batch.magic(buffer, position) === batch.CURRENT_MAGIC && batch.hasValidCrc(buffer, position)
}

/** Returns the timestamp in a snapshot's header, which tells snapshots apart; null if the batch is not a header. */
export function headerTimeOf(buffer: Buffer, position: number): number | null {
  const first = batch.isControl(buffer, position) ? decodeControlRecords(buffer, position)[0] : undefined
  // The timestamp follows an int16 version.
  return first?.type === 'SNAPSHOT_HEADER' ? batch.readInt64(first.value, 2) : null
}

/** Checks a batch's base offset and leader epoch, which its checksum does not cover. Returns what is wrong, or null. */
export function checkHeader(buffer: Buffer, position: number, offset: number, epoch: number): string | null {
  const [foundOffset, foundEpoch] = [batch.baseOffset(buffer, position), batch.partitionLeaderEpoch(buffer, position)]
  if (foundOffset !== offset) return `has offset ${foundOffset} instead of ${offset}`
  return foundEpoch === epoch ? null : `has leader epoch ${foundEpoch} instead of ${epoch}`
}
