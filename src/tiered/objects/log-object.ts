/*
 * The `.log` object. In the compressed form, each chunk of the segment is one zstd frame:
 *
 *   segment   | chunk 0    | chunk 1    | chunk 2 |
 *   object    | frame 0 | frame 1 | frame 2 |
 */

import { zstdInflatedBytesMax } from '#protocol/records/compression/zstd-frames.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import type { RunBatchJob } from '#protocol/records/jobs.js'
import { type ObjectStore, StoreFailure } from '../../object-store/object-store.js'
import { damaged, objectName, readExactly } from './damage.js'
import type { Compression, SegmentManifest } from './manifest.js'

/** The maximum chunk size, as a chunk is decompressed in memory. Aiven's plugin recommends 4 MiB chunks. */
const CHUNK_BYTES_MAX = 64 * 1024 * 1024
const CHUNKS_MAX = 1_048_576
/** The fixed part of the encoded frame sizes: the count, the smallest size, the width and the last size. */
const SIZES_OVERHEAD_BYTES = 13

/** Reads the bytes of a remote segment, and decompresses them if necessary. */
export interface LogObject {
  /** The name of the object in error messages. */
  readonly name: string
  readonly size: number
  /** A read must start at a multiple of `alignment`, and end at such a multiple or at `size`. */
  readonly alignment: number
  /** The memory that this object holds, for cache accounting. */
  readonly keptBytes: number
  /** Fills `target` with the segment's bytes from `position` on. */
  read(position: number, target: Buffer, signal: AbortSignal): Promise<void>
}

/** Opens the `.log` object that a manifest describes. Rejects with StoreFailure if the manifest is invalid. */
export async function openLogObject(
  store: ObjectStore,
  key: string,
  { size, compression }: SegmentManifest,
  runJob: RunBatchJob,
): Promise<LogObject> {
  const name = objectName(store, key)
  const readStored: LogObject['read'] = (position, target, signal) => readExactly(store, key, position, target, signal)
  if (compression === null) return { name, size, alignment: 1, keptBytes: 0, read: readStored }
  const { chunkBytes } = compression
  const positions = await framePositions(compression, size, `The manifest of ${name}`, runJob)
  const read: LogObject['read'] = async (position, target, signal) => {
    const start = positions[position / chunkBytes]!
    const frames = Buffer.allocUnsafeSlow(positions[Math.ceil((position + target.length) / chunkBytes)]! - start)
    await readStored(start, frames, signal)
    const plain = await inflate(frames, target.length, name, runJob)
    if (plain.length < target.length) throw damaged(name, `the chunk at ${position} is too short`)
    target.set(plain)
  }
  return { name, size, alignment: chunkBytes, keptBytes: positions.byteLength, read }
}

/** Computes the position of each zstd frame in the object. The last element is the size of the object. */
async function framePositions(
  { chunkBytes, frameSizes }: Compression,
  size: number,
  name: string,
  runJob: RunBatchJob,
): Promise<Float64Array> {
  const count = Math.ceil(size / chunkBytes)
  const largest = Math.min(chunkBytes, size)
  if (largest > CHUNK_BYTES_MAX || count > CHUNKS_MAX) {
    const limit = `Ottla reads at most ${CHUNKS_MAX} compressed chunks of at most ${CHUNK_BYTES_MAX} bytes`
    throw new StoreFailure('refused', `${name} has ${count} chunks of ${chunkBytes} bytes: ${limit}`)
  }
  const sizeOf = Buffer.isBuffer(frameSizes)
    ? decodeSizes(await inflate(frameSizes, SIZES_OVERHEAD_BYTES + 4 * count, name, runJob), count, name)
    : (index: number) => frameSizes[index < count - 1 ? 0 : 1]
  // An upper bound for a zstd frame, which is slightly larger than its input if the data is incompressible.
  const frameBytesMax = largest + Math.ceil(largest / 128) + 128
  const positions = new Float64Array(count + 1)
  for (let index = 0; index < count; index++) {
    const bytes = sizeOf(index)
    if (bytes < 1 || bytes > frameBytesMax) throw damaged(name, `chunk ${index} cannot have ${bytes} bytes`)
    positions[index + 1] = positions[index]! + bytes
  }
  return positions
}

/**
 * Decodes the frame sizes. The layout is `i32 count | i32 smallest | i8 width | deltas | i32 last`. Each size except
 * the last is stored as a `width`-byte delta from the smallest size.
 */
function decodeSizes(encoded: Buffer, count: number, name: string): (index: number) => number {
  const width = count > 1 ? (encoded[8] ?? 0) : 1
  const bytes = count > 1 ? SIZES_OVERHEAD_BYTES + (count - 1) * width : 4 + 4 * count
  if (width < 1 || width > 4 || encoded.length !== bytes || encoded.readInt32BE(0) !== count) {
    throw damaged(name, `transformedChunks does not have the sizes of ${count} chunks`)
  }
  return index =>
    index === count - 1
      ? encoded.readInt32BE(bytes - 4)
      : encoded.readInt32BE(4) + encoded.readUIntBE(9 + index * width, width)
}

/** Decompresses zstd frames. Checks their declared size against `bytesMax` before it allocates memory. */
async function inflate(bytes: Buffer, bytesMax: number, name: string, runJob: RunBatchJob): Promise<Buffer> {
  if (zstdInflatedBytesMax(bytes) > bytesMax) throw damaged(name, `expected zstd frames of at most ${bytesMax} bytes`)
  try {
    const plain = await runJob({ kind: 'inflate', type: 'zstd', bytes, ignoreLz4HeaderChecksum: false })
    return Buffer.from(plain.buffer, plain.byteOffset, plain.length)
  } catch (error) {
    if (!(error instanceof InvalidRecordError)) throw error
    throw damaged(name, error.message)
  }
}
