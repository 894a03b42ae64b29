import { corrupt, InvalidRecordError, tooLarge } from '../error.js'
import { loadZlib } from '../zlib.js'
import { hasKeptDecoders, inflateKept } from './kept-decoders.js'
import { LZ4_LEVEL_FAST, lz4Deflate, lz4DeflatedBytesMax, lz4Inflate } from './lz4.js'
import { decompressInPieces } from './pieces.js'
import { isScratch, SCRATCH_BYTES_MAX, takeScratch } from './scratch.js'
import { snappyDeflate, snappyDeflatedBytesMax, snappyInflate, snappyInflatedBytes } from './snappy.js'
import { ZSTD_LEVEL_DEFAULT, ZSTD_LEVEL_MAX, ZSTD_LEVEL_MIN, zstdDeflate, zstdInflate } from './zstd.js'

/** The compression types. The index is the code in the batch header. */
export const compressionTypes = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const
export type CompressionType = (typeof compressionTypes)[number]

/** The largest batch that a leader decompresses at once. Larger ones are checked in pieces to limit memory. */
export const INFLATED_AT_ONCE_BYTES_MAX = 16 * 1024 * 1024

/** The maximum decompressed size for work that needs a whole batch or a whole record in memory. */
export const DEFAULT_INFLATED_BYTES_MAX = 2 ** 30

/** The compression type for a code in a header. Throws UNSUPPORTED_COMPRESSION_TYPE for undefined codes. */
export function compressionTypeOf(code: number): CompressionType {
  const type = compressionTypes[code]
  if (type !== undefined) return type
  throw new InvalidRecordError('UNSUPPORTED_COMPRESSION_TYPE', `Unknown compression type id: ${code}`)
}

export function compressionCodeOf(type: CompressionType): number {
  return compressionTypes.indexOf(type)
}

function inflateGzip(source: Uint8Array, bytesMax: number): Buffer {
  // The last four bytes give the decompressed size. It is only a hint, because the client controls it.
  const hint =
    source.length < 18 ? 0 : new DataView(source.buffer, source.byteOffset + source.length - 4).getUint32(0, true)
  if (hint > 0 && hint <= bytesMax && hint < SCRATCH_BYTES_MAX && hasKeptDecoders()) {
    const target = takeScratch(hint + 1)
    const length = inflateKept('gzip', source, target, hint + 1)
    if (length >= 0) return target.subarray(0, length)
  }
  const chunkSize = Math.max(64, Math.min(hint + 1, source.length * 1032, bytesMax, SCRATCH_BYTES_MAX))
  try {
    const plain = loadZlib().gunzipSync(source, { maxOutputLength: Math.max(1, bytesMax), chunkSize })
    if (plain.length <= bytesMax) return plain
  } catch (error) {
    if ((error as { code?: string }).code === 'ERR_BUFFER_TOO_LARGE') throw tooLarge('gzip', bytesMax)
    // node:zlib takes trailing bytes after the gzip data for another header, and fails. Kafka ignores such bytes, so
    // retry in pieces, where we read the headers ourselves.
    if (!headerErrors.has((error as Error).message)) throw corrupt('gzip', (error as Error).message)
    return inflateGzipInPieces(source, bytesMax)
  }
  throw tooLarge('gzip', bytesMax)
}

/** The messages with which node:zlib rejects an invalid gzip header. */
const headerErrors = new Set(['incorrect header check', 'unknown compression method', 'unknown header flags set'])

function inflateGzipInPieces(source: Uint8Array, bytesMax: number): Buffer {
  const pieces: Buffer[] = []
  let length = 0
  for (const piece of decompressInPieces('gzip', source)) {
    length += piece.length
    if (length > bytesMax) throw tooLarge('gzip', bytesMax)
    pieces.push(Buffer.from(piece))
  }
  return Buffer.concat(pieces, length)
}

function inflateSnappy(source: Uint8Array, bytesMax: number): Buffer {
  const bytes = snappyInflatedBytes(source)
  if (bytes > bytesMax) throw tooLarge('snappy', bytesMax)
  const target = takeScratch(bytes)
  return target.subarray(0, snappyInflate(source, target))
}

function inflateLz4(source: Uint8Array, bytesMax: number, ignoreHeaderChecksum: boolean): Uint8Array {
  const { target, length } = lz4Inflate(source, bytesMax, ignoreHeaderChecksum)
  return target.subarray(0, length)
}

/**
 * Like `decompress`, but avoids a copy: the next call of any function of this module may overwrite the result. It is
 * meant for validation, so by default it applies Kafka's limits for zstd windows (see zstd.ts).
 */
export function decompressTransient(
  type: CompressionType,
  source: Uint8Array,
  bytesMax: number,
  ignoreLz4HeaderChecksum = false,
  isProduced = true,
): Uint8Array {
  switch (type) {
    case 'none':
      return source
    case 'gzip':
      return inflateGzip(source, bytesMax)
    case 'snappy':
      return inflateSnappy(source, bytesMax)
    case 'lz4':
      return inflateLz4(source, bytesMax, ignoreLz4HeaderChecksum)
    case 'zstd':
      return zstdInflate(source, bytesMax, isProduced)
  }
}

/**
 * Decompresses the records of a batch or wrapper message. Allocates at most `bytesMax`, and the working memory of the
 * compression type. Throws CORRUPT_MESSAGE for invalid data, and MESSAGE_TOO_LARGE if the result exceeds `bytesMax`.
 */
export function decompress(
  type: CompressionType,
  source: Uint8Array,
  bytesMax: number,
  ignoreLz4HeaderChecksum = false,
): Buffer {
  const plain = decompressTransient(type, source, bytesMax, ignoreLz4HeaderChecksum, false)
  return isScratch(plain) ? Buffer.from(plain) : asBuffer(plain)
}

export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
}

/** The allowed and default values of `compression.gzip.level` and so on. */
const compressionLevels = {
  gzip: { min: 1, max: 9, default: -1 },
  lz4: { min: 1, max: 17, default: LZ4_LEVEL_FAST },
  zstd: { min: ZSTD_LEVEL_MIN, max: ZSTD_LEVEL_MAX, default: ZSTD_LEVEL_DEFAULT },
} as const

/** Limits `level` to the range of the type. Returns the default level if it is undefined. */
export function clampLevel(type: keyof typeof compressionLevels, level: number | undefined): number {
  const bounds = compressionLevels[type]
  if (level === undefined || level === bounds.default) return bounds.default
  return Math.max(bounds.min, Math.min(bounds.max, level))
}

/** Compresses `source` into new memory. `level` is limited to the range of the type. Snappy has no levels. */
export function compress(type: CompressionType, source: Uint8Array, level?: number): Buffer {
  if (isScratch(source)) source = Buffer.from(source)
  switch (type) {
    case 'none':
      return asBuffer(source)
    case 'gzip': {
      const gzipLevel = clampLevel(type, level)
      return loadZlib().gzipSync(source, { level: gzipLevel })
    }
    case 'snappy': {
      const target = takeScratch(snappyDeflatedBytesMax(source.length))
      return Buffer.from(target.subarray(0, snappyDeflate(source, target, 0)))
    }
    case 'lz4': {
      const target = takeScratch(lz4DeflatedBytesMax(source.length))
      return Buffer.from(target.subarray(0, lz4Deflate(source, target, 0, clampLevel(type, level))))
    }
    case 'zstd':
      return asBuffer(zstdDeflate(source, clampLevel(type, level)))
  }
}
