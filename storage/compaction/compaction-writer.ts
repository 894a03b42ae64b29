import { sizeInBytes } from '#protocol/records/batch.js'
import { cleanedSuffix, indexSuffix, logSuffix, swapSuffix, timeIndexSuffix } from '../file-names.js'
import { expectReplaceable } from '../log/invariants.js'
import type { LogState } from '../log/log-state.js'
import { discard } from '../log/retention.js'
import type { AbortedTransaction } from '../segment/aborted-index.js'
import { lastOffsetAt, maxTimestampAt } from '../segment/any-batch.js'
import { digestBatch } from '../segment/digest.js'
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
  readonly segment: Segment
  readonly #state: LogState
  #pieces: Buffer[] = []
  #bytes = 0
  #digest = 0

  constructor(state: LogState, baseOffset: number, nowMs: number) {
    this.#state = state
    const { environment, place } = state
    const options = { environment, place, baseOffset, size: 0, createdMs: nowMs, hasAbortedIndex: false }
    this.segment = new Segment({ ...options, suffix: cleanedSuffix })
    this.segment.createFiles()
  }

  get size(): number {
    return this.segment.size + this.#bytes
  }

  /** Adds a batch. Its bytes must stay valid until `write`. */
  add(piece: Buffer): void {
    const segment = this.segment
    const position = segment.size + this.#bytes
    if (position + piece.length > 0x7fff_ffff) throw new Error(`${segment.pathOf(logSuffix)} would be too large`)
    const lastOffset = lastOffsetAt(piece, 0)
    const interval = this.#state.config.indexIntervalBytes
    segment.noteBatch(position, sizeInBytes(piece, 0), lastOffset, maxTimestampAt(piece, 0), interval)
    this.#digest = digestBatch(this.#digest, piece, 0)
    this.#pieces.push(piece)
    this.#bytes += piece.length
    if (this.#pieces.length === PIECES_MAX) this.write()
  }

  addAborted(transaction: AbortedTransaction): void {
    this.segment.aborted.append(transaction)
  }

  write(): void {
    if (this.#pieces.length === 0) return
    this.segment.writeCopied(this.#pieces, this.#bytes)
    this.#pieces = []
    this.#bytes = 0
  }

  /** Completes and syncs the segment. `modifiedMs` is the modification time of the last segment that it replaces. */
  async finish(modifiedMs: number): Promise<void> {
    const segment = this.segment
    const { disk } = segment
    this.write()
    segment.indexes.seal()
    segment.adoptRecord({ size: segment.size, maxTimestamp: segment.maxTimestamp, digest: this.#digest })
    for (const suffix of [logSuffix, indexSuffix, timeIndexSuffix])
      disk.setModifiedTime(segment.pathOf(suffix), modifiedMs)
    await segment.sync(true)
  }

  /** Removes the new segment. The old ones stay. */
  discard(): void {
    this.segment.removeFiles()
  }
}

/**
 * Replaces the consecutive segments `old` with the finished segments `added`. After a crash, the log has either all of
 * the new segments or none of them.
 */
export function swapSegments(state: LogState, old: readonly Segment[], added: readonly Segment[], nowMs: number): void {
  const { disk } = state.environment
  const [first, ...others] = added
  expectReplaceable(state, old, added)
  // Rename the segments from `.cleaned` to `.swap`, the first segment last. A restart ignores all `.swap` files as long
  // as the first segment is still `.cleaned`, so the last rename commits the whole swap.
  for (const segment of others) segment.changeSuffix(swapSuffix)
  if (others.length > 0) disk.syncDirectory(state.place.path)
  first!.changeSuffix(swapSuffix)
  disk.syncDirectory(state.place.path)

  state.spliceSegments(state.segments.indexOf(old[0]!), old.length, ...added)
  for (const segment of old) discard(state, segment, nowMs)
  for (const segment of added) segment.changeSuffix('')
  const bases = new Set(old.map(({ baseOffset }) => baseOffset))
  for (const { baseOffset } of added) bases.delete(baseOffset)
  state.snapshots.discard(offset => bases.has(offset), nowMs)
  if (old.some(segment => segment.hasAbortedIndex)) state.abortedCheckpoint.noteChange()
  state.abortedCheckpoint.update()
  state.folder.namesChanged()
  state.markModified()
  for (const segment of added) segment.close()
}
