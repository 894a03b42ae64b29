/**
 * How much of a log is on the device, for partitions whose `flush.messages` asks for that before records count.
 *
 *   |---- synced ----|-- written, must be synced --|-- written --|
 *                synced end                   required end    log end
 *
 * Without `flush.messages` the required end stays 0, and everything that is written counts. A second instance
 * tracks in the same way which records have left the queue of the log directory.
 */
export class SyncProgress {
  /** End of the last append that counts only once it is synced. */
  #requiredEnd = 0
  #syncedEnd = 0
  /** Counts truncations. A sync that began before a truncation does not cover the records written after it. */
  #truncations = 0

  get truncations(): number {
    return this.#truncations
  }

  /** Whether no record waits for a sync. */
  get isComplete(): boolean {
    return this.#requiredEnd <= this.#syncedEnd
  }

  /** Whether records before `endOffset` count as soon as they are written. */
  isSynced(endOffset: number): boolean {
    return this.#requiredEnd <= this.#syncedEnd || endOffset <= this.#syncedEnd
  }

  /** The end of the records that count, which is never below the high watermark. */
  countedEnd(logEndOffset: number, highWatermark: number): number {
    if (this.#requiredEnd <= this.#syncedEnd) return logEndOffset
    return Math.min(logEndOffset, Math.max(this.#syncedEnd, highWatermark))
  }

  /** Records before `endOffset` count only once they are synced. */
  require(endOffset: number): void {
    this.#requiredEnd = endOffset
  }

  advance(endOffset: number): void {
    this.#syncedEnd = Math.max(this.#syncedEnd, endOffset)
  }

  truncate(logEndOffset: number): void {
    this.#truncations++
    this.#syncedEnd = Math.min(this.#syncedEnd, logEndOffset)
  }
}
