import { AssertionError } from 'node:assert'
import { prepareUpload } from '#storage/integrity/upload.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { ClosedSegment } from '#storage/log/tiering/tiering-types.js'
import { batches, sum, unique } from '../../base/lists.js'
import type { Partition } from '../../replication/partition/partition.js'
import type { Millis } from '../../runtime/ports.js'
import { expectDispensable, expectExpired } from '../invariants.js'
import { epochsBetween } from '../metadata/lineage.js'
import { PartitionSegments } from '../metadata/partition-segments.js'
import { type RemoteSegment, SegmentState, type TieredPartitionId } from '../remote-segment.js'
import { folderOf, uploadSegment } from '../segment-objects.js'
import type { TierStatus } from '../tier.js'
import { buildStateUpdate, DELETED_TOGETHER_MAX, deleteSegments } from './deletion.js'
import { isOfOtherHistory, retainedStart, unusedSegments, uselessSegments } from './expiry-rules.js'
import { findForgottenUpload } from './forgotten-uploads.js'
import { idOf, lineageOf, noteRemoteOffset, restoreLostEpochs } from './replica-view.js'
import type { TieringContext } from './task-context.js'
import { dueSegments, UploadBacklog } from './upload-backlog.js'

/**
 * While both uploads and deletions fail, an upload is tried only once in this many runs. Each failed upload leaves an
 * entry in the segment metadata, and those entries pile up until deletions work again.
 */
const RUNS_PER_ATTEMPT = 10
/** A warning is logged when a segment has waited this long to be uploaded. */
const LATE_MS: Millis = 600_000

/**
 * Uploads and expires the segments of a partition, for one leader epoch and one log. A run first deletes and then
 * uploads, so that a segment is never deleted and uploaded at the same time.
 */
export class LeaderTask {
  readonly #context: TieringContext
  readonly #partition: Partition
  readonly #of: TieredPartitionId
  readonly #log: PartitionLog
  readonly #leaderEpoch: number
  readonly #stop = new AbortController()
  readonly #backlog = new UploadBacklog()
  readonly #failedIds = new Set<string>()
  readonly #startedAt: Millis
  #unusedSoughtAt: Millis
  /** Whether this broker has read the segment metadata that all earlier leaders wrote. */
  #isCaughtUp = false
  #isRunning = false
  #runsWithoutAttempt = 0
  #deleting: readonly RemoteSegment[] = []
  #copyFailure: string | null = null
  #deleteFailure: string | null = null
  /** The warning for the operator if the store has segments that the metadata topic has lost; otherwise null. */
  #holdReason: string | null = null

  constructor(context: TieringContext, partition: Partition) {
    this.#context = context
    this.#partition = partition
    this.#of = idOf(partition)
    this.#log = partition.log
    this.#leaderEpoch = partition.leaderEpoch
    this.#startedAt = context.clock.now()
    this.#unusedSoughtAt = this.#startedAt
  }

  get isCurrent(): boolean {
    const { isLeader, isOffline, leaderEpoch, log } = this.#partition
    return (
      isLeader && !isOffline && leaderEpoch === this.#leaderEpoch && log === this.#log && !this.#stop.signal.aborted
    )
  }

  get status(): TierStatus {
    const segments = this.#segments
    const deleting = this.#deleting.filter(({ id }) => segments?.byId(id) !== undefined)
    return {
      remoteBytes: segments?.finishedBytes ?? 0,
      remoteSegments: segments?.size ?? 0,
      copyLagBytes: this.#backlog.bytes,
      copyLagSegments: this.#backlog.segments,
      copyLagMs: this.#backlog.waitedMs(this.#context.clock.now()),
      deleteLagBytes: sum(deleting.map(({ size }) => size)),
      deleteLagSegments: deleting.length,
      failure: this.#copyFailure ?? this.#deleteFailure ?? this.#holdReason,
    }
  }

  /** Starts a run. If a run is in progress, only updates the backlog metrics, so that a hanging upload is noticed. */
  kick(): void {
    if (!this.#isRunning) void this.#run()
    else this.#log.readWithoutBlocking(() => this.#measure()).catch(() => {})
  }

  /** Aborts the running upload or deletion and ends the task. */
  stop(): void {
    this.#stop.abort(new Error('this broker no longer leads the partition'))
  }

  get #segments(): PartitionSegments | undefined {
    return this.#context.metadata.segmentsOf(this.#of)
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    for (let hasMore = true; hasMore && this.isCurrent;) {
      hasMore = false
      const unready = await this.#attempt('prepare tiered storage', () => this.#prepare())
      if (unready !== null) this.#copyFailure = unready
      if (unready !== null || !this.#isCaughtUp) break
      this.#deleteFailure = await this.#attempt('delete remote segments', () => this.#expire())
      const isHopeless = this.#deleteFailure !== null && this.#copyFailure !== null
      if (isHopeless && ++this.#runsWithoutAttempt < RUNS_PER_ATTEMPT) break
      this.#runsWithoutAttempt = 0
      this.#copyFailure = await this.#attempt('copy segments', async () => {
        hasMore = await this.#copyForInterval()
      })
    }
    this.#isRunning = false
  }

