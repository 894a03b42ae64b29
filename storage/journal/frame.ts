/*
 * The format of the journal. The file is a series of *frames*. Each is the content of one write, and begins at a block
 * boundary, so that a torn write cannot harm an earlier frame. Numbers are big-endian.
 *
 *   frame   "OTJ" version(1) crc(4) length(4) sequence(6) firstNeeded(6) salt(16) entry... zeros
 *   entry   keyLength(2) key position(4) length(4) bytes
 *
 * The key names a segment: `TOPIC_ID orders-0/00000000000000000000.log`. An entry has the bytes of that file at
 * `position`. An entry without bytes is a *release*: it voids all earlier entries of its segment.
 */
import { crc32c } from '#protocol/records/checksum/crc32c.js'

export const BLOCK_BYTES = 4096
export const FRAME_HEADER_BYTES = 40
/** The size of an entry without its key and its bytes. */
export const ENTRY_OVERHEAD_BYTES = 10
export const VERSION = 1
/** A frame lies within one part of the file, so it is no larger than this. */
export const PART_BYTES_MAX = 8 * 1024 * 1024

const MAGIC = 0x4f_54_4a
const [VERSION_AT, CRC_AT, LENGTH_AT, SEQUENCE_AT, FIRST_NEEDED_AT, SALT_AT] = [3, 4, 8, 12, 18, 24]
const SALT_BYTES = FRAME_HEADER_BYTES - SALT_AT
const FIRST_BUFFER_BYTES = 4 * BLOCK_BYTES

export interface FrameHeader {
  /** Counts the frames, so that a frame of an earlier round is never taken for a current one. */
  readonly sequence: number
  /** The frames before this sequence have only bytes that are synced in their segments. */
  readonly firstNeeded: number
  /** A random text that all frames of a file share. Clients cannot know it, so no record can pass for a frame. */
  readonly salt: string
}

export interface Frame extends FrameHeader {
  readonly version: number
  /** Where the frame is in the journal. */
  readonly at: number
  readonly length: number
}

export interface Entry {
  readonly key: string
  /** Where the entry's bytes belong in the segment. */
  readonly position: number
  /** Where they are in the journal. */
  readonly at: number
  readonly length: number
}

/** Reads from a file, and returns fewer bytes at its end. The next call may overwrite the result. */
export type ReadBytes = (position: number, length: number) => Buffer

export function toBlocks(bytes: number): number {
  return Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES
}

/** Collects the entries of one frame. */
export class FrameBuilder {
  buffer = Buffer.allocUnsafeSlow(FIRST_BUFFER_BYTES)
  length = FRAME_HEADER_BYTES

  /** Adds an entry, and returns where in `buffer` the caller must put its bytes. */
  add(key: Buffer, position: number, length: number): number {
    const end = this.length + ENTRY_OVERHEAD_BYTES + key.length + length
    if (end > this.buffer.length) {
      const larger = Buffer.allocUnsafeSlow(toBlocks(Math.max(end, 2 * this.buffer.length)))
      this.buffer.copy(larger, 0, 0, this.length)
      this.buffer = larger
    }
    const { buffer } = this
    const keyAt = buffer.writeUInt16BE(key.length, this.length)
    buffer.set(key, keyAt)
    this.length = end
    return buffer.writeUInt32BE(length, buffer.writeUInt32BE(position, keyAt + key.length))
  }

  /** Returns the frame in whole blocks, and empties the builder. The next `add` overwrites the result. */
  finish({ sequence, firstNeeded, salt }: FrameHeader): Buffer {
    const { buffer, length } = this
    buffer.writeUIntBE(MAGIC, 0, VERSION_AT)
    buffer[VERSION_AT] = VERSION
    buffer.writeUInt32BE(length, LENGTH_AT)
    buffer.writeUIntBE(sequence, SEQUENCE_AT, 6)
    buffer.writeUIntBE(firstNeeded, FIRST_NEEDED_AT, 6)
    buffer.write(salt.padEnd(SALT_BYTES), SALT_AT, SALT_BYTES, 'latin1')
    buffer.writeUInt32BE(checksumOf(buffer, length), CRC_AT)
    this.length = FRAME_HEADER_BYTES
    return buffer.fill(0, length, toBlocks(length)).subarray(0, toBlocks(length))
  }
}

/** The checksum includes the version, so that a flipped bit does not look like a later version. */
function checksumOf(frame: Buffer, length: number): number {
  return (crc32c(frame, LENGTH_AT, length) ^ frame[VERSION_AT]!) >>> 0
}

/** Finds all intact frames of a journal. The first one, which is never overwritten, supplies the salt. */
export function scanFrames(read: ReadBytes): Frame[] {
  const frames: Frame[] = []
  for (let at = 0; ; at += BLOCK_BYTES) {
    const header = read(at, FRAME_HEADER_BYTES)
    if (header.length < FRAME_HEADER_BYTES) return frames
    const length = header.readUInt32BE(LENGTH_AT)
    if (header.readUIntBE(0, VERSION_AT) !== MAGIC || length < FRAME_HEADER_BYTES || length > PART_BYTES_MAX) continue
    const salt = header.toString('latin1', SALT_AT)
    if (salt !== (frames[0]?.salt ?? salt)) continue
    const frame = read(at, length)
    if (frame.length < length || frame.readUInt32BE(CRC_AT) !== checksumOf(frame, length)) continue
    frames.push({
      version: frame[VERSION_AT]!,
      sequence: frame.readUIntBE(SEQUENCE_AT, 6),
      firstNeeded: frame.readUIntBE(FIRST_NEEDED_AT, 6),
      salt: frames[0]?.salt ?? salt,
      at,
      length,
    })
  }
}

/**
 * Picks the frames that must be replayed, in order. A frame is written only after its predecessor is on the device. So
 * a power failure can tear only the last frame, which nobody has relied on, and any other missing frame is damage.
 */
export function judgeFrames(frames: readonly Frame[]): { readonly needed: Frame[]; readonly isDamaged: boolean } {
  const sorted = frames.toSorted((left, right) => left.sequence - right.sequence)
  const { sequence: last = 0, firstNeeded = 1 } = sorted.at(-1) ?? {}
  const needed = sorted.filter(({ sequence }) => sequence >= firstNeeded)
  return { needed, isDamaged: needed.length <= last - firstNeeded }
}

/** Yields the entries of an intact frame. */
export function* entriesOf(read: ReadBytes, frame: Frame): Generator<Entry> {
  const bytes = read(frame.at, frame.length)
  for (let at = FRAME_HEADER_BYTES; at < bytes.length;) {
    const keyEnd = at + 2 + bytes.readUInt16BE(at)
    const key = bytes.toString('latin1', at + 2, keyEnd)
    const length = bytes.readUInt32BE(keyEnd + 4)
    yield { key, position: bytes.readUInt32BE(keyEnd), at: frame.at + keyEnd + 8, length }
    at = keyEnd + 8 + length
  }
}
