import { logSuffix } from '../file-names.js'
import { wholeDamage } from '../segment/damage.js'
import type { FoundBatch } from '../segment/segment.js'
import type { SetAsideCause } from '../set-aside/entry.js'
import { setAllAside, setEndAside } from './dropped-records.js'
import { expectOrderedBounds, expectReadyToTruncate, expectTruncated } from './invariants.js'
import type { LogState } from './log-state.js'
import { newSegment } from './recovery/log-loader.js'
import type { LocalBeginning } from './tiering/tiering-types.js'
import type { Appender } from './writing/appender.js'
import type { Syncer } from './writing/syncer.js'

/**
 * Truncates a log to `offset`: removes the batch that contains `offset` and all later ones. In this example, braces
 * are segments, and brackets are batches with their first and last offset:
 *
 * ```
 * {[0,9] [10,30] [31,39]} {[40,99]}   truncated to 31   {[0,9] [10,30]}
 * ```
 *
 * A tiered log has no producer state for offsets that exist only in the object store. Truncating to such an offset
 * restarts the log at its start offset. The follower then reloads the state from the object store.
 *
 * With a `cause`, the removed records are set aside first.
 */
export function truncateTo(
  state: LogState,
  appender: Appender,
  syncer: Syncer,
  offset: number,
  cause: SetAsideCause | null,
): void {
  appender.write()
  if (offset >= state.logEndOffset) {
    // There are no batches to remove. Still remove any leader epochs that start at the log end offset.
    if (state.epochs.truncateEnd(state.logEndOffset))
      state.environment.guarded('truncating', () => state.epochFile.write())
    appender.forget()
    return
  }

  // A truncation to 0 that sets records aside also takes this path. It deletes the first segment instead of emptying
  // it, so that segment can be hard-linked instead of copied.
  if (offset < state.segments[0]!.baseOffset || (offset === 0 && cause !== null)) {
    const start = Math.min(offset, state.logStartOffset)
    truncateFullyAndStartAt(state, appender, syncer, start, start, null, cause)
    return
  }

  const index = state.segmentIndexOf(offset)
  const active = state.segments[index]!
  if (active.damage.length > 0) {
    truncateDamaged(state, appender, syncer, offset, cause)
    return
  }

  const found: FoundBatch = { position: active.size, size: 0, baseOffset: offset }
  const isFound = state.environment.reading(state.place.path, () => {
    active.checkAborted()
    return active.find(offset, found)
  })

  state.environment.guarded(`truncating ${state.place.path}`, () => {
    lowerCheckpoints(state, syncer, offset)
    expectReadyToTruncate(state, offset, appender.bytes)
    state.integrity.noteTruncation(active.baseOffset, offset)
    if (found.baseOffset !== offset) state.integrity.noteGap(offset)

    if (cause !== null) {
      const startOffset = Math.min(offset, found.baseOffset)
      setEndAside(state, { index, position: found.position, startOffset, endOffset: state.logEndOffset }, cause)
    }

    removeSegmentsAbove(state, offset)
    if (isFound) active.truncate(found.position, offset)
    active.reactivate()

    state.logEndOffset = offset
    state.logStartOffset = Math.min(offset, state.logStartOffset)
    state.highestRemoteOffset = Math.min(offset - 1, state.highestRemoteOffset)
    if (state.epochs.truncateEnd(offset)) {
      // Sync now, because the truncation removed a whole leader epoch. After a power failure, the removed batches could
      // otherwise reappear before newer batches, and recovery would not detect it.
      active.syncTruncation()
      state.epochFile.write()
    }
  })

  finishTruncation(state, appender, offset)
  // Sync the truncated segment in the background now. Otherwise the next roll has to wait for it.
  if (state.active.isTruncationUnsynced) syncer.syncRolled()
}

/**
 * Truncates a log at an offset inside a damaged segment. The file position of `offset` may be unknown, and the
 * segment's intact records must be kept. So the file stays as it is, and a new segment begins at `offset`. The repair
 * later drops the old segment's batches from `offset` on.
 */
