import assert from 'node:assert/strict'
import { buildBatch } from '#protocol/records/build.js'
import { ProducerLimit } from '#storage/producers/producer-limit.js'
import { ProducerState } from '#storage/producers/producer-state.js'
import { heapBytes, heapTest, liveMemory } from '../../support/heap.js'

const PRODUCERS_MAX = 20_000

heapTest('expired producers leave nothing in the heap, also after the limit has evicted some', () => {
  const state = new ProducerLimit({ countMax: PRODUCERS_MAX }).holdApart(new ProducerState(0))
  const records = [{ timestamp: 1, key: null, value: null }]
  const batch = buildBatch({ records, producerId: 0, producerEpoch: 0, baseSequence: 0 })
  let producerId = 0
  const churn = (count: number): number => {
    for (let index = 0; index < count; index++) {
      batch.writeInt32BE(producerId++, 47)
      state.apply(batch, 0)
    }
    state.expire(2, 1)
    assert.equal(state.count, 0)
    return liveMemory().heapUsed
  }
  const before = churn(10_000)
  for (const count of [10_000, 10_000, PRODUCERS_MAX + 1, 10_000]) {
    const grown = churn(count) - before
    assert.ok(grown < 100_000, `the heap has grown by ${grown} bytes after ${producerId} producers`)
  }
})

heapTest('a producer takes less than 300 bytes, or 430 after its second batch', () => {
  const count = 50_000
  const state = new ProducerState(0)
  const records = [{ timestamp: 1_700_000_000_000, key: null, value: null }]
  const batch = buildBatch({ records, producerId: 0, producerEpoch: 0, baseSequence: 0 })
  const before = heapBytes()
  for (const bytesMax of [300, 430]) {
    for (let producerId = 0; producerId < count; producerId++) {
      batch.writeInt32BE(producerId, 47)
      state.apply(batch, 0)
    }
    const bytes = (heapBytes() - before) / state.count
    assert.ok(bytes < bytesMax, `${bytes} bytes`)
  }
})
