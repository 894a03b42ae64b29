import type { RunBatchJob } from '#protocol/records/jobs.js'
import type { DirectoryIo } from '../directory-io.js'
import { isMissing } from '../disk.js'
import { logSuffix } from '../file-names.js'
import { LogError } from '../log-error.js'
import type { ActiveProducer } from '../producers/producer-state.js'
import type { VerificationGuard, VerificationRequest } from '../producers/verification-guards.js'
import type { Removals } from '../removals.js'
import type { AbortedTransaction } from '../segment/aborted-index.js'
import { knownDamage, type Segment } from '../segment/segment.js'
import type { SetAsideCause } from '../set-aside/entry.js'
import { setAllAside } from './dropped-records.js'
import type { EpochEntry } from './epochs/epoch-history.js'
import type { IntegrityView } from './integrity-checkpoint/record.js'
import type { LogConfig } from './log-config.js'
import type { LogState } from './log-state.js'
import type {
  AppendInfo,
  AppendOptions,
  DeletedSegment,
  EpochEnd,
  ReadLocation,
  ReadResult,
  TimestampOffset,
} from './log-types.js'
import { Preparer } from './preparer.js'
import { FreshRanges } from './reading/fresh-ranges.js'
import { LogReader, outOfRange } from './reading/reader.js'
import { offsetForTime, offsetOfMaxTimestamp } from './reading/time-lookup.js'
import { type ResumePoint, takeResumePoint } from './recovery/resume-point.js'
import { deleteOldSegments, moveStart, noteRaisedRetention, planRetention, type RetentionPlan } from './retention.js'
import { closedSegments, type ReadUploaded, readLocalBeginning, repairSnapshots } from './tiering/segment-copy.js'
import type { ClosedSegment, LocalBeginning } from './tiering/tiering-types.js'
import { truncateFullyAndStartAt, truncateTo } from './truncation.js'
import { Appender } from './writing/appender.js'
import { LogJournal } from './writing/log-journal.js'
import { Syncer } from './writing/syncer.js'

/**
 * The log of one partition in Kafka's file format. It knows nothing about replicas, consumers or clocks: high watermark
 * and time are arguments. Methods throw LogError; KAFKA_STORAGE_ERROR means that the directory is offline.
 *
 * Created by LogDirectory (`create`, `load`, `openMetadataLog`).
 */
export class PartitionLog {
  /** The internal state, which only the storage layer may use. `tidy.test.ts` checks that. */
  readonly state: LogState
  readonly #appender: Appender
  readonly #syncer: Syncer
  readonly #journal: LogJournal
  readonly #reader: LogReader
  #fresh: FreshRanges | null = null
  readonly #preparer: Preparer

