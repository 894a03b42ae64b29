import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readSubscribedTopics } from '#src/coordinator/group/consumer-subscription.js'
import { subscription } from './group-script.js'

test('the subscription of a group contains the topics of all members', () => {
  assert.deepEqual(
    readSubscribedTopics([subscription('a', 'b'), subscription('b', 'c'), subscription()]),
    new Set(['a', 'b', 'c']),
  )
})

test('later versions of the subscription can be read', () => {
  const later = Buffer.concat([subscription('a'), Buffer.from([1, 2, 3])])
  later.writeInt16BE(9)
  assert.deepEqual(readSubscribedTopics([later]), new Set(['a']))
})

test('one unreadable subscription makes the topics of the group unknown', () => {
  const cut = subscription('a').subarray(0, 8)
  for (const bytes of [Buffer.alloc(0), Buffer.from([0]), Buffer.from('??'), cut]) {
    assert.equal(readSubscribedTopics([subscription('a'), bytes]), null)
  }
})
