/*
 * Checks at startup that a log's folder has the segments that its `integrity-checkpoint` file lists. No segment is
 * scanned.
 */

import { logSuffix, offsetName } from '../../file-names.js'
import { baseOffsetAt, completeSizeAt, HEADER_BYTES_MAX, lastOffsetAt } from '../../segment/any-batch.js'
import { wholeDamage } from '../../segment/damage.js'
import { addDigest, digestBatch } from '../../segment/digest.js'
import type { Segment } from '../../segment/segment.js'
import { setEndAside } from '../dropped-records.js'
import type { LogEnvironment } from '../log-environment.js'
import type { LogState } from '../log-state.js'
import { integrityName, type ListedSegment, type RecordContent, readRecord } from './record-format.js'
import { readDigest, readEnd } from './segment-ends.js'

/**
 * Reads a log's `integrity-checkpoint` file. Removes the file and returns null if it is damaged, belongs to another
 * log, or is outdated because Kafka has run since it was written. Returns 'misplaced' if the segments belong to that
 * other log too.
 */
export function loadRecord(environment: LogEnvironment, folder: string, log: string) {
  const { lineage, disk, onRestored } = environment
  if (lineage === null) return null
  const content = readRecord(disk, folder)
  const path = `${folder}/${integrityName}`
  const isOfLineage = content !== 'unusable' && content?.lineage === lineage.id
  const sizeAt = (baseOffset: number) => disk.fileSize(`${folder}/${offsetName(baseOffset)}${logSuffix}`)
  if (isOfLineage && content.log === log) return resolveSwap(content, sizeAt)

  disk.remove(path)
  if (content === 'unusable') onRestored(path, 'it does not match its checksum')
  if (!isOfLineage) return null
  onRestored(path, `it belongs to ${content.log}`)
  const areSegmentsHere = content.segments.every(([baseOffset, size]) => sizeAt(baseOffset) === size)
  return content.segments.length > 0 && areSegmentsHere ? 'misplaced' : null
}

/**
 * Lists the segments of an interrupted swap: the new one if the file has its size, and otherwise the old ones. If
 * the size fits both and their digests differ, only that size is known.
 */
function resolveSwap(content: RecordContent, sizeAt: (baseOffset: number) => number): RecordContent {
  if (content.swap === undefined) return content
  const { before, after } = content.swap
  const [[baseOffset, oldSize, , oldDigest], [, newSize, , newDigest]] = [before[0]!, after]
  const swapped: ListedSegment =
    oldSize === newSize && oldDigest !== newDigest ? [baseOffset, newSize, null, null] : after
  const segments = [...content.segments, ...(sizeAt(baseOffset) === newSize ? [swapped] : before)]
  return { ...content, segments: segments.sort(([left], [right]) => left - right) }
}

/**
 * Makes `segments` match the list in the `integrity-checkpoint` file. Each lost segment is replaced by an empty
 * placeholder, so that the log keeps its start offset and no reader skips the hole. Segments that are lost at the log's
 * end get no placeholder: the replica fetches their records again, like any follower that is behind.
 */
export function alignSegments(
  segments: Segment[],
  content: RecordContent,
  create: (baseOffset: number) => Segment,
): Segment[] {
  const present = new Set(segments.map(({ baseOffset }) => baseOffset))
  const lastOffset = segments.at(-1)?.baseOffset ?? -1
  const lost = content.segments.filter(([baseOffset]) => baseOffset < lastOffset && !present.has(baseOffset))
  const all = [...segments, ...lost.map(([baseOffset]) => create(baseOffset))]
  return all.sort((left, right) => left.baseOffset - right.baseOffset)
}

/**
 * Believes a `cleaner-offset-checkpoint` that has lost its seal only as far as the record confirms it. With an offset
 * that is too high, compaction would remove tombstones but keep their values.
 */
export function limitCleanedOffset(state: LogState, content: RecordContent | null): void {
  const { cleanerOffsets } = state.environment
  if (!cleanerOffsets.isUnsealed || state.integrity.isForeign || !state.hasPlainName) return
  cleanerOffsets.lower(state.name, Math.max(state.logStartOffset, content?.compactedBelow ?? state.active.baseOffset))
}

