import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { checkJointly, jointCheckArea } from '#protocol/records/joint-check.js'
import { randomFor, type SeededRandom } from '../../support/random.js'

function check(bytes: Buffer): number | null {
  bytes.copy(jointCheckArea(bytes.length)!)
  return checkJointly(bytes.length)
}

function randomBatches(random: SeededRandom, count: number, valueBytesMax: number): Buffer[] {
  return Array.from({ length: count }, (_, baseOffset) =>
    buildBatch({
      baseOffset,
      records: [{ timestamp: 1, key: null, value: random.bytes(random.below(valueBytesMax)) }],
    }),
  )
}

test('intact batches of any size pass, and one flipped bit behind the magic byte fails', t => {
  const random = randomFor(t)
  for (let round = 0; round < 200; round++) {
    const batches = randomBatches(random, 1 + random.below(8), random.pick([10, 1000, 5000, 20_000]))
    assert.notEqual(check(Buffer.concat(batches)), null)

    const damaged = random.pick(batches)
    damaged[16 + random.below(damaged.length - 16)]! ^= 1 << random.below(8)
    assert.equal(check(Buffer.concat(batches)), null)
  }
})

test('every flipped bit fails the check or changes the fingerprint', t => {
  const bytes = Buffer.concat(randomBatches(randomFor(t), 3, 20))
  const fingerprint = check(bytes)
  for (let bit = 0; bit < 8 * bytes.length; bit++) {
    const damaged = Buffer.from(bytes)
    damaged[bit >> 3]! ^= 1 << (bit % 8)
    assert.notEqual(check(damaged), fingerprint, `bit ${bit}`)
  }
})

test('the same damage in two equal batches does not cancel out', () => {
  const batch = buildBatch({ records: [{ timestamp: 1, key: null, value: Buffer.alloc(12_000) }] })
  batch[5000] = 1
  assert.equal(check(Buffer.concat([batch, batch])), null)
})

test('a batch that is cut off fails, although the area still has its rest', t => {
  const bytes = Buffer.concat(randomBatches(randomFor(t), 2, 100))
  bytes.copy(jointCheckArea(bytes.length)!)
  assert.equal(checkJointly(bytes.length - 1), null)
})

test('the largest input that gets the area is checked to its last byte', () => {
  const bytesMax = jointCheckArea(0)!.length - 4
  const batchOf = (bytes: number) =>
    buildBatch({ records: [{ timestamp: 1, key: null, value: Buffer.alloc(bytes, 7) }] })
  const batch = batchOf(2 * bytesMax - batchOf(bytesMax).length)
  assert.equal(batch.length, bytesMax)
  assert.equal(jointCheckArea(bytesMax + 1), null)
  assert.notEqual(check(batch), null)
  batch[bytesMax - 1]! ^= 0x80
  assert.equal(check(batch), null)
})
