import * as batch from '#protocol/records/batch.js'
import type { ReadResult } from '#storage/log/log-types.js'
import { readRecordsUnblocked } from '#storage/log/reading/unblocked-read.js'
import { LogError } from '#storage/log-error.js'
import { completeSizeAt } from '#storage/segment/any-batch.js'
import type { Logger } from '../../runtime/ports.js'
import type { RaftLog } from '../log/raft-log.js'
import type { FetchSnapshotResult, OutboundResult } from '../machine/raft-calls.js'
import { checkBatch } from '../repair/batch-check.js'
import type { MetadataScrubber } from '../repair/metadata-scrubber.js'
import type { SnapshotStore } from '../snapshots/snapshot-store.js'

const noBytes = Buffer.alloc(0)

/** Reads the records or the snapshot chunk for a Fetch or FetchSnapshot response. It never returns damaged bytes. */
export class ResponseBytes {
  readonly #log: RaftLog
  readonly #snapshots: SnapshotStore
  readonly #scrubber: MetadataScrubber
  readonly #logger: Logger

  constructor(log: RaftLog, snapshots: SnapshotStore, scrubber: MetadataScrubber, logger: Logger) {
    this.#scrubber = scrubber
    this.#log = log
    this.#snapshots = snapshots
    this.#logger = logger
  }

  /**
   * Reads the bytes for a response. Returns a promise if they are not cached. Fails with LogError if the read fails.
   *
   * `isOutdated` tells whether the log was truncated since the machine made the response. The offset may then hold
   * another leader's records, so no records are returned.
   */
  of(response: OutboundResult, isOutdated: () => boolean): Buffer | Promise<Buffer> {
    if (response.api === 'fetchSnapshot' && response.bytesMax > 0) return this.#snapshotPart(response)
    if (response.api !== 'fetch' || response.read === null) return noBytes
    const log = this.#log
    const { offset, bytesMax } = response.read
    const isGone = (): boolean => isOutdated() || offset < log.logStartOffset
    if (isGone()) return noBytes
    const bytesOf = (found: ReadResult | null): Buffer | Promise<Buffer> => {
      if (isGone()) return noBytes
      return found !== null && this.#areIntact(found.buffer, offset) ? found.buffer : this.#suspect(offset)
    }
    const failed = (error: unknown): Buffer | Promise<Buffer> => {
      if (error instanceof LogError && error.code === 'KAFKA_STORAGE_ERROR') throw error
      return isGone() ? noBytes : this.#suspect(offset)
    }
    try {
      const found = readRecordsUnblocked(log, offset, bytesMax, log.logEndOffset)
      return found instanceof Promise ? found.then(bytesOf, failed) : bytesOf(found)
    } catch (error) {
      return failed(error)
    }
  }

  /** Whether the buffer begins with the batch of `offset`, and its complete batches are intact. */
  #areIntact(buffer: Buffer, offset: number): boolean {
    let at = 0
    let next = buffer.length < batch.BATCH_HEADER_BYTES ? offset : Math.min(offset, batch.baseOffset(buffer, 0))
    for (let size = 0; (size = completeSizeAt(buffer, at, buffer.length - at)) > 0; at += size) {
      const epoch = this.#log.epochOf(Math.max(next, offset))
      if (checkBatch(buffer, at, next, epoch) !== null) return false
      next = batch.lastOffset(buffer, at) + 1
    }
    // The remaining bytes must be a batch that the end of the buffer has cut off. If its length field says that it fits
    // into the buffer, the batch is damaged.
    return (
      next > offset &&
      (buffer.length - at < batch.LOG_OVERHEAD_BYTES || batch.sizeInBytes(buffer, at) > buffer.length - at)
    )
  }

  #suspect(offset: number | null = null): Promise<Buffer> {
    return this.#scrubber.suspect(offset).then(() => noBytes)
  }

  async #snapshotPart({ id, position, bytesMax }: FetchSnapshotResult): Promise<Buffer> {
    // If the read fails, send an empty response. The follower retries, and may then get a newer snapshot.
    try {
      if (position === 0 && !(await this.#scrubber.isIntact(id))) return await this.#suspect()
      return await this.#snapshots.read(id, position, bytesMax)
    } catch (error) {
      this.#logger.error({ ...id, error: String(error) }, 'cannot read a snapshot for a follower')
      return noBytes
    }
  }
}
