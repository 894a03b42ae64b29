import { readInt32, writeInt32 } from '../batch.js'
import { corrupt } from '../error.js'
import { copyLiteral, copyMatch, type Views, viewOf } from './copy.js'
import { inflateBlockInWasm } from './scratch.js'

/*
 * Compresses and decompresses snappy. Decompression uses WebAssembly (blocks-wasm.ts) where available.
 *
 * Clients use the stream format of the Java library ("xerial"): a header, then blocks of up to 32 KiB of data.
 *
 *   header  82 "SNAPPY" 00 | version i32 = 1 | compatible version i32 = 1
 *   block   length i32 | raw snappy: plain length (unsigned varint), then literals and copies
 *
 * Some clients send one raw block without a header, which is accepted too. Several streams may follow each other.
 */
const streamMagic = [0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0x00]
export const STREAM_HEADER_BYTES = 16
const STREAM_VERSION = 1
/** The size of the blocks that we write, as in the Java library. */
const BLOCK_PLAIN_BYTES = 32 * 1024

function isStream(source: Uint8Array, at: number): boolean {
  if (source.length - at < STREAM_HEADER_BYTES) return false
  for (let index = 0; index < streamMagic.length; index++) if (source[at + index] !== streamMagic[index]) return false
  return true
}

/** Calls `visit` with the bounds of each raw block and returns the sum of the results. */
function eachBlock(source: Uint8Array, visit: (start: number, end: number, sum: number) => number): number {
  if (source.length === 0) throw corrupt('snappy', 'no data')
  if (!isStream(source, 0)) return visit(0, source.length, 0)
  let at = 0
  let sum = 0
  while (at < source.length) {
    if (isStream(source, at)) {
      at += STREAM_HEADER_BYTES
      continue
    }
    if (source.length - at < 4) throw corrupt('snappy', 'a block is incomplete')
    const length = readInt32(source, at)
    at += 4
    if (length < 0 || length > source.length - at)
      throw corrupt('snappy', `a block has ${length} bytes, but only ${source.length - at} are left`)
    sum += visit(at, at + length, sum)
    at += length
  }
  return sum
}

/** The decompressed length that a raw block declares. */
function declaredLength(source: Uint8Array, start: number, end: number): number {
  let value = 0
  let scale = 1
  for (let at = start; at < end && at < start + 5; at++) {
    const byte = source[at]!
    value += (byte & 0x7f) * scale
    if (byte < 0x80) return value
    scale *= 0x80
  }
  throw corrupt('snappy', 'a length has no end')
}

/** The decompressed length that snappy data declares. */
export function snappyInflatedBytes(source: Uint8Array): number {
  return eachBlock(source, (start, end) => declaredLength(source, start, end))
}

/**
 * Decompresses snappy data (a stream or one raw block) into `target`, which must have room for `snappyInflatedBytes`.
 * Returns the number of bytes. Throws CORRUPT_MESSAGE for an invalid block.
 */
export function snappyInflate(source: Uint8Array, target: Uint8Array): number {
  return eachBlock(source, (start, end, sum) => inflateBlock(source, start, end, target, sum))
}

/** The highest possible compression ratio: a 64-byte copy is encoded in 3 bytes. */
const BLOCK_RATIO_MAX = 22

/** Decompresses snappy data, block by block. */
export function* snappyPieces(source: Uint8Array): Generator<Uint8Array, void, void> {
  const blocks: number[] = []
  let failure: unknown = null
  try {
    eachBlock(source, (start, end) => blocks.push(start, end))
  } catch (error) {
    failure = error
  }
  for (let index = 0; index < blocks.length; index += 2) {
    const [start, end] = [blocks[index]!, blocks[index + 1]!]
    const bytes = declaredLength(source, start, end)
    if (bytes > (end - start) * BLOCK_RATIO_MAX)
      throw corrupt('snappy', 'a block announces more than it can inflate to')
    const target = new Uint8Array(bytes)
    inflateBlock(source, start, end, target, 0)
    yield target
  }
  if (failure !== null) throw failure
}

