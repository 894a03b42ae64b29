/* Compares a log's folder with its integrity record while the log is opened. It scans no segment. */

import { logSuffix, offsetName } from '../file-names.js'
import type { LogEnvironment } from '../log/log-environment.js'
import type { LogState } from '../log/log-state.js'
import { baseOffsetAt, HEADER_BYTES_MAX } from '../segment/any-batch.js'
import type { Segment } from '../segment/segment.js'
import { setEndAside } from '../set-aside/dropped-records.js'
import { wholeDamage } from './damage.js'
import { integrityName, type RecordContent, readRecord } from './record-format.js'

/** Reads the record of a folder. Removes it if it is damaged, or if Kafka or an older version has run since. */
export function loadRecord(environment: LogEnvironment, folder: string, log: string): RecordContent | null {
  const { lineage, disk, onRestored } = environment
  if (lineage === null) return null
  const content = readRecord(disk, folder)
  const path = `${folder}/${integrityName}`
  if (content === 'unusable') onRestored(path, 'it does not match its checksum')
  else if (content?.lineage === lineage.id) {
    if (content.log === log) return content
    onRestored(path, `it belongs to ${content.log}`)
  }
  disk.remove(path)
  return null
}

/**
 * Adds an empty segment in place of each lost one, so that the log keeps its start offset and no reader skips the hole.
 * Segments that are lost at the end get none: the log is shorter, and fetches them like any follower that is behind.
 * Also removes the segments that retention had deleted before a power failure.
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
  all.sort((left, right) => left.baseOffset - right.baseOffset)
  while (all.length > 1 && all[0]!.baseOffset < content.firstOffset) all.shift()!.removeFiles()
  return all
}

/** Marks the closed segments that differ from the record, or whose repair the previous process has not finished. */
export function applyRecord(state: LogState, content: RecordContent, nowMs: number): void {
  state.integrity.adopt(content)
  state.abortedCheckpoint.isStored = content.hasAborted === true
  const listed = new Map(content.segments.map(entry => [entry[0], entry]))
  const damaged = new Map(content.damaged.map(entry => [entry[0], entry]))
  for (const [index, segment] of state.segments.slice(0, -1).entries()) {
    const { baseOffset } = segment
    const toOffset = state.segments[index + 1]!.baseOffset
    const [, size = segment.size, maxTimestamp = null, digest = null] = listed.get(baseOffset) ?? []
    if (listed.has(baseOffset)) segment.recorded = { size, maxTimestamp, digest }
    else state.integrity.noteChange()
    // The record lists each synced segment, unless the record is an old copy. The segment may then be one too.
    if (!listed.has(baseOffset) && toOffset <= state.recoveryPoint) state.environment.suspect(segment.pathOf(logSuffix))

    const [, isOutdated, reason = describeSize(segment, size)] = damaged.get(baseOffset) ?? []
    if (isOutdated === undefined && size === segment.size) continue
    segment.damage = wholeDamage(segment, toOffset, isOutdated === true ? 'outdated' : 'unexamined', reason)
  }
  if (state.integrity.isStale && !state.integrity.isDoubted) state.integrity.doubtStart(0)
  dropForeignEnd(state, listed.get(state.active.baseOffset)?.[1] ?? Infinity, nowMs)
  // If the last segment is listed, the later ones are lost. It will get appends, so it must leave the list first.
  const { baseOffset } = state.active
  state.integrity.hasLostTail = (content.segments.at(-1)?.[0] ?? -1) >= baseOffset
  if (state.integrity.hasLostTail || content.firstOffset > baseOffset)
    state.integrity.noteTruncation(baseOffset, baseOffset)
}

/**
 * Empties the last segment if it has the content of a later one. Its batches are valid, so recovery would take the
 * missing offsets for a gap. A closed segment never grows, so more bytes than `listedSize` expose that.
 */
function dropForeignEnd(state: LogState, listedSize: number, timeMs: number): void {
  const { active, segments } = state
  if (active.size <= Math.max(listedSize, HEADER_BYTES_MAX)) return
  if (baseOffsetAt(active.file.read(0, HEADER_BYTES_MAX), 0) === active.baseOffset) return

  const cut = { index: segments.length - 1, position: 0, startOffset: active.baseOffset, endOffset: null }
  setEndAside(state, cut, { kind: 'loss', reason: `the log was damaged: ${describeSize(active, listedSize)}`, timeMs })
  active.truncate(0, active.baseOffset)
  active.syncTruncation()
}

/**
 * Gives the last segment its digest back if it was closed, and the later ones are lost. The caller must then close it
 * again: appends would void the digest, and nothing else shows a wrong base offset in a gap that compaction has left.
 */
export function recallLastSegment({ active }: LogState, content: RecordContent): void {
  const [, size, maxTimestamp = null, digest = null] =
    content.segments.find(([base]) => base === active.baseOffset) ?? []
  if (digest !== null && size === active.size && size > 0) active.recorded = { size, maxTimestamp, digest }
}

export function describeSize({ baseOffset, size }: { baseOffset: number; size: number }, expected: number): string {
  const wrongSize = size === expected ? 'ends before the next segment' : `has ${size} bytes instead of ${expected}`
  const problem = size === 0 ? 'is missing or empty' : wrongSize
  return `${offsetName(baseOffset)}${logSuffix} ${problem}`
}

/** Takes a log without a record as it is. Call this when its end offset is known. */
export function adoptLog(state: LogState): void {
  const { integrity, config, environment, logStartOffset } = state
  integrity.isComplete = integrity.isEnabled
  // Within a lineage, a log that has lost its record may also have lost segments.
  if (environment.lineage?.isNew === true) integrity.noteDeleted(logStartOffset)
  else if (integrity.isEnabled) {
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
