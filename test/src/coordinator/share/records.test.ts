import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProtocolError } from '#protocol/errors.js'
import { batchBytes } from '#src/coordinator/shard-machine.js'
import { decodeShareRecord, snapshotRecord, storedBytes, updateRecord } from '#src/coordinator/share/records.js'
import { hex } from '../../../support/fixtures/hex.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { batch } from './support.js'

const ID = '3af6936791224b43b4018d559da88c59'
const KEY = { groupId: 'stored', topicId: hex(ID).toString('base64url'), partition: 0 }
const UPDATE = {
  snapshotEpoch: 0,
  leaderEpoch: 0,
  startOffset: 10,
  deliveryCompleteCount: 6,
  stateBatches: [batch(15, 16)],
}
const SNAPSHOT = { ...UPDATE, stateEpoch: 2, createTimestamp: 0x1a2aca9d9f3, writeTimestamp: 0x1a2aca9d9f3 }

/** Our records, and the key and value that Apache Kafka 4.4 wrote. */
const SAMPLES = [
  [
    snapshotRecord(KEY, { ...SNAPSHOT, startOffset: -1, deliveryCompleteCount: -1, stateBatches: [] }),
    `0000000673746f726564${ID}00000000`,
    '0000000000000000000200000000ffffffffffffffff000001a2aca9d9f3000001a2aca9d9f30100',
  ],
  [
    updateRecord(KEY, UPDATE),
    `0001000673746f726564${ID}00000000`,
    '00000000000000000000000000000000000a02000000000000000f00000000000000100200010001000400000006',
  ],
] as const

test('records have the bytes that Kafka writes', () => {
  for (const [record, key, value] of SAMPLES) assert.deepEqual(decodeShareRecord(hex(key), hex(value)), record)
  assert.equal(decodeShareRecord(hex('0002'), null), null)
})

test('no snapshot exceeds its estimated size', () => {
  for (const count of [0, 1, 60_000]) {
    const key = { ...KEY, groupId: '€'.repeat(10_000) }
    const record = snapshotRecord(key, { ...SNAPSHOT, stateBatches: Array(count).fill(batch(1, 1)) })
    assert.ok(batchBytes([record]) <= storedBytes(key, count))
  }
})

test('damaged records raise only ProtocolError', () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 3000; round++) {
    const [, keyText, valueText] = random.pick(SAMPLES)
    const [key, value] = [hex(keyText), hex(valueText)]
    random.pick([key, value])[random.below(40)] = random.below(256)
    try {
      decodeShareRecord(key, value.subarray(0, random.below(100)))
    } catch (error) {
      assert.ok(error instanceof ProtocolError, `SEED=${random.seed}: ${error}`)
    }
  }
})
