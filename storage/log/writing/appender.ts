import * as batch from '#protocol/records/batch.js'
import { coordinatorEpochOf, readControlMarker } from '#protocol/records/control.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import type { File } from '../../disk.js'
import { LogError } from '../../log-error.js'
import type { ProducerSource } from '../../producers/producer-entry.js'
import type { EndedTransaction } from '../../producers/producer-state.js'
import { baseOffsetAt, lastOffsetAt, leaderEpochAt, maxTimestampAt } from '../../segment/any-batch.js'
import { RELATIVE_OFFSET_MAX, type Segment } from '../../segment/segment.js'
import type { EpochEntry } from '../epochs/epoch-history.js'
import { expectAdvance, expectKnownGap, expectOrderedBounds } from '../invariants.js'
import type { LogConfig } from '../log-config.js'
import type { LogState } from '../log-state.js'
import type { AppendInfo, AppendOptions } from '../log-types.js'
import { markUnindexed } from '../producers/replay.js'
import { newSegment } from '../recovery/log-loader.js'
import { RecentBatches } from './recent-batches.js'
import type { Syncer } from './syncer.js'

/** Staged appends are written immediately when they reach either limit. */
const GATHERED_PIECES_MAX = 1024
const GATHERED_BYTES_MAX = 64 * 1024 * 1024

/** After a write of more pieces than this, their arrays are freed, so that an idle log needs little memory. */
const KEPT_PIECES_MAX = 16
const NO_BYTES = Buffer.alloc(0)
/** The Appender's leader epoch before any append. It cannot be -1, because legacy batches have that epoch. */
const NO_EPOCH = -2

/** How batches reach their file: on the event loop, through the write queue, or held there behind the journal. */
type Route = 'inline' | 'queued' | 'behind'

/**
 * Appends batches in two steps. Staging assigns offsets and updates leader epochs, indexes and producer state. Writing
 * appends all staged batches to the file or its write queue, and advances the log end offset. If the write fails,
 * staging is undone.
 */
