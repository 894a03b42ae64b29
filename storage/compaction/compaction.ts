import * as batch from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import type { RunBatchJob } from '#protocol/records/jobs.js'
import { readRecord, recordKey } from '#protocol/records/record.js'
import { recordTooLarge } from '#protocol/records/scanner.js'
import { isDiskError, isMissing } from '../disk.js'
import { txnIndexSuffix } from '../file-names.js'
import type { PartitionLog } from '../log/log.js'
import type { LogState } from '../log/log-state.js'
import type { AbortedTransaction } from '../segment/aborted-index.js'
import { completeSizeAt, HEADER_BYTES_MAX, lastOffsetAt } from '../segment/any-batch.js'
import { isDamaged, judgeBatch, placeFrom } from '../segment/batch-rule.js'
import { DamageError } from '../segment/damage.js'
import { digestBatch } from '../segment/digest.js'
import { RELATIVE_OFFSET_MAX, type Segment } from '../segment/segment.js'
import { CompactionFilter } from './compaction-filter.js'
import type { CompactionPlan } from './compaction-plan.js'
import { CompactionTransactions } from './compaction-transactions.js'
import { CompactionWork } from './compaction-work.js'
import { CompactionWriter, swapSegments } from './compaction-writer.js'
import type { OffsetMap } from './offset-map.js'

/** The size of the read buffer. It grows if a single batch is larger. */
const CHUNK_BYTES = 1024 * 1024
const BATCH_BYTES_MAX = 256 * 1024 * 1024
/** For time slicing, opening a segment's indexes counts as much as processing this many bytes. */
const OPENING_BYTES = 16 * 1024
/** A round leaves segments out of the integrity record at most this often, because that rewrites the whole record. */
const HOLDS_MAX = 32
/** Expired tombstones and markers may take this share of a log, plus this many bytes. */
const HELD_SHARE_MAX = 0.1
const HELD_BYTES_MIN = 64 * 1024

export interface CompactionOptions {
  readonly nowMs: number
  /** The time by which tombstones and markers expire. The default is `nowMs`. */
  readonly expiryMs?: number
  /** Tombstones and markers stay for this long after they expire, if they are a small part of the log. */
  readonly holdMs?: number | undefined
  /**
   * Damaged segments that stay as they are, and whose aborts are known. Their values may be deleted ones, so all
   * tombstones and markers stay too. When such a segment heals, the cleaner visits it again.
   */
  readonly passed?: readonly Segment[]
  readonly map: OffsetMap
  /**
   * Throttles compaction to `log.cleaner.io.max.bytes.per.second` and yields to the event loop. Called with the size of
   * each chunk of I/O, and with 0 after each time slice of CPU work.
   */
  readonly pace?: ((bytes: number) => Promise<void>) | undefined
  /** Decompresses and compresses large batches on a thread. By default, that work runs on the event loop. */
  readonly runJob?: RunBatchJob | undefined
}

export interface CompactionResult {
  /** Where the next round starts. */
  readonly endOffset: number
  readonly bytesRead: number
  readonly bytesWritten: number
  /** The earliest delete horizon of the tombstones that the round has kept; Infinity if there are none. */
  readonly firstHorizonMs: number
}

/** Thrown if a corrupt batch prevents compaction. The log remains readable. */
export class UncleanableError extends Error {
  override readonly name = 'UncleanableError'
}

/** Thrown if the log is truncated, deleted or closed during compaction. The unfinished output is discarded. */
export class CompactionAbortedError extends Error {
  override readonly name = 'CompactionAbortedError'
}

/**
 * Runs one compaction round. It finds each key's latest offset in the dirty range, then rewrites the log without the
 * superseded records, one group of segments at a time. It never blocks the event loop on the disk, and queues at most
 * one chunk of writes. Resolves when its changes are written. Throws UncleanableError, CompactionAbortedError, or
 * LogError KAFKA_STORAGE_ERROR.
 */
export async function compact(
  { state }: PartitionLog,
  plan: CompactionPlan,
  options: CompactionOptions,
): Promise<CompactionResult> {
  return new Compaction(state, plan, options).run()
}