/** Decompresses one raw block to `target[targetStart...]` and returns its decompressed length. */
function inflateBlock(source: Uint8Array, start: number, end: number, target: Uint8Array, targetStart: number): number {
  const plain = declaredLength(source, start, end)
  const targetEnd = targetStart + plain
  if (targetEnd > target.length) throw corrupt('snappy', 'a block inflates to more than announced')

  // Skip the varint with the declared length.
  let at = start + 1
  while (source[at - 1]! > 0x7f) at++
  if (inflateBlockInWasm('snappy', source, at, end, target, targetStart, targetEnd) === plain) return plain

  const views: Views = { source: viewOf(source), target: viewOf(target) }
  let to = targetStart
  while (at < end) {
    const tag = source[at++]!
    let length = (tag >> 2) + 1

    // A literal.
    if ((tag & 3) === 0) {
      if (length > 60) {
        const bytes = length - 60
        if (at + bytes > end) throw corrupt('snappy', 'a literal is incomplete')
        length = 1
        for (let index = 0; index < bytes; index++) length += source[at + index]! * 2 ** (8 * index)
        at += bytes
      }
      if (length > end - at || length > targetEnd - to) throw corrupt('snappy', 'a literal exceeds the block')
      copyLiteral(views.source, at, views.target, to, length)
      to += length
      at += length
      continue
    }

    // A copy of earlier output, whose distance takes 1, 2 or 4 bytes.
    let distance = 0
    if ((tag & 3) === 1) {
      length = ((tag >> 2) & 7) + 4
      distance = ((tag >> 5) << 8) | source[at]!
      at += 1
    } else if ((tag & 3) === 2) {
      distance = source[at]! | (source[at + 1]! << 8)
      at += 2
    } else {
      distance = (source[at]! | (source[at + 1]! << 8) | (source[at + 2]! << 16) | (source[at + 3]! << 24)) >>> 0
      at += 4
    }

    if (at > end || distance === 0 || distance > to - targetStart || length > targetEnd - to) {
      throw corrupt('snappy', 'a copy starts before the block')
    }
    copyMatch(views.target, to, distance, length)
    to += length
  }

  if (to !== targetEnd) throw corrupt('snappy', 'a block inflates to less than announced')
  return plain
}

/** The maximum output size of `snappyDeflate` for an input of size `bytes`. */
export function snappyDeflatedBytesMax(bytes: number): number {
  const blocks = Math.max(1, Math.ceil(bytes / BLOCK_PLAIN_BYTES))
  return STREAM_HEADER_BYTES + blocks * 36 + bytes + Math.ceil(bytes / 6)
}

const HASH_BITS = 12
/** Maps the hash of four bytes to their latest position + 1. Positions before the current block are ignored. */
const lastSeen = new Int32Array(1 << HASH_BITS)

/** Compresses `source` into a stream at `target[targetStart...]` and returns its size. */
export function snappyDeflate(source: Uint8Array, target: Uint8Array, targetStart: number): number {
  target.set(streamMagic, targetStart)
  let to = targetStart + streamMagic.length
  for (let version = 0; version < 2; version++, to += 4) writeInt32(target, to, STREAM_VERSION)
  const views: Views = { source: viewOf(source), target: viewOf(target) }
  lastSeen.fill(0)
  for (let start = 0; start < source.length; start += BLOCK_PLAIN_BYTES) {
    const end = Math.min(source.length, start + BLOCK_PLAIN_BYTES)
    const size = deflateBlock(source, start, end, target, views, to + 4)
    writeInt32(target, to, size)
    to += 4 + size
  }
  return to - targetStart
}

/** Compresses one block greedily and returns its size. */
function deflateBlock(
  source: Uint8Array,
  start: number,
  end: number,
  target: Uint8Array,
  views: Views,
  targetStart: number,
): number {
  let to = targetStart
  let length = end - start
  for (; length > 0x7f; length >>>= 7) target[to++] = length | 0x80
  target[to++] = length

  let anchor = start
  let at = start
  let misses = 0
  while (at <= end - 4) {
    const word = views.source.getInt32(at, true)
    const slot = Math.imul(word, 0x1e35a7bd) >>> (32 - HASH_BITS)
    const from = lastSeen[slot]! - 1
    lastSeen[slot] = at + 1
    if (from < start || views.source.getInt32(from, true) !== word) {
      at += 1 + (misses++ >> 5)
      continue
    }

    misses = 0
    to = writeLiteral(views, anchor, at, target, to)
    const distance = at - from
    at += 4
    while (at < end && source[at] === source[at - distance]) at++
    to = writeCopies(distance, at - distance - from, target, to)
    anchor = at
  }

  return writeLiteral(views, anchor, end, target, to) - targetStart
}

function writeLiteral(views: Views, start: number, end: number, target: Uint8Array, targetStart: number): number {
  if (start === end) return targetStart
  let to = targetStart
  const rest = end - start - 1
  if (rest < 60) target[to++] = rest << 2
  else if (rest < 0x100) {
    target[to++] = 60 << 2
    target[to++] = rest
  } else {
    target[to++] = 61 << 2
    target[to++] = rest
    target[to++] = rest >> 8
  }
  copyLiteral(views.source, start, views.target, to, rest + 1)
  return to + rest + 1
}

/** Writes a match as copies of 4 to 64 bytes each. A long match is split so that no copy is too short. */
function writeCopies(distance: number, length: number, target: Uint8Array, targetStart: number): number {
  let to = targetStart
  let left = length
  while (left >= 68) {
    to = writeCopy(distance, 64, target, to)
    left -= 64
  }
  if (left > 64) {
    to = writeCopy(distance, 60, target, to)
    left -= 60
  }
  return writeCopy(distance, left, target, to)
}

function writeCopy(distance: number, length: number, target: Uint8Array, to: number): number {
  if (length < 12 && distance < 2048) {
    target[to] = 1 | ((length - 4) << 2) | ((distance >> 8) << 5)
    target[to + 1] = distance
    return to + 2
  }
  target[to] = 2 | ((length - 1) << 2)
  target[to + 1] = distance
  target[to + 2] = distance >> 8
  return to + 3
}
