/**
 * Snapshots of the metadata log (KIP-630): `<end offset, 20 digits>-<epoch, 10 digits>.checkpoint` next to its
 * segments. They consist of batches like a log, with their own offsets from 0:
 *
 *   [control: header, kraft.version, voters] [records] [records] ... [control: footer]
 *
 * `.checkpoint.part` is being written, `.checkpoint.deleted` will be deleted soon.
 */
import { encodeMessage, messageCodec } from '#protocol/codec.js'
import {
  KRaftVersionRecord,
  SnapshotFooterRecord,
  SnapshotHeaderRecord,
  VotersRecord,
} from '#protocol/internal/raft-records.js'
import { Reader } from '#protocol/reader.js'
import * as batch from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { asBuffer } from '#protocol/records/compression/compression.js'
import { buildControlBatch, type ControlRecord, controlTypeOf } from '#protocol/records/control.js'
import { readRecords } from '#protocol/records/reader.js'
import { ColdRead } from '#storage/directory-io.js'
import type { Disk, File } from '#storage/disk.js'
import type { SnapshotId } from './metadata-log.js'
import type { MetadataRecord } from './record.js'
import { decodeFrame, encodeFrame } from './record-frame.js'
import { kraftVersionToRecord, type QuorumChange, type VoterSet, votersFromRecord, votersToRecord } from './voters.js'

/** The writer starts a new data batch when the current one reaches this size. */
const BATCH_BYTES_MIN = 1024 * 1024
/** Maximum batch size to accept. Kafka writes up to 8 MiB of records plus overhead. */
const BATCH_BYTES_MAX = 64 * 1024 * 1024
/** Size of one read. */
const READ_BYTES = 1024 * 1024
const deletedSuffix = '.deleted'
const partSuffix = '.part'
const suffix = '.checkpoint'

/** A snapshot is incomplete or damaged. The message names the file and the problem. */
export class SnapshotDamagedError extends Error {
  override readonly name = 'SnapshotDamagedError'
}

export type SnapshotFileState = 'complete' | 'partial' | 'deleted'

export function snapshotFileName(id: SnapshotId, state: SnapshotFileState = 'complete'): string {
  const name = `${String(id.endOffset).padStart(20, '0')}-${String(id.epoch).padStart(10, '0')}${suffix}`
  return state === 'complete' ? name : name + (state === 'partial' ? partSuffix : deletedSuffix)
}

/** Parses a file name; null if it is not a snapshot. Kafka adds a random part to the names of incomplete files. */
export function parseSnapshotFileName(
  name: string,
): { readonly id: SnapshotId; readonly state: SnapshotFileState } | null {
  const match = /^(\d{20})-(\d{10})(-?\d+)?\.checkpoint(\.part|\.deleted)?$/.exec(name)
  if (match === null) return null
  const state = match[4] === partSuffix ? 'partial' : match[4] === deletedSuffix ? 'deleted' : 'complete'
  if (state === 'complete' && match[3] !== undefined) return null
  return { id: { endOffset: Number(match[1]), epoch: Number(match[2]) }, state }
}

/** Compares the epochs, then the end offsets. Positive if `a` is newer. */
export function compareSnapshots(a: SnapshotId, b: SnapshotId): number {
  return a.epoch - b.epoch || a.endOffset - b.endOffset
}

/** Finds the newest complete snapshot among the file names of a folder. */
export function newestSnapshotOf(names: readonly string[]): SnapshotId | undefined {
  const ids = names.map(parseSnapshotFileName).flatMap(file => (file?.state === 'complete' ? [file.id] : []))
  return ids.sort(compareSnapshots).at(-1)
}

export function sameSnapshot(a: SnapshotId, b: SnapshotId): boolean {
  return a.epoch === b.epoch && a.endOffset === b.endOffset
}

export interface SnapshotContent {
  readonly id: SnapshotId
  /** Timestamp of the newest record, in milliseconds since 1970. */
  readonly lastContainedLogTimestamp: number
  readonly kraftVersion: number
  /** The voter set. Null with kraft.version 0, where voters are static. */
  readonly voters: VoterSet | null
}

/** Writes a snapshot to a `.part` file. `finish` renames it. */
export class SnapshotWriter {
  readonly id: SnapshotId
  readonly #disk: Disk
  readonly #directory: string
  readonly #partPath: string
  readonly #nowMs: () => number
  readonly #file: File
  #nextOffset = 0
  #frames: Buffer[] = []
  #frameBytes = 0
  #isClosed = false

