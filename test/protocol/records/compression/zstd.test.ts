import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decompress, decompressTransient } from '#protocol/records/compression/compression.js'
import { enableKeptDecoders } from '#protocol/records/compression/kept-decoders.js'
import { decompressInPieces } from '#protocol/records/compression/pieces.js'
import { withWindow, zstdFrames } from '#protocol/records/compression/zstd-frames.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { oddZstdFrames } from '../../../support/fixtures/odd-zstd-frames.js'

const generous = 1 << 24

/** The joined pieces; null if the data is refused as corrupt. */
function resultOf(pieces: () => Iterable<Uint8Array>): Buffer | null {
  try {
    return Buffer.concat(Array.from(pieces(), piece => Buffer.from(piece)))
  } catch (error) {
    if (error instanceof InvalidRecordError && error.kind === 'CORRUPT_MESSAGE') return null
    throw error
  }
}

for (const { about, bytes, plain, isValidInKafka } of oddZstdFrames) {
  const produced = isValidInKafka ? plain : null
  const verdict = plain === null ? 'refused' : isValidInKafka ? 'accepted' : 'refused from a producer, but read'

  test(`zstd data with ${about} is ${verdict}`, () => {
    for (const versions of [{ node: '99.0.0' }, process.versions]) {
      enableKeptDecoders(versions)
      const results = {
        read: resultOf(() => [decompress('zstd', bytes, generous)]),
        readInPieces: resultOf(() => decompressInPieces('zstd', bytes)),
        produced: resultOf(() => [decompressTransient('zstd', bytes, generous)]),
        producedInPieces: resultOf(() => decompressInPieces('zstd', bytes, true)),
      }
      assert.deepEqual(results, { read: plain, readInPieces: plain, produced, producedInPieces: produced })
    }
  })
}

test('a replaced window is a power of two from 128 KiB to 1 GiB', () => {
  const [frame] = zstdFrames(oddZstdFrames[0]!.bytes)
  const windowFor = (bytes: number) => zstdFrames(withWindow(frame!, bytes)).next().value!.windowBytes
  assert.deepEqual([0, 2 ** 20, 2 ** 20 + 1, Infinity].map(windowFor), [2 ** 17, 2 ** 20, 2 ** 21, 2 ** 30])
})

test('a stored frame that fills more than the largest window of Kafka is read in pieces', () => {
  const frame = Buffer.from(`28b52ffd0090${'02001061'.repeat(1024)}03001061`, 'hex')
  const length = Iterator.from(decompressInPieces('zstd', frame)).reduce((total, piece) => total + piece.length, 0)
  assert.equal(length, 1025 * 128 * 1024)
})

test('a bomb with a window of 1 GiB is refused at the limit of the caller', () => {
  const runsOf128KiB = `${'02001061'.repeat(8000)}03001061`
  const bomb = Buffer.from(`28b52ffd00a0${runsOf128KiB}`, 'hex')
  const before = process.memoryUsage.rss()
  for (const inflate of [decompress, decompressTransient]) {
    assert.throws(() => inflate('zstd', bomb, 1_000_000), { kind: 'MESSAGE_TOO_LARGE' })
  }
  assert.ok(process.memoryUsage.rss() - before < 64 * 1024 * 1024)
})