/**
 * Applies the content of the `integrity-checkpoint` file to the log. Marks a closed segment as damaged if its size
 * differs from the listed size, or if the previous process did not finish repairing it. `lost` are the base offsets of
 * deleted segments whose indexes are left.
 */
export function applyRecord(state: LogState, content: RecordContent, lost: readonly number[] = []): void {
  state.integrity.adopt(content)
  const start = state.segments[0]!.baseOffset
  // An operator may have rescued segments from retention.
  if (start < content.firstOffset && state.segments.length > 1) state.integrity.noteFirstSegment(start)
  // The first segment may have been deleted before the file listed it.
  if (lost.some(offset => offset >= content.firstOffset && offset < start)) state.integrity.doubtStart(start)
  state.abortedCheckpoint.isStored = content.hasAborted === true
  const listed = new Map(content.segments.map(entry => [entry[0], entry]))
  const damaged = new Map(content.damaged.map(entry => [entry[0], entry]))
  for (const [index, segment] of state.segments.slice(0, -1).entries()) {
    const { baseOffset } = segment
    const toOffset = state.segments[index + 1]!.baseOffset
    const [, size = segment.size, maxTimestamp = null, digest = null] = listed.get(baseOffset) ?? []
    if (listed.has(baseOffset)) segment.adoptRecord({ size, maxTimestamp, digest })
    else state.integrity.noteChange()
    // The `integrity-checkpoint` file should list every synced segment. If it does not, somebody has replaced it with
    // an older copy, and may have replaced this segment too. So request a check of the segment.
    if (!listed.has(baseOffset) && toOffset <= state.recoveryPoint) state.environment.suspect(segment.pathOf(logSuffix))

    // The record may describe a merge of this segment into the damaged one before it. A gap after this segment would
    // then pass for compaction, so the other replicas must supply all of those offsets.
    const [before] = state.segments[index - 1]?.damage ?? []
    const mayBeMerged = before !== undefined && !listed.has(baseOffset) && baseOffset < content.compactedBelow
    const merged =
      mayBeMerged && !state.integrity.isOnlyReplica ? ([baseOffset, true, before.reason, false] as const) : []

    const [, isOutdated, reason = describeSize(segment, size), areAbortsKnown] = damaged.get(baseOffset) ?? merged
    if (isOutdated === undefined && size === segment.size) continue
    const damage = wholeDamage(segment, toOffset, isOutdated === true ? 'outdated' : 'unexamined', reason)
    segment.changeDamage('load', damage, areAbortsKnown)
  }
  if (state.integrity.isStale && !state.integrity.isDoubted) state.integrity.doubtStart(0)
}

/**
 * Removes the last segment from the list in the `integrity-checkpoint` file, because that segment is now the active one
 * and may get appends. Only closed segments are listed. So if the last segment is listed, later segments existed and
 * are lost.
 */
export function unlistLastSegment({ integrity, active: { baseOffset } }: LogState, content: RecordContent): void {
  const isListed = (content.segments.at(-1)?.[0] ?? -1) >= baseOffset
  integrity.hasLostTail ||= isListed
  if (!isListed && content.firstOffset <= baseOffset) return
  // `noteTruncation` lowers `compactedBelow`, but the offset gaps that compaction has left still exist. Raise
  // `gapsBelow`, so that these gaps are not mistaken for damage.
  if (integrity.compactedBelow > baseOffset) integrity.gapsBelow = integrity.contiguousFrom
  integrity.noteTruncation(baseOffset, baseOffset)
}

/**
 * Empties the last segment if its file was overwritten with the content of a later segment. The batches in it are
 * valid, so recovery would accept them, and would mistake the lost offsets before them for a normal gap. `orphans` are
 * the base offsets of index files that had no `.log` file.
 */
