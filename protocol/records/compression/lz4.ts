import { xxhash32 } from '../checksum/xxhash32.js'
import { corrupt, type InvalidRecordError, tooLarge } from '../error.js'
import { copyLiteral, copyMatch, type Views, viewOf } from './copy.js'
import { chooseMatches } from './lz4-high.js'
import { inflateBlockInWasm, takeScratch } from './scratch.js'

/*
 * Compresses and decompresses LZ4 frames. This module enforces the size limit within each block, reads the faulty
 * frames of old clients, and has no dependencies. It decompresses in WebAssembly (blocks-wasm.ts) where available.
 *
 *   magic 04 22 4D 18 | FLG | BD | [content size u64] | header checksum u8
 *   | blocks: size u32 (bit 31: stored plain), data, [checksum u32] | end mark 00000000 | [content checksum u32]
 *
 * As in Kafka, blocks must be independent, and the content checksum and anything after the end mark are ignored.
 */
const FRAME_MAGIC = 0x184d2204
const INDEPENDENT_BLOCKS_FLAG = 0x20
const BLOCK_CHECKSUM_FLAG = 0x10
const CONTENT_SIZE_FLAG = 0x08
const DICTIONARY_FLAG = 0x01
const STORED_FLAG = 0x8000_0000
/** The highest possible compression ratio of a block. */
const BLOCK_RATIO_MAX = 255

function uint32At(source: Uint8Array, at: number): number {
  return (source[at]! | (source[at + 1]! << 8) | (source[at + 2]! << 16) | (source[at + 3]! << 24)) >>> 0
}

interface FrameHeader {
  readonly blocksStart: number
  readonly blockBytesMax: number
  readonly hasBlockChecksums: boolean
}

function readFrameHeader(source: Uint8Array, ignoreHeaderChecksum: boolean): FrameHeader {
  if (source.length < 7) throw corrupt('lz4', 'Stream ended prematurely')
  if (uint32At(source, 0) !== FRAME_MAGIC) throw corrupt('lz4', 'Stream unsupported (invalid magic bytes)')
  const flags = source[4]!
  const blockCode = (source[5]! >> 4) & 7
  if (flags >> 6 !== 1 || (source[5]! & 0x8f) !== 0 || blockCode < 4 || (flags & (DICTIONARY_FLAG | 2)) !== 0) {
    throw corrupt('lz4', 'Stream frame descriptor corrupted')
  }
  if ((flags & INDEPENDENT_BLOCKS_FLAG) === 0) throw corrupt('lz4', 'Dependent block stream is unsupported')
  const checksumAt = flags & CONTENT_SIZE_FLAG ? 14 : 6
  if (source.length <= checksumAt) throw corrupt('lz4', 'Stream ended prematurely')
  if (!ignoreHeaderChecksum && ((xxhash32(source, 4, checksumAt) >>> 8) & 0xff) !== source[checksumAt]) {
    throw corrupt('lz4', 'Stream frame descriptor corrupted')
  }
  return {
    blocksStart: checksumAt + 1,
    blockBytesMax: 1 << (8 + 2 * blockCode),
    hasBlockChecksums: (flags & BLOCK_CHECKSUM_FLAG) !== 0,
  }
}

/** Calls `visit` with the bounds of every block, up to the end mark. `verify` also compares block checksums. */
function eachBlock(
  source: Uint8Array,
  header: FrameHeader,
  verify: boolean,
  visit: (start: number, end: number, stored: boolean) => void,
): void {
  let at = header.blocksStart
  for (;;) {
    if (source.length - at < 4) throw corrupt('lz4', 'Stream ended prematurely')
    const word = uint32At(source, at)
    at += 4
    if (word === 0) return
    const stored = word >= STORED_FLAG
    const size = stored ? word - STORED_FLAG : word
    if (size > header.blockBytesMax) throw corrupt('lz4', `Block size ${size} exceeded max: ${header.blockBytesMax}`)
    if (size > source.length - at) throw corrupt('lz4', 'Stream ended prematurely')
    visit(at, at + size, stored)
    at += size
    if (header.hasBlockChecksums) {
      if (source.length - at < 4) throw corrupt('lz4', 'Stream ended prematurely')
      if (verify && uint32At(source, at) !== xxhash32(source, at - size, at))
        throw corrupt('lz4', 'Block checksum mismatch')
      at += 4
    }
  }
}

/**
 * Decompresses one frame into scratch memory. Throws CORRUPT_MESSAGE, or MESSAGE_TOO_LARGE above `bytesMax`. Set
 * `ignoreHeaderChecksum` for magic 0, because old clients computed that checksum incorrectly (KAFKA-3160).
 */