/** Reads the compacted part of a log, and returns the `firstHorizonMs` of its last round. Throws like `compact`. */
export async function findFirstHorizon(
  { state }: PartitionLog,
  plan: CompactionPlan,
  options: CompactionOptions,
): Promise<number> {
  return new Compaction(state, plan, options).findFirstHorizon()
}

class Compaction {
  readonly #state: LogState
  readonly #plan: CompactionPlan
  readonly #options: CompactionOptions
  readonly #work: CompactionWork
  readonly #passed: readonly Segment[]
  #buffer = Buffer.allocUnsafeSlow(CHUNK_BYTES)
  #bytesRead = 0
  #bytesWritten = 0

  constructor(state: LogState, plan: CompactionPlan, options: CompactionOptions) {
    this.#state = state
    this.#plan = plan
    this.#options = options
    this.#passed = options.passed ?? []
    this.#work = new CompactionWork(() => this.#pause(0, []), options.runJob)
  }

  run(): Promise<CompactionResult> {
    return this.#exclusively(async () => {
      await this.#buildMap()
      const endOffset = this.#options.map.latestOffset + 1
      const transactions = new CompactionTransactions()
      const filter = await this.#createFilter(transactions)
      await this.#rewrite(endOffset, filter, transactions)
      const { firstHorizonMs } = filter
      return { endOffset, bytesRead: this.#bytesRead, bytesWritten: this.#bytesWritten, firstHorizonMs }
    })
  }

  findFirstHorizon(): Promise<number> {
    return this.#exclusively(async () => {
      let firstMs = Infinity
      const visit = async (at: number): Promise<boolean> => {
        const buffer = this.#buffer
        if (batch.magic(buffer, at) !== batch.CURRENT_MAGIC || batch.isControl(buffer, at)) return true
        const horizon = batch.deleteHorizonMs(buffer, at) ?? Infinity
        // A batch keeps its horizon after its tombstones have gone.
        if (horizon < firstMs && (await this.#hasTombstone(at))) firstMs = horizon
        return true
      }
      const clean = this.#state.segments.filter(({ baseOffset }) => baseOffset < this.#plan.firstDirtyOffset)
      for (const segment of clean) await this.#walk(segment, 0, visit)
      return firstMs
    })
  }

  async #hasTombstone(at: number): Promise<boolean> {
    const work = this.#work
    const count = batch.recordsCount(this.#buffer, at)
    if (count > 0) await work.open(this.#buffer, at)
    for (let index = 0; index < count; index++) {
      if (work.mustFill) await work.fill()
      readRecord(work.cursor)
      if (work.cursor.valueLength < 0) return true
      if (work.count(0)) await work.pause()
    }
    return false
  }

  /** Runs `work` while nothing else rewrites the log, and translates its errors. */
  async #exclusively<T>(work: () => Promise<T>): Promise<T> {
    if (!this.#state.beginCompacting()) throw aborted(this.#state)
    try {
      return await work()
    } catch (error) {
      if (error instanceof CompactionAbortedError || this.#state.isClosed) throw aborted(this.#state)
      if (error instanceof InvalidRecordError) throw new UncleanableError(error.message)
      const { environment, place } = this.#state
      if (!environment.isDamage(error)) throw environment.fail(`compacting ${place.path}`, error)
      throw new UncleanableError(environment.failRead(place.path, error).message)
    } finally {
      this.#work.close()
      this.#state.endCompacting()
      this.#state.integrity.resume()
    }
  }

  /** Adds the keys in the log's dirty range to the offset map, until the map is full. */
  async #buildMap(): Promise<void> {
    const { firstDirtyOffset, firstUncleanableOffset } = this.#plan
    const { map } = this.#options
    const transactions = new CompactionTransactions()
    transactions.onUnindexed = offset => {
      const path = this.#state.segments[this.#state.segmentIndexOf(offset)]!.pathOf(txnIndexSuffix)
      if (offset < firstDirtyOffset || !this.#state.environment.isRepaired(path)) return
      throw new DamageError(path, `lacks the abort at offset ${offset}`)
    }
    const dirty = this.#state.segmentsFrom(firstDirtyOffset).filter(one => one.baseOffset < firstUncleanableOffset)
    transactions.add(await this.#abortedIn(firstDirtyOffset, firstUncleanableOffset))
    for (const [index, segment] of dirty.entries()) {
      if (this.#passed.includes(segment)) transactions.skipTo(this.#state.endOffsetOf(segment))
      else {
        const start = await this.#read([segment], () => segment.positionBefore(firstDirtyOffset))
        if (!(await this.#walk(segment, start, at => this.#mapBatch(at, transactions)))) return
      }
      map.latestOffset = Math.max(map.latestOffset, (dirty[index + 1]?.baseOffset ?? firstUncleanableOffset) - 1)
    }
    map.latestOffset = Math.max(map.latestOffset, firstDirtyOffset - 1)
  }

  /** Adds the keys of one batch to the offset map. Returns false when the map is full. */
  async #mapBatch(at: number, transactions: CompactionTransactions): Promise<boolean> {
    const buffer = this.#buffer
    const work = this.#work
    const { map } = this.#options
    const { firstDirtyOffset } = this.#plan
    const lastOffset = lastOffsetAt(buffer, at)

    if (batch.magic(buffer, at) !== batch.CURRENT_MAGIC) {
      for (const { key, offset } of await work.legacyRecords(buffer, at)) {
        if (work.count(key?.length ?? 0) || map.mustGrow) await this.#pauseAndGrow()
        if (!this.#mapKey(key, offset)) return false
      }
    } else if (!transactions.isDiscardable(buffer, at) && !batch.isControl(buffer, at)) {
      const { cursor } = work
      const firstOffset = batch.baseOffset(buffer, at)
      // Do not read the records of a batch below the dirty range. The batch may be below the log start offset, and a
      // bad record that is already deleted must not keep the log uncleanable.
      const count = lastOffset < firstDirtyOffset ? 0 : batch.recordsCount(buffer, at)
      const isCompressed = batch.compressionCode(buffer, at) !== 0
      const recordBytesMax = isCompressed ? this.#state.config.maxDecompressedMessageBytes : Infinity
      if (count > 0) await work.open(buffer, at, recordBytesMax)

      for (let index = 0; index < count; index++) {
        if (work.mustFill) await work.fill()
        readRecord(cursor)
        const bytes = cursor.position - cursor.bodyStart
        if (bytes > recordBytesMax) throw recordTooLarge(bytes, recordBytesMax)
        if (work.count(cursor.keyLength) || map.mustGrow) await this.#pauseAndGrow()
        if (!this.#mapKey(recordKey(cursor), firstOffset + cursor.offsetDelta)) return false
      }
    }

    if (lastOffset >= firstDirtyOffset) map.latestOffset = lastOffset
    return true
  }

  async #pauseAndGrow(): Promise<void> {
    const { map } = this.#options
    await this.#work.pause()
    if (map.mustGrow) for (const _ of map.grow()) await this.#work.pause()
  }

  #mapKey(key: Uint8Array | null, offset: number): boolean {
    const { map } = this.#options
    if (key === null || offset < this.#plan.firstDirtyOffset) return true
    if (map.isFull) return false
    map.put(key, offset)
    // Record progress after each record. Otherwise compaction could never get past a batch with more keys than the map
    // can hold.
    map.latestOffset = offset
    return true
  }

  async #createFilter(transactions: CompactionTransactions): Promise<CompactionFilter> {
    const state = this.#state
    const { nowMs, expiryMs = nowMs, holdMs = 0, map } = this.#options
    const isHeld = this.#passed.length > 0
    return new CompactionFilter({
      map,
      transactions,
      producers: await this.#read([], () => state.producers),
      work: this.#work,
      nowMs,
      expiryMs,
      deleteRetentionMs: state.config.deleteRetentionMs,
      upperBoundOffset: this.#plan.firstUncleanableOffset,
      holdMs: isHeld ? Infinity : holdMs,
      holdBytesMax: isHeld ? Infinity : HELD_BYTES_MIN + HELD_SHARE_MAX * state.size,
    })
  }

  async #rewrite(endOffset: number, filter: CompactionFilter, transactions: CompactionTransactions): Promise<void> {
    const state = this.#state
    const { nowMs, expiryMs = nowMs } = this.#options
    const upperBoundOffset = this.#plan.firstUncleanableOffset
    const lastClean = state.segments.findLast(segment => segment.baseOffset < this.#plan.firstDirtyOffset)
    const mayPurge = lastClean !== undefined && this.#passed.length === 0
    const legacyHorizonMs = mayPurge ? (await this.#modifiedMs(lastClean)) - state.config.deleteRetentionMs : 0

    const sources: Source[] = []
    for (const segment of state.segments.filter(each => each.baseOffset < endOffset && each !== state.active)) {
      // A damaged segment fits into no group with another.
      if (this.#passed.includes(segment)) sources.push({ segment, indexBytes: Infinity, timeIndexBytes: 0 })
      else sources.push(await this.#read([segment], () => measureSource(segment)))
      if (this.#work.count(OPENING_BYTES)) await this.#work.pause()
    }

    // Replaced segments stay for `file.delete.delay.ms`, unless the disk has no room for a second copy of the log.
    const { io, disk, path } = state.environment
    await io.measureSpace()
    const { totalBytes, usableBytes } = disk.space(path)
    const discardedMs = totalBytes > 0 && usableBytes < state.size ? nowMs - state.config.fileDeleteDelayMs : nowMs

    this.#expect([])
    const rewrittenEnd = sources.length === 0 ? 0 : state.endOffsetOf(sources.at(-1)!.segment)
    state.integrity.noteCompacted(rewrittenEnd)

    // If there are many groups, a few share one write of the integrity record, which describes only the first swap.
    const groups = groupSegments(state, sources, upperBoundOffset).filter(([first]) => !this.#passed.includes(first!))
    const heldCount = Math.ceil(groups.length / HOLDS_MAX)
    for (const [index, group] of groups.entries()) {
      await this.#whenRoom()
      this.#expect(group)
      const writer = new CompactionWriter(state, group[0]!.baseOffset, nowMs)
      transactions.onMarkerKept = transaction => writer.addAborted(transaction)

      try {
        const { baseOffset } = group[0]!
        if (this.#passed.some(segment => state.endOffsetOf(segment) === baseOffset)) {
          transactions.add(await this.#abortedIn(baseOffset - 1, baseOffset))
          transactions.skipTo(baseOffset)
        }
        let modifiedMs = 0
        for (const segment of group) {
          transactions.add(await this.#abortedIn(segment.baseOffset, state.endOffsetOf(segment)))
          modifiedMs = await this.#modifiedMs(segment)
          filter.retainsLegacyTombstones = modifiedMs + nowMs - expiryMs > legacyHorizonMs
          await this.#copy(segment, filter, writer)
        }
        await writer.finish(modifiedMs)
        this.#expect(group)
        const heldEnd = groups[index + heldCount]?.[0]?.baseOffset ?? rewrittenEnd
        if (index % heldCount === 0)
          await state.integrity.holdAsync(group[0]!.baseOffset, heldEnd, group, writer.segment)
        // Open the old segments' files now: the swap needs their handles, and must not wait for the disk.
        for (const segment of group) await this.#read([segment], () => [segment.file, measureSource(segment)])
        this.#expect(group)
      } catch (error) {
        // Discard the new segment. After a disk error, leave that to the next startup.
        if (!isDiskError(error)) writer.discard()
        throw error
      }

      state.integrity.notePurged(filter.purgedBelow)
      swapSegments(state, group, [writer.segment], discardedMs)
      this.#bytesWritten += writer.size
      await this.#whenWritten()
      await state.environment.removals.removeDue(nowMs)
      if ((index + 1) % heldCount === 0) await state.integrity.holdAsync(0, 0)
    }
  }

  /** Copies the batches of a segment through the filter to the writer. */
  async #copy(segment: Segment, filter: CompactionFilter, writer: CompactionWriter): Promise<void> {
    const write = async (): Promise<void> => {
      writer.write()
      await this.#whenWritten()
      await this.#whenRoom()
    }
    const visit = async (at: number, size: number): Promise<boolean> => {
      const result = await filter.filter(this.#buffer, at)
      if (result === 'keep') writer.add(this.#buffer.subarray(at, at + size))
      else if (result !== 'remove') writer.add(result)
      // A batch grows if we compress it less than its producer did.
      if (writer.size - writer.segment.size > 2 * CHUNK_BYTES) await write()
      return true
    }
    await this.#walk(segment, 0, visit, write)
  }

  async #whenWritten(): Promise<void> {
    await this.#state.environment.io.whenWritten(this.#state.place.path)
    this.#expect([])
  }

  async #whenRoom(): Promise<void> {
    const { io } = this.#state.environment
    if (io.isFull) await io.whenRoom()
  }

  /** Runs a small read without blocking the event loop. `read` must be safe to retry. */
  #read<T>(segments: readonly Segment[], read: () => T): Promise<T> {
    const reading = this.#state.environment.io.read(() => {
      this.#expect(segments)
      return read()
    })
    return reading.catch(error => {
      // A segment may be removed while its read waits for a descriptor. That is no disk failure.
      if (isMissing(error)) this.#expect(segments)
      throw error
    })
  }

  #modifiedMs(segment: Segment): Promise<number> {
    return this.#read([segment], () => segment.modifiedMs)
  }

  async #pause(bytes: number, segments: readonly Segment[]): Promise<void> {
    await this.#options.pace?.(bytes)
    this.#expect(segments)
  }

  async #abortedIn(from: number, to: number): Promise<AbortedTransaction[]> {
    const parts: AbortedTransaction[][] = []
    const segments = this.#state.segmentsFrom(from).filter(each => each.hasAbortedIndex || each.damage.length > 0)
    for (const segment of segments) {
      const { found, isComplete } = await this.#read([], () => {
        if (segment.isRemoved || (segment.damage.length > 0 && !this.#passed.includes(segment)))
          throw aborted(this.#state)
        const found: AbortedTransaction[] = []
        return { found, isComplete: segment.collectAborted(from, to, found) }
      })
      parts.push(found)
      if (isComplete) break
    }
    return parts.flat()
  }

  /**
   * Reads the batches of a segment from `position` on, until `visit` returns false. `visit` gets the position of the
   * batch in `#buffer` and its size. `afterChunk` is called before `#buffer` is overwritten.
   */
  async #walk(
    segment: Segment,
    position: number,
    visit: (at: number, size: number) => Promise<boolean>,
    afterChunk?: () => Promise<void>,
  ): Promise<boolean> {
    const { size: end, digest: expectedDigest } = segment
    const isWhole = position === 0
    let digest = 0
    // Without a digest, only the epoch history can show a damaged leader epoch before the new segment vouches for it.
    const { integrity } = this.#state
    const epochs =
      integrity.isEnabled && expectedDigest === null ? await this.#read([], () => this.#state.epochs) : null
    const epochOf = (offset: number): number => (offset < integrity.gapsBelow ? -1 : (epochs?.epochOf(offset) ?? -1))
    const place = placeFrom(segment.baseOffset, { endOffset: this.#state.endOffsetOf(segment), epochOf })

    while (position < end) {
      const wanted = Math.min(this.#buffer.length, end - position)
      // Get the file handle and start the read in the same tick, because an idle segment may close its file.
      const length = await this.#read([segment], () => segment.file.readIntoAsync(this.#buffer, 0, wanted, position))
      await this.#pause(length, [segment])
      if (length < wanted) throw this.#uncleanable(segment, position + length)

      let at = 0
      while (position + at < end) {
        const left = end - position - at
        if (length - at < Math.min(left, HEADER_BYTES_MAX) && at > 0) break
        const size = completeSizeAt(this.#buffer, at, left)
        if (size === 0 || size > BATCH_BYTES_MAX) throw this.#uncleanable(segment, position + at)
        if (at + size > length) {
          // The batch is only partly in the buffer, so start the next read at it. Grow the buffer if it is too small.
          if (at === 0) this.#buffer = Buffer.allocUnsafeSlow(size)
          break
        }

        // A batch after a gap needs no confirmation: if the next one contradicts it, that ends the compaction.
        if (isDamaged(judgeBatch(this.#buffer, at, place, at + left, length)))
          throw this.#uncleanable(segment, position + at)
        place.nextOffset = lastOffsetAt(this.#buffer, at) + 1
        digest = digestBatch(digest, this.#buffer, at)

        if (this.#work.count(0)) await this.#work.pause()
        if (!(await visit(at, size))) return false
        at += size
      }

      await afterChunk?.()
      this.#bytesRead += at
      position += at
    }

    // Refuse to compact a segment whose batches no longer match the digest (checksum) that was stored for it.
    // Compaction would store a new digest, and a damaged base offset could then never be detected.
    if (isWhole && (expectedDigest ?? digest) !== digest) throw this.#uncleanable(segment, 0)
    return true
  }

  #uncleanable(segment: Segment, position: number): UncleanableError {
    const { message, path } = segment.damaged(position)
    this.#state.environment.suspect(path)
    return new UncleanableError(`${message}, or its checksum is wrong`)
  }

  /**
   * Aborts the round if the log was truncated, closed or shortened by retention. A truncation invalidates the offset
   * map, because new records reuse the truncated offsets.
   */
  #expect(segments: readonly Segment[]): void {
    const state = this.#state
    if (state.environment.failure !== null) throw state.environment.offlineError()
    const isThere = segments.every(
      segment => !segment.isRemoved && segment !== state.active && segment.damage.length === 0,
    )
    if (
      state.isClosed ||
      !isThere ||
      this.#passed.some(({ isRemoved }) => isRemoved) ||
      state.truncations !== this.#plan.truncations
    )
      throw aborted(state)
  }
}

function aborted(state: LogState): CompactionAbortedError {
  return new CompactionAbortedError(`The compaction of ${state.name} was aborted: the log changed`)
}

/** A segment to be rewritten, and the sizes of its indexes. */
interface Source {
  readonly segment: Segment
  readonly indexBytes: number
  readonly timeIndexBytes: number
}

function measureSource(segment: Segment): Source {
  return { segment, indexBytes: segment.indexes.offsets.count * 8, timeIndexBytes: segment.indexes.times.count * 12 }
}

/**
 * Groups consecutive segments, so that each group can be merged into one segment. A group must stay within
 * `segment.bytes` and `segment.index.bytes`, and its relative offsets must fit in an int32.
 */
function groupSegments(state: LogState, sources: readonly Source[], firstUncleanableOffset: number): Segment[][] {
  const { segmentBytes, segmentIndexBytes } = state.config
  const groups: Segment[][] = []
  let bytes = Infinity
  let indexBytes = 0
  let timeIndexBytes = 0

  sources.forEach((source, index) => {
    const { segment } = source
    const group = groups[groups.length - 1]
    bytes += segment.size
    indexBytes += source.indexBytes
    timeIndexBytes += source.timeIndexBytes

    const lastOffset = (sources[index + 1]?.segment.baseOffset ?? firstUncleanableOffset) - 1
    const fits =
      group !== undefined &&
      bytes <= segmentBytes &&
      indexBytes <= segmentIndexBytes &&
      timeIndexBytes <= segmentIndexBytes &&
      (segment.size === 0 || lastOffset - group[0]!.baseOffset <= RELATIVE_OFFSET_MAX)
    if (fits) {
      group.push(segment)
      return
    }

    groups.push([segment])
    bytes = segment.size
    indexBytes = source.indexBytes
    timeIndexBytes = source.timeIndexBytes
  })
  return groups
}