export class Appender {
  readonly recent = new RecentBatches()
  readonly #state: LogState
  readonly #syncer: Syncer
  readonly #info: AppendInfo = {
    baseOffset: 0,
    lastOffset: -1,
    logAppendTimeMs: -1,
    logStartOffset: 0,
    maxTimestamp: -1,
    byteCount: 0,
    batchCount: 0,
    isDuplicate: false,
    needsSync: false,
    isQueued: false,
  }
  /** The staged byte ranges are the first `#pieces` entries of these arrays. Shortening an array would be slow. */
  #pieces = 0
  #buffers: Buffer[] = []
  #starts: number[] = []
  #ends: number[] = []
  #bytes = 0
  /** The log end offset after the next write. */
  #stagedEnd = 0
  #aborted: EndedTransaction[] = []
  /** A copy of the leader epochs, for undoing a failed write. Null unless a staged batch has a new epoch. */
  #epochsBefore: EpochEntry[] | null = null
  #epoch = NO_EPOCH
  #isReady = false
  /** The route of the staged batches. */
  #route: Route = 'inline'

  constructor(state: LogState, syncer: Syncer) {
    this.#state = state
    this.#syncer = syncer
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Stages complete, validated batches in memory. The next `write` appends them to the file. */
  stage(buffer: Buffer, start: number, end: number, options: AppendOptions): AppendInfo {
    const { environment, isClosed, name } = this.#state
    if (environment.failure !== null) throw environment.offlineError()
    if (isClosed) throw this.#state.closedError()
    if (end <= start) throw new Error(`Empty append to ${name}`)
    if (this.#pieces >= GATHERED_PIECES_MAX || this.#bytes >= GATHERED_BYTES_MAX) this.write()
    if (!this.#isReady || !this.#state.active.isOpen) this.#prepare()
    if (this.#bytes === 0) this.#stagedEnd = this.#state.logEndOffset
    try {
      return options.origin === 'replication'
        ? this.#stageReplicated(buffer, start, end, options)
        : this.#stageAsLeader(buffer, start, end, options)
    } catch (error) {
      // A rejected append changes nothing. Any other error may leave partial changes, so undo all staged batches.
      if (error instanceof LogError && error.code !== 'KAFKA_STORAGE_ERROR') throw error
      this.#undo(this.#state.active)
      throw environment.fail(`appending to ${this.#state.place.path}`, error)
    }
  }

  /** Writes the staged batches. After an error none of them is in the log, and the directory is offline. */
  write(): void {
    const pieces = this.#pieces
    if (pieces === 0) return
    const state = this.#state
    const { environment, active: segment } = state
    expectOrderedBounds(state, state.logStartOffset, this.#stagedEnd)
    expectAdvance(state, 'end', state.logEndOffset, this.#stagedEnd, Infinity)
    try {
      if (environment.failure !== null) throw environment.offlineError()
      if (segment.file.size !== segment.size) throw new Error(`${segment.file.path} does not have the expected size`)
      segment.beforeWrite(this.#buffers[0]!, this.#starts[0]!, state.syncsWrites)
      this.#appendTo(segment.file)
      for (const transaction of this.#aborted) segment.aborted.append(transaction)
      if (this.#aborted.length > 0) state.abortedCheckpoint.noteChange()
    } catch (error) {
      this.#undo(segment)
      throw environment.fail(`appending to ${segment.file.path}`, error)
    }
    state.bytesAppended += this.#bytes
    environment.bytesAppended += this.#bytes
    environment.journal.space.noteAppended(this.#bytes)
    segment.noteWritten(this.#bytes, environment.bytesAppended)
    if (pieces === 1 && this.#route === 'inline')
      environment.lastWrite.note(segment, this.#buffers[0]!, this.#starts[0]!, this.#ends[0]!)
    state.logEndOffset = this.#stagedEnd
    state.producers.endOffset = this.#stagedEnd
    this.#clear()
  }

  #appendTo(file: File): void {
    const [buffers, starts, ends] = [this.#buffers, this.#starts, this.#ends]
    if (this.#route === 'behind') {
      for (let index = 0; index < this.#pieces; index++)
        file.appendBehind!(buffers[index]!, starts[index]!, ends[index]!)
    } else if (this.#pieces === 1) file.appendFrom(buffers[0]!, starts[0]!, ends[0]!)
    else file.append(this.#views())
  }

  /** A log that syncs every write waits for a thread anyway, so it has nothing to gain from blocking the event loop. */
  #chooseRoute({ file }: Segment): Route {
    const { syncsEveryWrite, usesJournal } = this.#state
    if (file.reserveInline?.(!syncsEveryWrite) !== false) return 'inline'
    return syncsEveryWrite && usesJournal ? 'behind' : 'queued'
  }

  /** Another program has resized the file. Kafka's open descriptor would go on writing at the old end, so we do too. */
  #restoreSize({ file, size }: Segment): void {
    const { environment } = this.#state
    if (!environment.isRepaired(file.path)) return
    file.truncate(size)
    environment.suspect(file.path)
  }

  /** Starts a new segment at the log end offset, or at `baseOffset` if that is greater. */
  roll(nowMs: number, baseOffset = -1): void {
    this.write()
    const state = this.#state
    const at = Math.max(state.logEndOffset, baseOffset)
    const old = state.active
    if (old.size === 0 && old.baseOffset === at) return
    expectKnownGap(state, at)
    state.environment.guarded(`rolling ${state.place.path}`, () => {
      // Do not finish the indexes or take a producer snapshot if the segment is damaged. Its files may be gone, and its
      // repair replaces them anyway.
      if (!old.needsRewrite) this.#seal(old, at)
      state.spliceSegments(state.segments.length, 0, newSegment(state.environment, state.place, at, nowMs))
    })
    if (state.areProducersLoaded && state.producers.isPartial) markUnindexed(state, at)
    state.markModified()
    state.folder.namesChanged()
    state.integrity.noteChange()
    this.recent.clear()
    this.#syncer.syncRolled()
  }

  #seal(old: Segment, nextOffset: number): void {
    // Sync any truncation first. Otherwise a power failure could bring the truncated batches back.
    old.syncTruncation()
    if (old.isWide(nextOffset)) old.syncNow()
    old.indexes.seal()
    this.#state.snapshots.take(nextOffset)
  }

  /** Discards cached append state, such as the positions of recent batches. Call this after a truncation. */
  forget(): void {
    this.recent.clear()
    this.#epoch = NO_EPOCH
    this.#isReady = false
  }

  /** Loads the leader epochs and the producer state, so that later appends read no files. */
  #prepare(): void {
    const state = this.#state
    state.environment.reading(state.place.path, () => {
      // Open the file here, where its absence counts as damage and leaves the directory online.
      void state.active.file
      state.producers.endOffset = state.logEndOffset
      // Accessing `state.epochs` loads the leader epoch file.
      if (state.epochs.count > 0) this.#epoch = NO_EPOCH
    })
    state.markModified()
    this.#isReady = true
    if (!state.folder.isTopicIdSynced) this.#syncer.syncRolled()
  }

  #stageAsLeader(buffer: Buffer, start: number, end: number, options: AppendOptions): AppendInfo {
    const state = this.#state
    const { config } = state
    const { origin } = options
    const source = origin === 'client' && options.isInternal !== true ? 'client' : 'broker'
    const bytes = end - start
    if (bytes > config.segmentBytes) throw listTooLarge(bytes, config.segmentBytes)

    let offset = this.#stagedEnd
    let maxTimestamp = -1
    let count = 0
    // Check all batches before changing anything.
    for (let at = start; at < end; at += batch.sizeInBytes(buffer, at)) {
      const size = batch.sizeInBytes(buffer, at)
      if (at + size > end) throw new Error(`An append to ${state.name} ends within a batch`)
      if (size > config.maxMessageBytes && origin !== 'raft' && options.isUnlimited !== true)
        throw tooLarge(size, config.maxMessageBytes)
      if (batch.hasProducerId(buffer, at)) {
        if (origin === 'client' && state.producers.findDuplicate(buffer, at)) return this.#duplicate()
        if (source === 'client') state.producers.requireRoom(batch.producerId(buffer, at))
        if (batch.isControl(buffer, at)) checkControl(buffer, at)
        state.producers.check(buffer, at, options)
      }
      maxTimestamp = Math.max(maxTimestamp, batch.maxTimestamp(buffer, at))
      offset += batch.lastOffsetDelta(buffer, at) + 1
      count++
    }

    this.#rollIfDue(bytes, maxTimestamp, offset - 1, -1, options.nowMs)
    offset = this.#stagedEnd
    const baseOffset = offset
    for (let at = start; at < end; at += batch.sizeInBytes(buffer, at)) {
      batch.stamp(buffer, at, offset, options.leaderEpoch)
      offset += batch.lastOffsetDelta(buffer, at) + 1
      this.#note(buffer, at, start, source)
    }

    this.#add(buffer, start, end, offset, options.nowMs)
    return this.#fillInfo(baseOffset, bytes, count, maxTimestamp, options.nowMs)
  }

  #stageReplicated(buffer: Buffer, start: number, end: number, options: AppendOptions): AppendInfo {
    let next = this.#stagedEnd
    let maxTimestamp = -1
    let count = 0
    let at = start
    let gapEnd = 0
    // Accept batches up to the leader epoch of this fetch, and stop at a newer one. Reject offsets that go backwards.
    for (let size = wholeSize(buffer, at, end); size > 0; size = wholeSize(buffer, at, end)) {
      if (leaderEpochAt(buffer, at) > options.leaderEpoch) break
      const first = baseOffsetAt(buffer, at)
      if (first < next) throw unexpectedOffset(buffer, start, end, first, next)
      if (first > next) gapEnd = first
      next = lastOffsetAt(buffer, at) + 1
      if (next <= first) throw unexpectedOffset(buffer, start, end, first, next)
      if (leaderEpochAt(buffer, at) >= 0 && batch.isControl(buffer, at)) checkControl(buffer, at)
      maxTimestamp = Math.max(maxTimestamp, maxTimestampAt(buffer, at))
      count++
      at += size
    }
    if (count === 0) return this.#fillInfo(this.#stagedEnd, 0, 0, -1, options.nowMs)
    if (gapEnd > 0) this.#state.integrity.noteGap(gapEnd)
    const firstOffset = baseOffsetAt(buffer, start)
    this.#rollIfDue(at - start, maxTimestamp, next - 1, firstOffset, options.nowMs)
    for (let position = start; position < at; position += batch.sizeInBytes(buffer, position)) {
      this.#note(buffer, position, start, options.isFresh === true ? 'broker' : 'stored')
    }
    this.#add(buffer, start, at, next, options.nowMs)
    return this.#fillInfo(firstOffset, at - start, count, maxTimestamp, options.nowMs)
  }

  /** Adds the batch at `buffer[at]` to the leader epochs, indexes and producer state. The append begins at `start`. */
  #note(buffer: Buffer, at: number, start: number, source: ProducerSource): void {
    const state = this.#state
    const segment = state.active
    const first = baseOffsetAt(buffer, at)
    const last = lastOffsetAt(buffer, at)
    const position = segment.size + this.#bytes + at - start
    const epoch = leaderEpochAt(buffer, at)
    if (epoch !== this.#epoch) this.#noteEpoch(epoch, first)
    const size = batch.sizeInBytes(buffer, at)
    segment.noteBatch(position, size, last, maxTimestampAt(buffer, at), state.config.indexIntervalBytes)
    segment.noteAppended(buffer, at, position, size)
    this.recent.add(first, last, position)
    if (batch.magic(buffer, at) !== batch.CURRENT_MAGIC || !batch.hasProducerId(buffer, at)) return
    const ended = state.producers.apply(buffer, at, source)
    if (ended?.isAborted === true) this.#aborted.push(ended)
  }

  #noteEpoch(epoch: number, firstOffset: number): void {
    const { epochs } = this.#state
    this.#epochsBefore ??= epochs.entries()
    this.#epoch = epoch
    // Clear the epoch history at a legacy batch, which has no epoch and so invalidates the earlier entries.
    if (epoch < 0) epochs.clear()
    else epochs.assign(epoch, firstOffset)
  }

  #add(buffer: Buffer, start: number, end: number, stagedEnd: number, nowMs: number): void {
    if (this.#bytes === 0) {
      const { active } = this.#state
      if (active.file.size !== active.size) this.#restoreSize(active)
      // Decide now whether the write will be queued. The response is built before the write happens, and must be held
      // back if the write is only queued.
      this.#route = this.#chooseRoute(active)
    }
    const index = this.#pieces++
    this.#buffers[index] = buffer
    this.#starts[index] = start
    this.#ends[index] = end
    this.#bytes += end - start
    this.#stagedEnd = stagedEnd
    this.#syncer.noteAppend(nowMs)
  }

  /**
   * Rolls the active segment if the append would exceed `segment.bytes`, the segment is older than `segment.ms`, an
   * index is full, or a relative offset would overflow. Age is measured by record timestamps, or by the clock if there
   * are none.
   */
  #rollIfDue(bytes: number, timestamp: number, lastOffset: number, firstOffset: number, nowMs: number): void {
    const state = this.#state
    const { config, active: segment } = state
    const size = segment.size + this.#bytes
    if (
      size <= config.segmentBytes - bytes &&
      segment.canHold(lastOffset) &&
      !segment.indexes.offsets.isFull(config.segmentIndexBytes) &&
      !segment.indexes.times.isFull(config.segmentIndexBytes) &&
      (size === 0 || this.#waited(segment, timestamp, nowMs) <= segmentMsMax(config) - computeJitterMs(state, segment))
    ) {
      return
    }
    // Leave a gap between the segments only if a segment that begins at the log end could not hold the offsets.
    this.roll(nowMs, lastOffset - this.#stagedEnd > RELATIVE_OFFSET_MAX ? firstOffset : -1)
  }

  #waited(segment: Segment, timestamp: number, nowMs: number): number {
    if (segmentMsMax(this.#state.config) === Infinity) return 0
    const first = segment.firstTimestamp
    return first >= 0 ? timestamp - first : nowMs - segment.createdMs
  }

  #duplicate(): AppendInfo {
    const { producers } = this.#state
    const info = this.#fillInfo(producers.duplicateBaseOffset, 0, 0, producers.duplicateTimestamp, 0)
    info.lastOffset = producers.duplicateLastOffset
    info.logAppendTimeMs = producers.duplicateTimestamp
    info.isDuplicate = true
    return info
  }

  #fillInfo(baseOffset: number, bytes: number, batches: number, maxTimestamp: number, nowMs: number): AppendInfo {
    const state = this.#state
    const info = this.#info
    info.baseOffset = baseOffset
    info.lastOffset = this.#stagedEnd - 1
    info.logAppendTimeMs = state.config.messageTimestampType === 'LogAppendTime' ? nowMs : -1
    info.logStartOffset = state.logStartOffset
    info.maxTimestamp = maxTimestamp
    info.byteCount = bytes
    info.batchCount = batches
    info.isDuplicate = false
    info.needsSync = this.#stagedEnd - state.durableEnd >= state.config.flushMessages
    info.isQueued = this.#route !== 'inline' && !info.needsSync && bytes > 0
    return info
  }

  #views(): Uint8Array[] {
    const views = new Array<Uint8Array>(this.#pieces)
    for (let index = 0; index < views.length; index++) {
      views[index] = this.#buffers[index]!.subarray(this.#starts[index], this.#ends[index])
    }
    return views
  }

  #clear(): void {
    for (let index = 0; index < this.#pieces; index++) this.#buffers[index] = NO_BYTES
    if (this.#pieces > KEPT_PIECES_MAX) [this.#buffers, this.#starts, this.#ends] = [[], [], []]
    this.#pieces = 0
    this.#bytes = 0
    this.#epochsBefore = null
    if (this.#aborted.length > 0) this.#aborted = []
  }

  /** Removes staged batches from indexes, epochs and producer state after a failed write. */
  #undo(segment: Segment): void {
    const state = this.#state
    if (this.#epochsBefore !== null) state.epochs.restore(this.#epochsBefore)
    state.forgetProducers()
    this.#clear()
    this.forget()
    try {
      if (segment.file.size > segment.size) segment.file.truncate(segment.size)
      segment.forgetFrom(state.logEndOffset)
    } catch {
      // Ignore the error: the disk has already failed, and recovery finds the log end at the next startup.
    }
  }
}

/**
 * The maximum age of the active segment. `max.compaction.lag.ms` limits it too, because only rolled segments are
 * compacted.
 */
function segmentMsMax({ cleanupPolicy, maxCompactionLagMs, segmentMs }: LogConfig): number {
  return cleanupPolicy.compact && maxCompactionLagMs > 0 ? Math.min(maxCompactionLagMs, segmentMs) : segmentMs
}

/** Derives a jitter below `segment.jitter.ms` from the segment's name, so that logs do not all roll at once. */
function computeJitterMs(state: LogState, segment: Segment): number {
  const bound = Math.min(state.config.segmentJitterMs, segmentMsMax(state.config))
  if (bound <= 0) return 0
  let hash = 0x811c_9dc5
  const text = `${state.name}@${segment.baseOffset}`
  for (let index = 0; index < text.length; index++) hash = Math.imul(hash ^ text.charCodeAt(index), 0x0100_0193)
  return (hash >>> 0) % bound
}

/** Returns the size of a fetched batch, or 0 if it is incomplete. Throws CORRUPT_MESSAGE for an invalid header. */
function wholeSize(buffer: Buffer, at: number, end: number): number {
  try {
    return batch.batchSizeAt(buffer, at, end)
  } catch (error) {
    throw new LogError('CORRUPT_MESSAGE', (error as Error).message, { cause: error })
  }
}

/** Checks that a marker can be read, before the append changes anything. */
function checkControl(buffer: Buffer, at: number): void {
  try {
    const marker = readControlMarker(buffer, at)
    if (marker?.type === 'ABORT' || marker?.type === 'COMMIT') coordinatorEpochOf(marker.value)
  } catch (error) {
    if (error instanceof InvalidRecordError) throw new LogError('INVALID_RECORD', error.message, { cause: error })
    throw error
  }
}

function listTooLarge(bytes: number, bytesMax: number): LogError {
  const text = `An append of ${bytes} bytes exceeds the segment size of ${bytesMax} (segment.bytes)`
  return new LogError('RECORD_LIST_TOO_LARGE', text)
}

function tooLarge(bytes: number, bytesMax: number): LogError {
  const text = `A batch of ${bytes} bytes exceeds the maximum of ${bytesMax} (max.message.bytes)`
  return new LogError('MESSAGE_TOO_LARGE', text)
}

function unexpectedOffset(buffer: Buffer, start: number, end: number, found: number, expected: number): LogError {
  let lastOffset = -1
  let at = start
  for (let size = wholeSize(buffer, at, end); size > 0; size = wholeSize(buffer, at, end)) {
    lastOffset = lastOffsetAt(buffer, at)
    at += size
  }
  const options = { firstOffset: baseOffsetAt(buffer, start), lastOffset }
  const text = `A batch begins at offset ${found}, below ${expected}, where the log ends`
  return new LogError('UNEXPECTED_APPEND_OFFSET', text, options)
}
