import { sizeInBytes } from '#protocol/records/batch.js'
import { formatPartitionMetadata, readPartitionMetadata } from '../checkpoints/checkpoint.js'
import type { Disk, File } from '../disk.js'
import { folderOf, journalName, nameOf, offsetOfName, partitionMetadataName } from '../file-names.js'
import { LogError } from '../log-error.js'
import { baseOffsetAt, completeSizeAt, HEADER_BYTES_MAX, isIntactAt, lastOffsetAt } from '../segment/any-batch.js'
import type { WrittenRange } from '../segment/rewrite-range.js'
import { isSegmentName } from '../set-aside/entry.js'
import type { ByteRange } from '../set-aside/write-entry.js'
import { judgeFrames, scanFrames, VERSION } from './frame.js'
import { JournalReader, type Run, rangesOf } from './reader.js'

/** A batch's offset, length and leader epoch come before this byte. Its checksum covers the rest. */
const CHECKED_FROM = 16
const KEY = /^([\w-]{22}) ([\w.-]+-\d+\/\d{20}\.log)$/

/** Batches that the journal has, and that their segment lacks and cannot take. */
export interface Unplaced {
  readonly folder: string
  readonly topicId: string
  readonly startOffset: number
  readonly endOffset: number
  /** Where the journal has the batches. */
  readonly ranges: Iterable<ByteRange>
}

type Written = WrittenRange & { readonly path: string }

export interface Replay {
  /** The ranges of files, and the folders, that must be synced before the journal may be removed. */
  readonly written: readonly Written[]
  readonly folders: readonly string[]
  readonly unplaced: readonly Unplaced[]
  /** Whether frames are missing that were once on the device. */
  readonly isDamaged: boolean
}

/** A run of which a segment has only the first `equalBytes`. */
interface Missing {
  readonly run: Run
  readonly equalBytes: number
}

/**
 * Writes the journal's entries back into their segments, and returns null if there is no journal. The result is a state
 * that the power failure could have left by luck, so recovery needs to know nothing about the journal. The replay can
 * be repeated, and needs no disk space except for bytes that the files lack. With `isForeign`, another broker has used
 * the directory since, and nothing is written.
 */
export function replayJournal(disk: Disk, directory: string, isForeign: boolean): Replay | null {
  const path = `${directory}/${journalName}`
  if (!disk.exists(path)) return null
  const journal = new JournalReader(disk, path)
  try {
    const frames = scanFrames(journal.read)
    if (frames.some(({ version }) => version !== VERSION)) {
      const text = `${path} has records of a newer version of Ottla. Start and stop that version first.`
      throw new LogError('KAFKA_STORAGE_ERROR', text)
    }

    const { needed, isDamaged } = judgeFrames(frames)
    const written: Written[] = []
    const unplaced: Unplaced[] = []
    for (const [key, runs] of journal.collectRuns(needed)) {
      const [, topicId, name] = KEY.exec(key) ?? []
      if (topicId === undefined) continue
      const missing = replaySegment(disk, journal, `${directory}/${name}`, topicId, runs, isForeign ? null : written)
      if (missing.length === 0) continue
      const startOffset = baseOffsetAt(journal.readRun(missing[0]!.run), missing[0]!.equalBytes)
      const endOffset = endOffsetOf(journal.readRun(missing.at(-1)!.run))
      const ranges = Iterator.from(missing).flatMap(({ run, equalBytes }) => rangesOf(run, equalBytes))
      unplaced.push({ folder: folderOf(name!), topicId, startOffset, endOffset, ranges })
    }
    const idFiles = written.filter(({ path }) => nameOf(path) === partitionMetadataName)
    return { written, folders: idFiles.map(({ path }) => folderOf(path)), unplaced, isDamaged }
  } finally {
    journal.close()
  }
}

/**
 * Writes the runs of one segment, and adds the ranges that it relies on to `written`. If that is null, it only
 * compares. Returns the runs that the segment still lacks.
 */
