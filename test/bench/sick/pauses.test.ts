import assert from 'node:assert/strict'
import { test } from 'node:test'
import { PauseMeter } from './pauses.js'

function longestDuringFault(progress: readonly number[]) {
  const meter = new PauseMeter()
  for (const at of progress) meter.record('consume', 'orders-0', at)
  const { ms, isLate, isOpen } = meter.longest(1000, 3000, 9000).consume!
  return { ms, isLate, isOpen }
}

test('a pause that outlasts the fault is measured to its end', () => {
  assert.deepEqual(longestDuringFault([1000, 2000, 5000, 9000]), { ms: 3000, isLate: true, isOpen: false })
})

test('a pause that has not ended is open', () => {
  assert.deepEqual(longestDuringFault([1000, 2000]), { ms: 7000, isLate: true, isOpen: true })
})