  /** Creates the `.part` file, replacing an old one. `nowMs` returns the timestamp for batches, in ms since 1970. */
  constructor(disk: Disk, directory: string, content: SnapshotContent, nowMs: () => number) {
    this.id = content.id
    this.#disk = disk
    this.#directory = directory
    this.#nowMs = nowMs
    this.#partPath = `${directory}/${snapshotFileName(content.id, 'partial')}`
    disk.remove(this.#partPath)
    this.#file = disk.open(this.#partPath, { create: true })
    const header = { version: 0, lastContainedLogTimestamp: content.lastContainedLogTimestamp }
    const control: ControlRecord[] = [
      { type: 'SNAPSHOT_HEADER', value: encodeMessage(SnapshotHeaderRecord, 0, header) },
    ]
    if (content.kraftVersion > 0) {
      const version = kraftVersionToRecord(content.kraftVersion)
      control.push({ type: 'KRAFT_VERSION', value: encodeMessage(KRaftVersionRecord, 0, version) })
      if (content.voters !== null) {
        control.push({ type: 'KRAFT_VOTERS', value: encodeMessage(VotersRecord, 0, votersToRecord(content.voters)) })
      }
    }
    this.#writeControl(control)
  }

  /** The bytes that were appended to the file. */
  get sizeInBytes(): number {
    return this.#file.size
  }

  append(record: MetadataRecord): void {
    const frame = encodeFrame(record)
    this.#frames.push(frame)
    this.#frameBytes += frame.length
    if (this.#frameBytes >= BATCH_BYTES_MIN) this.#flush()
  }

  /**
   * Writes the last batch and the footer, then syncs and renames the file. If the log directory queues its writes, the
   * rename is durable only after the queue has written it.
   */
  async finish(): Promise<void> {
    this.#end()
    await this.#file.sync()
    this.#publish()
  }

  /** Like `finish`, but blocks the event loop during the sync. */
  finishNow(): void {
    this.#end()
    this.#file.syncNow()
    this.#publish()
  }

  /** Deletes the incomplete snapshot. */
  discard(): void {
    this.#close()
    this.#disk.remove(this.#partPath)
  }

  #close(): void {
    if (!this.#isClosed) this.#file.close()
    this.#isClosed = true
  }

  #end(): void {
    this.#flush()
    this.#writeControl([{ type: 'SNAPSHOT_FOOTER', value: encodeMessage(SnapshotFooterRecord, 0, { version: 0 }) }])
  }

  #publish(): void {
    this.#close()
    this.#disk.rename(this.#partPath, `${this.#directory}/${snapshotFileName(this.id)}`)
    this.#disk.syncDirectory(this.#directory)
  }

  #writeControl(records: readonly ControlRecord[]): void {
    const options = { baseOffset: this.#nextOffset, partitionLeaderEpoch: this.id.epoch }
    this.#file.append([buildControlBatch(records, this.#nowMs(), options)])
    this.#nextOffset += records.length
  }

