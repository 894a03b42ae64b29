import { CompactionWriter, swapSegments } from '../compaction/compaction-writer.js'
import { done, type FileCalls, type FileSteps } from '../file-job.js'
import { setSegmentsAside } from '../log/dropped-records.js'
import type { PartitionLog } from '../log/log.js'
import { baseOffsetAt, lastOffsetAt } from '../segment/any-batch.js'
import { wholeDamage } from '../segment/damage.js'
import { RELATIVE_OFFSET_MAX, type Segment } from '../segment/segment.js'
import type { SetAsideCause } from '../set-aside/entry.js'
import { LostMarkers } from './lost-markers.js'
import { SegmentReading } from './segment-reading.js'

/**
 * Replaces consecutive closed segments by new ones that cover the same offsets. The replacement is atomic and survives
 * a crash, like that of compaction. The log does not change until `finish`. Each method rejects with LogError if the
 * log has changed meanwhile.
 */
export class SegmentRewrite {
  readonly #log: PartitionLog
  readonly #old: readonly SegmentReading[]
  readonly #nowMs: number
  readonly #markers: LostMarkers
  readonly #writers: CompactionWriter[] = []
  /** How many of the old segments have a replacement so far: a new segment with the same base offset. */
  #begun = 0

  constructor(log: PartitionLog, old: readonly Segment[], nowMs: number) {
    this.#log = log
    this.#old = old.map(segment => new SegmentReading(log.state, segment))
    this.#nowMs = nowMs
    this.#markers = new LostMarkers(log, this.#old[0]!)
  }

  /** Adds intact batches, which follow those that were added before. */
  async add(batches: readonly Buffer[]): Promise<void> {
    await this.#step(async () => {
      for (const batch of batches) {
        this.#writerFor(batch).add(batch)
        this.#markers.add(batch)
      }
      for (const writer of this.#writers) writer.write()
      await this.#log.io.whenWritten(this.#log.directoryPath)
    })
  }

  /** Passes over offsets whose batches are lost, and ends the transactions whose markers may have been among them. */
  async skip(gap: Readonly<Record<'fromOffset' | 'toOffset', number>>): Promise<void> {
    if (gap.fromOffset < gap.toOffset) await this.add(await this.#markers.buildFor(gap))
  }

  /** Returns the writer for a batch. A new segment starts at each old segment's base offset, and when one is full. */
  #writerFor(batch: Buffer): CompactionWriter {
    const baseOffset = baseOffsetAt(batch, 0)
    this.#beginUpTo(baseOffset)
    const writer = this.#writers.at(-1)!
    const bytesMax = Math.max(this.#log.config.segmentBytes, this.#old[this.#begun - 1]!.size)
    const isFull = writer.size > 0 && writer.size + batch.length > bytesMax
    const isTooFar = lastOffsetAt(batch, 0) - writer.segment.baseOffset > RELATIVE_OFFSET_MAX
    if (isFull || isTooFar) this.#writers.push(new CompactionWriter(this.#log.state, baseOffset, this.#nowMs))
    return this.#writers.at(-1)!
  }

  #beginUpTo(offset: number): void {
    for (; this.#begun < this.#old.length && this.#old[this.#begun]!.segment.baseOffset <= offset; this.#begun++) {
      this.#writers.push(new CompactionWriter(this.#log.state, this.#old[this.#begun]!.segment.baseOffset, this.#nowMs))
    }
  }

  /**
   * Replaces the damaged segments with the new ones, and by default keeps the damaged files for an operator.
   * The new segments count as damaged until `rebuildDerived` has rebuilt their transaction indexes and producer
   * snapshots. Below the offset `purgedBelow`, the replicas that supplied the new batches may have removed tombstones
   * or transaction markers.
   */
  async finish(cause: SetAsideCause, purgedBelow: number, keepsDamaged = true): Promise<void> {
    const { state } = this.#log
    const old = this.#old.map(({ segment }) => segment)
    const toOffset = this.#old.at(-1)!.toOffset
    await this.#step(async () => this.#beginUpTo(Infinity))
    for (const writer of this.#writers) await this.#step(() => writer.finish(this.#nowMs))
    const kept = await this.#step(() => this.#log.io.runInBackground(calls => this.#findFiles(calls)))

    await this.#step(async () => {
      // The new batches may be less compacted than the old ones, so the cleaner must visit them again.
      state.noteTruncation(old[0]!.baseOffset)
      state.integrity.notePurged(Math.min(purgedBelow, toOffset))
      const only = this.#writers.length === 1 ? this.#writers[0]!.segment : undefined
      state.integrity.hold(old[0]!.baseOffset, toOffset, old, only)
      if (keepsDamaged) setSegmentsAside(state, kept, toOffset, cause)
      const added = this.#writers.splice(0).map(({ segment }) => segment)
      // Mark the new segments before the swap, so that it keeps them in `txnindex-checkpoint`.
      for (const [index, segment] of added.entries())
        segment.changeDamage(
          'unindex',
          wholeDamage(segment, added[index + 1]?.baseOffset ?? toOffset, 'derived', cause.reason),
        )
      swapSegments(state, old, added, this.#nowMs)
      state.integrity.resume()
    })
  }

  /** Returns the damaged segments whose file still exists and is not empty. */
  *#findFiles(calls: FileCalls): FileSteps<Segment[]> {
    const found: Segment[] = []
    for (const { segment, name } of this.#old.filter(({ segment }) => segment.damage.length > 0)) {
      if (((yield* done(calls.stat(this.#log.state.pathOf(name))))?.size ?? 0) > 0) found.push(segment)
    }
    return found
  }

  /**
   * Removes the new segments, unless `finish` has put them in use. If the log is closed or offline, the next start
   * removes them instead.
   */
  discard(): void {
    const { environment, isClosed, place } = this.#log.state
    if (isClosed || environment.failure !== null) return
    environment.guarded(`repairing ${place.path}`, () => {
      for (const writer of this.#writers.splice(0)) writer.discard()
    })
  }

  async #step<T>(run: () => Promise<T>): Promise<T> {
    const { environment, place } = this.#log.state
    for (const reading of this.#old) reading.expectUnchanged()
    try {
      return await run()
    } catch (error) {
      // If the log was closed meanwhile, its files may be gone. Do not treat that error as a disk failure.
      if (this.#log.isClosed) throw this.#log.state.closedError()
      throw environment.fail(`repairing ${place.path}`, error)
    }
  }
}
