// `npm run compat -- platforms --only decoders` runs this file on the oldest supported Node.js.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { zstdDecompressSync } from 'node:zlib'
import { compress, decompress, decompressTransient } from '#protocol/records/compression/compression.js'
import { enableKeptDecoders, hasKeptDecoders, inflateKept } from '#protocol/records/compression/kept-decoders.js'
import { decompressInPieces } from '#protocol/records/compression/pieces.js'
import { isScratch } from '#protocol/records/compression/scratch.js'
import { zstdFrames } from '#protocol/records/compression/zstd-frames.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import {
  compressedSamples,
  mixedBytes,
  outcomesOf,
  withWindow,
  writtenByKafka,
} from '../../../support/compressed-samples.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

enableKeptDecoders(process.versions)

/** Set SAMPLES for a longer search. */
const SAMPLES = Number(process.env.SAMPLES ?? 2000)
const generous = 1 << 24
const isTestedNode = process.version.startsWith('v26.')

test('the decoder of zstd is used on the tested versions of Node.js, also after a frame that it refused', () => {
  assert.equal(hasKeptDecoders(), isTestedNode)
  if (!hasKeptDecoders()) return
  const target = Buffer.alloc(generous)
  for (const frame of writtenByKafka('zstd').slice(0, 40)) {
    const plain = zstdDecompressSync(frame)
    for (let round = 0; round < 2; round++) {
      assert.ok(target.subarray(0, inflateKept('zstd', frame, target, plain.length + 1)).equals(plain))
    }
    assert.equal(inflateKept('zstd', frame, target, plain.length - 1), -1)
    assert.equal(inflateKept('zstd', frame.subarray(1), target, generous), -1)
  }
})

test('untested versions of Node.js do not get the kept decoders', t => {
  t.after(() => enableKeptDecoders(process.versions))
  enableKeptDecoders({ node: '99.0.0' })
  assert.equal(hasKeptDecoders(), false)
})

for (const type of ['gzip', 'zstd'] as const) {
  test(`${type} gives the same results and errors with and without its kept decoder`, t => {
    const seed = testSeed()
    t.diagnostic(`SEED=${seed}`)
    enableKeptDecoders({})
    const expected = outcomesOf(type, seed, SAMPLES / 2)
    enableKeptDecoders(process.versions)
    assert.deepEqual(outcomesOf(type, seed, SAMPLES / 2), expected)
  })
}

test('gzip is decompressed into the reused memory, batch after batch', () => {
  for (const text of ['one', 'two', 'three']) {
    const plain = decompressTransient('gzip', compress('gzip', Buffer.from(text)), generous)
    assert.equal(Buffer.from(plain).toString(), text)
    assert.equal(isScratch(plain), isTestedNode)
  }
})

test('zstd that a producer may send gives the same bytes at once, in pieces, and when it is read', t => {
  const seed = testSeed()
  t.diagnostic(`SEED=${seed}`)
  let [index, accepted] = [0, 0]
  for (const { bytes, bytesMax } of compressedSamples('zstd', seed, SAMPLES)) {
    const name = `sample ${index++}`
    let plain: Buffer
    try {
      plain = Buffer.from(decompressTransient('zstd', bytes, bytesMax))
    } catch (error) {
      if (error instanceof InvalidRecordError) continue
      throw error
    }
    accepted++
    assert.ok(decompress('zstd', bytes, bytesMax).equals(plain), name)
    // A match may reach beyond the window of a longer frame, and only decompression at once follows it.
    if (zstdFrames(bytes).some(({ windowBytes }) => plain.length > windowBytes)) continue
    const pieces = Array.from(decompressInPieces('zstd', bytes, true), piece => Buffer.from(piece))
    assert.ok(Buffer.concat(pieces).equals(plain), name)
  }
  assert.ok(accepted > SAMPLES / 10, `${accepted} samples were accepted`)
})

test('a frame that announces no content but has some is refused', () => {
  const frame = Buffer.from('28b52ffd2000290000' + '68656c6c6f', 'hex')
  assert.throws(() => decompress('zstd', frame, generous), { kind: 'CORRUPT_MESSAGE' })
})

test('a frame that is longer than its window is decompressed, even if its matches reach beyond the window', () => {
  const part = new SeededRandom(1).bytes(450_000)
  const plain = Buffer.concat([part, mixedBytes(new SeededRandom(2), 1000), part])
  const frame = withWindow(compress('zstd', plain, 9), 17)
  const before = Buffer.from(frame)
  assert.ok(frame.length < 500_000)
  assert.ok(decompress('zstd', frame, generous).equals(plain))
  assert.ok(frame.equals(before))
})

test('an empty compressed block is refused', () => {
  const frame = Buffer.from('28b52ffd0058280000' + '68656c6c6f' + '050000', 'hex')
  assert.throws(() => decompress('zstd', frame, generous), { kind: 'CORRUPT_MESSAGE' })
})
