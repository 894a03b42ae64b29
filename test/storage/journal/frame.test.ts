import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  BLOCK_BYTES,
  entriesOf,
  FrameBuilder,
  judgeFrames,
  type ReadBytes,
  scanFrames,
} from '#storage/journal/frame.js'
import { SeededRandom } from '../../support/random.js'

function frame(sequence: number, firstNeeded: number, bytes = Buffer.from('bytes'), salt = 'salt'): Buffer {
  const builder = new FrameBuilder()
  const at = builder.add(Buffer.from('key'), sequence, bytes.length)
  bytes.copy(builder.buffer, at)
  return builder.finish({ sequence, firstNeeded, salt })
}

function readerOf(content: Buffer): ReadBytes {
  return (at, length) => content.subarray(at, at + length)
}

function scan(content: Buffer) {
  return scanFrames(readerOf(content))
}

function verdictOf(...blocks: Buffer[]) {
  const { needed, isDamaged } = judgeFrames(scan(Buffer.concat(blocks)))
  return { needed: needed.map(({ sequence }) => sequence), isDamaged }
}

const header = frame(0, 1)
const torn = (intact: Buffer) => Buffer.from(intact).fill(0, 44)

test('a frame fills whole blocks, and returns its entries', () => {
  const bytes = Buffer.alloc(40_000, 7)
  const written = frame(3, 2, bytes)
  assert.equal(written.length, 10 * BLOCK_BYTES)
  const entries = [...entriesOf(readerOf(written), scan(written)[0]!)]
  const found = entries.map(({ key, position, at, length }) => ({
    key,
    position,
    bytes: written.subarray(at, at + length),
  }))
  assert.deepEqual(found, [{ key: 'key', position: 3, bytes }])
})

test('an empty journal, and one with only its header, need nothing', () => {
  assert.deepEqual(verdictOf(), { needed: [], isDamaged: false })
  assert.deepEqual(verdictOf(header), { needed: [], isDamaged: false })
})

test('a torn last frame is no damage', () => {
  assert.deepEqual(verdictOf(header, frame(1, 1), torn(frame(2, 1))), { needed: [1], isDamaged: false })
})

test('a missing frame before an intact one is damage', () => {
  assert.deepEqual(verdictOf(header, torn(frame(1, 1)), frame(2, 1)), { needed: [2], isDamaged: true })
})

test('frames of an earlier round are ignored, and the others are sorted', () => {
  const verdict = verdictOf(header, frame(5, 4), torn(frame(2, 1)), frame(3, 1), frame(4, 3))
  assert.deepEqual(verdict, { needed: [4, 5], isDamaged: false })
})

test('a record that looks like a frame is ignored', () => {
  const forged = frame(9, 9, Buffer.from('forged'), 'a guess')
  assert.deepEqual(verdictOf(header, frame(1, 1), forged), { needed: [1], isDamaged: false })
})

test('random damage never yields a frame that was not written', () => {
  const seed = Number(process.env.SEED ?? 1)
  const random = new SeededRandom(seed)
  const content = Buffer.concat([header, frame(1, 1), frame(2, 1)])
  const written = scan(content)
  for (let round = 0; round < 2000; round++) {
    const damaged = Buffer.from(content)
    damaged[random.below(3) * BLOCK_BYTES + random.below(58)]! ^= 1 + random.below(255)
    const found = scan(damaged.subarray(0, content.length - random.below(2) * random.below(content.length)))
    assert.ok(found.length < 3, `seed ${seed}`)
    for (const one of found) assert.deepEqual(one, written[one.sequence], `seed ${seed}`)
  }
})
