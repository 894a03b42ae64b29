import { BATCH_HEADER_BYTES } from '#protocol/records/batch.js'
import { baseOffsetAt, completeSizeAt, HEADER_BYTES_MAX, lastOffsetAt, leaderEpochAt } from '../segment/any-batch.js'
import { judgeBatch, placeFrom } from '../segment/batch-rule.js'
import { claimedOffsetCounts, type Damage } from '../segment/damage.js'
import type { ScannedBatch } from '../segment/header-scan.js'

export const SCAN_BYTES = 1024 * 1024
/** A batch whose header claims more bytes than this counts as damaged. */
const BATCH_BYTES_MAX = 256 * 1024 * 1024

/** The part of a segment file to scan, and what is known about it. */
export interface ScanRange {
  /** The name of the file, which is used in descriptions of damage. */
  readonly name: string
  /** The byte range to scan. `position` must be the start of a batch. */
  readonly position: number
  readonly endPosition: number
  /** The range of offsets in which all batches must lie. */
  readonly fromOffset: number
  readonly toOffset: number
  /** The highest offset at which a gap may end. By default, gaps may be anywhere. */
  readonly gapsEnd?: number
  /** Whether batches may still be served if only their leader epoch is wrong. */
  readonly servesWrongEpochs?: boolean
  /** Fills `target` from `position` on. Bytes that cannot be read must become zeros. */
  read(target: Buffer, position: number): Promise<void>
  /** The leader epoch that the batch with this offset must have; -1 if it is unknown. */
  epochOf(offset: number): number
}

/**
 * Checks the batches of a segment, and finds the next intact batch after each damaged one.
 *
 * If two batches overlap in a log with real gaps, either may be the wrong one, so both count as damaged.
 */
export class BatchScan {
  readonly damage: Damage[] = []
  /** The offset after the last intact batch. */
  nextOffset: number
  /** Whether consecutive batches agree on a leader epoch that `epochOf` contradicts, in the part without gaps. */
  hasOtherEpochs = false
  /** The offset after the last batch that counts as intact although `epochOf` contradicts its leader epoch. */
  oddEpochsBelow = 0
  /** Whether an intact batch follows a gap that neither damage nor the log's known gaps explain. */
  hasUnknownGap = false
  readonly #range: ScanRange
  readonly #batch = { buffer: Buffer.alloc(0), at: 0, position: 0, size: 0 }
  #memory = Buffer.alloc(0)
  /** The position in the file at which `#batch.buffer` begins. */
  #bufferPosition = 0
  /** The start of the damaged range that the scan is passing through; null while the batches are intact. */
  #open: { readonly position: number; readonly reason: string; readonly counts: number[] } | null = null
  /** The position of a batch that counts as damaged because its offsets overlap those of the batch before it. */
  #doubtedPosition = -1
  #wasEpochWrong = false
  /** The bytes of the open damaged range that are batches with only a wrong leader epoch. */
  #wrongEpochBytes = 0

  constructor(range: ScanRange) {
    this.#range = range
    this.nextOffset = range.fromOffset
  }

