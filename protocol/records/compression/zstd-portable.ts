import { Decompress as ZstdPieces } from 'fzstd'
import { corrupt, type InvalidRecordError } from '../error.js'

/** How many compressed bytes the decoder gets per step. It is small, because four bytes may decompress to 128 KiB. */
const ZSTD_INPUT_BYTES = 128

/**
 * Decompresses all frames in JavaScript, which leaves each piece to the garbage collector. Skips zstd's content
 * checksums, because the batch CRC already covers the data.
 */
export function* portableZstdPieces(source: Uint8Array): Generator<Uint8Array, void, void> {
  const pieces: Uint8Array[] = []
  const decoder = new ZstdPieces(piece => {
    if (piece.length > 0) pieces.push(piece)
  })
  let failure: InvalidRecordError | null = null
  for (let at = 0; at < source.length && failure === null; at += ZSTD_INPUT_BYTES) {
    const end = Math.min(source.length, at + ZSTD_INPUT_BYTES)
    try {
      decoder.push(source.subarray(at, end), end === source.length)
    } catch (error) {
      failure = corrupt('zstd', (error as Error).message)
    }
    yield* pieces
    pieces.length = 0
  }
  if (failure !== null) throw failure
}