export function dropForeignEnd(
  state: LogState,
  content: RecordContent | null,
  orphans: readonly number[],
  timeMs: number,
): void {
  const { active, segments, integrity } = state
  const listed = content?.segments.filter(([baseOffset]) => baseOffset >= active.baseOffset) ?? []
  if (integrity.isForeign || active.size < HEADER_BYTES_MAX || listed.length + orphans.length === 0) return
  const header = active.file.read(0, HEADER_BYTES_MAX)
  const first = baseOffsetAt(header, 0)
  if (first === active.baseOffset || (first > active.baseOffset && integrity.trustsGaps)) return

  // Any of three signs shows that the file has another segment's content: it is larger than its recorded size, it
  // begins with an unexpected offset gap, or its first offset belongs to a later segment.
  const hasGrown = listed.some(([baseOffset, size]) => baseOffset === active.baseOffset && size < active.size)
  const wasClosed = listed.length > 0 || orphans.includes(first)
  const isUnexplained =
    wasClosed && first > active.baseOffset && first >= integrity.compactedBelow && first > integrity.gapsBelow
  const isOfLater = listed.some(([baseOffset]) => baseOffset > active.baseOffset && baseOffset <= first)
  if (!hasGrown && (!(isUnexplained || isOfLater) || isContradicted(active, header))) return

  const cut = { index: segments.length - 1, position: 0, startOffset: active.baseOffset, endOffset: null }
  const reason = `the log was damaged: ${offsetName(active.baseOffset)}${logSuffix} begins with offset ${first}`
  setEndAside(state, cut, { kind: 'loss', reason, timeMs })
  active.truncate(0, active.baseOffset)
  active.syncTruncation()
  integrity.hasLostTail = true
}

/**
 * Whether the header of the segment's first batch does not fit the second batch. In that case only this header is
 * damaged, and recovery can keep the other batches.
 */
function isContradicted({ file, size }: Segment, header: Buffer): boolean {
  const position = completeSizeAt(header, 0, size)
  if (position === 0) return true
  const next = file.read(position, HEADER_BYTES_MAX)
  if (position === size) return false
  return completeSizeAt(next, 0, size - position) === 0 || baseOffsetAt(next, 0) <= lastOffsetAt(header, 0)
}

/**
 * Marks each closed segment whose batches reach into later segments, so that recovery leaves it to a salvage. A copy of
 * a running node has such files. If one reaches into the last segment, the log continues in a new segment behind both.
 */
export function markOverlaps(state: LogState, create: (baseOffset: number) => Segment): void {
  const { segments, active } = state
  if (segments.length === 1 || !state.integrity.trustsGaps) return
  const mark = (segment: Segment): void => {
    const reason = `${offsetName(segment.baseOffset)}${logSuffix} overlaps another segment`
    segment.changeDamage('notice', wholeDamage(segment, state.endOffsetOf(segment), 'unexamined', reason))
  }

  let mergedEnd = 0
  for (const segment of segments.slice(0, -1)) {
    const end = readEnd(segment)
    if (end <= state.endOffsetOf(segment) || segment.isWide(end)) continue
    mark(segment)
    if (!hasFlippedEnd(segment)) mergedEnd = Math.max(mergedEnd, end)
  }
  if (mergedEnd <= active.baseOffset) return
  state.spliceSegments(segments.length, 0, create(Math.max(mergedEnd, readEnd(active))))
  state.folder.namesChanged()
  mark(active)
}

/** Whether the segment would have its digest, but for one bit in the base offset of its last batch. */
function hasFlippedEnd(segment: Segment): boolean {
  const { file, size, recorded } = segment
  if (recorded?.size !== size) return false
  const { digest, lastPosition } = readDigest(segment)
  const header = file.read(lastPosition, HEADER_BYTES_MAX)
  const others = addDigest(digest, -digestBatch(0, header, 0))
  return Array.from({ length: 64 }).some((_, bit) => {
    const flipped = Buffer.from(header)
    flipped[bit >> 3]! ^= 1 << (bit & 7)
    return digestBatch(others, flipped, 0) === recorded.digest
  })
}

/**
 * Restores the stored digest (checksum) of the last segment, if that segment was closed and the segments after it are
 * lost. Without the digest, we could not tell a damaged base offset from a gap that compaction has left. The caller
 * must then roll the log, because appends to the segment would invalidate the digest.
 */
