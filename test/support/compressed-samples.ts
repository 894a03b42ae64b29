/**
 * Seeded compressed data for comparing decoders: what Ottla, other libraries and Kafka's Java client write, blocks of
 * random elements that no compressor would choose, and damaged copies of all of them.
 */
import { createHash } from 'node:crypto'
import { compressFrameSync } from 'lz4-napi'
import { compressSync } from 'snappy'
import * as batch from '#protocol/records/batch.js'
import { compress, compressionCodeOf, decompressTransient } from '#protocol/records/compression/compression.js'
import { decompressInPieces } from '#protocol/records/compression/pieces.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { readJsonLines } from './fixtures/json-lines.js'
import { SeededRandom } from './random.js'

export type SampleType = 'gzip' | 'lz4' | 'snappy' | 'zstd'

export interface Sample {
  readonly bytes: Buffer
  readonly bytesMax: number
}

/** Noise, runs and repetitions from near and far, so that all lengths and distances occur. */
export function mixedBytes(random: SeededRandom, length: number): Buffer {
  const bytes = Buffer.alloc(length)
  const alphabet = random.pick([4, 32, 256])
  for (let at = 0; at < length;) {
    const stop = Math.min(length, at + 1 + random.below(random.pick([8, 40, 40, 700])))
    const distance = random.below(3) === 0 ? 0 : Math.min(at, 1 + random.below(random.pick([3, 40, 3000, 70_000])))
    for (; at < stop; at++) bytes[at] = distance === 0 ? random.below(alphabet) : bytes[at - distance]!
  }
  return bytes
}

/** The records of the compressed v2 batches that Kafka's Java client wrote. */
export function writtenByKafka(type: SampleType): Buffer[] {
  return readJsonLines<{ hex: string }>('test/vectors/records.jsonl.gz')
    .map(({ hex }) => Buffer.from(hex, 'hex'))
    .filter(bytes => batch.magic(bytes, 0) === 2 && batch.compressionCode(bytes, 0) === compressionCodeOf(type))
    .map(bytes => bytes.subarray(batch.BATCH_HEADER_BYTES, batch.sizeInBytes(bytes, 0)))
}

function littleEndian(value: number, bytes: number): number[] {
  return Array.from({ length: bytes }, (_, index) => (value >>> (8 * index)) & 0xff)
}

/** A distance that is usually valid, and often at the limit. */
function distanceOf(random: SeededRandom, written: number): number {
  if (random.below(60) === 0) return random.pick([0, written + 1])
  return random.pick([written, 1 + random.below(written), 1 + random.below(Math.min(written, 34))])
}

function randomLz4(random: SeededRandom): Buffer {
  const rest = (length: number) =>
    length < 15 ? [] : [...new Array<number>(Math.floor((length - 15) / 255)).fill(255), (length - 15) % 255]
  const lengthOf = () => random.pick([0, 14, 15, 16, 269, 270, 525, random.below(70)])
  const block: number[] = []
  for (let left = random.below(12), written = 0; left >= 0; left--) {
    const [literals, match] = [Math.max(lengthOf(), written === 0 ? 1 : 0), lengthOf()]
    block.push((Math.min(literals, 15) << 4) | Math.min(match, 15), ...rest(literals), ...random.bytes(literals))
    written += literals
    if (left > 0 || random.below(10) === 0) block.push(...littleEndian(distanceOf(random, written), 2), ...rest(match))
    written += match + 4
  }
  const framed = [...littleEndian(block.length, 4), ...block]
  return Buffer.from([0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82, ...framed, ...framed, 0, 0, 0, 0])
}

function randomSnappy(random: SeededRandom): Buffer {
  const elements: number[] = []
  let written = 0
  for (let left = random.below(20); left >= 0; left--) {
    const kind = written === 0 ? 0 : random.below(4)
    const length = kind === 1 ? 4 + random.below(8) : 1 + random.below(64)
    const distance = distanceOf(random, written)
    if (kind === 0) {
      const lengthBytes = length > 60 || random.below(3) === 0 ? 1 + random.below(4) : 0
      const tag = (lengthBytes === 0 ? length - 1 : 59 + lengthBytes) << 2
      elements.push(tag, ...littleEndian(length - 1, lengthBytes), ...random.bytes(length))
    } else if (kind === 1) elements.push(((distance >> 8) << 5) | ((length - 4) << 2) | 1, distance)
    else elements.push(((length - 1) << 2) | kind, ...littleEndian(distance, kind === 2 ? 2 : 4))
    written += length
  }
  const block = [(written & 0x7f) | 0x80, written >> 7, ...elements]
  const framed = [...littleEndian(block.length, 4).reverse(), ...block]
  return Buffer.from([...Buffer.from('82534e41505059000000000100000001', 'hex'), ...framed, ...framed])
}