  #flush(): void {
    if (this.#frames.length === 0) return
    const timestamp = this.#nowMs()
    const records = this.#frames.map(value => ({ timestamp, key: null, value }))
    const options = { baseOffset: this.#nextOffset, partitionLeaderEpoch: this.id.epoch }
    this.#file.append([buildBatch({ ...options, records })])
    this.#nextOffset += records.length
    this.#frames = []
    this.#frameBytes = 0
  }
}

/** A snapshot whose checksums, header and footer were verified. */
export interface OpenedSnapshot extends SnapshotContent {
  readonly path: string
  readonly sizeInBytes: number
  /** The voters and kraft.version in the snapshot. */
  readonly changes: readonly QuorumChange[]
  /** Reads the records from the file, batch by batch, without caching. An unknown record throws ProtocolError. */
  readonly batches: () => Iterable<readonly MetadataRecord[]>
}

/**
 * Opens a snapshot and checks every batch: checksums, header and footer. Throws SnapshotDamagedError if it is damaged
 * or incomplete. File system errors are not caught.
 */
export function openSnapshot(
  disk: Disk,
  directory: string,
  id: SnapshotId,
  fileName = snapshotFileName(id),
): OpenedSnapshot {
  const path = `${directory}/${fileName}`
  return checkedSnapshot(id, path, () => readBatches(disk, path))
}

/** Opens and verifies a snapshot whose file has already been read into `bytes`. */
export function openSnapshotBytes(id: SnapshotId, path: string, bytes: Buffer): OpenedSnapshot {
  const read = (position: number, length: number): Buffer => bytes.subarray(position, position + length)
  return checkedSnapshot(id, path, () => batchesIn({ size: bytes.length, read }))
}

function checkedSnapshot(id: SnapshotId, path: string, batches: () => Iterable<BatchAt>): OpenedSnapshot {
  const damaged = (what: string): SnapshotDamagedError => new SnapshotDamagedError(`${path}: ${what}`)
  let header: { readonly lastContainedLogTimestamp: number } | null = null
  let kraftVersion = 0
  let voters: VoterSet | null = null
  let sizeInBytes = 0
  let hasFooter = false

  try {
    for (const { buffer, position, size } of batches()) {
      if (!batch.hasValidCrc(buffer, position))
        throw damaged(`the checksum of the batch at byte ${sizeInBytes} is wrong`)
      if (hasFooter) throw damaged(`there is a batch after the footer, at byte ${sizeInBytes}`)
      sizeInBytes += size

      if (!batch.isControl(buffer, position)) {
        if (header === null) throw damaged('it does not begin with a header')
        continue
      }
      for (const { type, value } of decodeControlRecords(buffer, position)) {
        if (type === 'SNAPSHOT_HEADER') header = messageCodec(SnapshotHeaderRecord, 0).read(new Reader(value))
        else if (type === 'KRAFT_VERSION')
          kraftVersion = messageCodec(KRaftVersionRecord, 0).read(new Reader(value)).kRaftVersion
        else if (type === 'KRAFT_VOTERS')
          voters = votersFromRecord(messageCodec(VotersRecord, 0).read(new Reader(value)))
        else if (type === 'SNAPSHOT_FOOTER') hasFooter = true
        if (header === null) throw damaged('it does not begin with a header')
      }
    }
  } catch (error) {
    if (error instanceof SnapshotDamagedError || (error as NodeJS.ErrnoException).code !== undefined) throw error
    throw damaged((error as Error).message)
  }

  if (header === null) throw damaged('it is empty')
  if (!hasFooter) throw damaged('its footer is missing: it was not written to the end')

  const { lastContainedLogTimestamp } = header
  const offset = id.endOffset - 1
  const change = voters === null ? { offset, kraftVersion } : { offset, kraftVersion, voters }
  return {
    id,
    path,
    sizeInBytes,
    lastContainedLogTimestamp,
    kraftVersion,
    voters,
    changes: kraftVersion > 0 ? [change] : [],
    batches: () => decodeBatches(batches()),
  }
}

/** Reads the time of a snapshot's newest record from its header, in ms since 1970. Null if the header is damaged. */
export function readSnapshotTimestamp(disk: Disk, path: string): number | null {
  try {
    for (const { buffer, position } of readBatches(disk, path)) {
      for (const { type, value } of decodeControlRecords(buffer, position)) {
        if (type !== 'SNAPSHOT_HEADER') return null
        return messageCodec(SnapshotHeaderRecord, 0).read(new Reader(value)).lastContainedLogTimestamp
      }
      return null
    }
  } catch (error) {
    if (error instanceof ColdRead) throw error
    // Ignore damage here. It is handled when the snapshot is opened.
  }
  return null
}

function* decodeBatches(batches: Iterable<BatchAt>): Generator<readonly MetadataRecord[], void, void> {
  for (const { buffer, position } of batches) {
    if (!batch.isControl(buffer, position)) yield decodeMetadataRecords(buffer, position)
  }
}

/** The metadata records of the data batch at `position`. Their bytes are views of the buffer. */
export function decodeMetadataRecords(buffer: Buffer, position: number): MetadataRecord[] {
  const records: MetadataRecord[] = []
  for (const { value, offset } of readRecords(buffer, position)) {
    if (value === null) throw new Error(`the metadata record at offset ${offset} has no value`)
    records.push(decodeFrame(asBuffer(value)))
  }
  return records
}

/** Decodes the control records in the batch at `position`, skipping those with an unknown version. */
export function decodeControlRecords(
  buffer: Buffer,
  position: number,
): { readonly type: string; readonly value: Buffer; readonly offset: number }[] {
  const records: { type: string; value: Buffer; offset: number }[] = []
  for (const { key, value, offset } of readRecords(buffer, position)) {
    const type = controlTypeOf(key)
    if (type !== 'UNKNOWN' && value !== null) records.push({ type, value: asBuffer(value), offset })
  }
  return records
}

interface BatchAt {
  readonly buffer: Buffer
  readonly position: number
  readonly size: number
}

/** The batches of a file in order. Their buffers are not reused. Throws if a batch is damaged or incomplete. */
export function* readBatches(disk: Disk, path: string): Generator<BatchAt, void, void> {
  const file = disk.open(path, { readOnly: true })
  try {
    yield* batchesIn(file)
  } finally {
    file.close()
  }
}

function* batchesIn(file: Pick<File, 'size' | 'read'>): Generator<BatchAt, void, void> {
  let at = 0
  let wanted = READ_BYTES
  while (at < file.size) {
    const buffer = file.read(at, wanted)
    let position = 0
    for (;;) {
      const size = batch.batchSizeAt(buffer, position, buffer.length)
      if (size === 0) break
      yield { buffer, position, size }
      position += size
    }
    at += position
    const isCut = position === 0
    if (isCut && at + buffer.length >= file.size) throw new Error(`the file ends within the batch at position ${at}`)
    wanted = isCut ? Math.max(READ_BYTES, batch.sizeInBytes(buffer, 0)) : READ_BYTES
    if (wanted > BATCH_BYTES_MAX) throw new Error(`the batch at position ${at} has an invalid size of ${wanted} bytes`)
    if (isCut && wanted <= buffer.length) throw new Error(`cannot read the batch at position ${at}`)
  }
}
