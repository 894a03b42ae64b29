import assert from 'node:assert/strict'
import { test } from 'node:test'
import { expectDispensable } from '#src/replication/partition/move-invariants.js'

test('the last in-sync replica must not be handed over', () => {
  for (const isr of [[1, 2], [2]]) expectDispensable('t-0', 1, { isr })
  assert.throws(() => expectDispensable('t-0', 1, { isr: [1] }), /the last in-sync replica is not given up/)
})
