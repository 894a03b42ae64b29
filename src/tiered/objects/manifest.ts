/** The `.rsm-manifest` format of Aiven's plugin. Do not add fields: the plugin rejects unknown ones. */
import type { SegmentIndexes } from '#storage/log/tiering/tiering-types.js'
import { StoreFailure } from '../../object-store/object-store.js'
import type { RemoteSegment } from '../remote-segment.js'
import { damaged } from './damage.js'

/** The chunk size in new manifests. It only sets how much Aiven's plugin fetches and caches at a time. */
const CHUNK_BYTES = 4 * 1024 * 1024
/** The maximum size of a manifest. Manifests grow with the number of leader epochs and compressed chunks. */
export const MANIFEST_BYTES_MAX = 4 * 1024 * 1024
const INDEX_BYTES_MAX = 256 * 1024 * 1024
const INT32_MAX = 2 ** 31 - 1

/** The byte range of one index within the `.indexes` object. */
export interface IndexPlace {
  readonly position: number
  readonly size: number
}

export type IndexPlaces = Record<Exclude<keyof SegmentIndexes, 'transactionIndex'>, IndexPlace> & {
  readonly transactionIndex: IndexPlace | null
}

export interface SegmentManifest {
  /** The size of the segment before compression. */
  readonly size: number
  /** How the `.log` object is compressed, with one zstd frame per chunk; null if it is not compressed. */
  readonly compression: Compression | null
  readonly indexes: IndexPlaces
}

export interface Compression {
  /** The uncompressed size of every chunk except the last. */
  readonly chunkBytes: number
  /** The frame sizes: either an encoded list (see log-object.ts), or one common size and the size of the last frame. */
  readonly frameSizes: Buffer | readonly [each: number, last: number]
}

/** Concatenates the indexes to form the `.indexes` object. */
export function joinIndexes(indexes: SegmentIndexes): Buffer {
  const { offsetIndex, timeIndex, producerSnapshot, leaderEpochs, transactionIndex } = indexes
  return Buffer.concat([offsetIndex, timeIndex, producerSnapshot, leaderEpochs, transactionIndex ?? Buffer.alloc(0)])
}

/** Encodes the manifest of an uncompressed segment, with the same field order as Aiven's plugin. */
export function encodeManifest(segment: RemoteSegment, indexes: SegmentIndexes, chunkBytes = CHUNK_BYTES): Buffer {
  const { of, size } = segment
  let end = 0
  const place = ({ length }: Buffer): IndexPlace => {
    end += length
    return { position: end - length, size: length }
  }

  const manifest = {
    version: '1',
    chunkIndex: {
      type: 'fixed',
      originalChunkSize: chunkBytes,
      originalFileSize: size,
      transformedChunkSize: chunkBytes,
      finalTransformedChunkSize: size === 0 ? 0 : size % chunkBytes || chunkBytes,
    },
    segmentIndexes: {
      offset: place(indexes.offsetIndex),
      timestamp: place(indexes.timeIndex),
      producerSnapshot: place(indexes.producerSnapshot),
      leaderEpoch: place(indexes.leaderEpochs),
      transaction: indexes.transactionIndex === null ? null : place(indexes.transactionIndex),
    },
    compression: false,
    remoteLogSegmentMetadata: {
      remoteLogSegmentId: {
        topicIdPartition: { topicId: of.topicId, topicPartition: { topic: of.topic, partition: of.partition } },
        id: segment.id,
      },
      startOffset: segment.startOffset,
      endOffset: segment.endOffset,
      maxTimestampMs: segment.maxTimestampMs,
      brokerId: segment.brokerId,
      eventTimestampMs: segment.eventMs,
      segmentLeaderEpochs: Object.fromEntries(segment.epochs),
      txnIdxEmpty: segment.isTransactionIndexEmpty,
    },
  }
  return Buffer.from(JSON.stringify(manifest))
}

