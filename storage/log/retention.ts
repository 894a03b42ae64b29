import { deletedSuffix, metadataTopic } from '../file-names.js'
import type { Segment } from '../segment/segment.js'
import { setSegmentsAside } from './dropped-records.js'
import { expectAdvance, expectCommitted } from './invariants.js'
import type { PartitionLog } from './log.js'
import type { LogConfig } from './log-config.js'
import type { LogState } from './log-state.js'
import type { DeletedSegment } from './log-types.js'
import { markForRebuild } from './producers/replay.js'
import { expectCopied } from './tiering/tiering-invariants.js'
import type { Appender } from './writing/appender.js'

type Reason = DeletedSegment['reason']

/** The changes that retention would make to a log now. */
export interface RetentionPlan {
  /** Consecutive runs of segments to delete, oldest first, each with its reason. */
  readonly sweeps: { readonly reason: Reason; readonly count: number }[]
  /** The total number of segments to delete. */
  count: number
  /** Whether to roll the active segment, so that it can be deleted or copied to the object store. */
  rolls: boolean
  /** Whether `repairSnapshots` and a sync are due: to restore the first snapshot, or to delete an uploaded segment. */
  needsSync: boolean
  /**
   * The segments below the log start offset that have not expired and were not deleted on purpose. The leader may have
   * lost them by accident, so retention keeps their files for an operator to export. The same holds for a damaged
   * segment that local retention deletes, because the object store may have got another replica's damage.
   */
  doubted: Segment[]
}

/**
 * Deletes the oldest segments and advances the log start offset. A segment is deleted if it is below the log start
 * offset or, with `cleanup.policy=delete`, exceeds `retention.bytes` or `retention.ms`. Segments above the high
 * watermark are always kept.
 *
 * A log that uploads to the object store uses `local.retention.*` instead. It deletes only fully uploaded segments, and
 * keeps its start offset.
 */
export function deleteOldSegments(
  state: LogState,
  appender: Appender,
  nowMs: number,
  highWatermark: number,
  expiryMs: number,
): readonly DeletedSegment[] {
  const deleted: DeletedSegment[] = []
  const { sweeps, count: total, rolls, doubted } = planRetention(state, expiryMs, highWatermark)
  if (total === 0 && !rolls) return deleted

  state.environment.guarded(`deleting segments of ${state.place.path}`, () => {
    // Sync the leader epochs first, because they cannot be rebuilt once the local batches are deleted.
    if (total > 0 && state.isTiered && (state.epochs.isDirty || !state.epochFile.isDurable)) state.epochFile.store()
    // Roll first, so that the log always has an active segment.
    if (rolls) appender.roll(nowMs)

    if (doubted.length > 0) {
      const endOffset = state.endOffsetOf(doubted.at(-1)!)
      const reason =
        endOffset > state.logStartOffset
          ? 'local retention has deleted a damaged segment'
          : `the leader's log starts at offset ${state.logStartOffset}, but they have not expired here`
      setSegmentsAside(state, doubted, endOffset, { kind: 'precaution', reason, timeMs: nowMs })
    }

    const firstKept = state.segments[Math.min(total, state.segments.length - 1)]!
    expectCommitted(state, firstKept, highWatermark)
    if (total > 0) state.integrity.release(firstKept.baseOffset)
    for (const { reason, count } of sweeps) {
      deleted.push(...removeFirst(state, Math.min(count, state.segments.length - 1), nowMs, reason))
    }
    if (total > 0 && doubted.length === 0) state.expiredBelow = state.logStartOffset
  })
  return deleted
}

/**
 * Call this before the log gets the config `next`. If that keeps records longer, what has expired so far counts as
 * deleted on purpose. A follower that was down knows only the new config, and would otherwise set those records aside.
 */
export function noteRaisedRetention(
  { config, integrity, expiredBelow, logStartOffset }: LogState,
  next: LogConfig,
): void {
  const isRaised = (limit: 'retentionMs' | 'retentionBytes'): boolean =>
    config[limit] >= 0 && (next[limit] < 0 || next[limit] > config[limit] || !next.cleanupPolicy.delete)
  if (config.cleanupPolicy.delete && (isRaised('retentionMs') || isRaised('retentionBytes'))) {
    integrity.noteDeleted(Math.min(expiredBelow, logStartOffset))
  }
}

