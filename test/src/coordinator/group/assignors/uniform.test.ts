import assert from 'node:assert/strict'
import { test } from 'node:test'
import { subscribes } from '#src/coordinator/group/assignors/subscriptions.js'
import { assignedMembers, groupOf, resultOf } from '../../../../compat/assignors/cases.js'
import { assertEven, assertSingleOwners, loadOf, ORDERS, ordersMember, partitionsOf, randomResults } from './support.js'

test('with equal subscriptions, each partition has one owner, loads are even, and a second run changes nothing', t => {
  for (const { group, after } of randomResults(t, 'uniform', true)) {
    assertSingleOwners(group.topics, after)
    assertEven(after.map(loadOf))
    assert.deepEqual(resultOf({ assignor: 'uniform', group: { ...group, members: after } }), [])
  }
})

test('with equal subscriptions, no member both loses and gains partitions of its topics', t => {
  for (const { group, after } of randomResults(t, 'uniform', true)) {
    group.members.forEach((member, index) => {
      const isKept = group.topics
        .filter(({ name }) => subscribes(member, name))
        .flatMap(topic =>
          partitionsOf(member, topic).map(partition => after[index]!.assignment.get(topic.id)?.has(partition)),
        )
      assert.equal(isKept.filter(Boolean).length, Math.min(isKept.length, loadOf(after[index]!)))
    })
  }
})

test('with different subscriptions, each partition is with one of its subscribers', t => {
  for (const { group, after } of randomResults(t, 'uniform', false)) assertSingleOwners(group.topics, after)
})

test('a member with a topic of its own gives up the shared topic', () => {
  const own = { name: 'own', id: 'avli71YYgkXBqr6JK2V_bg', partitionCount: 4 }
  const members = [{ ...ordersMember('a', 0, 1, 2, 3), regexTopicNames: new Set(['own']) }, ordersMember('b')]
  const after = assignedMembers({ assignor: 'uniform', group: groupOf([ORDERS, own], members, false) })
  assert.deepEqual(
    after.map(({ assignment }) => [...assignment.keys()]),
    [[own.id], [ORDERS.id]],
  )
})

test('earlier targets with unknown or doubly owned partitions are repaired', () => {
  const members = [ordersMember('a', -1, 0, 1, 2, 4), ordersMember('b', 0, 1, 2 ** 31 - 1)]
  for (const homogeneous of [true, false]) {
    const after = assignedMembers({ assignor: 'uniform', group: groupOf([ORDERS], members, homogeneous) })
    assertSingleOwners([ORDERS], after)
    assert.deepEqual(after.map(loadOf), [2, 2])
  }
})
