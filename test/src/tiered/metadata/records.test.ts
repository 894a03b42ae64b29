import assert from 'node:assert/strict'
import { execFileSync } from 'node:child_process'
import { test } from 'node:test'
import { batchPositions } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { decodeRecord, encodeRecord, hashPartition } from '#src/tiered/metadata/records.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { ORDERS, segmentOf } from '../segments.js'

function recordedValues(): Buffer[] {
  const path = 'kafka-data/__remote_log_metadata-6/00000000000000000000.log'
  const bytes = execFileSync('tar', ['-xzOf', 'test/vectors/tiered-by-kafka.tar.gz', path])
  return [...batchPositions(bytes)].flatMap(at => [...readRecords(bytes, at)].map(({ value }) => Buffer.from(value!)))
}

test('partitions go where Kafka puts them', () => {
  const places = [0, 1, 2, 3].map(partition => hashPartition({ ...ORDERS, partition }) % 50)
  assert.deepEqual(places, [9, 49, 25, 46])
})

test("Kafka's records are read, and written again byte for byte", () => {
  const values = recordedValues()
  const records = values.map(value => decodeRecord(value)!)
  assert.deepEqual(records.map(encodeRecord), values)
  const ranges = records.flatMap(one =>
    one.type === 'segment' ? [[one.segment.startOffset, one.segment.endOffset]] : [],
  )
  assert.deepEqual(ranges.flat(), [0, 1033, 1034, 2067, 2068, 3101])
  assert.equal(hashPartition(records[0]!.segment.of) % 7, 6)
})

test('records that make no sense are refused', () => {
  const id = new SeededRandom(1).uuid()
  const valid = segmentOf(id, 10, 20)
  const changes = [
    { endOffset: 9 },
    { startOffset: -1 },
    { size: -1 },
    { epochs: [] },
    { epochs: segmentOf(id, 10, 20, '0@15 1@10').epochs },
    { state: 1 as const },
    { of: { ...ORDERS, topic: '../orders' } },
  ]
  for (const change of changes) {
    const value = encodeRecord({ type: 'segment', segment: { ...valid, ...change } })
    assert.throws(() => decodeRecord(value), JSON.stringify(change))
  }
  assert.throws(() => decodeRecord(encodeRecord({ type: 'update', segment: valid })), /state 0/)
})

test('a damaged record is refused, or still describes a possible segment', () => {
  const random = new SeededRandom(testSeed())
  const values = recordedValues()
  let refused = 0
  for (let round = 0; round < 5000; round++) {
    const value = Buffer.from(random.pick(values))
    value[random.below(value.length)] = random.below(256)
    let record: ReturnType<typeof decodeRecord> = null
    try {
      record = decodeRecord(random.below(4) === 0 ? value.subarray(0, random.below(value.length)) : value)
    } catch {
      refused++
    }
    if (record?.type !== 'segment') continue
    const { startOffset, endOffset, epochs, of } = record.segment
    assert.ok(startOffset <= endOffset && epochs.length > 0 && !of.topic.includes('/'), `seed ${random.seed}`)
  }
  assert.ok(refused > 1000, `seed ${random.seed}`)
})