/** Parses and validates a manifest. `name` identifies the object in error messages. Throws StoreFailure. */
export function decodeManifest(bytes: Buffer, name: string): SegmentManifest {
  const root = new Fields(parse(bytes, name), name, '')
  const version = root.any('version')
  if (version !== '1') {
    if (typeof version !== 'string' || !/^\d{1,9}$/.test(version)) throw root.wrong('version', '"1"')
    throw new StoreFailure('refused', `${name} has version ${version}, and Ottla reads only version 1`)
  }
  if (root.any('encryption') !== null) {
    const why = 'it was written with rsm.config.encryption.enabled=true, and Ottla cannot read encrypted segments'
    throw new StoreFailure('refused', `The segment of ${name} is encrypted: ${why}`)
  }
  const isCompressed = root.any('compression')
  if (typeof isCompressed !== 'boolean') throw root.wrong('compression', 'true or false')
  const chunks = root.object('chunkIndex')
  const compression = readCompression(chunks)
  if (!isCompressed && chunks.any('type') !== 'fixed') throw chunks.wrong('type', '"fixed" without compression')
  return {
    size: chunks.integer('originalFileSize', 0, INT32_MAX),
    compression: isCompressed ? compression : null,
    indexes: readIndexPlaces(root.object('segmentIndexes')),
  }
}

function parse(bytes: Buffer, name: string): unknown {
  try {
    return JSON.parse(bytes.toString())
  } catch {
    throw damaged(name, 'it is not JSON')
  }
}

function readCompression(chunks: Fields): Compression {
  const chunkBytes = chunks.integer('originalChunkSize', 1, INT32_MAX)
  const type = chunks.any('type')
  if (type === 'fixed') {
    const each = chunks.integer('transformedChunkSize', 0, INT32_MAX)
    return { chunkBytes, frameSizes: [each, chunks.integer('finalTransformedChunkSize', 0, INT32_MAX)] }
  }
  if (type !== 'variable') throw chunks.wrong('type', '"fixed" or "variable"')
  const encoded = chunks.any('transformedChunks')
  if (typeof encoded !== 'string') throw chunks.wrong('transformedChunks', 'a string')
  return { chunkBytes, frameSizes: Buffer.from(encoded, 'base64') }
}

function readIndexPlaces(indexes: Fields): IndexPlaces {
  const place = (key: string): IndexPlace => {
    const fields = indexes.object(key)
    return {
      position: fields.integer('position', 0, INDEX_BYTES_MAX),
      size: fields.integer('size', 0, INDEX_BYTES_MAX),
    }
  }
  return {
    offsetIndex: place('offset'),
    timeIndex: place('timestamp'),
    producerSnapshot: place('producerSnapshot'),
    leaderEpochs: place('leaderEpoch'),
    transactionIndex: indexes.any('transaction') === null ? null : place('transaction'),
  }
}

/** Reads the fields of a JSON object in a manifest. Errors include the path of the field. */
class Fields {
  readonly #values: Record<string, unknown>
  readonly #name: string
  readonly #path: string

  constructor(value: unknown, name: string, path: string) {
    if (typeof value !== 'object' || value === null || Array.isArray(value)) {
      throw damaged(name, `${path.slice(0, -1) || 'it'} must be an object`)
    }
    this.#values = value as Record<string, unknown>
    this.#name = name
    this.#path = path
  }

  /** Returns the value of a field without checking its type, or null if it is missing. */
  any(key: string): unknown {
    return this.#values[key] ?? null
  }

  object(key: string): Fields {
    return new Fields(this.any(key), this.#name, `${this.#path}${key}.`)
  }

  integer(key: string, min: number, max: number): number {
    const value = this.any(key)
    if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return value
    throw this.wrong(key, `a whole number from ${min} to ${max}`)
  }

  wrong(key: string, expected: string): StoreFailure {
    return damaged(this.#name, `${this.#path}${key} must be ${expected}`)
  }
}