/** Plans which segments `deleteOldSegments` deletes. Changes no file, and caches the data that it reads. */
export function planRetention(state: LogState, nowMs: number, highWatermark: number): RetentionPlan {
  const { config, environment, segments } = state
  const plan: RetentionPlan = { sweeps: [], count: 0, rolls: false, needsSync: false, doubted: [] }
  plan.needsSync = state.snapshots.isFirstLost
  // Return early for an empty log, to avoid reading its files.
  if (segments.length === 1 && state.active.size === 0) return plan

  const tiering = isCopying(state) ? config.tiering! : null
  let bytesLeft = state.size
  const mustStay = (segment: Segment, next: Segment | undefined): boolean => {
    if (next !== undefined && next.baseOffset <= state.logStartOffset) return false
    if (next === undefined) plan.rolls = true
    if (next === undefined || next.baseOffset - 1 > state.highestRemoteOffset) return true
    // Keep the segment until the log and the producer snapshot are synced up to its end. Without the segment, recovery
    // could not rebuild that snapshot. After damage, it must come from the store: ours may be derived from bad bytes.
    const isTrusted = !segment.needsRewrite || state.snapshots.restored.has(next.baseOffset)
    const isDurable = isTrusted && state.isDurableFrom(next)
    plan.needsSync ||= !isDurable
    return !isDurable
  }

  const sweep = (reason: Reason, isOld: (segment: Segment, next: Segment | undefined) => boolean): void => {
    const first = plan.count
    for (; plan.count < segments.length; plan.count++) {
      const segment = segments[plan.count]!
      const next = segments[plan.count + 1]
      const end = next === undefined ? state.logEndOffset : next.baseOffset
      if (highWatermark < end || (next === undefined && segment.size === 0)) break
      if (!isOld(segment, next) || (isLocal(reason) && mustStay(segment, next))) break
      bytesLeft -= segment.size
    }
    if (plan.count > first) plan.sweeps.push({ reason, count: plan.count - first })
  }

  environment.reading(state.place.path, () => {
    // Unlike Kafka, also roll and delete an active segment whose records were all deleted on purpose. An idle log would
    // otherwise keep their bytes until they expire, which may be never. The metadata log keeps that segment, because
    // its batches may be the only evidence of the quorum's history.
    const deletedBelow = state.topic === metadataTopic ? -1 : state.integrity.deletedBelow
    const isAllDeleted = state.logEndOffset <= Math.min(state.logStartOffset, deletedBelow)
    sweep('log start offset', (_, next) => (next ? next.baseOffset <= state.logStartOffset : isAllDeleted))
    plan.doubted = segments.slice(0, plan.count).filter(segment => isDoubted(state, segment, bytesLeft, nowMs))

    const expire = (kind: '' | 'local.', bytes: number, ms: number, may = (_: Segment) => true): void => {
      const isTooOld = (segment: Segment): boolean => {
        if (segment.damage[0]?.kind === 'unexamined' && segment.recorded?.maxTimestamp == null) return false
        const dated = datedBy(state, segment)
        if (dated === null) return false
        // If a tiered segment's timestamp is in the future, use its modification time so that it still expires locally.
        return nowMs - (kind !== '' && dated.largestTimestamp > nowMs ? dated.modifiedMs : dated.largestTimestamp) > ms
      }
      if (bytes >= 0) sweep(`${kind}retention.bytes`, one => may(one) && bytesLeft - bytes >= one.size)
      if (ms >= 0 && ms !== Infinity) sweep(`${kind}retention.ms`, one => may(one) && isTooOld(one))
    }
    const firstLocal = plan.count
    const lostEnd = state.isTiered ? endOfUploadedLoss(state) : 0
    sweep('local.retention.bytes', one => one.baseOffset < lostEnd)
    if (tiering !== null) expire('local.', tiering.localRetentionBytes, tiering.localRetentionMs)
    plan.doubted.push(...segments.slice(firstLocal, plan.count).filter(one => one.needsRewrite && hasFile(one)))
    if (!config.cleanupPolicy.delete || plan.count > firstLocal) return
    // In a tiered log, only uploaded segments expire. But a damaged first segment may never be uploaded.
    const mayExpire = (one: Segment): boolean => tiering === null || (one.needsRewrite && !state.hasRemotePart)
    expire('', config.retentionBytes, config.retentionMs, mayExpire)
  })
  if (state.isTiered && plan.count > 0) environment.reading(state.place.path, () => state.epochs)

  if (plan.count === segments.length) plan.rolls = true
  return plan
}

/**
 * Returns the segment whose age counts for `segment`. If all of its records were given up or are damaged, its file has
 * the date of that event, which would hold back retention. So it is as old as the next segment with records.
 * Without one, it has no age while other replicas can restore it, because the file's date may come from a wrong clock.
 */
function datedBy(state: LogState, segment: Segment): Segment | null {
  const isBlank = ({ size, needsRewrite, recorded, damage }: Segment): boolean =>
    needsRewrite ? recorded?.maxTimestamp == null && (damage[0]!.intactTimestamp ?? -1) < 0 : size === 0
  if (!isBlank(segment) || state.config.cleanupPolicy.compact) return segment
  const next = state.segments.find(one => one.baseOffset > segment.baseOffset && !isBlank(one))
  return next ?? (segment.needsRewrite && !state.integrity.isOnlyReplica ? null : segment)
}

/**
 * Whether a segment below the log start offset is being deleted only because the leader's log starts later. That is so
 * if neither a deliberate deletion nor this replica's retention limits explain it.
 */
