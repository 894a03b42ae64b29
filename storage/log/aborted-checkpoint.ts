import { formatAbortedCheckpoint, readAbortedCheckpoint } from '../checkpoints/checkpoint.js'
import { abortedCheckpointName } from '../file-names.js'
import { type AbortedDigest, NO_ABORTS } from '../segment/aborted-index.js'
import type { LogState } from './log-state.js'

/**
 * The file `txnindex-checkpoint` of a log, which lists a digest of each transaction index. The digests reveal at
 * startup that an index is lost or changed. Without them, only a scan of all batches could tell, because a `.txnindex`
 * has no checksum, and many intact segments have no `.txnindex`. A log that never had an aborted transaction has no
 * `txnindex-checkpoint`.
 *
 * The file only decides which segments are scanned, so it needs no sync. If it is outdated, because of a crash or
 * because Kafka has used the directory, the only cost is a scan that finds the index intact.
 */
export class AbortedCheckpoint {
  /** Whether a transaction index may have changed since the file was written. */
  #isOutdated = false
  /** Whether the log has had a transaction index since it was opened. */
  hasAborted = false
  /** Whether the file exists, or must exist. */
  isStored = false
  readonly #log: LogState

  constructor(log: LogState) {
    this.#log = log
  }

  /** Call this when a transaction index has changed. The next sync of the log then writes the file. */
  noteChange(): void {
    this.#isOutdated = true
    this.hasAborted = true
  }

  /**
   * Returns the digests by base offset. Returns null if the file is malformed, or if it should exist but is missing.
   */
  read(): ReadonlyMap<number, AbortedDigest> | null {
    try {
      const digests = readAbortedCheckpoint(this.#log.environment.disk, this.#log.pathOf(abortedCheckpointName))
      if (digests.size === 0 && this.isStored) return null
      this.#setStored(digests.size > 0)
      return digests
    } catch (error) {
      if ((error as { code?: unknown }).code !== undefined) throw error
      return null
    }
  }

  /** Empties the file durably. Until `update` has written it again, each broker start scans the log's segments. */
  invalidate(): void {
    this.#log.environment.disk.replaceFile(this.#log.pathOf(abortedCheckpointName), Buffer.alloc(0))
    this.#isOutdated = true
  }

  /** Writes the file if it is outdated. It reads no index, because their digests (checksums) are in memory. */
  update(): void {
    if (!this.#isOutdated) return
    const { environment, segments } = this.#log
    // List a segment without entries if its index may be incomplete. The next start must know that it may have aborts,
    // and must not take the digest of the damaged index for the right one.
    const indexed = segments.filter(one => (one.areAbortsKnown ? one.abortedDigest.count > 0 : this.hasAborted))
    const path = this.#log.pathOf(abortedCheckpointName)
    const content = formatAbortedCheckpoint(
      indexed.map(one => [one.baseOffset, one.areAbortsKnown ? one.abortedDigest : NO_ABORTS]),
    )
    if (indexed.length === 0) environment.disk.remove(path)
    else environment.disk.writeFile(path, content)
    this.#isOutdated = false
    this.#setStored(indexed.length > 0)
  }

  #setStored(isStored: boolean): void {
    if (isStored !== this.isStored) this.#log.integrity.noteChange()
    this.isStored = isStored
  }
}
