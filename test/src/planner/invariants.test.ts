import assert from 'node:assert/strict'
import { test } from 'node:test'
import { expectIsrKept, expectSafeCancellation, expectSafeMove } from '#src/planner/invariants.js'

const BROKEN = /balancing keeps replicas in sync/
const state = { replicas: [1, 2], isr: [1] }

test('a move must begin at the present replicas, and must not leave only those that are behind', () => {
  const move = (from: number[], to: number[]) => expectSafeMove({ topic: 't', partition: 0, from, to }, state)
  for (const to of [[1], [2, 1], [2, 3]]) move([1, 2], to)
  for (const to of [[], [2], [1, 1]]) assert.throws(() => move([1, 2], to), BROKEN)
  assert.throws(() => move([1, 3], [1, 4]), BROKEN)
})

test('a cancellation must not delete the only replicas in sync', () => {
  expectSafeCancellation('t-0', { isr: [1, 3], adding: [3] })
  assert.throws(() => expectSafeCancellation('t-0', { isr: [3], adding: [3] }), BROKEN)
})

test('the controller must not shrink the ISR for a move', () => {
  expectIsrKept('t-0', state, { replicas: [1] })
  for (const target of [{ replicas: [2, 3] }, { isr: [] }])
    assert.throws(() => expectIsrKept('t-0', state, target), BROKEN)
})
