import { expectAscendingEpochs } from '../invariants.js'
import type { EpochEnd } from '../log-types.js'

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
  #entries: EpochEntry[] = []
  /** The entries that the checkpoint file contains. */
  #stored: readonly EpochEntry[]

  /** `stored`: the entries of the checkpoint file. */
  constructor(stored: readonly EpochEntry[] = []) {
    for (const [epoch, startOffset] of stored) this.assign(epoch, startOffset)
    this.#stored = stored
  }

  /** Whether the entries differ from those of the checkpoint file. */
  get isDirty(): boolean {
    const entries = this.#entries
    if (this.#stored.length !== entries.length) return true
    return this.#stored.some(([epoch, start], index) => epoch !== entries[index]![0] || start !== entries[index]![1])
  }

  /** Records that `entries` have been written to the checkpoint file and synced. */
  markStored(entries: readonly EpochEntry[]): void {
    this.#stored = entries
  }

  get count(): number {
    return this.#entries.length
  }

  /** The newest leader epoch; -1 if the history is empty. */
  get latestEpoch(): number {
    return this.#entries.at(-1)?.[0] ?? -1
  }

  /**
   * Adds `epoch` with its start offset, and removes conflicting entries. For example, adding 4@70 (epoch@offset) to
   * [3@40, 5@80] gives [3@40, 4@70]. Adding the latest epoch again can only lower its start offset. Returns whether the
   * history changed.
   */
  assign(epoch: number, startOffset: number): boolean {
    const last = this.#entries.at(-1)
    if (last?.[0] === epoch && startOffset >= last[1]) return false
    const before = this.#entries.findLastIndex(([other, start]) => other < epoch && start < startOffset)
    this.#entries.splice(before + 1, Infinity, [epoch, startOffset])
    return true
  }

  /** Finds where `epoch` ends, or the closest earlier epoch if it is absent. The latest ends at `logEndOffset`. */
  endOf(epoch: number, logEndOffset: number): EpochEnd {
    if (epoch === -1 || epoch > this.latestEpoch) return unknown
    if (epoch === this.latestEpoch) return { epoch, endOffset: logEndOffset }
    const higher = this.#entries.findIndex(([other]) => other > epoch)
    return { epoch: this.#entries[higher - 1]?.[0] ?? epoch, endOffset: this.#entries[higher]![1] }
  }

  /** The leader epoch of the record at `offset`; -1 if it is unknown. */
  epochOf(offset: number): number {
    return this.#entries.findLast(([, start]) => start <= offset)?.[0] ?? -1
  }

  /** Removes the epochs that start at `endOffset` or later. Returns whether there were any. */
  truncateEnd(endOffset: number): boolean {
    const lastKept = this.#entries.findLastIndex(([, start]) => start < endOffset)
    return this.#entries.splice(lastKept + 1).length > 0
  }

  /** Removes the epochs that end at or before `startOffset`, and moves the start of the epoch containing it there. */
  truncateStart(startOffset: number): void {
    const index = this.#entries.findLastIndex(([, start]) => start <= startOffset)
    if (index >= 0) this.#entries.splice(0, index + 1, [this.#entries[index]![0], startOffset])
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
    this.#entries = []
  }

  /** Returns a copy of the entries. */
  entries(): EpochEntry[] {
    expectAscendingEpochs(this.#entries)
    return [...this.#entries]
  }

  /** Replaces the history. Like `assign`, it lets a later entry win over one that it contradicts. */
  restore(entries: readonly EpochEntry[]): void {
    this.clear()
    for (const [epoch, start] of entries) this.assign(epoch, start)
  }
}