/** Replaces the header of a zstd frame by that of a stream, which has a window instead of the size. */
export function withWindow(frame: Buffer, windowLog: number): Buffer {
  const isSingleSegment = (frame[4]! & 0x20) !== 0
  const sizeBytes = [isSingleSegment ? 1 : 0, 2, 4, 8][frame[4]! >> 6]!
  const blocks = frame.subarray(5 + (isSingleSegment ? 0 : 1) + sizeBytes)
  return Buffer.concat([frame.subarray(0, 4), Buffer.from([frame[4]! & 4, (windowLog - 10) << 3]), blocks])
}

type Writer = (random: SeededRandom, plain: Buffer) => Buffer

const zstdFrame: Writer = (random, plain) => compress('zstd', plain, random.pick([-5, 1, 3, 9]))
const zstdStream: Writer = (random, plain) => withWindow(zstdFrame(random, plain), random.pick([10, 17, 21, 21, 27]))

const writers: Readonly<Record<SampleType, readonly Writer[]>> = {
  gzip: [
    (random, plain) => compress('gzip', plain, random.pick([1, 6, 9])),
    (_, plain) => Buffer.concat([compress('gzip', plain.subarray(0, 9)), compress('gzip', plain)]),
    (random, plain) => Buffer.concat([compress('gzip', plain), Buffer.from([random.below(2), 0xff, 0xff, 0, 0])]),
  ],
  lz4: [(_, plain) => compress('lz4', plain), (_, plain) => compressFrameSync(plain), randomLz4],
  snappy: [(_, plain) => compress('snappy', plain), (_, plain) => compressSync(plain), randomSnappy],
  zstd: [
    zstdFrame,
    zstdStream,
    (random, plain) => Buffer.concat([zstdFrame(random, plain), zstdStream(random, plain)]),
  ],
}

function damaged(random: SeededRandom, original: Buffer): Buffer {
  const bytes = Buffer.from(random.below(8) === 0 ? original.subarray(0, random.below(original.length)) : original)
  for (let left = 1 + random.below(2); left > 0 && bytes.length > 0; left--) {
    const near = random.below(Math.min(bytes.length, 32))
    const at = random.pick([near, bytes.length - 1 - near, random.below(bytes.length), random.below(bytes.length)])
    bytes[at] = random.pick([0, 0xff, 0xf0, bytes[at]! ^ (1 << random.below(8)), bytes[at]! + 1, random.below(256)])
  }
  return bytes
}

/** Yields `count` samples. Of every eight, one is as it was written, and the others are damaged copies of it. */
export function* compressedSamples(type: SampleType, seed: number, count: number): Generator<Sample> {
  const random = new SeededRandom(seed)
  const ofKafka = writtenByKafka(type)
  for (let index = 0; index < count; index += 8) {
    const plain = mixedBytes(random, 1 + random.below(random.below(40) === 0 ? 300_000 : random.pick([40, 400, 4000])))
    const bytes = random.below(12) === 0 ? random.pick(ofKafka) : random.pick(writers[type])(random, plain)
    const limitOf = () => (random.below(5) === 0 ? plain.length - random.below(2) : 1 << 24)
    yield { bytes, bytesMax: limitOf() }
    for (let copy = 1; copy < 8; copy++) yield { bytes: damaged(random, bytes), bytesMax: limitOf() }
  }
}

/** A hash of the pieces, followed by the error that ended them. */
function outcomeOf(pieces: () => Iterable<Uint8Array>): string {
  const hash = createHash('sha1')
  try {
    for (const piece of pieces()) hash.update(piece)
    return hash.digest('hex')
  } catch (error) {
    if (!(error instanceof InvalidRecordError)) throw error
    return `${hash.digest('hex')} ${error.kind} ${error.message}`
  }
}

/** For each sample, one line with the results of decompressing it at once and in pieces. */
export function outcomesOf(type: SampleType, seed: number, count: number): string[] {
  return Array.from(compressedSamples(type, seed, count), ({ bytes, bytesMax }) => {
    const atOnce = outcomeOf(() => [decompressTransient(type, bytes, bytesMax)])
    return `${atOnce}; ${outcomeOf(() => decompressInPieces(type, bytes))}`
  })
}