export function recallLastSegment({ active }: LogState, content: RecordContent): void {
  const [, size, maxTimestamp = null, digest = null] =
    content.segments.find(([base]) => base === active.baseOffset) ?? []
  if (digest !== null && size === active.size && size > 0) active.adoptRecord({ size, maxTimestamp, digest })
}

/**
 * Lets the only replica continue after the records that it has lost at its end. If it used their offsets again, groups
 * that had read them would skip new records. The lost offsets become damage like any other, so a repair skips them, or
 * waits for an operator if they may have ended a transaction.
 *
 * The high watermark's checkpoint has no checksum, so another sign must confirm the loss. A tiered log is left out,
 * because the object store may have those records. So is a copy, whose writer still has them.
 */
export function keepLostOffsets(
  state: LogState,
  { highWatermark = 0, recoveryPoint }: { readonly highWatermark?: number; readonly recoveryPoint: number },
  create: (baseOffset: number) => Segment,
): void {
  const { integrity, logEndOffset } = state
  if (!integrity.hasLostTail || highWatermark <= logEndOffset || !integrity.isOnlyReplica) return
  if (state.environment.lineage?.isCopy?.(state.topic) === true) return
  const endOffset = Math.max(highWatermark, recoveryPoint)
  if (integrity.isForeign || state.isTiered) {
    integrity.reusedBelow = endOffset
    return
  }

  const last = state.active
  last.indexes.seal()
  // A segment that matches its record is complete, so the lost records were in the next one.
  const short = last.recorded === null ? last : create(logEndOffset)
  state.spliceSegments(state.segments.length, 0, ...(short === last ? [] : [short]), create(endOffset))
  state.logEndOffset = endOffset
  state.forgetProducers()
  state.markModified()
  state.folder.namesChanged()
  const reason = `the log ended at offset ${logEndOffset} instead of ${endOffset}`
  short.changeDamage('notice', wholeDamage(short, endOffset, 'unexamined', reason))
  integrity.store()
}

/**
 * Marks the active segment again if the previous process did not finish rebuilding its transaction index. Call this
 * after recovery, which clears the marks of that segment.
 */
export function resumeRebuild({ active, logEndOffset }: LogState, content: RecordContent): void {
  const [, , reason] = content.damaged.find(([baseOffset]) => baseOffset === active.baseOffset) ?? []
  if (reason !== undefined && active.damage.length === 0)
    active.changeDamage('load', wholeDamage(active, logEndOffset, 'derived', reason))
}

export function describeSize({ baseOffset, size }: { baseOffset: number; size: number }, expected: number): string {
  const wrongSize = size === expected ? 'ends before the next segment' : `has ${size} bytes instead of ${expected}`
  const problem = size === 0 ? 'is missing or empty' : wrongSize
  return `${offsetName(baseOffset)}${logSuffix} ${problem}`
}

/**
 * Builds the integrity record (the list of expected segments and gaps) from the current files of a log that has no such
 * record. Call this once the log end offset is known.
 */
export function adoptLog(state: LogState): void {
  const { integrity, config, environment, logStartOffset } = state
  integrity.isComplete = integrity.isEnabled
  // If Kafka ran last, no log has an `integrity-checkpoint` file yet, so we trust the segments that we find.
  // Otherwise this log may have lost that file, and some segments with it.
  if (environment.lineage?.isNew === true) {
    // An empty log may just have set its records aside because of a wrong start offset. Nobody has deleted those.
    if (state.size > 0) integrity.noteDeleted(logStartOffset)
    // Give a log with remote records a file at once, so that its absence means a loss.
    if (state.hasRemotePart) integrity.noteFirstSegment(state.segments[0]!.baseOffset)
  } else if (integrity.isEnabled) {
    const { baseOffset } = state.segments[0]!
    const isExplained = state.isTiered ? logStartOffset >= baseOffset : logStartOffset > baseOffset
    const start = isExplained ? 0 : baseOffset
    if (start > 0 || state.segments.length > 1) integrity.doubtStart(start)
  }
  if (state.segments.length === 1) return
  integrity.compactedBelow = config.cleanupPolicy.compact ? state.active.baseOffset : state.cleanedOffset
  integrity.gapsBelow = state.logEndOffset
  integrity.noteChange()
}