export function lz4Inflate(
  source: Uint8Array,
  bytesMax: number,
  ignoreHeaderChecksum: boolean,
): { target: Uint8Array; length: number } {
  const header = readFrameHeader(source, ignoreHeaderChecksum)
  const { blockBytesMax } = header
  let bound = 0
  eachBlock(source, header, false, (start, end, stored) => {
    bound += stored ? end - start : Math.min(blockBytesMax, (end - start) * BLOCK_RATIO_MAX)
  })
  const target = takeScratch(Math.min(bound, bytesMax))
  const limit = Math.min(target.length, bytesMax)
  let length = 0
  eachBlock(source, header, true, (start, end, stored) => {
    if (stored) {
      if (end - start > limit - length) throw tooLarge('lz4', bytesMax)
      target.set(source.subarray(start, end), length)
      length += end - start
      return
    }
    length += inflateBlock(source, start, end, target, length, Math.min(limit, length + blockBytesMax), bytesMax)
  })
  return { target, length }
}

/** Decompresses one frame, block by block. Each block overwrites the previous one. */
export function* lz4Pieces(source: Uint8Array): Generator<Uint8Array, void, void> {
  const header = readFrameHeader(source, false)
  const blocks: { readonly start: number; readonly end: number; readonly stored: boolean }[] = []
  let failure: unknown = null
  try {
    eachBlock(source, header, true, (start, end, stored) => blocks.push({ start, end, stored }))
  } catch (error) {
    failure = error
  }
  const target = new Uint8Array(header.blockBytesMax)
  for (const { start, end, stored } of blocks) {
    if (stored) yield source.subarray(start, end)
    else yield target.subarray(0, inflateBlock(source, start, end, target, 0, target.length, Number.POSITIVE_INFINITY))
  }
  if (failure !== null) throw failure
}

/** Decompresses one block to `target[targetStart, targetEnd)` and returns its decompressed length. */
function inflateBlock(
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  targetStart: number,
  targetEnd: number,
  bytesMax: number,
): number {
  const inflated = inflateBlockInWasm('lz4', source, start, end, target, targetStart, targetEnd)
  if (inflated >= 0) return inflated

  const views: Views = { source: viewOf(source), target: viewOf(target) }
  let at = start
  let to = targetStart
  while (at < end) {
    // Each sequence begins with literals. The last sequence has nothing else.
    const token = source[at++]!
    let length = token >> 4
    if (length === 15) {
      let byte = 255
      while (byte === 255 && at < end) length += byte = source[at++]!
    }
    if (length > end - at) throw corrupt('lz4', 'literals exceed the block')
    if (length > targetEnd - to) throw overrun(targetEnd, bytesMax)
    copyLiteral(views.source, at, views.target, to, length)
    to += length
    at += length
    if (at === end) return to - targetStart

    // A match follows, which repeats earlier output.
    const distance = source[at]! | (source[at + 1]! << 8)
    at += 2
    length = (token & 15) + 4
    if (length === 19) {
      let byte = 255
      while (byte === 255 && at < end) length += byte = source[at++]!
    }
    if (at >= end || distance === 0 || distance > to - targetStart)
      throw corrupt('lz4', 'a match starts before the block')
    if (length > targetEnd - to) throw overrun(targetEnd, bytesMax)
    copyMatch(views.target, to, distance, length)
    to += length
  }
  throw corrupt('lz4', 'a block does not end with literals')
}

function overrun(targetEnd: number, bytesMax: number): InvalidRecordError {
  return targetEnd === bytesMax
    ? tooLarge('lz4', bytesMax)
    : corrupt('lz4', 'a block inflates to more than the maximum')
}

const WRITTEN_BLOCK_BYTES = 64 * 1024
/** Kafka's frame header: version 1, independent blocks of up to 64 KiB, no block or content checksums. */
const writtenHeader = [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82]
export const LZ4_WRITTEN_HEADER_BYTES = writtenHeader.length
export const LZ4_END_MARK_BYTES = 4

/** The maximum output size of `lz4Deflate` for an input of size `bytes`. */
export function lz4DeflatedBytesMax(bytes: number): number {
  return writtenHeader.length + bytes + 4 * Math.ceil(bytes / WRITTEN_BLOCK_BYTES) + 4
}

const HASH_BITS = 13
/** Maps the hash of four bytes to their latest position + 1. Positions before the current block are ignored. */
const lastSeen = new Int32Array(1 << HASH_BITS)

/** Kafka's default lz4 level. It uses the fast compressor; every other level, even a lower one, uses lz4-high.ts. */
export const LZ4_LEVEL_FAST = 9

