import { sizeInBytes } from '#protocol/records/batch.js'
import { cleanedSuffix, indexSuffix, logSuffix, swapSuffix, timeIndexSuffix } from '../file-names.js'
import { expectReplaceable } from '../log/invariants.js'
import type { LogState } from '../log/log-state.js'
import type { AbortedTransaction } from '../log/log-types.js'
import { discard } from '../log/retention.js'
import { lastOffsetAt, maxTimestampAt } from '../segment/any-batch.js'
import { Segment } from '../segment/segment.js'

/** How many batches are gathered for one write. */
const PIECES_MAX = 512

/**
 * Writes the segment that replaces others after compaction. The file names show the progress, so that the next start
 * can continue after a crash (see log-loader.ts):
 *
 * 1. `.cleaned`  being written
 * 2. `.swap`     complete and synced: the next start completes the swap
 * 3. no suffix   in use; the old segments were renamed to `.deleted` just before
 */
export class CompactionWriter {
  readonly #state: LogState
  readonly #segment: Segment
  readonly #nowMs: number
  #pieces: Buffer[] = []
  #bytes = 0

  constructor(state: LogState, baseOffset: number, nowMs: number) {
    this.#state = state
    this.#nowMs = nowMs
    const { environment, place } = state
    const options = { environment, place, baseOffset, size: 0, createdMs: nowMs, hasAbortedIndex: false }
    this.#segment = new Segment({ ...options, suffix: cleanedSuffix })
    this.#segment.createFiles()
  }

  get size(): number {
    return this.#segment.size
  }

  /** Adds a batch unchanged. Its bytes must stay valid until `write`. */
  copy(buffer: Buffer, at: number, size: number): void {
    this.add(buffer.subarray(at, at + size))
  }

  add(piece: Buffer): void {
    const segment = this.#segment
    const position = segment.size + this.#bytes
    if (position + piece.length > 0x7fff_ffff) throw new Error(`${segment.pathOf(logSuffix)} would be too large`)
    const lastOffset = lastOffsetAt(piece, 0)
    const interval = this.#state.config.indexIntervalBytes
    segment.noteBatch(position, sizeInBytes(piece, 0), lastOffset, maxTimestampAt(piece, 0), interval)
    this.#pieces.push(piece)
    this.#bytes += piece.length
    if (this.#pieces.length === PIECES_MAX) this.write()
  }

  addAborted(transaction: AbortedTransaction): void {
    this.#segment.aborted.append(transaction)
  }

  write(): void {
    if (this.#pieces.length === 0) return
    this.#segment.file.append(this.#pieces)
    this.#segment.size += this.#bytes
    this.#pieces = []
    this.#bytes = 0
  }

  /** Completes and syncs the segment. `modifiedMs` is the modification time of the last segment that it replaces. */
  async finish(modifiedMs: number): Promise<void> {
    const segment = this.#segment
    const { disk } = segment
    this.write()
    segment.seal()
    for (const suffix of [logSuffix, indexSuffix, timeIndexSuffix])
      disk.setModifiedTime(segment.pathOf(suffix), modifiedMs)
    await segment.sync(true)
  }

  /** Replaces the consecutive segments `old` with the new segment. */
  swapIn(old: readonly Segment[]): void {
    const state = this.#state
    const segment = this.#segment
    expectReplaceable(state, old, segment)
    const first = state.segments.indexOf(old[0]!)
    segment.changeSuffix(swapSuffix)
    state.environment.disk.syncDirectory(state.place.path)
    state.spliceSegments(first, old.length, segment)
    for (const one of old) discard(state, one, this.#nowMs)
    segment.changeSuffix('')
    const bases = new Set(old.slice(1).map(one => one.baseOffset))
    state.snapshots.discard(offset => bases.has(offset), this.#nowMs)
    if (old.some(one => one.hasAbortedIndex)) state.abortedCheckpoint.noteChange()
    state.abortedCheckpoint.update()
    state.folder.namesChanged()
    state.markModified()
    segment.close()
  }

  /** Removes the new segment. The old ones stay. */
  discard(): void {
    this.#segment.removeFiles()
  }
}
