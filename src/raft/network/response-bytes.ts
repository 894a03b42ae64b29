import { LogError } from '#storage/log/log-error.js'
import type { ReadResult } from '#storage/log/log-types.js'
import { readRecordsUnblocked } from '#storage/log/unblocked-read.js'
import type { Logger } from '../../runtime/ports.js'
import type { RaftLog } from '../log/raft-log.js'
import type { FetchSnapshotResult, OutboundResult } from '../machine/raft-calls.js'
import type { SnapshotStore } from '../snapshots/snapshot-store.js'

const noBytes = Buffer.alloc(0)

/** Reads the records or the snapshot part that belong to a response of the leader. */
export class ResponseBytes {
  readonly #log: RaftLog
  readonly #snapshots: SnapshotStore
  readonly #logger: Logger

  constructor(log: RaftLog, snapshots: SnapshotStore, logger: Logger) {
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
    const bytesOf = (found: ReadResult | null): Buffer => (found === null || isGone() ? noBytes : found.buffer)
    const found = readRecordsUnblocked(log, offset, bytesMax, log.logEndOffset)
    if (!(found instanceof Promise)) return bytesOf(found)
    return found.then(bytesOf, (error: unknown) => {
      if (isGone() && !(error instanceof LogError && error.code === 'KAFKA_STORAGE_ERROR')) return noBytes
      throw error
    })
  }

  #snapshotPart({ id, position, bytesMax }: FetchSnapshotResult): Buffer | Promise<Buffer> {
    // If the read fails, send an empty response. The follower retries, and may then get a newer snapshot.
    const failed = (error: unknown): Buffer => {
      this.#logger.error({ ...id, error: String(error) }, 'cannot read a snapshot for a follower')
      return noBytes
    }
    try {
      const bytes = this.#snapshots.read(id, position, bytesMax)
      return bytes instanceof Promise ? bytes.catch(failed) : bytes
    } catch (error) {
      return failed(error)
    }
  }
}
