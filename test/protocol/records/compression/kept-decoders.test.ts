// `npm run compat -- platforms --only decoders` runs this file on the oldest supported Node.js.
import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { test } from 'node:test'
import { zstdDecompressSync } from 'node:zlib'
import {
  compress,
  decompress,
  decompressTransient,
  loadCompression,
} from '#protocol/records/compression/compression.js'
import { enableKeptDecoders, hasKeptDecoders, inflateKept } from '#protocol/records/compression/kept-decoders.js'
import { isScratch } from '#protocol/records/compression/scratch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import {
  compressedSamples,
  mixedBytes,
  outcomesOf,
  withWindow,
  writtenByKafka,
} from '../../../support/compressed-samples.js'
import { SeededRandom, testSeed } from '../../../support/random.js'

await loadCompression('zstd')
enableKeptDecoders(process.versions)

/** Set SAMPLES for a longer search. */
const SAMPLES = Number(process.env.SAMPLES ?? 2000)
const generous = 1 << 24
const isTestedNode = process.version.startsWith('v26.')

const zstdPackage = createRequire(import.meta.url)('@bokuweb/zstd-wasm') as {
  decompress(source: Uint8Array, options: { defaultHeapSize: number }): Uint8Array
}

/** The package takes the size of its result from the first frame, so this puts an empty one without a size first. */
function inflateByPackage(frames: Buffer, bytesMax: number): Buffer | null {
  const all = Buffer.concat([Buffer.from('28b52ffd0000010000', 'hex'), frames])
  try {
    return Buffer.from(zstdPackage.decompress(all, { defaultHeapSize: bytesMax }))
  } catch {
    return null
  }
}

test('the decoder of zstd is used on the tested versions of Node.js, also after a frame that it refused', () => {
  assert.equal(hasKeptDecoders(), isTestedNode)
  if (!hasKeptDecoders()) return
  const target = Buffer.alloc(generous)
  for (const frame of writtenByKafka('zstd').slice(0, 40)) {
    const plain = inflateByPackage(frame, generous)!
    for (let round = 0; round < 2; round++) {
      assert.ok(target.subarray(0, inflateKept('zstd', frame, target, plain.length + 1)).equals(plain))
    }
    assert.equal(inflateKept('zstd', frame, target, plain.length - 1), -1)
    assert.equal(inflateKept('zstd', frame.subarray(1), target, generous), -1)
  }
})

/** Ottla checks the headers more strictly than the package. Code -70 is for blocks that are larger than the window. */
const HEADER_ERROR = /announces more|block is empty|block type or size|inflates to more|code -70/

function resultOf(bytes: Buffer, bytesMax: number): Buffer | InvalidRecordError {
  try {
    return decompress('zstd', bytes, bytesMax)
  } catch (error) {
    if (error instanceof InvalidRecordError) return error
    throw error
  }
}

test('Bun, Deno and untested versions of Node.js do not get the kept decoders', t => {
  t.after(() => enableKeptDecoders(process.versions))
  for (const versions of [{ node: '26.12.0', bun: '1.5.0' }, { node: '26.5.0', deno: '2.9.10' }, { node: '99.0.0' }]) {
    enableKeptDecoders(versions)
    assert.equal(hasKeptDecoders(), false)
  }
})

test('gzip gives the same results and errors with and without its kept decoder', t => {
  const seed = testSeed()
  t.diagnostic(`SEED=${seed}`)
  enableKeptDecoders({})
  const expected = outcomesOf('gzip', seed, SAMPLES / 2)
  enableKeptDecoders(process.versions)
  assert.deepEqual(outcomesOf('gzip', seed, SAMPLES / 2), expected)
})

test('gzip is decompressed into the reused memory, batch after batch', () => {
  for (const text of ['one', 'two', 'three']) {
    const plain = decompressTransient('gzip', compress('gzip', Buffer.from(text)), generous)
    assert.equal(Buffer.from(plain).toString(), text)
    assert.equal(isScratch(plain), isTestedNode)
  }
})

test('zstd gives the results of the package; only what node:zlib accepts is accepted besides', t => {
  const seed = testSeed()
  t.diagnostic(`SEED=${seed}`)
  let [index, accepted] = [0, 0]
  for (const { bytes, bytesMax } of compressedSamples('zstd', seed, SAMPLES)) {
    const name = `sample ${index++}`
    const result = resultOf(bytes, bytesMax)
    const expected = inflateByPackage(bytes, bytesMax)
    if (result instanceof InvalidRecordError) {
      if (expected !== null) assert.ok(HEADER_ERROR.test(result.message), name)
    } else if (expected !== null) {
      assert.ok(result.equals(expected), name)
      accepted++
    } else {
      assert.ok(hasKeptDecoders(), name)
      // Some versions stop after the first frame.
      const first = zstdDecompressSync(bytes)
      assert.ok(result.subarray(0, first.length).equals(first), name)
    }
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

test('an empty compressed block is refused by every decoder', () => {
  const frame = Buffer.from('28b52ffd0058280000' + '68656c6c6f' + '050000', 'hex')
  assert.equal(inflateByPackage(frame, 100), null)
  assert.throws(() => decompress('zstd', frame, generous), { kind: 'CORRUPT_MESSAGE' })
})
