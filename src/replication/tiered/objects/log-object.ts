/*
 * The `.log` object. In the compressed form, each chunk of the segment is one zstd frame:
 *
 *   segment   | chunk 0    | chunk 1    | chunk 2 |
 *   object    | frame 0 | frame 1 | frame 2 |
 */

import { zstdInflatedBytesMax } from '#protocol/records/compression/zstd.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import type { RunBatchJob } from '#protocol/records/jobs.js'
import type { ObjectStore } from '../../../object-store/object-store.js'
import { StoreFailure } from '../../../object-store/object-store.js'
import { damaged, objectName, readExactly } from './damage.js'
import type { Compression, Manifest } from './manifest.js'

/** A compressed chunk is in memory as a whole. The plugin's documentation suggests 4 MiB. */
const CHUNK_BYTES_MAX = 64 * 1048576
const CHUNKS_MAX = 1_048_576
/** The count, the smallest size, the width, and the last size. */
const SIZES_OVERHEAD_BYTES = 13

/** The bytes of a remote segment, however they are stored. */
export interface LogObject {
  /** For messages. */
  readonly name: string
  readonly size: number
  /** A read begins at a multiple of this, and ends at one or at `size`. */
  readonly alignment: number
  /** What this value keeps in memory. */
  readonly keptBytes: number
  /** Fills all of `target`. */
  read(position: number, target: Buffer, signal: AbortSignal): Promise<void>
}

/** Rejects with StoreFailure if the manifest cannot be right. */
export async function openLogObject(
  store: ObjectStore,
  key: string,
  { size, compression }: Manifest,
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

/** The position of each frame, and then the size of the object. */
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
  // Data that zstd cannot compress grows by less than this.
  const frameBytesMax = largest + Math.ceil(largest / 128) + 128
  const positions = new Float64Array(count + 1)
  for (let index = 0; index < count; index++) {
    const bytes = sizeOf(index)
    if (bytes < 1 || bytes > frameBytesMax) throw damaged(name, `chunk ${index} cannot have ${bytes} bytes`)
    positions[index + 1] = positions[index]! + bytes
  }
  return positions
}

/** `i32 count | i32 smallest | i8 width | each size but the last, minus the smallest | i32 last`. */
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

/** The plugin's frames state their size, so nothing is allocated for one that would exceed `bytesMax`. */
async function inflate(bytes: Buffer, bytesMax: number, name: string, runJob: RunBatchJob): Promise<Buffer> {
  if (zstdInflatedBytesMax(bytes) > bytesMax) throw damaged(name, `expected zstd frames of at most ${bytesMax} bytes`)
  try {
    const plain = await runJob({ kind: 'inflate', type: 'zstd', bytes, ignoreLz4HeaderChecksum: false })
    return Buffer.from(plain.buffer, plain.byteOffset, plain.length)
  } catch (error) {
    if (!(error instanceof InvalidRecordError)) throw error
    if (error.kind !== 'UNSUPPORTED_COMPRESSION_TYPE') throw damaged(name, error.message)
    throw new StoreFailure('refused', `${name} is compressed: ${error.message}`)
  }
}
