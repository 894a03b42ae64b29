import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { loadFoldedCrc } from '#protocol/records/checksum/crc32c.js'
import { haveValidCrcs } from '#protocol/records/joint-check.js'
import { randomFor } from '../../support/random.js'

const MAGIC_AT = 16

const batchOf = (value: Buffer) => buildBatch({ records: [{ timestamp: 1, key: null, value }] })

/** Checks the batches in the middle of a buffer, and asserts that the check leaves them unchanged. */
function check(batches: readonly Buffer[]): boolean {
  const buffer = Buffer.concat([Buffer.alloc(7, 'before'), ...batches, Buffer.alloc(70, 'after')])
  const copy = Buffer.from(buffer)
  const isValid = haveValidCrcs(buffer, 7, buffer.length - 70)
  assert.ok(buffer.equals(copy))
  return isValid
}

test('intact batches of any size pass, and one flipped bit from the magic byte on fails', t => {
  const random = randomFor(t)
  const bytes = random.bytes(150_000)
  for (let round = 0; round < 200; round++) {
    const bytesMax = random.pick([10, 1000, 5000, 20_000, bytes.length])
    const batches = Array.from({ length: 1 + random.below(12) }, () =>
      batchOf(bytes.subarray(0, random.below(bytesMax))),
    )
    assert.equal(check(batches), true)

    const damaged = random.pick(batches)
    damaged[MAGIC_AT + random.below(damaged.length - MAGIC_AT)]! ^= 1 << random.below(8)
    assert.equal(check(batches), false)
  }
})

test('every flipped bit of a small batch between large ones fails', () => {
  const [large, small] = [batchOf(Buffer.alloc(6000, 'large')), batchOf(Buffer.from('small'))]
  for (let bit = 8 * MAGIC_AT; bit < 8 * small.length; bit++) {
    const damaged = Buffer.from(small)
    damaged[bit >> 3]! ^= 1 << (bit % 8)
    assert.equal(check([large, damaged, large]), false, `bit ${bit}`)
  }
})

test('the same damage in two equal batches does not cancel out', () => {
  const batch = batchOf(Buffer.alloc(12_000))
  batch[5000] = 1
  assert.equal(check([batch, batch]), false)
})

test('batches that about fill the work area are checked to their last byte', () => {
  const first = batchOf(Buffer.alloc(50_000, 7))
  const overheadBytes = first.length - 50_000
  const leftBytes = loadFoldedCrc()!.workArea.length - first.length - overheadBytes
  for (let valueBytes = leftBytes - 6; valueBytes <= leftBytes + 1; valueBytes++) {
    const second = batchOf(Buffer.alloc(valueBytes, 7))
    assert.equal(check([first, second]), true)
    second[second.length - 1]! ^= 0x80
    assert.equal(check([first, second]), false)
  }
})

test('a damaged batch behind the range does not fail it', () => {
  const intact = batchOf(Buffer.alloc(6000, 'intact'))
  const damaged = batchOf(Buffer.from('damaged'))
  damaged[damaged.length - 1]! ^= 1
  assert.equal(haveValidCrcs(Buffer.concat([intact, intact, damaged]), 0, 2 * intact.length), true)
})