  /** Calls `visit` with each intact batch, until it returns false. Resolves with whether the scan reached its end. */
  async run(visit: (batch: ScannedBatch) => boolean): Promise<boolean> {
    const { endPosition, gapsEnd = Infinity } = this.#range
    const batch = this.#batch
    for (let position = this.#range.position; position < endPosition;) {
      if (!this.#isBuffered(position, HEADER_BYTES_MAX)) await this.#fill(position, HEADER_BYTES_MAX)
      const size = this.#sizeAt(position)
      // After damage, we search byte by byte. Skip a header with impossible offsets without computing its checksum.
      if (size === 0 || (this.#open !== null && !this.#isInRange(position))) {
        this.#open ??= this.#openDamage(position, 'there is no valid batch header')
        position++
        continue
      }

      if (!this.#isBuffered(position, size + HEADER_BYTES_MAX)) await this.#fill(position, size + HEADER_BYTES_MAX)
      const problem = this.#findProblem(position, size) ?? this.#findWrongEpoch(position, size)
      if (problem !== null) {
        this.#open ??= this.#openDamage(position, problem)
        // If the bad batch's size is plausible, skip the whole batch. A search inside it could mistake the bytes of a
        // record's value for a batch.
        position += this.#isFollowed(position, size) ? size : 1
        continue
      }

      batch.at = position - this.#bufferPosition
      batch.position = position
      batch.size = size
      const first = baseOffsetAt(batch.buffer, batch.at)
      this.hasUnknownGap ||= this.#open === null && first > Math.max(this.nextOffset, gapsEnd)
      this.#closeDamage(position, first)
      if (!visit(batch)) return false
      this.nextOffset = lastOffsetAt(batch.buffer, batch.at) + 1
      if (this.#wasEpochWrong) this.oddEpochsBelow = this.nextOffset
      position += size
    }
    this.#closeDamage(endPosition, this.#range.toOffset)
    return true
  }

  #openDamage(position: number, reason: string) {
    return { position, reason, counts: claimedOffsetCounts(this.#batch.buffer, position - this.#bufferPosition) }
  }

  /**
   * Whether the offsets of the first batch after damage are wrong. `following` is the offset that comes after it in the
   * file, or Infinity if that is unknown. If neither neighbour confirms the offsets, they must at least leave an offset
   * for the damaged bytes, and leave no gap where the log has none.
   */
  #isMisplaced(first: number, last: number, following: number): boolean {
    const skipped = first - this.nextOffset
    if (this.#open === null || following === last + 1 || this.#open.counts.includes(skipped)) return false
    const { gapsEnd = Infinity, toOffset } = this.#range
    return skipped === 0 || (first > gapsEnd && following <= toOffset)
  }

  #closeDamage(endPosition: number, toOffset: number): void {
    if (this.#open === null) return
    const { position, reason: problem } = this.#open
    const reason = `${this.#range.name} is damaged at byte ${position}: ${problem}`
    const damage = { kind: 'batches', fromOffset: this.nextOffset, toOffset, position, endPosition, reason } as const
    const isServed = this.#range.servesWrongEpochs === true && this.#wrongEpochBytes === endPosition - position
    this.damage.push(isServed ? { ...damage, isServed } : damage)
    this.#wrongEpochBytes = 0
    this.#open = null
  }

  #isBuffered(position: number, length: number): boolean {
    const end = Math.min(position + length, this.#range.endPosition)
    return end <= this.#bufferPosition + this.#batch.buffer.length
  }

  async #fill(position: number, needed: number): Promise<void> {
    const length = Math.min(Math.max(needed, SCAN_BYTES), this.#range.endPosition - position)
    if (this.#memory.length < length) this.#memory = Buffer.allocUnsafeSlow(length)
    this.#batch.buffer = this.#memory.subarray(0, length)
    this.#bufferPosition = position
    await this.#range.read(this.#batch.buffer, position)
  }

  /** The size of the batch at this file position, which must be in the buffer; 0 if there is no valid header. */
  #sizeAt(position: number): number {
    const size = completeSizeAt(this.#batch.buffer, position - this.#bufferPosition, this.#range.endPosition - position)
    return size > BATCH_BYTES_MAX ? 0 : size
  }

  #isInRange(position: number): boolean {
    const at = position - this.#bufferPosition
    const [first, last] = [baseOffsetAt(this.#batch.buffer, at), lastOffsetAt(this.#batch.buffer, at)]
    return first >= this.nextOffset && last >= first && last < this.#range.toOffset
  }

  #isFollowed(position: number, size: number): boolean {
    if (position + size === this.#range.endPosition) return true
    return this.#sizeAt(position + size) >= BATCH_HEADER_BYTES && this.#isInRange(position + size)
  }

  #findProblem(position: number, size: number): string | null {
    const { buffer } = this.#batch
    const at = position - this.#bufferPosition
    const { endPosition, toOffset, gapsEnd = 0 } = this.#range
    // Gaps and leader epochs are judged below and by the caller, because a scan may have to correct what the log knows.
    const place = placeFrom(this.nextOffset, { endOffset: toOffset })
    const verdict = judgeBatch(buffer, at, place, endPosition - this.#bufferPosition)
    if (verdict === 'wrong checksum') return 'the checksum of a batch does not match'
    const [first, last] = [baseOffsetAt(buffer, at), lastOffsetAt(buffer, at)]
    const wrongOffset = `a batch has the base offset ${first}, which does not fit its neighbours`
    const nextFirst = this.#sizeAt(position + size) > 0 ? baseOffsetAt(buffer, at + size) : Infinity
    const following = position + size === endPosition ? toOffset : nextFirst
    const isMisplaced = position === this.#doubtedPosition || this.#isMisplaced(first, last, following)
    if (isMisplaced || !this.#isInRange(position)) return wrongOffset
    if (verdict === 'intact') return null

    // The next batch contradicts this one. Where gaps are real, it may be the damaged one.
    if (nextFirst !== this.nextOffset + last + 1 - first || first <= gapsEnd) this.#doubtedPosition = position + size
    return wrongOffset
  }

  #findWrongEpoch(position: number, size: number): string | null {
    const { buffer } = this.#batch
    const at = position - this.#bufferPosition
    const [first, last] = [baseOffsetAt(buffer, at), lastOffsetAt(buffer, at)]
    const hasNext = this.#sizeAt(position + size) > 0
    const nextFirst = hasNext ? baseOffsetAt(buffer, at + size) : Infinity

    // An unexpected leader epoch does not count as damage if consecutive batches share it. Very old versions of Kafka
    // wrote such logs.
    const epoch = leaderEpochAt(buffer, at)
    const wasWrong = this.#wasEpochWrong
    // If the epoch history does not cover this batch, only check that its epoch does not exceed the next batch's.
    const nextEpoch = this.#range.epochOf(last) < 0 && hasNext ? this.#range.epochOf(nextFirst) : -1
    this.#wasEpochWrong = this.#isEpochWrong(epoch, last) || (nextEpoch >= 0 && epoch > nextEpoch)
    if (!this.#wasEpochWrong || wasWrong) return null
    const isRepeated = hasNext && leaderEpochAt(buffer, at + size) === epoch && this.#isEpochWrong(epoch, nextFirst)
    this.hasOtherEpochs ||= isRepeated && first >= (this.#range.gapsEnd ?? Infinity)
    if (isRepeated) return null
    this.#wrongEpochBytes += size
    return `a batch has the leader epoch ${epoch} instead of ${this.#range.epochOf(last)}`
  }

  #isEpochWrong(epoch: number, offset: number): boolean {
    const expected = this.#range.epochOf(offset)
    return expected >= 0 && expected !== epoch
  }
}
