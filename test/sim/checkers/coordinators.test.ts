import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { World } from '../world.js'
import { isReplacedCoordinator } from './coordinators.js'

/** The controller has committed `leader` in epoch 5, and `own` is what node 1 believes. */
function isExcused(leader: number, own: { isLeader: boolean; leaderEpoch: number }): boolean {
  const replicas = { topics: { byName: () => ({ hosted: [own] }) } }
  const nodes = [{ id: 1, hostName: 'node1', broker: { parts: { broker: { replicas } } } }]
  const truth = { image: { topics: { byName: () => ({ partitions: [{ leader, leaderEpoch: 5 }] }) } } }
  return isReplacedCoordinator({ nodes, truth } as unknown as World, 'node1', 'group')
}

test('only a coordinator that has not heard of its successor may return old offsets', () => {
  assert.equal(isExcused(2, { isLeader: true, leaderEpoch: 4 }), true)
  assert.equal(isExcused(2, { isLeader: false, leaderEpoch: 5 }), false)
  assert.equal(isExcused(2, { isLeader: true, leaderEpoch: 5 }), false)
  assert.equal(isExcused(1, { isLeader: true, leaderEpoch: 4 }), false)
})
