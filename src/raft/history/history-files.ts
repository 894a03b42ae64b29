/**
 * Three files beside the metadata log record its history. Kafka ignores them.
 *
 *   quorum-history     the offset range of each epoch before the newest snapshot; outlives the deleted records
 *   quorum-committed   committed offsets with their epochs; the last intact entry counts
 *   quorum-synced      offsets up to which the log was synced, with their epochs; shows if synced records were lost
 *
 * Each entry ends with a CRC-32C. A missing or damaged file is not an error: the history is just less complete.
 */
import { encodeMessage, messageCodec } from '#protocol/codec.js'
import { Spans } from '#protocol/ottla/history-tag.js'
import { Reader } from '#protocol/reader.js'
import { readInt64, writeInt64 } from '#protocol/records/batch.js'
import { crc32c } from '#protocol/records/checksum/crc32c.js'
import { bool, int64, message } from '#protocol/schema.js'
import { type Disk, type File, readIfPresent } from '#storage/disk.js'
import type { EpochEnd } from '#storage/log/log-types.js'
import type { SnapshotContent } from '../../metadata/snapshot-file.js'
import type { LogHistory } from './history.js'

export const HISTORY_NAME = 'quorum-history'
export const COMMITTED_NAME = 'quorum-committed'
export const SYNCED_NAME = 'quorum-synced'
const CRC_BYTES = 4
/** The size of an entry in `quorum-committed`: an int64 end offset, an int32 epoch and a checksum. */
const ENTRY_BYTES = 16
const COMMITTED_BYTES_MAX = 64 * 1024

const HistoryFile = message({
  name: 'HistoryFile',
  versions: '0',
  flexible: '0+',
  fields: {
    followsRecovery: bool,
    spans: Spans,
    // A snapshot does not contain its own offset. These two tie the newest one to its name; the offset 0 means none.
    snapshotOffset: int64.tagged(0),
    snapshotTimeMs: int64.tagged(1),
  },
})

export type SavedHistory = Omit<LogHistory, 'committedOffset'>

function withChecksum(content: Buffer): Buffer {
  const entry = Buffer.concat([content, Buffer.alloc(CRC_BYTES)])
  entry.writeUInt32BE(crc32c(content, 0, content.length) >>> 0, content.length)
  return entry
}

function isIntact(entry: Buffer): boolean {
  return entry.length > CRC_BYTES && withChecksum(entry.subarray(0, -CRC_BYTES)).equals(entry)
}

function readFields(disk: Disk, folder: string) {
  const bytes = readIfPresent(disk, `${folder}/${HISTORY_NAME}`) ?? Buffer.alloc(0)
  return isIntact(bytes) ? messageCodec(HistoryFile, 0).read(new Reader(bytes)) : null
}

export function readHistoryFile(disk: Disk, folder: string): SavedHistory {
  const { spans = [], followsRecovery = false } = readFields(disk, folder) ?? {}
  return { spans, followsRecovery }
}

/** Returns the timestamp that the header of the snapshot at `endOffset` must have, or null if it is unknown. */
export function readSnapshotTime(disk: Disk, folder: string, endOffset: number): number | null {
  const fields = readFields(disk, folder)
  return endOffset > 0 && fields?.snapshotOffset === endOffset ? fields.snapshotTimeMs : null
}

/** Replaces the file durably. */
export function writeHistoryFile(disk: Disk, folder: string, history: SavedHistory, newest?: SnapshotContent): void {
  const snapshot = newest && { snapshotOffset: newest.id.endOffset, snapshotTimeMs: newest.lastContainedLogTimestamp }
  disk.replaceFile(
    `${folder}/${HISTORY_NAME}`,
    withChecksum(encodeMessage(HistoryFile, 0, { ...history, ...snapshot })),
  )
}

export function readPositionFile(disk: Disk, folder: string, name = COMMITTED_NAME): EpochEnd | null {
  const bytes = readIfPresent(disk, `${folder}/${name}`) ?? Buffer.alloc(0)
  for (let end = bytes.length - (bytes.length % ENTRY_BYTES); end > 0; end -= ENTRY_BYTES) {
    const entry = bytes.subarray(end - ENTRY_BYTES, end)
    if (isIntact(entry)) return { endOffset: readInt64(entry, 0), epoch: entry.readInt32BE(8) }
  }
  return null
}

/** Writes `quorum-committed` or `quorum-synced`. Appends are not synced, to avoid a second disk wait per commit. */
export class PositionFile {
  readonly #disk: Disk
  readonly #path: string
  #file: File | null

  constructor(disk: Disk, folder: string, name = COMMITTED_NAME) {
    this.#disk = disk
    this.#path = `${folder}/${name}`
    this.#file = disk.open(this.#path, { create: true })
    // Read the size now, because the first append must not wait for the disk.
    void this.#file.size
  }

  append({ endOffset, epoch }: EpochEnd): void {
    if (this.#file === null) return
    const content = Buffer.alloc(ENTRY_BYTES - CRC_BYTES)
    writeInt64(content, 0, endOffset)
    content.writeInt32BE(epoch, 8)
    const { size } = this.#file
    if (size < COMMITTED_BYTES_MAX && size % ENTRY_BYTES === 0) {
      this.#file.append([withChecksum(content)])
      return
    }
    this.close()
    this.#disk.writeFile(this.#path, withChecksum(content))
    this.#file = this.#disk.open(this.#path)
  }

  /** Removes all entries durably. */
  clear(): void {
    this.close()
    this.#disk.replaceFile(this.#path, Buffer.alloc(0))
    this.#file = this.#disk.open(this.#path)
  }

  close(): void {
    const file = this.#file
    this.#file = null
    file?.close()
  }
}
