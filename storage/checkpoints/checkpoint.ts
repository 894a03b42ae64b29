import { type Disk, readIfPresent } from '../disk.js'
import type { AbortedDigest } from '../segment/aborted-index.js'

/*
 * The text format of checkpoint files. Numbers are decimal, lines end with \n:
 *
 *   0                       version
 *   2                       number of entries
 *   topic 0 42              entry of an offset checkpoint: topic, partition, offset
 *   other 3 0               (in leader-epoch-checkpoint: epoch, start offset;
 *                            in txnindex-checkpoint: base offset, number of entries, checksum)
 */

export const recoveryPointCheckpointName = 'recovery-point-offset-checkpoint'
export const logStartCheckpointName = 'log-start-offset-checkpoint'
export const highWatermarkCheckpointName = 'replication-offset-checkpoint'
export const cleanerCheckpointName = 'cleaner-offset-checkpoint'

const VERSION = 0

/** Parses the lines after the version and the count. Throws an error that names the path and the invalid line. */
function parseLines(path: string, text: string, columns: number): string[][] {
  const lines = text.split('\n')
  if (lines[0]?.trim() !== String(VERSION)) {
    throw new Error(`${path}, line 1: expected version ${VERSION}, found '${lines[0]?.slice(0, 40)}'`)
  }
  const count = Number(lines[1])
  if (!/^\s*\d+\s*$/.test(lines[1] ?? ''))
    throw new Error(`${path}, line 2: '${lines[1]?.slice(0, 40)}' is not a count`)
  // Require the final line break. Without it, the last number may be truncated.
  if (lines.pop() !== '') throw new Error(`${path}: the last line is incomplete`)
  const rows: string[][] = []
  for (let index = 2; index < lines.length; index++) {
    const line = lines[index]!.trim()
    const row = line.split(/\s+/)
    const numbers = columns === 3 ? row.slice(1) : row
    if (row.length !== columns || !numbers.every(number => /^-?\d{1,19}$/.test(number))) {
      throw new Error(`${path}, line ${index + 1}: '${line.slice(0, 80)}' is malformed`)
    }
    rows.push(row)
  }
  if (rows.length !== count) throw new Error(`${path}: expected ${count} lines, found ${rows.length}`)
  return rows
}

/** Reads the lines of a file with `parseLines`. A missing file has none. */
function readLines(disk: Disk, path: string, columns: number): string[][] {
  const content = readIfPresent(disk, path)
  return content === null ? [] : parseLines(path, content.toString('utf8'), columns)
}

function formatLines(lines: readonly string[]): Buffer {
  return Buffer.from(`${VERSION}\n${lines.length}\n${lines.map(line => `${line}\n`).join('')}`)
}

/** One offset per log, keyed by `topic-partition`. */
export type Offsets = ReadonlyMap<string, number>

/** Reads a checkpoint of offsets. Treats a missing file as empty, and throws if it is malformed. */
export function readOffsetCheckpoint(disk: Disk, path: string): Offsets {
  const rows = readLines(disk, path, 3)
  return new Map(rows.map(([topic, partition, offset]) => [`${topic}-${Number(partition)}`, Number(offset)]))
}

export function formatOffsetCheckpoint(offsets: Offsets): Buffer {
  return formatLines(Array.from(offsets, ([name, offset]) => `${name.replace(/-(\d+)$/, ' $1')} ${offset}`))
}

/** Reads the leader epoch checkpoint. Treats a missing file as empty, and throws if it is malformed. */
export function readEpochCheckpoint(disk: Disk, path: string): [epoch: number, startOffset: number][] {
  const content = readIfPresent(disk, path)
  return content === null ? [] : parseEpochCheckpoint(path, content)
}

/** Parses a leader epoch checkpoint. Throws if it is malformed; `name` identifies the file in the error. */
export function parseEpochCheckpoint(name: string, content: Buffer): [epoch: number, startOffset: number][] {
  const rows = parseLines(name, content.toString('utf8'), 2)
  return rows.map(([epoch, startOffset]): [number, number] => [Number(epoch), Number(startOffset)])
}

export function formatEpochCheckpoint(entries: readonly (readonly [epoch: number, startOffset: number])[]): Buffer {
  return formatLines(entries.map(([epoch, startOffset]) => `${epoch} ${startOffset}`))
}

/** Reads `txnindex-checkpoint`. Treats a missing file as empty, and throws if it is malformed. */
export function readAbortedCheckpoint(disk: Disk, path: string): Map<number, AbortedDigest> {
  const rows = readLines(disk, path, 3)
  return new Map(
    rows.map(([base, count, checksum]) => [Number(base), { count: Number(count), checksum: Number(checksum) }]),
  )
}

export function formatAbortedCheckpoint(digests: readonly (readonly [baseOffset: number, AbortedDigest])[]): Buffer {
  return formatLines(digests.map(([baseOffset, { count, checksum }]) => `${baseOffset} ${count} ${checksum}`))
}

/** The topic id in a `partition.metadata`; null if the file is missing, is empty or contains no topic id. */
export function readPartitionMetadata(disk: Disk, path: string): string | null {
  const text = readIfPresent(disk, path)?.toString('utf8') ?? ''
  return /^topic_id: *([A-Za-z0-9_-]{22})\s*$/m.exec(text)?.[1] ?? null
}

/**
 * Formats `partition.metadata`, the file that holds a log's topic id.
 *
 * Kafka syncs this file before the first append. In Ottla that would block all clients, so the file is synced in the
 * background, and no record counts as flushed until then. A power failure can therefore leave a log with records but no
 * topic id. `markStrays` keeps such a log if the cluster needs its records. Otherwise the log becomes a stray, and
 * the replica fetches the records from the leader.
 */
export function formatPartitionMetadata(topicId: string): Buffer {
  return Buffer.from(`version: 0\ntopic_id: ${topicId}`)
}
