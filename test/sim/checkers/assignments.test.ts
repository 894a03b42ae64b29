import assert from 'node:assert/strict'
import { test } from 'node:test'
import { findUnsettled, type MemberView } from './assignments.js'

function problem(second: Partial<MemberView>, isShared = false): string | null {
  const a = { name: 'a', epoch: 3, subscribed: ['t-0', 't-1'], owned: ['t-0'] }
  return findUnsettled([a, { ...a, name: 'b', owned: ['t-1'], ...second }], isShared)
}

test('a group has settled when its members have one epoch and each partition has a subscriber as owner', () => {
  assert.equal(problem({}), null)
  assert.equal(problem({ epoch: 0 }), 'b is not in the group')
  assert.equal(problem({ epoch: 2 }), 'b has epoch 2, but a has 3')
  assert.equal(problem({ owned: [] }), 'nobody has t-1')
  assert.equal(problem({ subscribed: [] }), 'b has t-1 without a subscription')
})

test('only members of a share group may have the same partition', () => {
  assert.equal(problem({ owned: ['t-0', 't-1'] }), 'a and b have t-0')
  assert.equal(problem({ owned: ['t-0', 't-1'] }, true), null)
})
