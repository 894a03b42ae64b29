import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { Freshness } from '#src/tools/mirror/source/freshness.js'
import { TransactionTracker } from '#src/tools/mirror/source/transaction-tracker.js'
import { data } from '../backup/restore/saved.js'

/**
 * Feeds batches to a new tracker. Each word of `steps` is `PRODUCER/EPOCH` for a transactional batch, `PRODUCER:C` or
 * `PRODUCER:A` for a COMMIT or ABORT marker, or `-` for a plain batch.
 */
function track(windowOffset: number, steps: string): TransactionTracker {
  const tracker = Object.assign(new TransactionTracker(), { windowOffset })
  for (const [offset, step] of steps.split(' ').entries()) {
    const [producerId, rest] = [Number(step[0]), step[2]]
    const marker = { producerId, producerEpoch: 0, coordinatorEpoch: 0, timestamp: 7, baseOffset: offset }
    if (step[1] === ':')
      tracker.add(buildEndTransactionMarker({ ...marker, type: rest === 'C' ? 'COMMIT' : 'ABORT' }), 0)
    else tracker.add(data(offset, ['v'], step === '-' ? {} : { producer: [producerId, Number(rest)] }), 0)
  }
  return tracker
}

function describe(tracker: TransactionTracker, samples: number[]): string[] {
  return tracker.parts('t-0', samples).map(({ producerId, firstOffset, slots, marker }) => {
    const end = marker === null ? 'open' : `${marker.isCommit ? 'commit' : 'abort'} in ${marker.slot}`
    return `${producerId} from ${firstOffset} in ${slots}, ${end}`
  })
}

test('the parts of transactions are those that a reader of the last sample sees', () => {
  const tracker = track(0, '1/0 1:C 2/0 3/0 - 2/0 2:C 3:A 4/0 9:C')
  assert.deepEqual(describe(tracker, [2, 4, 7]), ['2 from 2 in 1,2, commit in 2', '3 from 3 in 1, open'])
  assert.deepEqual(describe(tracker, [1, 2]), ['1 from 0 in 0, commit in 1'])
  assert.deepEqual(describe(tracker, [7, 9]), ['3 from 3 in 0, abort in 1', '4 from 8 in 1, open'])
})

test('the batches of an earlier epoch say nothing about a transaction', () => {
  assert.deepEqual(describe(track(0, '1/0 1/1'), [1, 2]), ['1 from 0 in 1, open'])
})

test('before and after its window, a tracker keeps only the last batch of each open transaction', () => {
  const tracker = track(4, '1/0 1:C 2/0 2/0 2/0 3/0 3:C')
  const offsets = () => tracker.open.get(2)!.batches.map(({ offset }) => offset)
  assert.deepEqual([tracker.size, offsets(), describe(tracker, [0, 7]).length], [3, [3, 4], 2])
  tracker.closeWindow()
  assert.deepEqual(
    [tracker.size, offsets(), describe(tracker, [0, 7]).length, tracker.windowOffset],
    [0, [4], 1, Infinity],
  )
})

test('the lag in time is the age of the last sighting that the copy has reached', () => {
  const freshness = new Freshness(1)
  for (const [endOffset, timeMs] of [
    [10, 2],
    [10, 3],
    [20, 4],
  ] as const)
    freshness.see(endOffset, timeMs)
  assert.deepEqual(
    [9, 10, 19, 20].map(offset => freshness.currentMs(offset)),
    [1, 3, 3, 4],
  )
})

test('many sightings are thinned out, which can only overstate the lag', () => {
  const currentMs = (sightings: number) => {
    const freshness = new Freshness(-1)
    for (let offset = 0; offset < sightings; offset++) freshness.see(offset, offset)
    return freshness.currentMs(31)
  }
  assert.deepEqual([currentMs(32), currentMs(33)], [31, 30])
})