function replaySegment(
  disk: Disk,
  journal: JournalReader,
  path: string,
  topicId: string,
  runs: readonly Run[],
  written: Written[] | null,
): Missing[] {
  const all = () => runs.map(run => ({ run, equalBytes: 0 }))
  const [folder, baseOffset] = [folderOf(path), offsetOfName(nameOf(path))]
  const idPath = `${folder}/${partitionMetadataName}`
  const foundId = readPartitionMetadata(disk, idPath)
  if (!disk.exists(folder) || (foundId ?? topicId) !== topicId) return all()

  // A new segment gets entries before its name is synced, so the power failure may have taken the whole file.
  const offsets = disk.list(folder).flatMap(({ name }) => (isSegmentName(name) ? offsetOfName(name) : []))
  const nextOffset = offsets.find(offset => offset > baseOffset) ?? Infinity
  const isFromStart = runs[0]!.position === 0
  const fillsGap = () => [Infinity, endOffsetOf(journal.readRun(runs.at(-1)!))].includes(nextOffset)
  if (!offsets.includes(baseOffset) && !(written !== null && isFromStart && fillsGap())) return all()

  const file = disk.open(path, { create: true })
  try {
    const missing: Missing[] = []
    // Only the last consecutive runs need a sync. The entries have a gap only where the segment was synced.
    let last = null as Written | null
    for (const run of runs) {
      const { position, end } = run
      const bytes = journal.readRun(run)
      const found = journal.readBeside(file, run)
      const hasRoom = position <= file.size && endOffsetOf(bytes) <= nextOffset && missing.length === 0
      const isFree = () => isTornCopy(found, bytes) || !hasOtherBatch(file, last?.end ?? 0, position, bytes)
      if (written !== null && hasRoom && isFree()) {
        if (!found.equals(bytes)) file.writeAt(position, bytes)
        // Equal bytes count as written too. After a failed sync, they may be only in the page cache.
        const range = { path, position, end, offset: baseOffsetAt(bytes, 0) }
        last = last?.end === position ? { ...range, position: last.position, offset: last.offset } : range
        // A batch that was damaged before it reached the journal is left to recovery, and must not fail every start.
        if (!areIntact(bytes)) last = { ...last, offset: undefined }
      } else if (!found.equals(bytes)) missing.push({ run, equalBytes: countEqualBatches(found, bytes) })
    }
    if (last === null) return missing

    written!.push(last)
    if (foundId === null) disk.writeFile(idPath, formatPartitionMetadata(topicId))
    // Only a segment whose entries begin at its start may have a name or a topic id that was never synced.
    if (isFromStart || foundId === null) written!.push({ path: idPath, position: 0, end: disk.fileSize(idPath) })
    return missing
  } finally {
    file.close()
  }
}

/** Whether each byte of `found` is that of `bytes`, or zero. That is all that a power failure usually leaves. */
function isTornCopy(found: Buffer, bytes: Buffer): boolean {
  return found.equals(bytes.subarray(0, found.length)) || found.every((byte, at) => byte === 0 || byte === bytes[at])
}

/** Whether `bytes` would overwrite an intact batch that is not one of their own. */
function hasOtherBatch(file: File, boundary: number, position: number, bytes: Buffer): boolean {
  // Begin where a batch is known to start. If another broker has compacted the file, `position` may be inside a batch.
  for (let at = boundary; at < position + bytes.length;) {
    const size = completeSizeAt(file.read(at, HEADER_BYTES_MAX), 0, file.size - at)
    if (size === 0 && at >= position) return false
    if (at + size > position) {
      const batch = file.read(at, size)
      const own = at < position ? null : bytes.subarray(at - position + CHECKED_FROM, at - position + size)
      if (isIntactAt(batch, 0)) {
        if (own?.equals(batch.subarray(CHECKED_FROM)) !== true) return true
      } else if (at < position) at = position - size
    }
    at = size === 0 ? position : at + size
  }
  return false
}

function* batchPositions(bytes: Buffer): Generator<number> {
  for (let at = 0, size = 1; size > 0; at += size) {
    size = completeSizeAt(bytes, at, bytes.length - at)
    if (size > 0) yield at
  }
}

function areIntact(bytes: Buffer): boolean {
  let end = 0
  for (const at of batchPositions(bytes)) if (at === end && isIntactAt(bytes, at)) end += sizeInBytes(bytes, at)
  return end === bytes.length
}

function endOffsetOf(bytes: Buffer): number {
  let last = 0
  for (last of batchPositions(bytes));
  return lastOffsetAt(bytes, last) + 1
}

/** Returns the size of the whole batches with which both buffers begin. */
function countEqualBatches(found: Buffer, bytes: Buffer): number {
  const firstDifference = bytes.findIndex((byte, at) => byte !== found[at])
  return [...batchPositions(bytes)].findLast(at => at <= firstDifference) ?? 0
}
