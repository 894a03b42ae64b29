import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { abortedBy, findRemoteAborts } from '#storage/log/remote-aborts.js'
import { batchOf, rig } from '../support.js'
import { tiered } from '../tiered-support.js'
import { inTransaction } from './support.js'

test('an abort depends on remote records if it began, or another transaction was open, below the local start', () => {
  const { log } = rig(tiered())
  const entry = (firstOffset: number, lastOffset: number, lastStableOffset: number) => {
    return { producerId: 1, firstOffset, lastOffset, lastStableOffset }
  }
  const entries = [entry(9, 11, 12), entry(12, 13, 9), entry(10, 14, 10)]
  const remoteOf = (logStartOffset: number, all: typeof entries) => {
    log.truncateFullyAndStartAt(10, logStartOffset)
    for (const one of all) log.state.active.aborted.append(one)
    return [...findRemoteAborts(log.state, log.state.active).keys()]
  }
  assert.deepEqual(remoteOf(0, entries), [11, 13])
  assert.deepEqual(remoteOf(10, entries), [])
  assert.deepEqual([remoteOf(0, []), log.state.active.hasAbortedIndex], [[], false])
})

test('a kept abort replaces the replayed one only at the marker of its producer, unless that commits', () => {
  const kept = { producerId: 1, firstOffset: 0, lastOffset: 5, lastStableOffset: 6 }
  const ended = { ...kept, firstOffset: 4, isAborted: true }
  const remote = new Map([[5, kept]])
  const markerOf = (producerId: number, baseOffset: number) =>
    buildEndTransactionMarker({
      type: 'ABORT',
      producerId,
      baseOffset,
      producerEpoch: 0,
      coordinatorEpoch: 0,
      timestamp: 0,
    })
  assert.equal(abortedBy(markerOf(1, 5), 0, ended, remote), kept)
  assert.equal(abortedBy(markerOf(1, 5), 0, null, remote), kept)
  assert.equal(abortedBy(markerOf(2, 5), 0, ended, remote), ended)
  assert.equal(abortedBy(markerOf(1, 6), 0, ended, remote), ended)
  assert.equal(abortedBy(markerOf(1, 5), 0, { ...ended, isAborted: false }, remote), null)
  assert.equal(abortedBy(batchOf({ ...inTransaction(1), baseOffset: 5 }), 0, null, remote), null)
})