  constructor(state: LogState) {
    this.state = state
    this.#syncer = new Syncer(
      state,
      () => this.#announceFlush(),
      isWhole => this.#journal.beginSync(isWhole),
    )
    this.#appender = new Appender(state, this.#syncer)
    this.#journal = new LogJournal(state, this.#syncer)
    this.#reader = new LogReader(state, this.#appender)
    this.#preparer = new Preparer(state)
  }

  get topic(): string {
    return this.state.topic
  }

  get partition(): number {
    return this.state.partition
  }

  /** The topic id in base64; null if the folder has no `partition.metadata`. */
  get topicId(): string | null {
    return this.state.folder.topicId
  }

  get directoryPath(): string {
    return this.state.place.path
  }

  /** Whether the folder is named `topic-partition`, unlike that of a future replica. */
  get hasPlainName(): boolean {
    return this.state.hasPlainName
  }

  /** Ignores a damaged topic id, so that the log can be given the right one. */
  forgetTopicId(): void {
    this.state.folder.forgetTopicId()
  }

  get integrity(): IntegrityView {
    return this.state.integrity
  }

  /** The delayed removals of the log's directory. */
  get removals(): Pick<Removals, 'nextDueMs' | 'removeDue'> {
    return this.state.environment.removals
  }

  get io(): DirectoryIo {
    return this.state.environment.io
  }

  /** Whether all changes have been handed to the operating system, so that they survive a process crash. */
  get isWritten(): boolean {
    return this.state.environment.io.isWritten(this.state.place.path)
  }

  /** Resolves when all changes so far are written, though not yet synced. Rejects with KAFKA_STORAGE_ERROR. */
  whenWritten(): Promise<void> {
    const { environment, place } = this.state
    return environment.guardedAsync(`writing ${place.path}`, () => environment.io.whenWritten(place.path))
  }

  /** Runs `read` without blocking on the disk (see `DirectoryIo.read`). A disk error takes the directory offline. */
  readWithoutBlocking<T>(read: () => T): Promise<T> {
    const { environment, place } = this.state
    return environment.readingAsync(place.path, async () => {
      try {
        return await environment.io.read(read)
      } catch (error) {
        // Do not treat a missing file as a disk failure if the log is closed: the log may have been deleted.
        throw this.isClosed && isMissing(error) ? this.state.closedError() : error
      }
    })
  }

  /**
   * Preloads the state that appends and fetches need: leader epochs, producer state and the end of the active segment.
   * Returns null if everything is loaded. Otherwise reads off the event loop, and rejects with LogError on failure.
   * State that is not preloaded is read on the event loop on first use.
   */
  prepare(): Promise<void> | null {
    return this.#preparer.prepare()
  }

  /** Like `prepare`, but loads only the leader epochs. */
  prepareEpochs(): Promise<void> | null {
    return this.#preparer.prepareEpochs()
  }

  /** Like `prepare`, but loads the data that `truncateTo(offset)` will read. */
  prepareTruncation(offset: number): Promise<void> | null {
    return this.#preparer.prepareTruncation(offset)
  }

  get config(): LogConfig {
    return this.state.config
  }

  /** The partition's first offset. In a tiered log, that record may exist only in the object store. */
  get logStartOffset(): number {
    return this.state.logStartOffset
  }

  /** The log start offset that would survive a crash. `LogDirectory.storeLogStart` raises it. */
  get storedStartOffset(): number {
    return Math.min(this.state.storedStartOffset, this.state.logStartOffset)
  }

  /** The first offset that this log can read. It is above the log start offset only if the log is tiered. */
  get localStartOffset(): number {
    return this.state.localStartOffset
  }

  /** Whether the log start offset must be checkpointed, because the segments do not show it. */
  get hasOwnStart(): boolean {
    return this.state.hasOwnStart
  }

  /** Whether some records exist only in the object store. */
  get hasRemotePart(): boolean {
    return this.state.hasRemotePart
  }

  get isTiered(): boolean {
    return this.state.isTiered
  }

  /**
   * The last offset up to which all records of this log are in the object store; -1 until it is set. Local retention
   * deletes only segments up to it. A truncation lowers it, and turning tiering off resets it.
   */
  get highestRemoteOffset(): number {
    return this.state.highestRemoteOffset
  }

  /** Records how far the object store has this log's records. A log that is not tiered ignores it. */
  noteUploaded(offset: number): void {
    this.state.highestRemoteOffset = this.isTiered ? offset : -1
  }

  /** The offset that the next record gets. */
  get logEndOffset(): number {
    return this.state.logEndOffset
  }

  /** All records below this offset are synced. */
  get recoveryPoint(): number {
    return this.state.recoveryPoint
  }

  /** All records below this offset would survive a power failure: they are synced, or in the journal. */
  get durableEnd(): number {
    return this.state.durableEnd
  }

  /** Whether so many records are beyond the durable end that `flush.messages` requires `makeDurable`. */
  get needsSync(): boolean {
    const { logEndOffset, durableEnd, config } = this.state
    return logEndOffset > durableEnd && logEndOffset - durableEnd >= config.flushMessages
  }

  /** The total size of all segments, in bytes. */
  get size(): number {
    return this.state.size
  }

  get segments(): readonly Readonly<Pick<Segment, 'baseOffset' | 'size' | 'maxTimestamp' | 'largestTimestamp'>>[] {
    return this.state.segments
  }

  /** The base offset of the segment that contains `offset`, or of the first segment if `offset` is before it. */
  baseOffsetOf(offset: number): number {
    return this.state.segments[Math.max(0, this.state.segmentIndexOf(offset))]!.baseOffset
  }

  /** Counts truncations. Asynchronous code compares it before and after waiting. */
  get truncations(): number {
    return this.state.truncations
  }

  get segmentCount(): number {
    return this.state.segments.length
  }

  get activeBaseOffset(): number {
    return this.state.active.baseOffset
  }

  /** The latest leader epoch in the log, -1 if there is none. */
  get latestEpoch(): number {
    const { state } = this
    // An empty log has no epochs. Do not look for the file: a node may have thousands of empty logs.
    if (!state.epochFile.isLoaded && state.logEndOffset === 0) return -1
    return state.epochs.latestEpoch
  }

  /** Whether the leader epochs can be used without calling `prepareEpochs` first. */
  get areEpochsLoaded(): boolean {
    const { epochFile, logEndOffset, environment } = this.state
    return epochFile.isLoaded || logEndOffset === 0 || environment.io.mode === 'inline'
  }

  /**
   * Throws KAFKA_STORAGE_ERROR if the leader epochs were rebuilt from damaged batches, and asks for their repair. Call
   * this before the epochs make another replica or a consumer go back.
   */
  requireCompleteEpochs(): void {
    const { epochFile, environment, active, name } = this.state
    if (epochFile.isComplete) return
    environment.suspect(active.pathOf(logSuffix), true)
    throw new LogError('KAFKA_STORAGE_ERROR', `The leader epochs of ${name} wait for a repair`)
  }

  /** Whether a tiered log lacks the producer snapshot at its first local segment. */
  get isFirstSnapshotLost(): boolean {
    return this.state.snapshots.isFirstLost
  }

  /** The error that took the log's directory offline; null while it is online. */
  get failure(): Error | null {
    return this.state.environment.failure
  }

  get isClosed(): boolean {
    return this.state.isClosed
  }

  /** The time (ms since 1970) at which `flush.ms` requires the next sync; Infinity if none is due. */
  get nextFlushDueMs(): number {
    return this.#syncer.unflushedSinceMs + this.state.config.flushMs
  }

  /** The size of the batches that `appendGathered` has staged and `writeGathered` has not written yet. */
  get gatheredBytes(): number {
    return this.#appender.bytes
  }

  /**
   * Appends the complete, validated batches in `buffer[start, end)`: stages them, writes them and makes them readable.
   *
   * As leader ('client', 'coordinator', 'raft'), the log writes offsets and the leader epoch into the batches in place,
   * and checks their producers. A batch that the log already has is not appended again, and the result has
   * `isDuplicate`. As follower ('replication'), it appends the batches unchanged.
   *
   * A refused append changes nothing. Throws LogError: MESSAGE_TOO_LARGE, RECORD_LIST_TOO_LARGE,
   * INVALID_PRODUCER_EPOCH, OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_TXN_STATE, TRANSACTION_COORDINATOR_FENCED,
   * INVALID_RECORD, UNEXPECTED_APPEND_OFFSET or KAFKA_STORAGE_ERROR.
   *
   * The next append to this log reuses the returned object.
   */
  append(buffer: Buffer, start: number, end: number, options: AppendOptions): AppendInfo {
    const info = this.#appender.stage(buffer, start, end, options)
    this.#appender.write()
    return info
  }

  /**
   * Like `append`, but only stages the batches. `writeGathered` writes them and makes them readable; `buffer` must not
   * change until then. A segment roll or a full staging area can trigger the write earlier.
   */
  appendGathered(buffer: Buffer, start: number, end: number, options: AppendOptions): AppendInfo {
    return this.#appender.stage(buffer, start, end, options)
  }

  /**
   * Writes the gathered batches with one system call and advances the log end offset. If that fails, all of them are
   * discarded and the directory is offline.
   */
  writeGathered(): void {
    this.#appender.write()
  }

  /**
   * Finds the slice for a fetch. It starts at the batch that contains `offset`, and has only whole batches below
   * `maxOffset`. It is also limited to `maxBytes`, which may cut the last batch. With `minOneBatch`, it includes the
   * first batch whatever its size. Returns false if there is nothing to read. Throws OFFSET_OUT_OF_RANGE outside
   * [localStartOffset, logEndOffset].
   */
  locate(offset: number, maxBytes: number, maxOffset: number, minOneBatch: boolean, into: ReadLocation): boolean {
    return this.#reader.locate(offset, maxBytes, maxOffset, minOneBatch, into)
  }

  /** Like `locate` with `minOneBatch`. `skipsEmpty` skips leading empty batches, but none that ends at `maxOffset`. */
  locateForFetch(offset: number, maxBytes: number, maxOffset: number, skipsEmpty: boolean, into: ReadLocation) {
    if (skipsEmpty) return this.#reader.locatePastEmpty(offset, maxBytes, maxOffset, into)
    return this.#reader.locate(offset, maxBytes, maxOffset, true, into)
  }

  /** Whether the located slice is known or estimated to be in the page cache, so that the event loop may read it. */
  isCached(location: ReadLocation): boolean {
    return this.#reader.isCached(location)
  }

  /**
   * Reads the located slice into `target` at `at` on the event loop, and returns the number of bytes. Throws
   * OFFSET_OUT_OF_RANGE if the segment was truncated or deleted since the slice was located.
   */
  readInto(location: ReadLocation, target: Buffer, at: number): number {
    return this.#reader.readInto(location, target, at)
  }

  /** Like `readInto`, but throws KAFKA_STORAGE_ERROR if the file is too short. */
  readWhole(location: ReadLocation, target: Buffer): void {
    this.#reader.readWhole(location, target)
  }

  /** The ranges that consumers may get from their files, without another check. */
  get fresh(): FreshRanges {
    return (this.#fresh ??= new FreshRanges(this.state, this.#reader))
  }

  /**
   * Checks a slice that was read into `buffer` at `at`, and returns the size of the whole, intact batches at its start.
   * Damage starts its repair. Throws CORRUPT_MESSAGE if the first batch is damaged, and ColdRead like `loadHistory`.
   */
  countIntactBytes(location: ReadLocation, buffer: Buffer, at: number): number {
    return this.#reader.countIntactBytes(location, buffer, at)
  }

  /** Copies a slice that was just located, if it is the last write and still in memory. Returns whether it did. */
  readLastWrite(location: ReadLocation, target: Buffer, at: number, now: number): boolean {
    return this.state.environment.lastWrite.readInto(location, target, at, now)
  }

  /** Like `readInto`, but in the thread pool. Use it for records that may have left the page cache. */
  readIntoAsync(location: ReadLocation, target: Buffer, at: number): Promise<number> {
    return this.#reader.readIntoAsync(location, target, at)
  }

  /** Like `locate`, but reads only the index. The result is good only for `prefetch`. */
  locateRoughly(offset: number, maxBytes: number, into: ReadLocation): void {
    this.#reader.locateRoughly(offset, maxBytes, into)
  }

  /** Brings the located bytes into the page cache, off the event loop. Resolves with false if that is not possible. */
  prefetch(location: ReadLocation): Promise<boolean> {
    return this.#reader.prefetch(location)
  }

  /** Reads the batches that `locate` finds into a new buffer. Returns null if there is nothing to read. */
  read(offset: number, maxBytes: number, maxOffset: number, minOneBatch: boolean): ReadResult | null {
    return this.#reader.read(offset, maxBytes, maxOffset, minOneBatch)
  }

  /** Resolves when all earlier appends would survive a power failure. The logs of a directory share one write. */
  makeDurable(): Promise<void> {
    this.#appender.write()
    return this.#journal.makeDurable()
  }

  /** Resolves when all earlier appends are synced in the log's own files. Concurrent calls share one fdatasync. */
  sync(): Promise<void> {
    this.#appender.write()
    return this.#syncer.sync()
  }

  /** Schedules a sync in the directory's background queue, and returns at once. */
  syncInBackground(): void {
    this.#appender.write()
    this.#syncer.syncInBackground()
  }

  /** Syncs the active segment at once. Returns false, without syncing, if other files need a sync too. */
  syncRest(): boolean {
    this.#appender.write()
    return this.#syncer.syncRest()
  }

  /**
   * Returns the state at the log's end, from which recovery can continue if the process is killed. Returns null if that
   * is not possible now, for example because the log is damaged. Throws LogError.
   */
  takeResumePoint(): ResumePoint | null {
    const { state } = this
    if (this.#appender.bytes > 0) return null
    return state.environment.guarded(`writing ${state.place.path}`, () => takeResumePoint(state, this.#appender.recent))
  }

  /** Starts a newer leader epoch at the log end offset. The epoch is synced together with its first batch. */
  assignEpoch(epoch: number): void {
    this.#appender.write()
    if (epoch > this.state.epochs.latestEpoch) this.state.epochs.assign(epoch, this.state.logEndOffset)
  }

  /**
   * Returns the given leader epoch and its end offset. If the log skipped that epoch, uses the closest earlier one.
   * Returns -1 in both fields if `epoch` is newer than the log's latest epoch.
   */
  endOffsetOf(epoch: number): EpochEnd {
    return this.state.epochs.endOf(epoch, this.state.logEndOffset)
  }

  /**
   * Whether `epoch` is known to end at the log end offset, although the leader epochs are not loaded. Every append and
   * truncation loads them, so the last batch is then still the one that the start has found.
   */
  endsWithUnloadedEpoch(epoch: number): boolean {
    const { epochFile } = this.state
    return !epochFile.isLoaded && epoch !== -1 && epoch === epochFile.lastEpochAtStart
  }

  /** The leader epoch of the record at `offset`; -1 if it is unknown. */
  epochOf(offset: number): number {
    return this.state.epochs.epochOf(offset)
  }

  /** The leader epochs from the log start offset on, ascending. */
  epochEntries(): EpochEntry[] {
    return this.state.epochs.entries()
  }

  /** Adds the remote segments' leader epochs, which a history rebuilt from local batches lacks. */
  prependEpochs(earlier: readonly EpochEntry[]): void {
    const { state } = this
    state.epochs.prepend(earlier)
    state.epochs.truncateStart(state.logStartOffset)
    if (state.epochs.isDirty) state.environment.guarded(`writing ${state.place.path}`, () => state.epochFile.store())
  }

  /** The total size of the inactive segments that are not fully uploaded yet. Does no I/O. */
  get uncopiedBytes(): number {
    const { segments, highestRemoteOffset } = this.state
    let bytes = 0
    for (let at = segments.length - 1; at > 0 && segments[at]!.baseOffset > highestRemoteOffset + 1; at--) {
      bytes += segments[at - 1]!.size
    }
    return bytes
  }

  get activeSegmentBytes(): number {
    return this.state.segments.at(-1)!.size
  }

  /** Lists the inactive segments, starting with the segment that contains `fromOffset`. May throw ColdRead. */
  closedSegments(fromOffset: number): ClosedSegment[] {
    return closedSegments(this.state, fromOffset)
  }

  /** Reads the leader epochs and producer state at the first local segment, to initialize a copy of this log. */
  localBeginning(): Promise<LocalBeginning> {
    return readLocalBeginning(this.state)
  }

  /** Removes all records and restarts the log at `beginning.offset`. Earlier records are in the object store. */
  restartAt(beginning: LocalBeginning, cause: SetAsideCause | null = null): void {
    const { offset } = beginning
    // If tiering has been disabled meanwhile, start the log at its first local offset.
    const logStartOffset = this.isTiered ? beginning.logStartOffset : offset
    truncateFullyAndStartAt(this.state, this.#appender, this.#syncer, offset, logStartOffset, beginning, cause)
  }

  /** Removes the batch containing `offset` and all later ones. If `cause` is given, sets them aside first. */
  truncateTo(offset: number, cause: SetAsideCause | null = null): void {
    truncateTo(this.state, this.#appender, this.#syncer, offset, cause)
  }

  /** Removes all records and restarts the log at `offset`. If `cause` is given, sets the records aside first. */
  truncateFullyAndStartAt(offset: number, logStartOffset?: number, cause: SetAsideCause | null = null): void {
    truncateFullyAndStartAt(this.state, this.#appender, this.#syncer, offset, logStartOffset, null, cause)
  }

  /**
   * Raises the log start offset (for DeleteRecords, or to follow the leader). Returns whether it moved. Throws
   * OFFSET_OUT_OF_RANGE above the log end offset. The caller checks the high watermark.
   *
   * The records below `deletedBelow` were deleted on purpose. The leader may have lost the records from there up to
   * `offset` by accident. So retention keeps a copy of those records for an operator to export, unless they have
   * expired.
   */
  advanceStart(offset: number, deletedBelow = offset): boolean {
    if (offset > this.state.logEndOffset) throw outOfRange(this.state, offset)
    this.state.integrity.noteDeleted(Math.min(offset, deletedBelow))
    if (offset <= this.state.logStartOffset) return false
    moveStart(this.state, offset)
    return true
  }

  /** The records below this offset were deleted on purpose. */
  get deletedBelow(): number {
    return Math.min(this.state.integrity.deletedBelow, this.state.logStartOffset)
  }

  /** Starts a sync if a crash could make the log forget that its first records were deleted on purpose. */
  syncDeletion(): void {
    const { integrity, segments } = this.state
    if (integrity.isDirty && integrity.deletedBelow > segments[0]!.baseOffset) this.syncInBackground()
  }

  /**
   * Applies retention and returns the deleted segments. Their files are removed after `file.delete.delay.ms`.
   * `expiryMs` is the current time for time-based retention. While the broker is not sure that its wall clock is right,
   * it passes -Infinity, so that nothing expires by time.
   */
  deleteOldSegments(nowMs: number, highWatermark: number, expiryMs = nowMs): readonly DeletedSegment[] {
    this.#appender.write()
    return deleteOldSegments(this.state, this.#appender, nowMs, highWatermark, expiryMs)
  }

  /** Returns what `deleteOldSegments` would do. May throw ColdRead. */
  planRetention(expiryMs: number, highWatermark: number): RetentionPlan {
    return planRetention(this.state, expiryMs, highWatermark)
  }

  /** Rebuilds the producer snapshots of uploaded segments. Resolves with whether the lost first one is back. */
  async repairSnapshots(readUploaded: ReadUploaded): Promise<boolean> {
    const wasFirstLost = this.state.snapshots.isFirstLost
    await repairSnapshots(this.state, readUploaded)
    return wasFirstLost && !this.state.snapshots.isFirstLost
  }

  /** Sets all records aside. The caller must then delete all segments. */
  setAllAside(cause: SetAsideCause): void {
    setAllAside(this.state, cause)
  }

  /** Throws LogError CORRUPT_MESSAGE if the log has known damage, or may have lost segments. */
  requireUndamaged(): void {
    if (this.state.integrity.isDoubted)
      throw new LogError('CORRUPT_MESSAGE', `${this.state.name} must first be compared with its other replicas`)
    const [damage] = this.state.damagedSegments[0]?.damage ?? []
    if (damage !== undefined) throw knownDamage(damage)
  }

  /** Writes and syncs the `integrity-checkpoint` file before any later change of the log. Throws LogError. */
  storeIntegrity(): void {
    this.state.environment.guarded(`writing ${this.state.place.path}`, () => this.state.integrity.store())
  }

  /**
   * Writes the `integrity-checkpoint` file in the background. The segments below `firstOffset` are left out of its
   * list. Rejects with LogError.
   */
  recordIntegrity(firstOffset = 0): Promise<void> {
    const { environment, integrity, place } = this.state
    return environment.guardedAsync(`writing ${place.path}`, () => integrity.releaseAsync(firstOffset))
  }

  /** Lists the segments again that `recordIntegrity` has left out, and that retention has kept after all. */
  relistKept(): void {
    const { integrity, segments, isClosed, environment } = this.state
    if (integrity.firstOffset <= segments[0]!.baseOffset || isClosed || environment.failure !== null) return
    integrity.relistFrom(segments[0]!.baseOffset)
    this.storeIntegrity()
  }

  /** Call this before the log comes to lack tombstones or markers below `offset`. Throws LogError. */
  notePurged(offset: number): void {
    this.state.environment.guarded(`writing ${this.state.place.path}`, () => this.state.integrity.notePurged(offset))
  }

  /** Call this before copying batches below `offset` from a replica that has compacted them. Throws LogError. */
  noteThinned(offset: number): void {
    if (this.state.integrity.noteThinned(offset)) this.storeIntegrity()
  }

  /** Rolls the active segment, unless it is empty. */
  roll(nowMs: number): void {
    this.#appender.roll(nowMs)
  }

  /**
   * The first record whose timestamp is at least `timestamp`; null if there is none below `maxOffset`. Throws
   * CORRUPT_MESSAGE or INVALID_RECORD if the batch cannot be read. `runJob` searches large batches.
   */
  offsetForTime(timestamp: number, maxOffset: number, runJob?: RunBatchJob): Promise<TimestampOffset | null> {
    return offsetForTime(this.state, timestamp, maxOffset, runJob)
  }

  /** The first record with the greatest timestamp of the log; null if the log is empty. */
  offsetOfMaxTimestamp(runJob?: RunBatchJob): Promise<TimestampOffset | null> {
    return offsetOfMaxTimestamp(this.state, runJob)
  }

  /** Whether the producer state and the leader epochs can be used without calling `loadHistory` first. */
  get isHistoryLoaded(): boolean {
    const { state } = this
    return (state.areProducersLoaded && state.epochFile.isLoaded) || state.environment.io.mode === 'inline'
  }

  /** Loads the state that readers need: producer state and leader epochs. May throw ColdRead. */
  loadHistory(): void {
    const { state } = this
    state.environment.reading(state.place.path, () => void [state.epochs, state.producers])
  }

  /** The last stable offset: the first record of the earliest open transaction, or the high watermark. */
  lastStableOffset(highWatermark: number): number {
    const unstable = this.state.producers.firstUnstableOffset(highWatermark)
    return Math.min(highWatermark, Math.max(unstable, this.state.logStartOffset))
  }

  /** Frees what the log needs only for `lastStableOffset` at a lower high watermark. */
  noteHighWatermark(offset: number): void {
    this.state.noteHighWatermark(offset)
  }

  /** Returns an upper bound of the offsets in the located slice. It is not exact, because the index is sparse. */
  offsetBehind(location: ReadLocation): number {
    return this.state.environment.reading(this.state.place.path, () => this.#reader.offsetBehind(location))
  }

  /**
   * The aborted transactions with records in [from, to). Throws LogError at a damaged segment, unless the log is not
   * known to have transactions. Set `isForRemote` for records in the object store, whose transactions the log may have
   * forgotten.
   */
  abortedTransactions(from: number, to: number, isForRemote = false): readonly AbortedTransaction[] {
    const { segments, environment, abortedCheckpoint } = this.state
    const found: AbortedTransaction[] = []
    environment.reading(this.state.place.path, () => {
      for (let index = Math.max(0, this.state.segmentIndexOf(from)); index < segments.length; index++) {
        // Fail at an incomplete index, because it may lack the marker that aborts some of the requested records.
        const { areAbortsKnown, damage } = segments[index]!
        if (!areAbortsKnown && (isForRemote || abortedCheckpoint.hasAborted || this.state.producers.hasTransactions))
          throw knownDamage(damage[0]!)
        if (segments[index]!.collectAborted(from, to, found)) break
      }
    })
    return found
  }

  /** Whether the log would accept the batch's sequence only because it does not know the batch's producer. */
  beginsProducer(buffer: Uint8Array, position: number): boolean {
    return this.state.producers.beginsProducer(buffer, position)
  }

  activeProducers(): readonly ActiveProducer[] {
    return this.state.producers.activeProducers()
  }

  /**
   * Begins to verify a transaction before its first batch in this log (KIP-890). Returns the guard for `append`, or
   * null if the transaction is open here already. A marker, a truncation or the first batch invalidates the guard.
   * Throws LogError INVALID_PRODUCER_EPOCH.
   */
  beginVerification(request: VerificationRequest): VerificationGuard | null {
    return this.state.producers.beginVerification(request)
  }

  /**
   * Takes over what `other`, the log being replaced, knows beyond its batches. That includes the verification guards
   * and each producer's recent batches, which duplicate detection needs. A copy of a tiered log may lack those batches,
   * because it starts from a producer snapshot, which has only one batch per producer.
   */
  takeOver(other: PartitionLog): void {
    if (other.state.areProducersLoaded) {
      this.state.producers.adoptGuards(other.state.producers)
      this.state.producers.adoptBatches(other.state.producers)
      this.state.producers.adoptEarlier(other.state.producers)
      this.state.markModified()
    }
    this.noteUploaded(other.highestRemoteOffset)
    this.state.integrity.copyFacts(other.state.integrity)
  }

  /** Frees the producer state. It is loaded again when needed. */
  forgetProducers(): void {
    this.state.forgetProducers()
  }

  /** Removes all producers that have no open transaction, even if their state must be loaded first. */
  expireAllProducers(): void {
    this.state.producers.expire(Infinity, 0)
  }

  /** Removes producers that were inactive for `expirationMs` or longer, and returns their number. */
  expireProducers(nowMs: number, expirationMs: number): number {
    // Do not load the producer state only to expire producers.
    return this.state.areProducersLoaded ? this.state.producers.expire(nowMs, expirationMs) : 0
  }

  /** Updates the config for later operations. Disabling tiering moves the log start to the first local offset. */
  updateConfig(config: LogConfig): void {
    const { state } = this
    if (config.tiering == null) {
      if (state.hasRemotePart) moveStart(state, state.localStartOffset)
      state.highestRemoteOffset = -1
    }
    noteRaisedRetention(state, config)
    state.setConfig(config)
    this.#announceFlush()
  }

  #announceFlush(): void {
    if (this.nextFlushDueMs !== Infinity) this.state.environment.onFlushDue?.(this)
  }

  /**
   * Syncs everything, completes the indexes and writes a snapshot of the producer state. The log cannot be used
   * afterwards.
   */
  async close(): Promise<void> {
    const { state } = this
    if (state.isClosed) return
    this.#appender.write()
    if (state.isModified || state.environment.failure !== null) {
      state.environment.guarded(`closing ${state.place.path}`, () => {
        if (state.active.needsRewrite) return
        state.active.indexes.seal()
        state.snapshots.take(state.logEndOffset)
      })
      await this.#syncer.sync()
      await this.#syncActive()
    } else {
      // Sync the folder and the topic id even without appends, because a clean startup assumes they are durable.
      await this.#syncer.sync()
    }
    this.#journal.end()
    this.release()
  }

  /** Voids the log's entries in the journal, and closes it. Call this before its folder is renamed. Throws LogError. */
  retire(): void {
    const { environment, place } = this.state
    try {
      environment.guarded(`renaming ${place.path}`, () => this.#journal.releaseAll())
    } finally {
      this.release()
    }
  }

  /** Closes all files without syncing, as a crash would. */
  release(): void {
    this.state.close()
  }

  /** Syncs what an ordinary sync skips: the active segment's indexes, and leader epochs with no batches yet. */
  async #syncActive(): Promise<void> {
    const { state } = this
    try {
      await state.epochFile.sync()
      await state.active.sync(true)
    } catch (error) {
      throw state.environment.fail(`closing ${state.place.path}`, error)
    }
  }
}
