import * as batch from '#protocol/records/batch.js'
import type { CopiedBatchOptions, RecordCopier } from '#protocol/records/build.js'
import {
  asBuffer,
  type CompressionType,
  compressionTypeOf,
  DEFAULT_INFLATED_BYTES_MAX,
  decompress,
} from '#protocol/records/compression/compression.js'
import { zstdFrames } from '#protocol/records/compression/zstd-frames.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import type { RunBatchJob } from '#protocol/records/jobs.js'
import { type LegacyRecord, legacyCompressionType, legacyWrapped, readLegacyRecords } from '#protocol/records/legacy.js'
import { deflatedOnLoopBytesMax, inflatedOnLoopBytesMax } from '#protocol/records/loop-limits.js'
import { recordCursor, resetCursor } from '#protocol/records/record.js'
import { RecordRuns, type Runs, takeRun } from '#protocol/records/record-runs.js'

/**
 * Compaction yields after `SLICE_MICROS` of CPU work. It does not read a clock, but estimates the time from the costs
 * per record and per byte below.
 */
const SLICE_MICROS = 5000
const RECORD_MICROS = 3
const INFLATED_BYTE_MICROS = 1 / 256
const STREAMED_BYTE_MICROS = 1 / 64
const DEFLATED_BYTE_MICROS = 1 / 32

/** The largest batch that is decompressed at once, which is faster. A larger one is *streamed*: read in pieces. */
const WHOLE_BYTES_MAX = 8 * 1024 * 1024
const NO_BYTES = Buffer.alloc(0)

/** A batch that is being streamed. */
interface Stream {
  readonly buffer: Buffer
  readonly position: number
  readonly recordBytesMax: number
  readonly runs: Runs
}

/**
 * Reads and compresses the records of one batch at a time, within bounded memory and in time slices. It works on small
 * batches on the event loop, gives larger ones to a thread, and streams the largest on the event loop. Read records so:
 *
 *     await work.open(buffer, position)
 *     for (each record) { if (work.mustFill) await work.fill(); readRecord(work.cursor) }
 */
export class CompactionWork {
  readonly cursor = recordCursor(NO_BYTES, 0, 0)
  readonly #pause: () => Promise<void>
  readonly #runJob: RunBatchJob | undefined
  readonly #runs = new RecordRuns()
  #stream: Stream | null = null
  /** The position of the first record of a batch that is not streamed. */
  #first = 0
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

  /**
   * Points the cursor at a batch's first record. Records stay valid across `pause`, until the next `fill`. A streamed
   * batch fails at a record above `recordBytesMax`, before that takes any memory.
   */
  async open(buffer: Buffer, position: number, recordBytesMax = Infinity): Promise<void> {
    this.close()
    const type = compressionTypeOf(batch.compressionCode(buffer, position))
    const start = position + batch.BATCH_HEADER_BYTES
    const end = position + batch.sizeInBytes(buffer, position)
    this.#first = type === 'none' ? start : 0
    if (type === 'none') return resetCursor(this.cursor, buffer, start, end)
    try {
      const plain = await this.#inflate(type, buffer.subarray(start, end), false, WHOLE_BYTES_MAX)
      resetCursor(this.cursor, plain, 0, plain.length)
    } catch (error) {
      if (!isTooLarge(error)) throw error
      await this.pause()
      this.#beginStream(buffer, position, recordBytesMax)
    }
  }

  #beginStream(buffer: Buffer, position: number, recordBytesMax: number): void {
    this.close()
    this.#stream = { buffer, position, recordBytesMax, runs: this.#runs.read(buffer, position, recordBytesMax) }
  }

  /** Moves the cursor back to the first record. */
  rewind(): void {
    const stream = this.#stream
    if (stream === null) this.cursor.position = this.#first
    else this.#beginStream(stream.buffer, stream.position, stream.recordBytesMax)
  }

  /** Frees the open batch and its decoder. */
  close(): void {
    this.#stream?.runs.return()
    this.#stream = null
    resetCursor(this.cursor, NO_BYTES, 0, 0)
  }

  get mustFill(): boolean {
    return this.#stream !== null && this.cursor.position === this.cursor.end
  }

  /** Decompresses until the cursor has another record, or the batch ends. */
  async fill(): Promise<void> {
    while (this.mustFill && takeRun(this.cursor, this.#stream!.runs)) {
      this.#cost += this.#runs.pieceBytes * STREAMED_BYTE_MICROS
      if (this.#cost >= SLICE_MICROS) await this.pause()
    }
  }

  /** Whether the records that were copied from the open batch must be compressed now, to bound their memory. */
  mustDrain(copier: RecordCopier): boolean {
    return this.#stream !== null && copier.isFull
  }

  async drain(copier: RecordCopier): Promise<void> {
    const { buffer, position } = this.#stream!
    const type = compressionTypeOf(batch.compressionCode(buffer, position))
    // Look as far back as the producer did. Otherwise the batch could grow to its decompressed size.
    const [frame] = type === 'zstd' ? zstdFrames(buffer.subarray(position + batch.BATCH_HEADER_BYTES)) : []
    for (const _ of copier.drain(type, { windowBytes: frame?.windowBytes ?? 0 })) await this.pause()
  }

  /** Compresses the records that were copied from the open batch, and completes the new batch. */
  async finish(copier: RecordCopier, header: CopiedBatchOptions): Promise<Buffer> {
    const { compression: type = 'none' } = header
    const { records } = copier
    if (type === 'none') return copier.finish(header)
    if (
      this.#runJob !== undefined &&
      this.#stream === null &&
      records.length > deflatedOnLoopBytesMax(type, undefined)
    ) {
      const deflated = await this.#runJob({ kind: 'deflate', type, bytes: records })
      await this.pause()
      return copier.finish(header, deflated)
    }
    this.#cost += records.length * DEFLATED_BYTE_MICROS
    return copier.finish(header)
  }

  /** Reads the records of a message of magic 0 or 1, and decompresses them at once if necessary. */
  async legacyRecords(buffer: Buffer, position: number): Promise<Iterable<LegacyRecord>> {
    const wrapped = legacyWrapped(buffer, position)
    const type = legacyCompressionType(buffer, position)
    const plain = wrapped === null ? undefined : await this.#inflate(type, wrapped, batch.magic(buffer, position) === 0)
    return readLegacyRecords(buffer, position, DEFAULT_INFLATED_BYTES_MAX, plain)
  }

  /** Decompresses at once. Throws MESSAGE_TOO_LARGE above `bytesMax`. */
  async #inflate(type: CompressionType, bytes: Uint8Array, ignoreLz4HeaderChecksum: boolean, bytesMax?: number) {
    const runJob = this.#runJob
    const limit = bytesMax ?? DEFAULT_INFLATED_BYTES_MAX
    const onLoopMax = runJob === undefined ? limit : inflatedOnLoopBytesMax(type, bytes, 0, bytes.length)
    try {
      if (onLoopMax > 0) {
        const plain = decompress(type, bytes, onLoopMax, ignoreLz4HeaderChecksum)
        this.#cost += plain.length * INFLATED_BYTE_MICROS
        return plain
      }
    } catch (error) {
      if (!isTooLarge(error) || onLoopMax >= limit) throw error
    }
    const plain = await runJob!({ kind: 'inflate', type, bytes, ignoreLz4HeaderChecksum, bytesMax })
    await this.pause()
    return asBuffer(plain)
  }
}

function isTooLarge(error: unknown): boolean {
  return error instanceof InvalidRecordError && error.kind === 'MESSAGE_TOO_LARGE'
}
