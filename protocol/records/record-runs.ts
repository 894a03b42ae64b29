import * as batch from './batch.js'
import { compressionTypeOf, DEFAULT_INFLATED_BYTES_MAX } from './compression/compression.js'
import { decompressInPieces } from './compression/pieces.js'
import { type RecordCursor, recordSizeAt, resetCursor } from './record.js'
import { recordTooLarge } from './scanner.js'

export type Runs = Generator<Uint8Array, void, void>

/** Points the cursor at the next run, which may be empty. Returns false if there is none. */
export function takeRun(cursor: RecordCursor, runs: Runs): boolean {
  const { done, value } = runs.next()
  if (done !== true) resetCursor(cursor, value, 0, value.length)
  return done !== true
}

/**
 * Decompresses a v2 batch in pieces, and joins them to *runs* of whole records, which `readRecord` can read. It needs
 * the memory of one piece and one record, and reuses that memory for the next batch.
 */
export class RecordRuns {
  /** How many bytes were decompressed for the last run. */
  pieceBytes = 0
  #buffer: Buffer = Buffer.alloc(0);

  /**
   * Yields one run for each piece, and an empty one if the piece ends no record. A run is valid until the next one is
   * requested. What follows the last whole record comes last, so that `readRecord` finds the error. Throws
   * INVALID_RECORD before it collects a record above `recordBytesMax`.
   */
  *read(source: Uint8Array, position: number, recordBytesMax: number): Runs {
    const type = compressionTypeOf(batch.compressionCode(source, position))
    const records = source.subarray(position + batch.BATCH_HEADER_BYTES, position + batch.sizeInBytes(source, position))
    const bytesMax = Math.min(recordBytesMax, DEFAULT_INFLATED_BYTES_MAX)
    let length = 0
    /** The size of the incomplete record at the start of the buffer; 0 if that is not known yet. */
    let nextSize = 0
    for (const piece of decompressInPieces(type, records)) {
      if (length + piece.length > this.#buffer.length) {
        // Make room for the whole record and for the piece in which it ends, so that it is not copied again.
        const larger = Buffer.allocUnsafeSlow(Math.max(length, nextSize) + 2 * piece.length)
        this.#buffer.copy(larger, 0, 0, length)
        this.#buffer = larger
      }
      const buffer = this.#buffer
      buffer.set(piece, length)
      length += piece.length
      this.pieceBytes = piece.length

      let end = 0
      for (; ; end += nextSize) {
        const { size, bodyBytes } = recordSizeAt(buffer, end, length)
        if (bodyBytes > bytesMax) throw recordTooLarge(bodyBytes, bytesMax)
        nextSize = size
        if (size === 0 || size > length - end) break
      }
      yield buffer.subarray(0, end)
      if (end > 0) buffer.copyWithin(0, end, length)
      length -= end
    }
    if (length > 0) yield this.#buffer.subarray(0, length)
  }
}
