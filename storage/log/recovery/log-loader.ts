import { removeLeftover } from '../../disk.js'
import {
  cleanedSuffix,
  deletedSuffix,
  folderName,
  indexSuffix,
  logSuffix,
  offsetName,
  offsetOfName,
  snapshotSuffix,
  swapSuffix,
  timeIndexSuffix,
  txnIndexSuffix,
} from '../../file-names.js'
import { type LogPlace, Segment } from '../../segment/segment.js'
import { setAllAside, setSegmentsAside } from '../dropped-records.js'
import {
  adoptLog,
  alignSegments,
  applyRecord,
  dropForeignEnd,
  keepLostOffsets,
  limitCleanedOffset,
  loadRecord,
  markOverlaps,
  recallLastSegment,
  resumeRebuild,
  unlistLastSegment,
} from '../integrity-checkpoint/load-check.js'
import { integrityName, type RecordContent } from '../integrity-checkpoint/record-format.js'
import { type Circumstances, type SortedSegments, sortOutRevived } from '../integrity-checkpoint/revived-segments.js'
import type { LogConfig } from '../log-config.js'
import type { LogEnvironment } from '../log-environment.js'
import { LogState } from '../log-state.js'
import type { RecoveryReport } from '../log-types.js'
import { markUnindexed } from '../producers/replay.js'
import { moveStart } from '../retention.js'
import { rewriteUnsynced } from '../writing/rewrite-unsynced.js'
import { repairIndexes } from './index-repair.js'
import { LogRecovery } from './recovery.js'
import { fitsResumePoint, type ResumePoint } from './resume-point.js'

export interface LoadLogOptions {
  readonly environment: LogEnvironment
  /** The folder. It is created if it does not exist. */
  readonly path: string
  readonly topic: string
  readonly partition: number
  readonly topicId: string | null
  readonly config: LogConfig
  /** The previous process shut down cleanly. */
  readonly isClean: boolean
  /** The offsets from the checkpoint files; 0 if the log has no line there. */
  readonly logStartOffset: number
  readonly recoveryPoint: number
  readonly highWatermark?: number
  /**
   * A point at which recovery may begin. It is set only if the previous process was killed and the machine kept
   * running.
   */
  readonly resumePoint?: ResumePoint | undefined
  /**
   * True if `logStartOffset` comes from a checkpoint file without a checksum, and so may be wrong. In that case, we
   * raise the log's start only over offsets that the `integrity-checkpoint` file lists as deleted.
   */
  readonly isStartUnsealed?: boolean
  readonly nowMs: number
  /**
   * Whether all records are known to have been synced. If so, damage that is followed by intact batches throws LogError
   * and leaves the files unchanged. Otherwise the log is truncated at the damage.
   */
  readonly isWhole?: boolean
}

export interface LoadedLog {
  readonly state: LogState
  /** The report of the recovery; null if there was nothing to recover. */
  readonly recovery: RecoveryReport | null
  /** Whether the recovery began at the resume point. */
  readonly isResumed: boolean
}

interface SegmentFiles {
  hasLog: boolean
  hasIndex: boolean
  hasTimeIndex: boolean
  hasAbortedIndex: boolean
}

interface FolderContent {
  readonly segments: Map<number, SegmentFiles>
  readonly snapshots: number[]
  /** Files left behind by interrupted operations. */
  readonly leftovers: string[]
  hasRecord: boolean
}

/**
 * Opens one log. After a clean shutdown this reads only file names, sizes, transaction indexes and the end of the last
 * segment. After a crash, LogRecovery checks all batches beyond the recovery point. Yields between pieces of work.
 */
