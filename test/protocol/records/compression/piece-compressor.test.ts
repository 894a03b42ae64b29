import assert from 'node:assert/strict'
import { test } from 'node:test'
import { inflateRawSync } from 'node:zlib'
import {
  type CompressionType,
  compressionTypes,
  decompress,
  loadCompression,
} from '#protocol/records/compression/compression.js'
import { enableKeptDecoders } from '#protocol/records/compression/kept-decoders.js'
import { COMPRESSED_PIECE_BYTES_MAX, compressInPieces } from '#protocol/records/compression/piece-compressor.js'
import { zstdFrames } from '#protocol/records/compression/zstd.js'
import { SeededRandom } from '../../../support/random.js'

await loadCompression('zstd')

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

test('zstd pieces are one frame, also on a runtime without zstd streams', t => {
  t.after(() => enableKeptDecoders(process.versions))
  for (const versions of [process.versions, { bun: '1' }]) {
    enableKeptDecoders(versions)
    const bytes = compressed('zstd')
    assert.equal([...zstdFrames(bytes)].length, 1)
    assert.ok(decompress('zstd', bytes, plain.length).equals(plain))
  }
})
