import { formatPartitionMetadata, readPartitionMetadata } from '../checkpoints/checkpoint.js'
import { type Disk, type File, readIfPresent } from '../disk.js'
import { folderOf, journalName, nameOf, offsetOfName, partitionMetadataName } from '../file-names.js'
import { LogError } from '../log-error.js'
import { baseOffsetAt, completeSizeAt, HEADER_BYTES_MAX, isIntactAt, lastOffsetAt } from '../segment/any-batch.js'
import { isSegmentName } from '../set-aside/entry.js'
import { entriesOf, type Frame, judgeFrames, scanFrames, VERSION } from './frame.js'

/** A batch's offset, length and leader epoch come before this byte. Its checksum covers the rest. */
const CHECKED_FROM = 16
const KEY = /^([\w-]{22}) ([\w.-]+-\d+\/\d{20}\.log)$/

/** Consecutive entries of one segment. They hold whole batches. */
interface Run {
  readonly position: number
  end: number
  readonly pieces: Buffer[]
}

/** Batches that the journal has, and that their segment lacks and cannot take. */
export interface Unplaced {
  readonly folder: string
  readonly topicId: string
  readonly startOffset: number
  readonly endOffset: number
  readonly bytes: Buffer
}

export interface Replay {
  /** The files and the folders that must be synced before the journal may be removed. */
  readonly files: ReadonlySet<string>
  readonly folders: ReadonlySet<string>
  readonly unplaced: readonly Unplaced[]
  /** Whether frames are missing that were once on the device. */
  readonly isDamaged: boolean
}

/**
 * Writes the journal's entries back into their segments, and returns null if there is no journal. The result is a state
 * that the power failure could have left by luck, so recovery needs to know nothing about the journal. The replay can
 * be repeated. With `isForeign`, another broker has used the directory since, and nothing is written.
 */
export function replayJournal(disk: Disk, directory: string, isForeign: boolean): Replay | null {
  const content = readIfPresent(disk, `${directory}/${journalName}`)
  if (content === null) return null
  const frames = scanFrames(content)
  if (frames.some(({ version }) => version !== VERSION)) {
    const text = `${directory}/${journalName} has records of a newer version of Ottla. Start and stop that version first.`
    throw new LogError('KAFKA_STORAGE_ERROR', text)
  }

  const { needed, isDamaged } = judgeFrames(frames)
  const replay = { files: new Set<string>(), unplaced: [] as Unplaced[], isDamaged }
  for (const [key, runs] of collectRuns(needed)) {
    const [, topicId, name] = KEY.exec(key) ?? []
    if (topicId === undefined) continue
    const missing = replaySegment(disk, `${directory}/${name}`, topicId, runs, isForeign ? null : replay.files)
    if (missing.length === 0) continue
    const offsets = { startOffset: baseOffsetAt(missing, 0), endOffset: endOffsetOf(missing) }
    replay.unplaced.push({ folder: folderOf(name!), topicId, ...offsets, bytes: missing })
  }
  const idFiles = [...replay.files].filter(path => nameOf(path) === partitionMetadataName)
  return { ...replay, folders: new Set(idFiles.map(folderOf)) }
}

/** Returns the entries that no release has voided, by the keys of their segments. */
function collectRuns(frames: readonly Frame[]): Map<string, Run[]> {
  const segments = new Map<string, Run[]>()
  for (const frame of frames) {
    for (const { key, position, bytes } of entriesOf(frame)) {
      if (bytes.length === 0) {
        segments.delete(key)
        continue
      }
      const runs = segments.get(key) ?? []
      segments.set(key, runs)
      if (runs.at(-1)?.end !== position) runs.push({ position, end: position, pieces: [] })
      runs.at(-1)!.pieces.push(bytes)
      runs.at(-1)!.end += bytes.length
    }
  }
  return segments
}

/**
 * Writes the runs of one segment, and adds the files that it relies on to `files`. If that is null, it only compares.
 * Returns the batches that the segment still lacks.
 */
function replaySegment(disk: Disk, path: string, topicId: string, runs: Run[], files: Set<string> | null): Buffer {
  const all = () => Buffer.concat(runs.flatMap(({ pieces }) => pieces))
  const [folder, baseOffset] = [folderOf(path), offsetOfName(nameOf(path))]
  const idPath = `${folder}/${partitionMetadataName}`
  const foundId = readPartitionMetadata(disk, idPath)
  if (!disk.exists(folder) || (foundId ?? topicId) !== topicId) return all()

  // A new segment gets entries before its name is synced, so the power failure may have taken the whole file.
  const offsets = disk.list(folder).flatMap(({ name }) => (isSegmentName(name) ? offsetOfName(name) : []))
  const nextOffset = offsets.find(offset => offset > baseOffset) ?? Infinity
  const isFromStart = runs[0]!.position === 0
  const mayCreate = () => files !== null && isFromStart && [Infinity, endOffsetOf(all())].includes(nextOffset)
  if (!offsets.includes(baseOffset) && !mayCreate()) return all()

  const file = disk.open(path, { create: true })
  try {
    const missing: Buffer[] = []
    for (const { position, pieces } of runs) {
      const bytes = Buffer.concat(pieces)
      const found = file.read(position, bytes.length)
      const hasRoom = position <= file.size && endOffsetOf(bytes) <= nextOffset && missing.length === 0
      // Write equal bytes too. After a failed sync, they may be only in the page cache, and count as written there.
      if (files !== null && hasRoom && (isTornCopy(found, bytes) || !hasOtherBatch(file, position, bytes))) {
        file.writeAt(position, bytes)
        files.add(path)
      } else if (!found.equals(bytes)) missing.push(bytes.subarray(countEqualBatches(found, bytes)))
    }
    // Only a segment whose entries begin at its start may have a name or a topic id that was never synced.
    if (files?.has(path) === true && (isFromStart || foundId === null)) {
      disk.writeFile(idPath, formatPartitionMetadata(topicId))
      files.add(idPath)
    }
    return Buffer.concat(missing)
  } finally {
    file.close()
  }
}

/** Whether each byte of `found` is that of `bytes`, or zero. That is all that a power failure usually leaves. */
function isTornCopy(found: Buffer, bytes: Buffer): boolean {
  return found.equals(bytes.subarray(0, found.length)) || found.every((byte, at) => byte === 0 || byte === bytes[at])
}

/** Whether `bytes` would overwrite an intact batch that is not one of their own. */
function hasOtherBatch(file: File, position: number, bytes: Buffer): boolean {
  // Begin at the start of the file. If another broker has compacted it, `position` may now be inside a batch.
  for (let at = 0; at < position + bytes.length;) {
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