export function* loadLog(options: LoadLogOptions): Generator<void, LoadedLog, void> {
  const { environment, isClean, topic, partition } = options
  const place: LogPlace = { path: options.path }
  const notes: string[] = []
  const content = tidyFolder(options, place, notes)

  const hadIndexes = content.segments.size > 0
  const orphans = removeOrphans(environment, options.path, content)
  const stored = content.hasRecord ? loadRecord(environment, options.path, folderName(topic, partition)) : null
  const record = stored === 'misplaced' ? null : stored
  if (record !== null && options.isStartUnsealed === true)
    options = { ...options, logStartOffset: Math.min(options.logStartOffset, record.deletedBelow) }

  const found = yield* openSegments(options, place, content)
  const create = (baseOffset: number) => newSegment(environment, place, baseOffset, options.nowMs)
  const revived = record && sortOutRevived(alignSegments(found, record, create), record, circumstancesOf(options))
  const segments = revived?.kept ?? found
  if (segments.length === 0) segments.push(create(options.logStartOffset))
  // A tiered log may start before its first local segment, so rely on the checkpoint alone. A start offset that is too
  // low is corrected later, but one that is too high would make the leader delete remote segments.
  const firstOffset = options.config.tiering == null ? segments[0]!.baseOffset : 0
  const state = new LogState({
    environment,
    place,
    topic,
    partition,
    topicId: options.topicId,
    config: options.config,
    segments,
    logStartOffset: Math.max(options.logStartOffset, firstOffset),
    logEndOffset: 0,
    recoveryPoint: options.recoveryPoint,
    snapshots: content.snapshots.sort((left, right) => left - right),
  })

  if (revived !== null) removeRevived(state, revived, options.nowMs, notes)
  limitCleanedOffset(state, record)
  state.epochFile.wasSealed = record ? record.hasEpochSeal === true : state.hasRemotePart && !state.integrity.isForeign
  state.integrity.isMisplaced = stored === 'misplaced'
  if (record !== null) applyRecord(state, record, lostOrphans(orphans, content))
  else state.integrity.isComplete &&= !content.hasRecord && environment.lineage?.isNew === false
  if (!isClean) markOverlaps(state, create)
  dropForeignEnd(state, record, orphans, options.nowMs)
  if (record !== null) unlistLastSegment(state, record)
  const unindexed = new Set(segments.filter(segment => segment.size > 0 && lacksIndex(content, segment)))
  yield* repairIndexes(state, { unindexed, recoveryPoint: isClean ? Infinity : options.recoveryPoint, notes })

  const { resumePoint: point } = options
  const isResumed = point !== undefined && unindexed.size === 0 && fitsResumePoint(state, point, options.recoveryPoint)
  let recovery = yield* findLogEnd(state, options, isResumed ? point : null, notes)
  if (record === null) adoptLog(state)
  else recallLastSegment(state, record)

  // In case the checkpointed log start offset is damaged, also apply the deletions noted in `integrity-checkpoint`.
  const { deletedBelow } = state.integrity
  if (deletedBelow > state.logStartOffset && deletedBelow <= state.logEndOffset) moveStart(state, deletedBelow)
  // A new log has no recovery point to compare with, but index files without a segment also show a loss.
  const isShort = state.logEndOffset < options.recoveryPoint || (hadIndexes && content.segments.size === 0)
  state.integrity.hasLostTail ||= state.integrity.isEnabled && isShort
  if (state.integrity.hasLostTail && recovery?.truncated == null) {
    notes.push(
      `The log may have lost records: its checkpoints or indexes lie beyond its end offset ${state.logEndOffset}`,
    )
    recovery ??= emptyReport(state, notes)
  }

  keepLostOffsets(state, options, create)
  requestRepairs(state, record)
  finishLoad(state)
  return { state, recovery, isResumed }
}

function finishLoad(state: LogState): void {
  state.abortedCheckpoint.update()
  removeStraySnapshots(state)
  for (const segment of state.segments) segment.closeIdleFiles()
}

/** Removes what interrupted operations have left in a folder, and lists the rest. */
function tidyFolder(options: LoadLogOptions, place: LogPlace, notes: string[]): FolderContent {
  const content = listFolder(options.environment, options.path)
  if (content.leftovers.length === 0) return content
  removeLeftovers(options, place, content, notes)
  return listFolder(options.environment, options.path)
}

function circumstancesOf(options: LoadLogOptions): Circumstances {
  const { isClean, environment, config, logStartOffset, topicId, partition } = options
  // A tiered log has its old records in the object store. Below the checkpointed start, Kafka would delete them too.
  const rescuedFrom = config.tiering == null ? logStartOffset : Infinity
  return { rescuedFrom, isClean, isOnlyReplica: environment.lineage!.isOnlyReplica?.(topicId, partition) === true }
}

