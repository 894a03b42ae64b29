import assert from 'node:assert/strict'
import { test } from 'node:test'
import { subscribes } from '#src/coordinator/group/assignors/subscriptions.js'
import { assignedMembers, groupOf, times } from '../../../../compat/assignors/cases.js'
import { assertEven, assertSingleOwners, ORDERS, ordersMember, partitionsOf, randomResults } from './support.js'

test('each topic is divided into even ranges among its subscribers', t => {
  for (const homogeneous of [true, false]) {
    for (const { group, after } of randomResults(t, 'range', homogeneous)) {
      assertSingleOwners(group.topics, after)
      for (const topic of group.topics) {
        const ranges = after.filter(member => subscribes(member, topic.name)).map(member => partitionsOf(member, topic))
        assertEven(ranges.map(range => range.length))
        for (const range of ranges)
          assert.deepEqual(
            range,
            times(range.length, index => range[0]! + index),
          )
      }
    }
  }
})

test('static members come first, in the order of their instance ids', () => {
  const members = [
    ordersMember('a'),
    { ...ordersMember('b'), instanceId: 'z' },
    { ...ordersMember('c'), instanceId: 'y' },
  ]
  const after = assignedMembers({ assignor: 'range', group: groupOf([ORDERS], members, true) })
  assert.deepEqual(
    after.map(member => partitionsOf(member)),
    [[3], [2], [0, 1]],
  )
})
