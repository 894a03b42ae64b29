import assert from 'node:assert/strict'
import { test } from 'node:test'
import { murmur2 } from '#src/base/hashes.js'
import { partitionOfKey } from '#src/kafka-client/partitioners.js'

test('keys have the hashes that Apache Kafka gives them', () => {
  const hashes = ['21', 'abc', 'foobar', 'a-little-bit-long-string'].map(key => murmur2(Buffer.from(key)))
  assert.deepEqual(hashes, [-973932308, 479470107, -790332482, -985981536])
})

test('a negative hash loses its sign bit, which differs from its absolute value', () => {
  assert.equal(partitionOfKey(Buffer.from('21'), 1000), 340)
})
