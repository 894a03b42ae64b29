import assert from 'node:assert/strict'
import { test } from 'node:test'
import { xxh3 } from '#src/coordinator/group/xxh3.js'

test('inputs of 4 to 2,200 bytes have the hashes of hash4j, which Kafka uses', () => {
  const bytes = Buffer.from(Array.from({ length: 2200 }, (_, index) => index * 31 + (index >> 8)))
  let combined = 0n
  for (let length = 4; length <= bytes.length; length++) combined ^= xxh3(bytes.subarray(0, length))
  assert.equal(combined, 6493449807512602868n)
})
