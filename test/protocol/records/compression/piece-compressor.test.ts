import assert from 'node:assert/strict'
import { test } from 'node:test'
import { inflateRawSync } from 'node:zlib'
import { type CompressionType, compressionTypes, decompress } from '#protocol/records/compression/compression.js'
import { COMPRESSED_PIECE_BYTES_MAX, compressInPieces } from '#protocol/records/compression/piece-compressor.js'
import { zstdFrames } from '#protocol/records/compression/zstd-frames.js'
import { SeededRandom } from '../../../support/random.js'

const random = new SeededRandom(14)
const pieces = [131_071, COMPRESSED_PIECE_BYTES_MAX, 1, 70_000].flatMap(bytes => [
  random.bytes(bytes),
  random.bytes(bytes),
  Buffer.alloc(bytes, 'text'),
])
const plain = Buffer.concat(pieces)

function compressed(type: CompressionType): Buffer {
  const compressor = compressInPieces(type)
  return Buffer.concat([...pieces.map(piece => compressor.write(piece)), compressor.end()])
}

for (const type of compressionTypes) {
  test(`pieces that were compressed with ${type} make up the whole`, () => {
    assert.ok(decompress(type, compressed(type), plain.length).equals(plain))
  })
}

test('gzip pieces are one member, because some clients read only the first', () => {
  assert.ok(inflateRawSync(compressed('gzip').subarray(10)).equals(plain))
})

test('zstd pieces are one frame', () => {
  assert.equal([...zstdFrames(compressed('zstd'))].length, 1)
})
