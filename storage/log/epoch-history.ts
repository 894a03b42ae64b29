import type { EpochEnd } from './log-types.js'

export type EpochEntry = readonly [epoch: number, startOffset: number]

const unknown: EpochEnd = { epoch: -1, endOffset: -1 }

/**
 * The start offset of each leader epoch in a log. Both ascend:
 *
 * ```
 * epoch        0   3   4
 * startOffset  0  40  97
 * ```
 */
export class EpochHistory {
  readonly #epochs: number[] = []
  readonly #startOffsets: number[] = []
  /** The entries that the checkpoint file contains. */
  #stored: readonly EpochEntry[]

  /** `stored`: the entries of the checkpoint file. */
  constructor(stored: readonly EpochEntry[] = []) {
    for (const [epoch, startOffset] of stored) this.assign(epoch, startOffset)
    this.#stored = stored
  }

  /** Whether the entries differ from those of the checkpoint file. */
  get isDirty(): boolean {
    return (
      this.#stored.length !== this.#epochs.length ||
      this.#stored.some(([epoch, start], index) => epoch !== this.#epochs[index] || start !== this.#startOffsets[index])
    )
  }

  /** Records that `entries` have been written to the checkpoint file and synced. */
  markStored(entries: readonly EpochEntry[]): void {
    this.#stored = entries
  }

  get count(): number {
    return this.#epochs.length
  }

  /** The newest leader epoch; -1 if the history is empty. */
  get latestEpoch(): number {
    return this.#epochs.length === 0 ? -1 : this.#epochs[this.#epochs.length - 1]!
  }

  get epochs(): readonly number[] {
    return this.#epochs
  }

  get startOffsets(): readonly number[] {
    return this.#startOffsets
  }

  /**
   * Adds `epoch` with its start offset, and removes conflicting entries. For example, adding 4@70 (epoch@offset) to
   * [3@40, 5@80] gives [3@40, 4@70]. Adding the latest epoch again can only lower its start offset. Returns whether the
   * history changed.
   */
  assign(epoch: number, startOffset: number): boolean {
    const last = this.#epochs.length - 1
    if (last >= 0 && this.#epochs[last] === epoch && startOffset >= this.#startOffsets[last]!) return false
    while (this.#epochs.length > 0) {
      const end = this.#epochs.length - 1
      if (this.#epochs[end]! < epoch && this.#startOffsets[end]! < startOffset) break
      this.#epochs.pop()
      this.#startOffsets.pop()
    }
    this.#epochs.push(epoch)
    this.#startOffsets.push(startOffset)
    return true
  }

  /** Finds where `epoch` ends, or the closest earlier epoch if it is absent. The latest ends at `logEndOffset`. */
  endOf(epoch: number, logEndOffset: number): EpochEnd {
    if (epoch === -1 || epoch > this.latestEpoch) return unknown
    if (epoch === this.latestEpoch) return { epoch, endOffset: logEndOffset }
    const higher = this.#epochs.findIndex(candidate => candidate > epoch)
    const endOffset = this.#startOffsets[higher]!
    return { epoch: higher === 0 ? epoch : this.#epochs[higher - 1]!, endOffset }
  }

  /** The leader epoch of the record at `offset`; -1 if it is unknown. */
  epochOf(offset: number): number {
    for (let index = this.#epochs.length - 1; index >= 0; index--) {
      if (this.#startOffsets[index]! <= offset) return this.#epochs[index]!
    }
    return -1
  }

  /** Removes the epochs that start at `endOffset` or later. Returns whether there were any. */
  truncateEnd(endOffset: number): boolean {
    const before = this.#epochs.length
    while (this.#epochs.length > 0 && this.#startOffsets[this.#epochs.length - 1]! >= endOffset) {
      this.#epochs.pop()
      this.#startOffsets.pop()
    }
    return this.#epochs.length < before
  }

  /** Removes the epochs that end at or before `startOffset`, and moves the start of the epoch containing it there. */
  truncateStart(startOffset: number): void {
    let kept = this.#epochs.length
    while (kept > 0 && this.#startOffsets[kept - 1]! > startOffset) kept--
    // `kept` counts the entries that start at or before `startOffset`. Only the last of them is still needed.
    if (kept === 0 || (kept === 1 && this.#startOffsets[0] === startOffset)) return
    this.#epochs.splice(0, kept - 1)
    this.#startOffsets.splice(0, kept - 1)
    this.#startOffsets[0] = startOffset
  }

  /** Inserts older entries at the front. Skips entries whose epoch or offset contradicts the existing history. */
  prepend(earlier: readonly EpochEntry[]): void {
    const known = this.entries()
    const [firstEpoch, firstOffset] = known[0] ?? [Infinity, Infinity]
    this.clear()
    for (const [epoch, start] of earlier) if (epoch <= firstEpoch && start < firstOffset) this.assign(epoch, start)
    for (const [epoch, start] of known) this.assign(epoch, start)
  }

  clear(): void {
    this.#epochs.length = 0
    this.#startOffsets.length = 0
  }

  /** Returns a copy of the entries. */
  entries(): EpochEntry[] {
    return this.#epochs.map((epoch, index): EpochEntry => [epoch, this.#startOffsets[index]!])
  }

  /** Replaces the history with an earlier result of `entries`. */
  restore(entries: readonly EpochEntry[]): void {
    this.clear()
    for (const [epoch, startOffset] of entries) {
      this.#epochs.push(epoch)
      this.#startOffsets.push(startOffset)
    }
  }
}
