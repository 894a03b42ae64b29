import { crc32 } from '../checksum/crc32.js'
import { corrupt } from '../error.js'
import { loadZlib, SyncStream } from '../zlib.js'
import type { CompressionType } from './compression.js'
import { lz4Pieces } from './lz4.js'
import { snappyPieces } from './snappy.js'
import { zstdPieces } from './zstd.js'

/*
 * Decompresses in pieces, for batches that are too large to be in memory at once. It is slower than `decompress`, but
 * needs only the memory of one piece and the window of the compression type.
 */

/**
 * Decompresses `source` in pieces. Each piece is valid until the next one is requested. For damaged data, returns the
 * readable pieces and then throws CORRUPT_MESSAGE. `isProduced` applies Kafka's limits for zstd windows (see zstd.ts).
 */
export function decompressInPieces(
  type: CompressionType,
  source: Uint8Array,
  isProduced = false,
): Generator<Uint8Array, void, void> {
  switch (type) {
    case 'none':
      return [source].values() as Generator<Uint8Array, void, void>
    case 'gzip':
      return gzipPieces(source)
    case 'snappy':
      return snappyPieces(source)
    case 'lz4':
      return lz4Pieces(source)
    case 'zstd':
      return zstdPieces(source, isProduced)
  }
}

const TRAILER_BYTES = 8
/** The size of a piece of gzip data. It matches Kafka's, so that both read equally far into damaged data. */
const GZIP_PIECE_BYTES = 16 * 1024

/** Decompresses all members of a gzip file. As in Kafka, trailing bytes are ignored. */
function* gzipPieces(source: Uint8Array): Generator<Uint8Array, void, void> {
  const stream = new SyncStream('InflateRaw')
  const target = new Uint8Array(GZIP_PIECE_BYTES)
  try {
    for (let at = 0; at === 0 || source.length - at > 18; stream.reset()) {
      const start = gzipHeaderEnd(source, at)
      if (start < 0) {
        if (at > 0) return
        throw corrupt('gzip', 'not in gzip format')
      }
      at = yield* memberPieces(stream, source, start, target)
    }
  } finally {
    stream.close()
  }
}

/** Decompresses the DEFLATE data at `start` and checks the trailer behind it. Returns the end of the member. */
function* memberPieces(stream: SyncStream, source: Uint8Array, start: number, target: Uint8Array) {
  const zlib = loadZlib()
  let at = start
  let crc = 0
  let length = 0
  // zlib leaves room in the target only at the end of the DEFLATE data, or if the source is cut off before that.
  for (let roomLeft = 0; roomLeft === 0;) {
    const failure = stream.write(zlib.constants.Z_SYNC_FLUSH, source, at, target)
    if (failure !== null) throw corrupt('gzip', failure)
    roomLeft = stream.roomLeft
    at = source.length - stream.unread
    if (roomLeft === target.length) break
    const piece = target.subarray(0, target.length - roomLeft)
    crc = zlib.crc32(piece, crc)
    length += piece.length
    yield piece
  }

  if (source.length - at < TRAILER_BYTES) throw corrupt('gzip', 'unexpected end of file')
  const trailer = new DataView(source.buffer, source.byteOffset + at, TRAILER_BYTES)
  if (trailer.getUint32(0, true) !== crc) throw corrupt('gzip', 'incorrect data check')
  if (trailer.getUint32(4, true) !== length % 2 ** 32) throw corrupt('gzip', 'incorrect length check')
  return at + TRAILER_BYTES
}

const HEADER_CHECKSUM_FLAG = 2
const EXTRA_FLAG = 4
const textFlags = [8, 16]

/** The position of the data of the gzip member at `start`; -1 if there is no member. */
function gzipHeaderEnd(source: Uint8Array, start: number): number {
  if (source[start] !== 0x1f || source[start + 1] !== 0x8b || source[start + 2] !== 8) return -1
  const flags = source[start + 3]!
  let at = start + 10
  if (flags & EXTRA_FLAG) at += 2 + (source[at]! | (source[at + 1]! << 8))
  for (const flag of textFlags) {
    if ((flags & flag) === 0) continue
    const zero = source.indexOf(0, at)
    if (zero < 0) return -1
    at = zero + 1
  }
  if (flags & HEADER_CHECKSUM_FLAG) {
    if ((source[at]! | (source[at + 1]! << 8)) !== (crc32(source, start, at) & 0xffff)) return -1
    at += 2
  }
  return at <= source.length ? at : -1
}