function removeRevived(state: LogState, { removed, saved }: SortedSegments, timeMs: number, notes: string[]): void {
  const reason = 'these segments were deleted earlier, and do not fit the log any more'
  if (saved.length > 0) {
    // Give no end offset, or the entry would follow the earlier deletion of its offsets at once.
    setSegmentsAside(state, saved, null, { kind: 'precaution', reason, timeMs })
    notes.push('Segments that were deleted earlier have come back, and are set aside. See `ottla set-aside list`')
  }
  for (const segment of removed) segment.removeFiles()
}

/** Returns those of the `orphans` whose segment another program has deleted. Retention leaves a `.deleted` file. */
function lostOrphans(orphans: readonly number[], { leftovers }: FolderContent): number[] {
  return orphans.filter(offset => !leftovers.includes(offsetName(offset) + logSuffix + deletedSuffix))
}

/** Reports the damage that the start has found, or that the previous process has left. */
function requestRepairs(state: LogState, record: RecordContent | null): void {
  if (record !== null) resumeRebuild(state, record)
  if (state.unindexedFrom < Infinity) markUnindexed(state, state.unindexedFrom)
  const unsettled = state.integrity.isDoubted ? state.segments.slice(0, 1) : state.damagedSegments
  for (const segment of unsettled) state.environment.suspect(segment.pathOf(logSuffix), true)
}

/** Finds the log end offset, by recovery if necessary. */
function* findLogEnd(
  state: LogState,
  options: LoadLogOptions,
  resumePoint: ResumePoint | null,
  notes: string[],
): Generator<void, RecoveryReport | null, void> {
  let from = options.isClean ? Infinity : options.recoveryPoint
  if (state.active.damage.length > 0) from = Math.min(from, state.active.baseOffset)
  if (from === Infinity) {
    try {
      const { epoch, endOffset } = state.active.readEnd()
      state.logEndOffset = endOffset
      state.epochFile.lastEpochAtStart = epoch
      // After a clean shutdown, the recovery point equals the log end offset. If they differ, one of them is damaged,
      // so recover the last segment.
      const isConfirmed = state.logEndOffset === options.recoveryPoint || state.integrity.isForeign
      if (!isConfirmed || state.active.damage.length > 0) from = state.active.baseOffset
    } catch (error) {
      if ((error as { code?: unknown }).code !== undefined) throw error
      notes.push((error as Error).message)
      from = state.active.baseOffset
    }
  }

  let report: RecoveryReport | null = null
  if (from !== Infinity) {
    report = yield* new LogRecovery(state, from, notes, options).run(resumePoint)
    const durableEnd = Math.max(state.recoveryPoint, resumePoint?.durableEnd ?? 0)
    if (!options.isClean && options.isWhole !== true) rewriteUnsynced(state, durableEnd)
  } else {
    state.recoveryPoint = state.logEndOffset
    state.checkpointedRecoveryPoint = options.recoveryPoint
    if (notes.length > 0) report = emptyReport(state, notes)
  }

  if (state.logEndOffset < options.logStartOffset) {
    resetToStart(state, options)
    notes.push(`The log ended before its start offset ${options.logStartOffset}. It is empty now`)
    report ??= emptyReport(state, notes)
  }
  return report
}

function emptyReport(state: LogState, notes: readonly string[]): RecoveryReport {
  const { topic, partition, logEndOffset } = state
  return { topic, partition, logEndOffset, scannedSegments: 0, scannedBytes: 0, truncated: null, notes }
}

