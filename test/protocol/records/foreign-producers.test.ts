import assert from 'node:assert/strict'
import { test } from 'node:test'
import { hasValidCrc, producerId } from '#protocol/records/batch.js'
import {
  buildFiller,
  foreignProducerIdAt,
  isFiller,
  isForeignProducerId,
  sourceProducerId,
  stampForeignProducer,
} from '#protocol/records/foreign-producers.js'
import { sourceBatch, sourceMarker } from '../../support/copied-batches.js'

test('each copying gives a producer a new foreign id, until the generations wrap around', () => {
  for (const id of [0, 2 ** 31, 2 ** 44 - 2]) {
    const batch = sourceBatch(0, { producerId: id })
    assert.deepEqual([isForeignProducerId(id), sourceProducerId(foreignProducerIdAt(batch, 0))], [false, id])
    const seen = new Set<number>()
    for (let round = 0; round < 300; round++) {
      stampForeignProducer(batch, 0)
      seen.add(producerId(batch, 0))
    }
    assert.deepEqual([seen.size, [...seen].every(isForeignProducerId), hasValidCrc(batch, 0)], [255, true, true])
  }
})

test('ids beyond 2^53 keep their low bits', () => {
  const batch = sourceBatch(0)
  assert.equal(foreignProducerIdAt(batch, 0), -1)
  batch.writeBigInt64BE(2n ** 62n + 3n, 43)
  assert.equal(foreignProducerIdAt(batch, 0), 2 ** 44 + 3)
})

test('a filler is recognized before and after it is copied', () => {
  const [fresh, copied] = [buildFiller(3), buildFiller(3)]
  stampForeignProducer(copied, 0)
  const batches = [fresh, copied, sourceMarker(3, 'ABORT', 1), sourceBatch(3)]
  assert.deepEqual(
    batches.map(batch => isFiller(batch, 0)),
    [true, true, false, false],
  )
})