/** Compresses `source` into one frame at `target[targetStart...]` and returns its size. */
export function lz4Deflate(
  source: Uint8Array,
  target: Uint8Array,
  targetStart: number,
  level = LZ4_LEVEL_FAST,
): number {
  target.set(writtenHeader, targetStart)
  let to = targetStart + writtenHeader.length
  const views: Views = { source: viewOf(source), target: viewOf(target) }
  lastSeen.fill(0)
  for (let start = 0; start < source.length; start += WRITTEN_BLOCK_BYTES) {
    const end = Math.min(source.length, start + WRITTEN_BLOCK_BYTES)
    let size =
      level === LZ4_LEVEL_FAST
        ? deflateBlock(source, start, end, target, views, to + 4)
        : deflateBlockHigh(source, start, end, target, views, to + 4, level)
    let word = size
    if (size === 0) {
      size = end - start
      target.set(source.subarray(start, end), to + 4)
      word = size + STORED_FLAG
    }
    for (let byte = 0; byte < 4; byte++) target[to + byte] = word / 2 ** (8 * byte)
    to += 4 + size
  }
  target.fill(0, to, to + 4)
  return to + 4 - targetStart
}

/** Matches may not begin in the last twelve bytes of a block, nor reach into the last five. */
const MATCH_START_MARGIN = 12
const MATCH_END_MARGIN = 5

function hashOf(word: number): number {
  return Math.imul(word, 0x9e3779b1) >>> (32 - HASH_BITS)
}

/** Compresses one block greedily. Returns its size, or 0 if it would not be smaller. */
function deflateBlock(
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  views: Views,
  targetStart: number,
): number {
  const targetEnd = targetStart + (end - start) - 1
  const lastStart = end - MATCH_START_MARGIN
  const lastEnd = end - MATCH_END_MARGIN
  let to = targetStart
  let anchor = start
  let at = start
  let misses = 0

  while (at <= lastStart) {
    const word = views.source.getInt32(at, true)
    const slot = hashOf(word)
    const candidate = lastSeen[slot]! - 1
    lastSeen[slot] = at + 1
    if (candidate < start || at - candidate > 0xffff || views.source.getInt32(candidate, true) !== word) {
      at += 1 + (misses++ >> 6)
      continue
    }

    // Extend the match forwards, and then backwards into the pending literals.
    misses = 0
    const distance = at - candidate
    let matched = at + 4
    while (matched < lastEnd && source[matched] === source[matched - distance]) matched++
    while (at > anchor && at - distance > start && source[at - 1] === source[at - 1 - distance]) at--

    to = writeSequence(views, anchor, at, distance, matched - at, target, to, targetEnd)
    if (to < 0) return 0
    at = matched
    anchor = matched
    // Also index a position near the end of this match, so that later matches can refer to it.
    if (at <= lastStart) lastSeen[hashOf(views.source.getInt32(at - 2, true))] = at - 1
  }

  to = writeSequence(views, anchor, end, 0, 0, target, to, targetEnd)
  return to < 0 ? 0 : to - targetStart
}

/** Like `deflateBlock`, but slower and with better compression. `level` is `compression.lz4.level`. */
function deflateBlockHigh(
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  views: Views,
  targetStart: number,
  level: number,
): number {
  const targetEnd = targetStart + (end - start) - 1
  let to = targetStart
  const anchor = chooseMatches(source, start, end, level, (literalsStart, at, distance, length) => {
    to = writeSequence(views, literalsStart, at, distance, length, target, to, targetEnd)
    return to >= 0
  })
  if (anchor < 0) return 0
  to = writeSequence(views, anchor, end, 0, 0, target, to, targetEnd)
  return to < 0 ? 0 : to - targetStart
}

/**
 * Writes the literals `source[anchor, at)` and a match, or no match if `length` is 0. Returns the position after it, or
 * -1 if there is no room.
 */
function writeSequence(
  views: Views,
  anchor: number,
  at: number,
  distance: number,
  length: number,
  target: Uint8Array,
  targetStart: number,
  targetEnd: number,
): number {
  const literals = at - anchor
  if (targetStart + literals + literals / 255 + length / 255 + 6 > targetEnd) return -1
  let to = targetStart
  const tokenAt = to++
  let token = Math.min(literals, 15) << 4
  if (literals >= 15) to = writeLength(literals - 15, target, to)
  copyLiteral(views.source, anchor, views.target, to, literals)
  to += literals
  if (length > 0) {
    target[to++] = distance
    target[to++] = distance >> 8
    token |= Math.min(length - 4, 15)
    if (length >= 19) to = writeLength(length - 19, target, to)
  }
  target[tokenAt] = token
  return to
}

function writeLength(rest: number, target: Uint8Array, start: number): number {
  let to = start
  for (; rest >= 255; rest -= 255) target[to++] = 255
  target[to++] = rest
  return to
}