function truncateDamaged(
  state: LogState,
  appender: Appender,
  syncer: Syncer,
  offset: number,
  cause: SetAsideCause | null,
): void {
  const index = state.segmentIndexOf(offset)
  const damaged = state.segments[index]!
  if (index === 0 && offset === damaged.baseOffset) {
    const history = state.hasRemotePart ? { epochs: state.epochs.entries() } : null
    truncateFullyAndStartAt(state, appender, syncer, offset, Math.min(offset, state.logStartOffset), history, cause)
    return
  }

  const { epochs, environment } = state
  environment.guarded(`truncating ${state.place.path}`, () => {
    lowerCheckpoints(state, syncer, offset)
    expectReadyToTruncate(state, offset, appender.bytes)

    const { kind, reason } = damaged.damage[0]!
    damaged.changeDamage('truncate', wholeDamage(damaged, offset, kind === 'outdated' ? kind : 'unexamined', reason))
    state.integrity.noteTruncation(damaged.baseOffset, offset)
    state.integrity.store(damaged.baseOffset)

    const cut = { index: index - 1, position: Infinity, startOffset: offset, endOffset: state.logEndOffset }
    if (cause !== null) setEndAside(state, cut, cause)
    removeSegmentsAbove(state, offset - 1)
    state.spliceSegments(state.segments.length, 0, newSegment(environment, state.place, offset, damaged.createdMs))
    environment.disk.syncDirectory(state.place.path)

    state.logEndOffset = offset
    state.logStartOffset = Math.min(offset, state.logStartOffset)
    state.highestRemoteOffset = Math.min(offset - 1, state.highestRemoteOffset)
    if (epochs.truncateEnd(offset)) state.epochFile.write()
  })

  finishTruncation(state, appender, offset)
  if (!damaged.isRemoved) environment.suspect(damaged.pathOf(logSuffix))
}

/**
 * Removes all batches and restarts the log at `offset`. The epochs and producer state in `history` are synced before
 * the new segment is created. So a crash leaves either the complete new state, or an empty log at the old start offset.
 * If `history` has no producer snapshot, the log keeps its own snapshot at `offset`.
 */
export function truncateFullyAndStartAt(
  state: LogState,
  appender: Appender,
  syncer: Syncer,
  offset: number,
  logStartOffset = offset,
  history: (Pick<LocalBeginning, 'epochs'> & Partial<LocalBeginning>) | null = null,
  cause: SetAsideCause | null = null,
): void {
  expectOrderedBounds(state, logStartOffset, offset)
  appender.write()
  const createdMs = state.active.createdMs
  // Load the epochs before deleting the segments, which are needed to rebuild a malformed epoch file.
  const { epochs } = state

  state.environment.guarded(`truncating ${state.place.path}`, () => {
    lowerCheckpoints(state, syncer, offset)
    expectReadyToTruncate(state, offset, appender.bytes)
    state.integrity.noteTruncation(0, offset)
    if (state.integrity.listsBelow(offset)) state.integrity.store(0)

    if (cause !== null) setAllAside(state, cause)
    for (const segment of [...state.segments].reverse()) segment.removeFiles()
    const keepsSnapshot = history !== null && history.producerSnapshot === undefined
    state.snapshots.remove(other => !keepsSnapshot || other !== offset)
    state.environment.disk.syncDirectory(state.place.path)

    epochs.clear()
    if (history !== null) {
      for (const [epoch, start] of history.epochs) if (start < offset) epochs.assign(epoch, start)
      epochs.truncateStart(logStartOffset)
      if (history.producerSnapshot !== undefined) state.snapshots.storeFirst(offset, history.producerSnapshot)
      state.epochFile.store()
    }

    state.resetSegments([newSegment(state.environment, state.place, offset, createdMs)])
    state.logEndOffset = offset
    state.logStartOffset = logStartOffset
    state.highestRemoteOffset = logStartOffset < offset && state.isTiered ? offset - 1 : -1
    if (epochs.isDirty) state.epochFile.write()
    // Sync the folder. If a crash lost the new segment, the log would restart at offset 0.
    state.environment.disk.syncDirectory(state.place.path)
  })

  finishTruncation(state, appender, offset)
}

/**
 * Lowers the recovery point before a truncation. Otherwise a restart after a crash would trust batches that were
 * appended later and never synced. Also lowers the checkpointed log start offset, which would hide those batches.
 */
function lowerCheckpoints(state: LogState, syncer: Syncer, offset: number): void {
  syncer.lower(offset)
  state.recoveryPoint = Math.min(state.recoveryPoint, offset)
  state.journaledEnd = Math.min(state.journaledEnd, offset)
  const { environment } = state
  environment.io.holdUpOnly(state.place.path, () => {
    if (state.checkpointedRecoveryPoint > offset) environment.checkpointRecoveryPoints()
    if (state.hasPlainName) environment.logStarts.lower(state.name, offset)
  })
  state.noteTruncation(offset)
}

/** Removes the segments above `offset`, newest first so that a crash leaves no gap. Then syncs the folder. */
function removeSegmentsAbove(state: LogState, offset: number): void {
  const kept = Math.max(1, state.segmentIndexOf(offset) + 1)
  const removed = state.spliceSegments(kept, Infinity)
  for (const segment of removed.reverse()) segment.removeFiles()
  const hasSnapshots = state.snapshots.remove(snapshot => snapshot > offset)
  if (removed.length > 0 || hasSnapshots) state.environment.disk.syncDirectory(state.place.path)
}

function finishTruncation(state: LogState, appender: Appender, offset: number): void {
  expectTruncated(state, offset)
  if (state.abortedCheckpoint.hasAborted) state.abortedCheckpoint.noteChange()
  state.markModified()
  state.forgetProducers()
  appender.forget()
}
