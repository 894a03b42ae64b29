import { loadZlib, SyncStream } from '../zlib.js'
import { type CompressionType, clampLevel, compress } from './compression.js'
import { LZ4_END_MARK_BYTES, LZ4_WRITTEN_HEADER_BYTES } from './lz4.js'
import { STREAM_HEADER_BYTES } from './snappy.js'
import { ZSTD_CONTINUE } from './zstd.js'
import { KAFKA_WINDOW_LOG_MAX } from './zstd-frames.js'

/*
 * Compresses in pieces, for batches that are too large to be in memory at once. The result is always one frame or one
 * gzip member, because some clients read only the first.
 */

/** The largest piece that `write` accepts. Compressing it is short enough for the event loop. */
export const COMPRESSED_PIECE_BYTES_MAX = 256 * 1024

/** The results of all calls, in their order, make up the compressed data. Each is in memory of its own. */
export interface PieceCompressor {
  write(piece: Uint8Array): Uint8Array
  /** Call this once, after at least one `write`. */
  end(): Uint8Array
}

export interface PieceCompressorOptions {
  readonly level?: number | undefined
  /** How far back zstd should find repetitions, if that is farther than it usually does. */
  readonly windowBytes?: number
}

export function compressInPieces(type: CompressionType, options: PieceCompressorOptions = {}): PieceCompressor {
  const { level } = options
  switch (type) {
    case 'none':
      return { write: piece => Buffer.from(piece), end: () => Buffer.alloc(0) }
    case 'gzip':
      return gzipCompressor(level)
    case 'snappy':
      return blockCompressor(type, level, STREAM_HEADER_BYTES, 0)
    case 'lz4':
      return blockCompressor(type, level, LZ4_WRITTEN_HEADER_BYTES, LZ4_END_MARK_BYTES)
    case 'zstd':
      return zstdCompressor(options)
  }
}

/** Joins the independent blocks of several frames under the first header. The frame ends with `endBytes` zeros. */
function blockCompressor(
  type: CompressionType,
  level: number | undefined,
  headerBytes: number,
  endBytes: number,
): PieceCompressor {
  let start = 0
  return {
    write(piece) {
      const frame = compress(type, piece, level)
      const blocks = frame.subarray(start, frame.length - endBytes)
      start = headerBytes
      return blocks
    },
    end: () => Buffer.alloc(endBytes),
  }
}

const gzipHeader = [0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff]
const lastDeflateBlock = [3, 0]

/** A sync flush ends each piece at a byte boundary without ending the DEFLATE data, so the pieces can be joined. */
function gzipCompressor(level: number | undefined): PieceCompressor {
  const zlib = loadZlib()
  const options = { level: clampLevel('gzip', level), finishFlush: zlib.constants.Z_SYNC_FLUSH }
  let header = Buffer.from(gzipHeader)
  let crc = 0
  let length = 0
  return {
    write(piece) {
      crc = zlib.crc32(piece, crc)
      length += piece.length
      const bytes = Buffer.concat([header, zlib.deflateRawSync(piece, options)])
      header = Buffer.alloc(0)
      return bytes
    },
    end() {
      const trailer = Buffer.alloc(8)
      trailer.writeUInt32LE(crc, 0)
      trailer.writeUInt32LE(length % 2 ** 32, 4)
      return Buffer.concat([Buffer.from(lastDeflateBlock), trailer])
    },
  }
}

const ZSTD_END = 2
/** The window of the default level. */
const ZSTD_WINDOW_LOG_USUAL = 21

function zstdCompressor({ level, windowBytes = 0 }: PieceCompressorOptions): PieceCompressor {
  const windowLog = Math.min(Math.ceil(Math.log2(windowBytes)), KAFKA_WINDOW_LOG_MAX)
  const { constants } = loadZlib()
  const longRange = { [constants.ZSTD_c_windowLog]: windowLog, [constants.ZSTD_c_enableLongDistanceMatching]: 1 }
  const stream = new SyncStream('ZstdCompress', {
    [constants.ZSTD_c_compressionLevel]: clampLevel('zstd', level),
    ...(windowLog > ZSTD_WINDOW_LOG_USUAL && longRange),
  })
  // One call always suffices, because the encoder holds back less than a block of 128 KiB.
  const target = Buffer.allocUnsafeSlow(2 * COMPRESSED_PIECE_BYTES_MAX)
  const run = (mode: number, piece: Uint8Array): Uint8Array => {
    const failure = stream.write(mode, piece, 0, target)
    const { roomLeft, unread } = stream
    if (failure !== null || roomLeft === 0 || unread !== 0) throw new Error(`zstd cannot compress a piece: ${failure}`)
    return Buffer.from(target.subarray(0, target.length - roomLeft))
  }
  return {
    write: piece => run(ZSTD_CONTINUE, piece),
    end() {
      const rest = run(ZSTD_END, target.subarray(0, 0))
      stream.close()
      return rest
    },
  }
}