function isDoubted(state: LogState, segment: Segment, bytesLeft: number, nowMs: number): boolean {
  const { integrity, lowestRetention } = state
  if (!integrity.isEnabled || segment.size === 0 || segment.needsRewrite) return false
  if (state.endOffsetOf(segment) <= integrity.deletedBelow || bytesLeft >= lowestRetention.bytes) return false
  return lowestRetention.ms === Infinity || nowMs - segment.largestTimestamp <= lowestRetention.ms
}

/**
 * Returns the offset below which the caller must remove segments from the log's `integrity-checkpoint`, or 0 if the
 * caller has nothing to remove. That file lists the segments that should exist, so it must be updated before retention
 * deletes a segment. The caller updates it in the background, so that appends do not wait for its sync.
 */
export function releasedOffset({ state, io, config }: PartitionLog, { count, doubted }: RetentionPlan): number {
  if (io.mode === 'inline' || config.cleanupPolicy.compact || doubted.length > 0) return 0
  const { baseOffset } = state.segments[Math.min(count, state.segments.length - 1)]!
  return state.integrity.listsBelow(baseOffset) ? baseOffset : 0
}

/**
 * Returns the end of the lost files at the beginning of a tiered log that the object store has, or 0. As in Kafka, the
 * local log then begins behind them.
 */
export function endOfUploadedLoss(state: LogState, highestRemoteOffset = state.highestRemoteOffset): number {
  const keptFrom = (state.segments.find(hasFile) ?? state.active).baseOffset
  const ends = state.segments.flatMap(segment => (segment.needsRewrite ? [state.endOffsetOf(segment)] : []))
  return ends.findLast(end => end <= Math.min(highestRemoteOffset + 1, keptFrom)) ?? 0
}

function hasFile({ size, isLost }: Segment): boolean {
  return size > 0 && !isLost
}

/** Whether only the local segments go, and their records stay in the object store. */
function isLocal(reason: Reason): boolean {
  return reason.startsWith('local.')
}

function isCopying({ config }: LogState): boolean {
  return config.tiering?.isCopyDisabled === false
}

function removeFirst(state: LogState, count: number, nowMs: number, reason: Reason): DeletedSegment[] {
  const first = state.segments[count]!.baseOffset
  if (first > state.logStartOffset && !isLocal(reason)) moveStart(state, first)
  expectCopied(state, state.segments[count]!)
  // Checkpoint a tiered log's new start offset before deleting. These segments may never have been uploaded, so
  // restarting with the old start offset would leave a gap in the log.
  const givesUpRecords = count > 0 && state.segments[0]!.baseOffset < state.logStartOffset
  if (givesUpRecords && state.isTiered && state.hasPlainName) {
    state.environment.io.holdUpOnly(state.place.path, () => state.environment.checkpointLogStarts())
  }
  const removed = state.spliceSegments(0, count)
  for (const segment of removed) discard(state, segment, nowMs)
  state.snapshots.discard(offset => offset < first, nowMs)
  // As after a patch, rebuild what may have been derived from the damaged batches.
  const damage = isLocal(reason) ? removed.find(({ needsRewrite }) => needsRewrite)?.damage[0] : undefined
  if (damage !== undefined) markForRebuild(state, state.segments.slice(0, 1), damage.reason)
  return removed.map(({ baseOffset, size: bytes }) => ({ baseOffset, bytes, reason }))
}

/**
 * Deletes a segment that is no longer part of the log: renames its files now and removes them after
 * `file.delete.delay.ms`.
 */
export function discard(state: LogState, segment: Segment, nowMs: number): void {
  segment.markRemoved()
  const { removals } = state.environment
  const [batches, ...indexes] = segment.paths().map(path => path + deletedSuffix)
  const dueMs = nowMs + state.config.fileDeleteDelayMs
  // Schedule the removals before the rename, which may overwrite the `.deleted` files of an earlier segment with the
  // same base offset. Scheduling the same path again makes that segment stop using its files.
  removals.add(batches!, dueMs, false, segment.appendedBytes, () => segment.giveUpFiles())
  for (const path of indexes) removals.add(path, dueMs, false)
  segment.changeSuffix(deletedSuffix)
  state.folder.namesChanged()
  segment.close()
}

/** Sets the log start offset. The caller checks that `offset` is in the log and above the present start. */
export function moveStart(state: LogState, offset: number): void {
  expectAdvance(state, 'start', state.logStartOffset, offset, state.logEndOffset)
  // A truncation or a repair may have lowered the start since it was stored.
  state.storedStartOffset = Math.min(state.storedStartOffset, state.logStartOffset)
  state.logStartOffset = offset
  state.markModified()
  if (state.epochFile.isLoaded) state.epochs.truncateStart(offset)
  if (state.areProducersLoaded) state.producers.startMoved(offset)
}
