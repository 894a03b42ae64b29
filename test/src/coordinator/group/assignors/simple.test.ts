import assert from 'node:assert/strict'
import { test } from 'node:test'
import { subscribes } from '#src/coordinator/group/assignors/subscriptions.js'
import { assignedMembers, groupOf, holdsUninitialized, times } from '../../../../compat/assignors/cases.js'
import { ORDERS, ordersMember, partitionsOf, randomResults } from './support.js'

test('each initialized partition of a subscribed topic is with a subscriber, and with no other member', t => {
  for (const homogeneous of [true, false]) {
    for (const { group, after } of randomResults(t, 'simple', homogeneous)) {
      // As in Kafka, such partitions use up quotas. A real group has none: state is only deleted in empty groups.
      if (holdsUninitialized(group)) continue
      for (const { id, name } of group.topics.filter(topic => after.some(member => subscribes(member, topic.name)))) {
        for (const partition of group.assignable.get(id) ?? []) {
          const holders = after.filter(({ assignment }) => assignment.get(id)?.has(partition))
          assert.ok(holders.length > 0 && holders.every(member => subscribes(member, name)))
        }
      }
    }
  }
})

test('more members than partitions share them equally', () => {
  const members = times(12, index => ordersMember(`member-${index}`))
  const after = assignedMembers({ assignor: 'simple', group: groupOf([ORDERS], members, true) })
  assert.equal(
    after
      .map(member => partitionsOf(member).join('+'))
      .sort()
      .join(' '),
    '0 0 0 1 1 1 2 2 2 3 3 3',
  )
})

test('a partition is not assigned before its state is initialized', () => {
  const group = { ...groupOf([ORDERS], [ordersMember('a')], true), assignable: new Map([[ORDERS.id, new Set([1, 3])]]) }
  assert.deepEqual(partitionsOf(assignedMembers({ assignor: 'simple', group })[0]!), [1, 3])
})
