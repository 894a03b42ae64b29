import { strict as assert } from 'node:assert'
import type { EpochEnd } from '#storage/log/log-types.js'
import type { SnapshotId } from '../../metadata/metadata-log.js'
import type { LogQueries, RaftStart } from './log-queries.js'
import type { RaftEffect } from './raft-events.js'

/**
 * Positions in the log after all effects so far were performed:
 *
 *   start ... highWatermark ... syncedOffset ... endOffset
 *             committed         on disk          written
 */
export class LogPositions {
  readonly #log: LogQueries
  /** Whether appended records are synced. False for nodes that can never vote, because no commit depends on them. */
  readonly #syncs: boolean
  readonly #emit: (effect: RaftEffect) => void
  #endOffset: number
  #lastEpoch: number
  #syncedOffset: number
  #syncing: { readonly token: number; readonly endOffset: number } | null = null
  #nextSyncToken = 1
  #highWatermark = -1

  constructor(log: LogQueries, start: RaftStart, syncs: boolean, emit: (effect: RaftEffect) => void) {
    this.#log = log
    this.#syncs = syncs
    this.#emit = emit
    this.#endOffset = start.endOffset
    this.#lastEpoch = start.lastEpoch
    // Treat existing records as unsynced, because the previous process may have left them only in the page cache.
    this.#syncedOffset = syncs ? log.startOffset : start.endOffset
  }

  get endOffset(): number {
    return this.#endOffset
  }

  get lastEpoch(): number {
    return this.#lastEpoch
  }

  get syncedOffset(): number {
    return this.#syncedOffset
  }

  get highWatermark(): number {
    return this.#highWatermark
  }

  /** Notes an append that ends at `endOffset`. `epoch` is the epoch of the last appended record. */
  extend(endOffset: number, epoch: number): void {
    assert(endOffset > this.#endOffset && epoch >= this.#lastEpoch, 'log matching: offsets and epochs must increase')
    this.#endOffset = endOffset
    this.#lastEpoch = epoch
    this.requestSync()
  }

  /** Truncates the log. Committed records must not be truncated. */
  truncate(endOffset: number): void {
    const committed = this.#highWatermark
    assert(endOffset >= committed, `committed metadata is kept: truncation to ${endOffset} below ${committed}`)
    if (endOffset >= this.#endOffset) return
    this.#emit({ type: 'truncate', endOffset })
    this.#lastEpoch = this.#epochBefore(endOffset)
    this.#endOffset = endOffset
    this.#syncedOffset = Math.min(this.#syncedOffset, endOffset)
    this.#syncing = null
    this.requestSync()
  }

  /** The epoch of the record before `offset`, or of the snapshot that ends there. */
  #epochBefore(offset: number): number {
    const { earliestSnapshot, startOffset } = this.#log
    if (offset > startOffset) return Math.max(0, this.#log.epochOf(offset - 1))
    return earliestSnapshot !== null && earliestSnapshot.endOffset === offset ? earliestSnapshot.epoch : 0
  }

  /** Resets the positions after a snapshot has replaced the log. The empty log starts at the snapshot's end. */
  restartAfter(id: SnapshotId): void {
    this.#endOffset = id.endOffset
    this.#lastEpoch = id.epoch
    this.#syncedOffset = id.endOffset
    this.#syncing = null
    this.raiseHighWatermark(id.endOffset)
  }

  /** Requests an fdatasync unless one is running. Records appended meanwhile share the next one. */
  requestSync(): void {
    if (!this.#syncs) {
      this.#syncedOffset = this.#endOffset
      return
    }
    if (this.#syncing !== null || this.#syncedOffset >= this.#endOffset) return
    const token = this.#nextSyncToken++
    this.#syncing = { token, endOffset: this.#endOffset }
    this.#emit({ type: 'sync', token })
  }

  /** An fdatasync is complete. It is ignored if the log was truncated in the meantime. */
  synced(token: number): void {
    if (this.#syncing?.token !== token) return
    this.#syncedOffset = this.#syncing.endOffset
    this.#syncing = null
    this.requestSync()
  }

  /** Raises the high watermark to `offset`, unless it is already that high. */
  raiseHighWatermark(offset: number): void {
    if (offset <= Math.max(0, this.#highWatermark)) return
    assert(offset <= this.#endOffset, `high watermark ${offset} is above the log end offset ${this.#endOffset}`)
    this.#highWatermark = offset
    this.#emit({ type: 'highWatermark', offset })
  }

  /** The end offset of the largest epoch that is not above `epoch`, to compare with a follower's log. */
  endOffsetForEpoch(epoch: number): EpochEnd {
    const end = this.#log.endOffsetOf(epoch)
    if (end === null) return { epoch: this.#lastEpoch, endOffset: this.#endOffset }
    const { earliestSnapshot } = this.#log
    if (earliestSnapshot !== null && end.endOffset === earliestSnapshot.endOffset && end.epoch === epoch) {
      return earliestSnapshot
    }
    return end
  }
}

/** Stops the node, as Kafka does, if its leader asks for a truncation that would drop committed records. */
export function requireCommittedKept(endOffset: number, committed: number): void {
  if (endOffset >= committed) return
  throw new Error(`the leader of the quorum lacks the committed metadata from offset ${endOffset} to ${committed - 1}`)
}
