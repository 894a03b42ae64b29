import * as batch from '#protocol/records/batch.js'
import {
  type CompressionType,
  compress,
  compressionTypeOf,
  DEFAULT_INFLATED_BYTES_MAX,
  decompress,
  isCompressionLoaded,
  loadCompression,
} from '#protocol/records/compression/compression.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import type { RunBatchJob } from '#protocol/records/jobs.js'
import { type LegacyRecord, legacyCompressionType, legacyWrapped, readLegacyRecords } from '#protocol/records/legacy.js'
import { deflatedOnLoopBytesMax, inflatedOnLoopBytesMax } from '#protocol/records/loop-limits.js'
import { type RecordCursor, resetCursor } from '#protocol/records/record.js'

/**
 * Compaction yields after `SLICE_MICROS` of CPU work. It does not read a clock, but estimates the time from the costs
 * per record and per byte below.
 */
const SLICE_MICROS = 5000
const RECORD_MICROS = 3
const INFLATED_BYTE_MICROS = 1 / 256
const DEFLATED_BYTE_MICROS = 1 / 32

/** Splits compaction's CPU work into time slices, and runs large (de)compression off the event loop. */
export class CompactionWork {
  readonly #pause: () => Promise<void>
  readonly #runJob: RunBatchJob | undefined
  #cost = 0

  /** `pause` yields, and rejects if the round is aborted. Without `runJob`, all work stays on the event loop. */
  constructor(pause: () => Promise<void>, runJob: RunBatchJob | undefined) {
    this.#pause = pause
    this.#runJob = runJob
  }

  /** Accounts for hashing or copying one record of size `bytes`. Returns true if the caller must now `pause`. */
  count(bytes: number): boolean {
    this.#cost += RECORD_MICROS + bytes * INFLATED_BYTE_MICROS
    return this.#cost >= SLICE_MICROS
  }

  pause(): Promise<void> {
    this.#cost = 0
    return this.#pause()
  }

  /** Points the cursor at a batch's records, decompressing them if needed. They stay valid across `pause`. */
  async open(cursor: RecordCursor, buffer: Buffer, position: number): Promise<void> {
    const type = compressionTypeOf(batch.compressionCode(buffer, position))
    const start = position + batch.BATCH_HEADER_BYTES
    const end = position + batch.sizeInBytes(buffer, position)
    if (type === 'none') return resetCursor(cursor, buffer, start, end)
    const plain = await this.#inflate(type, buffer.subarray(start, end), false)
    resetCursor(cursor, plain, 0, plain.length)
  }

  /** Reads the records of a message of magic 0 or 1, and decompresses them if necessary. */
  async legacyRecords(buffer: Buffer, position: number): Promise<Iterable<LegacyRecord>> {
    const wrapped = legacyWrapped(buffer, position)
    const type = legacyCompressionType(buffer, position)
    const plain = wrapped === null ? undefined : await this.#inflate(type, wrapped, batch.magic(buffer, position) === 0)
    return readLegacyRecords(buffer, position, DEFAULT_INFLATED_BYTES_MAX, plain)
  }

  async #inflate(type: CompressionType, bytes: Uint8Array, ignoreLz4HeaderChecksum: boolean): Promise<Uint8Array> {
    if (!isCompressionLoaded(type)) await loadCompression(type)
    const runJob = this.#runJob
    const bytesMax =
      runJob === undefined ? DEFAULT_INFLATED_BYTES_MAX : inflatedOnLoopBytesMax(type, bytes, 0, bytes.length)
    try {
      if (bytesMax > 0) {
        const plain = decompress(type, bytes, bytesMax, ignoreLz4HeaderChecksum)
        this.#cost += plain.length * INFLATED_BYTE_MICROS
        return plain
      }
    } catch (error) {
      const isTooLarge = error instanceof InvalidRecordError && error.kind === 'MESSAGE_TOO_LARGE'
      if (!isTooLarge || runJob === undefined) throw error
    }
    const plain = await runJob!({ kind: 'inflate', type, bytes, ignoreLz4HeaderChecksum })
    await this.pause()
    return Buffer.from(plain.buffer, plain.byteOffset, plain.length)
  }

  async deflate(type: CompressionType, bytes: Uint8Array): Promise<Uint8Array> {
    if (this.#runJob === undefined || bytes.length <= deflatedOnLoopBytesMax(type, undefined)) {
      this.#cost += bytes.length * DEFLATED_BYTE_MICROS
      return compress(type, bytes)
    }
    const deflated = await this.#runJob({ kind: 'deflate', type, bytes })
    await this.pause()
    return deflated
  }
}