  /** Runs `work` and logs a failure. Returns the error message, or null after a success. */
  async #attempt(what: string, work: () => Promise<void>): Promise<string | null> {
    try {
      await work()
      return null
    } catch (error) {
      const { message } = error as Error
      const { name } = this.#partition
      if (error instanceof AssertionError) this.#context.logger.error({ err: error }, `cannot ${what} of ${name}`)
      // Log the reason as a field. It contains an object key, which would defeat deduplication by message text.
      if (this.isCurrent) this.#context.warnings.warn({ reason: message }, `cannot ${what} of ${name}`)
      return message
    }
  }

  /** Runs `work` on the log without blocking the event loop on disk reads. Rejects if this task has stopped. */
  #withLog<T>(work: () => T): Promise<T> {
    return this.#log.readWithoutBlocking(() => {
      if (!this.isCurrent) this.stop()
      this.#stop.signal.throwIfAborted()
      return work()
    })
  }

  async #prepare(): Promise<void> {
    const { metadata } = this.#context
    await this.#withLog(() => this.#measure())
    if (!metadata.isReady(this.#of)) this.#isCaughtUp = false
    if (this.#isCaughtUp || !metadata.isReady(this.#of)) return
    await metadata.catchUp(this.#of)
    await this.#withLog(() => restoreLostEpochs(this.#context, this.#partition))
    this.#isCaughtUp = true
    await this.#withLog(() => this.#reportOtherHistory())
  }

  /** Warns if the remote segments around this leader's first offset hold records lost in an unclean election. */
  #reportOtherHistory(): void {
    const lineage = lineageOf(this.#log)
    const finished = this.#segments?.finished
    const offset = this.#partition.leaderEpochStartOffset
    const latest = [...(finished?.holding(offset) ?? []), finished?.after(offset)]
    if (!this.#log.isTiered || !latest.some(segment => segment !== undefined && isOfOtherHistory(segment, lineage)))
      return
    const text = `the store has records of ${this.#partition.name} that this leader lacks: they stay until they expire`
    this.#context.warnings.warn({ folder: folderOf(this.#of), offset }, text)
  }

  /** Updates the highest remote offset and the backlog, and returns the segments that are due. */
  #measure(): readonly ClosedSegment[] {
    const { clock, replicas, warnings } = this.#context
    const log = this.#log
    const { tiering = null } = log.config
    if (!this.isCurrent || tiering === null) return []
    noteRemoteOffset(this.#context, this.#partition)
    const closed = log.closedSegments(Math.max(log.highestRemoteOffset + 1, log.logStartOffset))
    const due = dueSegments(closed, log.activeSegmentBytes, tiering, replicas.wallTime())
    this.#backlog.update(tiering.isCopyDisabled ? [] : closed, due, clock.now())
    if (this.#backlog.waitedMs(clock.now()) >= LATE_MS) {
      const { copyLagBytes, copyLagMs, failure } = this.status
      const text = `the upload of ${this.#partition.name} is behind, so its local segments stay and may fill the disk`
      warnings.warn({ bytes: copyLagBytes, waitedMs: copyLagMs, failure }, text)
    }
    return due
  }

  /* ---- Copying ---- */

  /** Uploads segments for up to one task interval. Returns true if time ran out and more segments may remain. */
  async #copyForInterval(): Promise<boolean> {
    const { clock, intervalMs } = this.#context
    const until = clock.now() + intervalMs
    for (;;) {
      const next = await this.#withLog(() => {
        const [first] = this.#measure()
        // Upload nothing while this replica may have lost its first segments. Uploads only move forward, so those
        // segments would never be uploaded after their repair.
        if (first === undefined || this.#log.integrity.isStartDoubted) return null
        return first.nextOffset <= this.#partition.lastStableOffset ? first : null
      })
      if (next === null) return false
      await this.#copy(next)
      if (clock.now() >= until) return true
    }
  }

  async #copy({ baseOffset, size }: ClosedSegment): Promise<void> {
    const { quota, copiers, count } = this.#context
    const { topic } = this.#of
    count(topic, 'copyThrottleMs', await quota.take(size, this.#stop.signal))
    try {
      await copiers.run(() => this.#upload(baseOffset))
    } catch (error) {
      if (this.isCurrent) count(topic, 'copyErrors')
      throw error
    }
  }

  async #upload(baseOffset: number): Promise<void> {
    const context = this.#context
    const { metadata, store, count, random, clock, nodeId, logger } = context
    const log = this.#log
    const isWanted = (): boolean =>
      log.config.tiering?.isCopyDisabled === false && log.segments[0]!.baseOffset <= baseOffset
    if (!(await this.#withLog(isWanted))) return

    const isHopeless = this.#partition.isBeyondRepair || this.#partition.isLeftDamaged
    const copy = await prepareUpload(log, baseOffset, isHopeless ? context.replicas.expiryTime() : undefined)
    const epochs = await this.#withLog(() => epochsBetween(log.epochEntries(), baseOffset, copy.nextOffset))
    const segment: RemoteSegment = {
      of: this.#of,
      id: random.uuid(),
      startOffset: baseOffset,
      endOffset: copy.nextOffset - 1,
      maxTimestampMs: copy.largestTimestamp,
      size: copy.size,
      // Use epoch 0 for records in the oldest message formats, which have no leader epoch.
      epochs: epochs.length > 0 ? epochs : [[0, baseOffset]],
      isTransactionIndexEmpty: copy.indexes.transactionIndex === null,
      customMetadata: null,
      state: SegmentState.COPY_STARTED,
      brokerId: nodeId,
      eventMs: clock.wallTime(),
    }

    this.#failedIds.add(segment.id)
    await metadata.write([{ type: 'segment', segment }])
    count(segment.of.topic, 'copyRequests')
    await uploadSegment(store, segment, copy, this.#stop.signal)
    await copy.confirm()
    this.#failedIds.delete(segment.id)

    await metadata.write([buildStateUpdate(context, segment, SegmentState.COPY_FINISHED)])
    count(segment.of.topic, 'copyBytes', segment.size)
    const fields = { partition: this.#partition.name, baseOffset, bytes: segment.size }
    if (copy.isDamaged) logger.error(fields, 'uploaded a damaged segment, because the later ones would fill the disk')
    else logger.debug(fields, 'copied a segment')

    await this.#withLog(() => {
      noteRemoteOffset(context, this.#partition)
      // Fail if the metadata does not show the upload, because the segment would otherwise be uploaded endlessly.
      if (log.isTiered && Math.max(log.highestRemoteOffset, log.logStartOffset - 1) < segment.endOffset) {
        throw new Error(`the metadata does not list the copy of the segment at offset ${baseOffset}`)
      }
    })
  }

  /* ---- Deleting ---- */

  async #expire(): Promise<void> {
    const { confirmMetadata, metadata, clock, safeAgeMs } = this.#context
    for (const id of this.#failedIds) if (this.#segments?.byId(id) === undefined) this.#failedIds.delete(id)
    const seeksUnused = clock.now() - this.#unusedSoughtAt >= safeAgeMs
    const hasWork = () =>
      Math.max(this.#retainedStart(), this.#listedStart()) > this.#log.logStartOffset ||
      this.#useless(seeksUnused).length > 0
    this.#deleting = []
    if (await this.#withLog(hasWork)) {
      await confirmMetadata()
      await metadata.catchUp(this.#of)
      this.#moveStart(await this.#withLog(() => this.#retainedStart()))
      await this.#skipMissingRecords()
      this.#deleting = await this.#withLog(() => this.#useless(seeksUnused))
    } else this.#holdReason = null
    const { isTiered } = this.#log
    // Persist the log start offset first. Otherwise, after a crash, the log could start in deleted segments.
    if (this.#deleting.length > 0) await this.#partition.directory.checkpointLogStartOffsets()
    for (const some of batches(this.#deleting, DELETED_TOGETHER_MAX)) {
      // Stop if tiering was switched on or off meanwhile, because the remaining segments may be needed again.
      if (await this.#withLog(() => this.#log.isTiered !== isTiered)) return
      await deleteSegments(this.#context, some, this.#stop.signal)
    }
    if (seeksUnused) this.#unusedSoughtAt = clock.now()
  }

  /** The first readable offset: in a remote segment that the metadata lists, or in the local log. */
  #listedStart(): number {
    const log = this.#log
    if (!log.isTiered || !this.#context.metadata.isComplete || log.integrity.isStartDoubted) return log.logStartOffset
    const first = this.#segments?.rangesFrom(lineageOf(log), 0).next().value
    return Math.min(first?.fromOffset ?? Infinity, log.localStartOffset, this.#partition.highWatermark)
  }

  #retainedStart(): number {
    const log = this.#log
    const segments = this.#segments
    const { retentionMs, retentionBytes, cleanupPolicy } = log.config
    if (!log.isTiered || segments === undefined || !cleanupPolicy.delete) return log.logStartOffset
    noteRemoteOffset(this.#context, this.#partition)
    const onlyLocal = log.segments.filter(({ baseOffset }) => baseOffset > log.highestRemoteOffset)
    const lineage = lineageOf(log)
    const nowMs = this.#context.replicas.expiryTime()
    const start = retainedStart(segments, lineage, {
      retentionMs,
      retentionBytes,
      onlyLocalBytes: sum(onlyLocal.map(({ size }) => size)),
      highWatermark: this.#partition.highWatermark,
      nowMs,
    })
    expectExpired(segments, lineage, start, log.config, nowMs)
    return start
  }

  /**
   * Advances the log start offset past records that are neither local nor in a known remote segment. Usually an earlier
   * leader has deleted them. But if the metadata topic has lost entries, the records may still be in the store, and
   * advancing would get them deleted. So the store is searched first. If it may have them, this only logs a warning.
   */
  async #skipMissingRecords(): Promise<void> {
    const { store, logger, warnings } = this.#context
    const { name, topic, index } = this.#partition
    const to = await this.#withLog(() => this.#listedStart())
    const from = this.#log.logStartOffset
    const segments = this.#segments ?? new PartitionSegments(this.#of)
    const key = to > from ? await findForgottenUpload(store, segments, { from, to }, this.#stop.signal) : null
    if (key !== null) {
      this.#holdReason =
        `${name} cannot be read before offset ${to}: the store has segments that __remote_log_metadata has lost. ` +
        `Restore that topic, or give them up: ottla topics truncate ${topic.name} --partition ${index} --before ${to}`
      warnings.warn({ key }, this.#holdReason)
      return
    }
    this.#holdReason = null
    // Recheck the first readable offset, because the metadata may have gained earlier segments during the search.
    if (to <= from || (await this.#withLog(() => this.#listedStart())) < to) return
    if (!segments.accountsFor(from)) {
      logger.warn({ partition: name, from, to }, 'the log start offset moves over records that neither tier has')
    }
    this.#moveStart(to)
  }

  #moveStart(offset: number): void {
    if (!this.isCurrent || offset <= this.#log.logStartOffset) return
    this.#partition.deleteRecords(offset)
    this.#context.replicas.onLogStartMoved(this.#partition)
    this.#context.enforceRetention(this.#partition)
  }

  #useless(seeksUnused: boolean): RemoteSegment[] {
    const { clock, safeAgeMs, replicas } = this.#context
    const segments = this.#segments
    if (segments === undefined) return []
    if (!this.#log.isTiered) return this.#untiered(segments)
    const lineage = lineageOf(this.#log)
    // A new leader waits `safeAgeMs` before it deletes segments that its log does not use. Another unclean election may
    // bring back the previous leader, whose log still needs them.
    const isSettled = clock.now() - this.#startedAt >= safeAgeMs
    const settledBeforeMs = isSettled ? replicas.expiryTime() - safeAgeMs : -Infinity
    const areAllInSync = this.#partition.isr.length === this.#partition.replicas.length
    const { retentionMs, cleanupPolicy } = this.#log.config
    const expiredBeforeMs = retentionMs >= 0 && cleanupPolicy.delete ? replicas.expiryTime() - retentionMs : -Infinity
    const leadership = {
      leaderEpoch: this.#leaderEpoch,
      areAllInSync,
      failedIds: this.#failedIds,
      settledBeforeMs,
      expiredBeforeMs,
    }
    const unused = seeksUnused ? unusedSegments(segments, lineage, leadership) : []
    const useless = unique([...uselessSegments(segments, lineage, leadership), ...unused])
    expectDispensable(segments, lineage, useless)
    return useless
  }

  /**
   * Selects the remote segments to delete for a topic that is no longer tiered. Selects none unless
   * `remote.log.delete.on.disable` is set, because a metadata rollback may have turned tiering off by accident.
   */
  #untiered(segments: PartitionSegments): RemoteSegment[] {
    const { config, name } = this.#partition
    const all = [...segments.finished, ...segments.unsettled.values()]
    if (all.length === 0 || config.remoteLogDeleteOnDisable === true) return all
    const text = `kept the remote segments of ${name}, which is not tiered. Set remote.log.delete.on.disable=true to delete them`
    this.#context.warnings.warn({ folder: folderOf(this.#of), segments: all.length }, text)
    return []
  }
}
