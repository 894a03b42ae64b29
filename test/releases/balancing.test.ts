/** What released versions leave in the options of a cluster while replicas move. Never change these samples. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { storedState } from '#src/controller/balancer/state.js'
import { claimOf, listChanges, ownerOfRate } from '#src/planner/throttles.js'
import { ModelCluster, TOPIC } from '../src/controller/balancer/model-cluster.js'

test('the marks on the throttles of a released version are recognized', () => {
  assert.deepEqual(['52428773', '52428779', '52428800'].map(ownerOfRate), ['command', 'auto', null])
  const claim = '1000123456789773'
  assert.equal(claimOf(new Map([['replica.alter.log.dirs.io.max.bytes.per.second', claim]])), claim)
  const topic = new Map([['leader.replication.throttled.replicas', '0:1,7:2,1000000007:2,8:3,2000000008:3']])
  const removed = (owner: 'command' | 'auto') => listChanges(owner, topic, []).map(({ value }) => value)
  assert.deepEqual([removed('command'), removed('auto')], [['7:2,1000000007:2'], ['8:3,2000000008:3']])
})

test('the state of automatic balancing of a released version is read', () => {
  const cluster = new ModelCluster({ 'auto.balance.enable': 'false' })
  for (const id of [1, 2]) cluster.add(id)
  cluster.create(1, [[2]])
  const { image } = cluster.controller
  const topicId = image.topics.byName(TOPIC)!.id
  cluster.set('auto.balance.state', `{"settled":[1],"moves":[["${topicId}",0,"fill",4096,[1],[2],["/b"]]]}`)
  const move = { topicId, topic: TOPIC, partition: 0, reason: 'fill', bytes: 4096, from: [1], to: [2] }
  assert.deepEqual(storedState(image), { settled: [1], moves: [{ ...move, directories: ['/b'] }] })
})