function listFolder(environment: LogEnvironment, path: string): FolderContent {
  const content: FolderContent = { segments: new Map(), snapshots: [], leftovers: [], hasRecord: false }
  for (const { name, isDirectory } of environment.disk.list(path)) {
    const offset = offsetOfName(name)
    if (isDirectory) continue
    if (offset < 0) {
      if (name.endsWith('.tmp')) content.leftovers.push(name)
      content.hasRecord ||= name === integrityName
      continue
    }
    const kind = name.slice(20)
    if (kind === snapshotSuffix) content.snapshots.push(offset)
    else if (kind === logSuffix) filesOf(content, offset).hasLog = true
    else if (kind === indexSuffix) filesOf(content, offset).hasIndex = true
    else if (kind === timeIndexSuffix) filesOf(content, offset).hasTimeIndex = true
    else if (kind === txnIndexSuffix) filesOf(content, offset).hasAbortedIndex = true
    else if (isLeftover(kind)) content.leftovers.push(name)
  }
  return content
}

/** Whether a suffix marks a leftover of an interrupted operation. Always false for metadata snapshot files. */
function isLeftover(kind: string): boolean {
  if (kind.startsWith('-')) return false
  return (
    kind.endsWith(deletedSuffix) || kind.endsWith(cleanedSuffix) || kind.endsWith(swapSuffix) || kind.endsWith('.tmp')
  )
}

function filesOf(content: FolderContent, offset: number): SegmentFiles {
  let files = content.segments.get(offset)
  if (files === undefined) {
    files = { hasLog: false, hasIndex: false, hasTimeIndex: false, hasAbortedIndex: false }
    content.segments.set(offset, files)
  }
  return files
}

/**
 * Completes or undoes an interrupted compaction. Compaction writes `.cleaned` files, renames them to `.swap` when they
 * are complete, renames the old segments to `.deleted`, and finally drops the `.swap` suffix.
 *
 * This function deletes the `.cleaned` files and any `.swap` files at the same or a higher offset, which are
 * incomplete. The other `.swap` files replace the segments that they cover.
 */
function removeLeftovers(options: LoadLogOptions, place: LogPlace, content: FolderContent, notes: string[]): void {
  const { environment } = options
  const { disk } = environment

  // Keep a `.swap` file only if no `.cleaned` file has the same or a lower base offset: otherwise its compaction did
  // not finish. Remove all other leftover files.
  const cleaned = content.leftovers.filter(name => name.endsWith(cleanedSuffix))
  const firstCleaned = Math.min(...cleaned.map(offsetOfName), Infinity)
  const swaps = content.leftovers.filter(name => name.endsWith(swapSuffix) && offsetOfName(name) < firstCleaned)
  for (const name of content.leftovers) if (!swaps.includes(name)) removeLater(options, name)
  if (swaps.length === 0) return

  // Find the range of offsets that the compacted segments cover.
  let from = Infinity
  let to = -1
  for (const name of swaps.filter(candidate => candidate.endsWith(logSuffix + swapSuffix))) {
    const baseOffset = offsetOfName(name)
    const size = Math.max(0, disk.fileSize(`${place.path}/${name}`))
    const hasAbortedIndex = swaps.includes(`${offsetName(baseOffset)}${txnIndexSuffix}${swapSuffix}`)
    const segment = new Segment({
      environment,
      place,
      baseOffset,
      size,
      createdMs: 0,
      hasAbortedIndex,
      suffix: swapSuffix,
    })
    from = Math.min(from, baseOffset)
    to = Math.max(to, segment.readEnd().endOffset)
    segment.close()
  }

  // Replace the old files in that range. The snapshot at its start describes only earlier batches, so it stays.
  for (const { name } of disk.list(place.path)) {
    const offset = offsetOfName(name)
    const stays = name.endsWith(swapSuffix) || (offset === from && name.endsWith(snapshotSuffix))
    if (!stays && offset >= from && offset < to) removeLater(options, name)
  }
  for (const name of swaps) {
    disk.rename(`${place.path}/${name}`, `${place.path}/${name.slice(0, -swapSuffix.length)}`)
  }

  disk.syncDirectory(place.path)
  notes.push(`Completed an interrupted compaction: ${swaps.join(', ')}`)
}

/**
 * Removes a file in the background, because a removal in the folder's write queue would delay appends. The file first
 * gets the suffix `.deleted`. Otherwise the delayed removal could delete a new file of the same name that compaction
 * has written meanwhile.
 */
