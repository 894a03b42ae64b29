import assert from 'node:assert/strict'
import { test } from 'node:test'
import { BackOff, backOffMs, doubling } from '#src/base/back-off.js'

test('pauses double up to the maximum, and start again after a reset', () => {
  const policy = doubling(10, 50)
  const backOff = new BackOff(policy)
  for (const [count, pauseMs] of [10, 20, 40, 50, 50].entries()) {
    assert.deepEqual([backOff.next(), backOffMs(policy, count)], [pauseMs, pauseMs])
  }
  assert.equal(backOffMs(policy, 5000), 50)
  backOff.reset()
  assert.deepEqual([backOff.next(15), backOff.next(15), backOff.next(), backOff.next()], [10, 15, 15, 30])
})
