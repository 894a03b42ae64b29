import type { CompressionType } from './compression/compression.js'
import { zstdInflatedBytesMax } from './compression/zstd-frames.js'

/**
 * Limits on how much of a batch may be compressed or decompressed on the event loop. Each limit corresponds to about 20
 * ms for the slowest realistic data. Larger work runs as a job (see jobs.ts).
 */
const KIB = 1024
const MIB = 1024 * KIB

/** The maximum record count for validating a batch on the event loop. */
export const RECORDS_ON_LOOP_MAX = 100_000

/**
 * The largest input (`compressed`) and output (`inflated`) for decompression on the event loop. Most formats do not
 * state their output size. Without an input limit, we would often reach the output limit and have to start again on a
 * thread.
 */
const inflating = {
  none: { compressed: Infinity, inflated: Infinity },
  gzip: { compressed: 256 * KIB, inflated: 4 * MIB },
  snappy: { compressed: 2 * MIB, inflated: 8 * MIB },
  lz4: { compressed: 2 * MIB, inflated: 8 * MIB },
  zstd: { compressed: 2 * MIB, inflated: 8 * MIB },
} as const

/** For zstd data of at least this size, the output size is first estimated from the block headers. */
const ZSTD_MEASURED_BYTES_MIN = 128 * KIB

/** The output limit for decompressing `buffer[start, end)` on the event loop; 0 if that should not be tried. */
export function inflatedOnLoopBytesMax(type: CompressionType, buffer: Uint8Array, start: number, end: number): number {
  const { compressed, inflated } = inflating[type]
  if (end - start > compressed) return 0
  if (type !== 'zstd' || end - start < ZSTD_MEASURED_BYTES_MIN) return inflated
  return zstdInflatedBytesMax(buffer.subarray(start, end)) > inflated ? 0 : inflated
}

/** The largest input to compress on the event loop. It is smaller at high levels, which are up to 50 times slower. */
export function deflatedOnLoopBytesMax(type: CompressionType, level: number | undefined): number {
  const isHigh =
    level !== undefined &&
    ((type === 'gzip' && level > 6) || (type === 'lz4' && level !== 9) || (type === 'zstd' && level > 6))
  if (isHigh) return 16 * KIB
  return type === 'gzip' ? 256 * KIB : MIB
}

/** The maximum size that a timestamp search decompresses on the event loop. The search uses slow decoders. */
export const SEARCHED_ON_LOOP_BYTES_MAX = 256 * KIB
