import { corrupt, InvalidRecordError } from '../error.js'

/*
 * Reads the headers of zstd frames and their blocks, which give the end and the largest possible result of each frame.
 * The decoders of node:zlib trust the sizes in the data. Some versions also stop after the first frame, or accept an
 * incomplete one.
 *
 *   frame  28 B5 2F FD | descriptor | [window] | [dictionary id] | [content size]
 *          | blocks: u24 (bit 0 last, bits 1-2 type, then size), data | [checksum u32]
 */
const FRAME_MAGIC = 0xfd2fb528
const SKIPPABLE_MAGIC = 0x184d2a50
/** The bit of the descriptor for a frame without a window code. Its window is its content. */
const SINGLE_SEGMENT = 0x20
const HAS_CHECKSUM = 4
const BLOCK_BYTES_MAX = 128 * 1024
/** The largest window that Kafka and its clients decompress, and the default limit of node:zlib. */
export const KAFKA_WINDOW_LOG_MAX = 27
/** The largest window for reading stored batches. Only the part of a window that the data fills takes memory. */
export const STORED_WINDOW_LOG_MAX = 30

export interface Frame {
  /** The whole frame, with its header. */
  readonly bytes: Uint8Array
  readonly headerBytes: number
  /** The largest possible decompressed size. */
  readonly bound: number
  /** Whether the frame header states the decompressed size. If so, `bound` is that exact size. */
  readonly isSizeKnown: boolean
  /** How far back a match may reach. */
  readonly windowBytes: number
  /** Whether Kafka may refuse the frame for its window, which is huge, or perhaps smaller than a block. */
  readonly hasOddWindow: boolean
}

function uintAt(source: Uint8Array, at: number, bytes: number): number {
  if (at + bytes > source.length) throw corrupt('zstd', 'a frame is incomplete')
  let value = 0
  for (let index = 0; index < bytes; index++) value += source[at + index]! * 2 ** (8 * index)
  return value
}

const contentSizeBytes = [0, 2, 4, 8]
const dictionaryIdBytes = [0, 1, 2, 4]

/** Reads the headers of the frame at `start` and of its blocks, without decompressing them. */
function walkFrame(source: Uint8Array, start: number): Frame {
  if (uintAt(source, start, 4) !== FRAME_MAGIC) throw corrupt('zstd', 'no frame header')
  const descriptor = uintAt(source, start + 4, 1)
  if (descriptor & 8) throw corrupt('zstd', 'a reserved bit of the frame header is set')
  const isSingleSegment = (descriptor & SINGLE_SEGMENT) !== 0

  let at = start + 5
  let window = 0
  if (!isSingleSegment) {
    const code = uintAt(source, at++, 1)
    window = 2 ** (10 + (code >> 3)) * (1 + (code & 7) / 8)
  }

  const idBytes = dictionaryIdBytes[descriptor & 3]!
  if (uintAt(source, at, idBytes) !== 0) throw corrupt('zstd', 'it needs a dictionary')
  at += idBytes

  const sizeBytes = descriptor >> 6 === 0 && isSingleSegment ? 1 : contentSizeBytes[descriptor >> 6]!
  const isSizeKnown = sizeBytes !== 0
  const declared = uintAt(source, at, sizeBytes) + (sizeBytes === 2 ? 256 : 0)
  at += sizeBytes
  const headerBytes = at - start

  // Walk the blocks to find the frame's end, and an upper bound for its inflated size.
  const windowBytes = isSingleSegment ? declared : window
  const blockMax = Math.min(windowBytes, BLOCK_BYTES_MAX)
  let bound = 0
  let largestBlock = 0
  for (let last = false; !last;) {
    const block = uintAt(source, at, 3)
    const type = (block >> 1) & 3
    const size = block >>> 3
    if (type === 3 || size > BLOCK_BYTES_MAX) throw corrupt('zstd', 'unknown block type or size')
    // Reject an empty compressed block here, because some decoders skip it and others refuse it.
    if (type === 2 && size === 0) throw corrupt('zstd', 'a compressed block is empty')
    last = (block & 1) === 1
    bound += type === 2 ? blockMax : size
    largestBlock = Math.max(largestBlock, size)
    at += 3 + (type === 1 ? 1 : size)
  }

  const end = at + (descriptor & HAS_CHECKSUM ? 4 : 0)
  if (end > source.length) throw corrupt('zstd', 'a frame is incomplete')
  if (isSizeKnown && declared > bound) throw corrupt('zstd', 'a frame announces more than it can inflate to')
  if (isSizeKnown) bound = declared

  // Only decompression tells whether a compressed block exceeds a small window. Clients that choose one state the size.
  const mayExceedWindow = largestBlock > blockMax || (!isSizeKnown && blockMax < BLOCK_BYTES_MAX)
  const hasOddWindow = mayExceedWindow || windowBytes > 2 ** KAFKA_WINDOW_LOG_MAX
  return { bytes: source.subarray(start, end), headerBytes, bound, isSizeKnown, windowBytes, hasOddWindow }
}

/** Yields the frames of `source`, except skippable ones. Throws CORRUPT_MESSAGE at an invalid or incomplete one. */
export function* zstdFrames(source: Uint8Array): Generator<Frame, void, void> {
  for (let at = 0; at < source.length;) {
    if (uintAt(source, at, 4) >>> 4 === SKIPPABLE_MAGIC >>> 4) {
      at += 8 + uintAt(source, at + 4, 4)
      if (at > source.length) throw corrupt('zstd', 'a skippable frame is incomplete')
      continue
    }
    const frame = walkFrame(source, at)
    at += frame.bytes.length
    yield frame
  }
}

/** An upper bound on the decompressed size, computed from the block headers; Infinity if they are corrupt. */
export function zstdInflatedBytesMax(source: Uint8Array): number {
  let bytes = 0
  try {
    for (const { bound } of zstdFrames(source)) bytes += bound
    return bytes
  } catch (error) {
    if (error instanceof InvalidRecordError) return Infinity
    throw error
  }
}

/**
 * Returns a copy of a frame whose header has no content size, and the smallest power of two from `windowBytes` on as
 * its window. The window is at least as large as any block, and at most the limit for stored batches.
 */
export function withWindow({ bytes, headerBytes }: Frame, windowBytes: number): Uint8Array {
  const windowLog = Math.min(Math.ceil(Math.log2(Math.max(windowBytes, BLOCK_BYTES_MAX))), STORED_WINDOW_LOG_MAX)
  const fields = Uint8Array.of(bytes[4]! & HAS_CHECKSUM, (windowLog - 10) << 3)
  return Buffer.concat([bytes.subarray(0, 4), fields, bytes.subarray(headerBytes)])
}
