import { RecordBatchTooLargeError } from '../../metadata/metadata-log.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { encodeFrame } from '../../metadata/record-frame.js'
import { METADATA_BATCH_BYTES_MAX } from './raft-log.js'

/** The maximum encoded size of a record, excluding its value. */
const RECORD_OVERHEAD_BYTES = 22
const BATCH_OVERHEAD_BYTES = 61

/** Records that will form one batch. */
export interface BufferedBatch {
  readonly epoch: number
  readonly records: MetadataRecord[]
  readonly frames: Buffer[]
}

/**
 * Collects the appends of one turn of the event loop into as few batches as possible. The records of one append stay in
 * the same batch.
 */
export class AppendBuffer {
  #batches: BufferedBatch[] = []
  #openBytes = 0
  #recordCount = 0

  get recordCount(): number {
    return this.#recordCount
  }

  /** Buffers records for one batch. Throws RecordBatchTooLargeError, and adds nothing, if they do not fit. */
  add(epoch: number, records: readonly MetadataRecord[]): void {
    const frames = records.map(encodeFrame)
    const bytes = frames.reduce((sum, frame) => sum + frame.length + RECORD_OVERHEAD_BYTES, 0)
    if (bytes + BATCH_OVERHEAD_BYTES > METADATA_BATCH_BYTES_MAX) {
      throw new RecordBatchTooLargeError(
        `${records.length} records of ${bytes} bytes cannot be appended atomically: the maximum batch size is ` +
          `${METADATA_BATCH_BYTES_MAX} bytes`,
      )
    }
    let open = this.#batches.at(-1)
    if (open === undefined || open.epoch !== epoch || this.#openBytes + bytes > METADATA_BATCH_BYTES_MAX) {
      open = { epoch, records: [], frames: [] }
      this.#batches.push(open)
      this.#openBytes = BATCH_OVERHEAD_BYTES
    }
    for (const record of records) open.records.push(record)
    for (const frame of frames) open.frames.push(frame)
    this.#openBytes += bytes
    this.#recordCount += records.length
  }

  /** Returns the buffered batches in order and empties the buffer. */
  take(): readonly BufferedBatch[] {
    const batches = this.#batches
    this.#batches = []
    this.#openBytes = 0
    this.#recordCount = 0
    return batches
  }
}
