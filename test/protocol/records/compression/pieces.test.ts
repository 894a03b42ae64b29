import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constants, gzipSync } from 'node:zlib'
import { type CompressionType, compress } from '#protocol/records/compression/compression.js'
import { decompressInPieces } from '#protocol/records/compression/pieces.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { heapTest, liveMemory } from '../../../support/heap.js'
import { SeededRandom } from '../../../support/random.js'

const codecs = ['gzip', 'snappy', 'lz4', 'zstd'] as const

function joined(type: CompressionType, source: Uint8Array): Buffer {
  const pieces: Buffer[] = []
  for (const piece of decompressInPieces(type, source)) pieces.push(Buffer.from(piece))
  return Buffer.concat(pieces)
}

function* samples(random: SeededRandom): Generator<Buffer> {
  for (const length of [0, 1, 7, 1000, 16_384, 32_768, 65_537, 300_000]) {
    yield Buffer.alloc(length)
    yield random.bytes(length)
    yield Buffer.alloc(length, random.bytes(1 + random.below(40)))
    const words = Array.from({ length: 100 }, () => random.uuid().slice(0, 2 + random.below(9)))
    yield Buffer.from(Array.from({ length: length / 6 }, () => random.pick(words)).join(' '))
  }
}

for (const type of codecs) {
  test(`pieces of ${type} data make up the whole`, () => {
    for (const plain of samples(new SeededRandom(11))) assert.ok(joined(type, compress(type, plain)).equals(plain))
  })

  test(`damaged ${type} data raises only CORRUPT_MESSAGE`, t => {
    const random = new SeededRandom(Number(process.env.SEED ?? 12))
    t.diagnostic(`SEED=${random.seed}`)
    const whole = compress(type, Buffer.from(Array.from({ length: 900 }, () => random.uuid().slice(0, 3)).join()))
    for (let round = 0; round < 400; round++) {
      const damaged = Buffer.from(whole.subarray(0, random.below(3) === 0 ? random.below(whole.length) : whole.length))
      for (let left = random.below(4); left > 0 && damaged.length > 0; left--) {
        damaged[random.below(damaged.length)] = random.below(256)
      }
      try {
        let bytes = 0
        for (const piece of decompressInPieces(type, damaged)) if ((bytes += piece.length) > 50_000_000) break
      } catch (error) {
        if (!(error instanceof InvalidRecordError) || error.kind !== 'CORRUPT_MESSAGE') throw error
      }
    }
  })

  heapTest(`${type} data that inflates to 64 MiB needs little memory`, () => {
    const source = compress(type, Buffer.alloc(64 * 1024 * 1024))
    const before = liveMemory().arrayBuffers
    let bytes = 0
    let greatest = 0
    for (const piece of decompressInPieces(type, source)) {
      bytes += piece.length
      greatest = Math.max(greatest, piece.length)
    }
    assert.equal(bytes, 64 * 1024 * 1024)
    assert.ok(greatest <= 128 * 1024, `a piece has ${greatest} bytes`)
    assert.ok(process.memoryUsage().arrayBuffers - before < 64 * 1024 * 1024)
  })
}

test('several zstd frames are read, and an incomplete one is refused', () => {
  const plains = [Buffer.alloc(256 * 1024, 'whole pieces'), ...samples(new SeededRandom(13))]
  const skippable = Buffer.from('502a4d1802000000abcd', 'hex')
  const frames = Buffer.concat(plains.flatMap(plain => [skippable, compress('zstd', plain)]))
  assert.ok(joined('zstd', frames).equals(Buffer.concat(plains)))
  assert.throws(() => joined('zstd', frames.subarray(0, -1)), { kind: 'CORRUPT_MESSAGE' })
})

test('gzip members of every kind of block are read, one after the other', () => {
  const plain = Buffer.from('some text, some more text, and some text again '.repeat(4000))
  const strategies = [constants.Z_FIXED, constants.Z_HUFFMAN_ONLY, constants.Z_RLE, constants.Z_DEFAULT_STRATEGY]
  const members = [...strategies.map(strategy => gzipSync(plain, { strategy })), gzipSync(plain, { level: 0 })]
  assert.ok(joined('gzip', Buffer.concat(members)).equals(Buffer.concat(members.map(() => plain))))
})

test('a gzip member is refused if Java refuses it, although its trailer fits its content', () => {
  const wrongStoredLength = gzipSync('text', { level: 0 })
  wrongStoredLength[13]!++
  assert.throws(() => joined('gzip', wrongStoredLength), /invalid stored block lengths/)

  const withHeaderChecksum = (checksum: string) =>
    Buffer.concat([Buffer.from(`1f8b0802000000000003${checksum}`, 'hex'), gzipSync('text').subarray(10)])
  assert.equal(joined('gzip', withHeaderChecksum('a777')).toString(), 'text')
  assert.throws(() => joined('gzip', withHeaderChecksum('a778')), { kind: 'CORRUPT_MESSAGE' })
})

test('gzip data that is cut off gives its readable part, and then an error', () => {
  const pieces = decompressInPieces('gzip', gzipSync('some text', { level: 0 }).subarray(0, 19))
  assert.equal(Buffer.from(pieces.next().value!).toString(), 'some')
  assert.throws(() => pieces.next(), /unexpected end of file/)
})

test('bytes behind the last gzip member are ignored, as in Kafka', () => {
  const member = gzipSync('text')
  for (const rest of ['junk', 'more junk than a header has bytes', '\x1f\x8b\x00 junk that begins like a member']) {
    assert.equal(joined('gzip', Buffer.concat([member, Buffer.from(rest, 'latin1')])).toString(), 'text')
  }
})