function removeLater({ environment, path: folder, nowMs }: LoadLogOptions, name: string): void {
  const path = `${folder}/${name}`
  const deleted = name.endsWith(deletedSuffix) ? path : path + deletedSuffix
  // Remove a temporary file at once. It is small, so removing it takes no longer than renaming it.
  if (name.endsWith('.tmp')) removeLeftover(environment.disk, path)
  else {
    if (deleted !== path) environment.disk.rename(path, deleted)
    environment.removals.add(deleted, nowMs, false)
  }
}

/** Removes index files whose segment has no `.log` file, and returns their base offsets. */
function removeOrphans(environment: LogEnvironment, path: string, content: FolderContent): number[] {
  const orphans = [...content.segments].flatMap(([offset, { hasLog }]) => (hasLog ? [] : [offset]))
  for (const offset of orphans) {
    content.segments.delete(offset)
    for (const suffix of [indexSuffix, timeIndexSuffix, txnIndexSuffix]) {
      environment.disk.remove(`${path}/${offsetName(offset)}${suffix}`)
    }
  }
  return orphans
}

function* openSegments(
  options: LoadLogOptions,
  place: LogPlace,
  content: FolderContent,
): Generator<void, Segment[], void> {
  const { environment, nowMs: createdMs } = options
  const segments: Segment[] = []
  const files = [...content.segments].sort((left, right) => left[0] - right[0])
  for (const [baseOffset, { hasAbortedIndex, hasIndex, hasTimeIndex }] of files) {
    // Yield between segments, because getting a file's size may wait for the disk.
    if (segments.length > 0) yield
    const size = Math.max(0, environment.disk.fileSize(`${place.path}/${offsetName(baseOffset)}${logSuffix}`))
    const segment = new Segment({ environment, place, baseOffset, size, createdMs, hasAbortedIndex })
    // Create missing indexes of an empty segment. Kafka starts recovery if they are missing.
    if (size === 0 && !(hasIndex && hasTimeIndex)) segment.indexes.seal()
    segments.push(segment)
  }
  return segments
}

/** Creates a segment with empty files. */
export function newSegment(environment: LogEnvironment, place: LogPlace, baseOffset: number, nowMs: number): Segment {
  const segment = new Segment({ environment, place, baseOffset, size: 0, createdMs: nowMs, hasAbortedIndex: false })
  segment.createFiles()
  return segment
}

function lacksIndex(content: FolderContent, segment: Segment): boolean {
  const { hasIndex, hasTimeIndex } = content.segments.get(segment.baseOffset)!
  return !hasIndex || !hasTimeIndex
}

/**
 * Sets all batches aside and restarts the log at its start offset. Used when the log ends below its start offset, which
 * means that the files were modified or that the checkpoint belongs to another log.
 */
function resetToStart(state: LogState, options: LoadLogOptions): void {
  const reason = `the log ended before its start offset ${options.logStartOffset}`
  setAllAside(state, { kind: 'precaution', reason, timeMs: options.nowMs }, state.segments[0]!.baseOffset)
  state.noteTruncation(options.logStartOffset)
  state.integrity.noteTruncation(0, options.logStartOffset)
  for (const segment of state.segments) segment.removeFiles()
  state.snapshots.remove(() => true)
  state.resetSegments([newSegment(options.environment, state.place, options.logStartOffset, options.nowMs)])
  state.logStartOffset = options.logStartOffset
  state.logEndOffset = options.logStartOffset
  state.recoveryPoint = options.logStartOffset
  // Sync the folder. If a crash lost the new segment, the log could reuse offsets below its start offset.
  options.environment.disk.syncDirectory(state.place.path)
  state.forgetProducers()
  state.epochs.clear()
}

/** Removes producer snapshots that match no segment's base offset, except the snapshot of the last shutdown. */
function removeStraySnapshots(state: LogState): void {
  const { newest } = state.snapshots
  if (newest === undefined) return
  const bases = new Set(state.segments.map(segment => segment.baseOffset))
  const isStray = (offset: number) =>
    offset > state.logEndOffset || (!bases.has(offset) && (offset < newest || offset < state.active.baseOffset))
  state.snapshots.removeSuperseded(isStray)
  state.snapshots.remove(isStray)
}
