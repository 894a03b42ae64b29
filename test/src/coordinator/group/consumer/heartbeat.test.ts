import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ALL, TestShard } from './support.js'

/** Member a has been told to revoke partitions 2 and 3 for member b. */
function rebalancing(): TestShard {
  const shard = new TestShard()
  assert.deepEqual([shard.beat('a', 0), shard.beat('b', 0), shard.beat('a', 2)], ['2 [0,1,2,3]', '3 []', '2 [0,1]'])
  return shard
}

test('a member gets a partition only after its owner has revoked it', () => {
  const shard = rebalancing()
  const written = shard.batches.length + 1
  assert.deepEqual([shard.beat('a', 2), shard.beat('a', 2, shard.owning(0, 1, 2))], ['2', '2'])
  assert.deepEqual([shard.beat('b', 3), shard.beat('b', 3), shard.beat('b', 3)], ['3', '3', '3'])
  assert.equal(shard.batches.length, written, 'only the first heartbeat in the new epoch writes')
  assert.equal(shard.state, 'consumer Reconciling 2')
  assert.deepEqual([shard.beat('a', 2, shard.owning(0, 1)), shard.beat('b', 3)], ['3', '3 [2,3]'])
  assert.equal(shard.state, 'consumer Stable 2')
})

test('the previous epoch is accepted only from a member that claims no foreign partition', () => {
  const shard = rebalancing()
  assert.deepEqual([shard.beat('a', 2, shard.owning(0, 1)), shard.beat('a', 2, shard.owning(0, 1))], ['3', '3'])
  const fenced = [
    shard.beat('a', 2),
    shard.beat('a', 2, shard.owning(...ALL)),
    shard.beat('a', 1, shard.owning(0)),
    shard.beat('a', 4),
  ]
  assert.deepEqual(fenced, Array(4).fill('FENCED_MEMBER_EPOCH'))
  assert.equal(shard.beat('a', 0), '3 [0,1]')
})

test('an older epoch commits only partitions that the member has had since then', () => {
  const shard = rebalancing()
  assert.equal(shard.commit('a', 2, 3), 'NONE')
  shard.beat('a', 2, shard.owning(0, 1))
  shard.beat('b', 3)
  shard.reload()
  assert.equal(shard.commit('a', 2, 0), 'NONE')
  const stale = [shard.commit('a', 2, 3), shard.commit('a', 1, 0), shard.commit('a', 4, 0), shard.commit('b', 2, 3)]
  assert.deepEqual(stale, Array(4).fill('STALE_MEMBER_EPOCH'))
  assert.equal(shard.commit('', -1, 0), 'UNKNOWN_MEMBER_ID')
  assert.equal(shard.commit('a', 3, 0, { knowsMemberEpochs: false }), 'UNSUPPORTED_VERSION')
  const producer = { producerId: 1, producerEpoch: 0, guard: null }
  const old = { type: 'commitTransactional', producer, knowsMemberEpochs: false }
  assert.deepEqual(
    [shard.commit('', -1, 0, old), shard.commit('a', 2, 0, old), shard.commit('a', 2, 3, old)],
    ['NONE', 'NONE', 'ILLEGAL_GENERATION'],
  )
})

for (const reloads of [false, true]) {
  test(`members that miss the rebalance or session timeout are removed${reloads ? ' after a reload' : ''}`, () => {
    const shard = rebalancing()
    if (reloads) shard.reload()
    shard.advance(9999)
    assert.equal(shard.beat('a', 2), '2')
    shard.advance(1)
    shard.cluster.setGroupOptions('g', { 'consumer.session.timeout.ms': 50_000 })
    assert.deepEqual([shard.beat('a', 2), shard.beat('b', 3)], ['UNKNOWN_MEMBER_ID', '4 [0,1,2,3]'])
    if (reloads) shard.reload()
    shard.advance(49_999)
    assert.equal(shard.state, 'consumer Stable 1')
    shard.advance(1)
    assert.equal(shard.state, 'consumer Empty 0')
  })
}

test('the successor of a static member gets its partitions without a rebalance, also in a full group', () => {
  const shard = new TestShard({ 'group.consumer.max.size': 1 })
  const instance = { instanceId: 'i' }
  shard.beat('a', 0, instance)
  assert.deepEqual(
    [shard.beat('b', 0), shard.beat('b', 0, instance)],
    ['GROUP_MAX_SIZE_REACHED', 'UNRELEASED_INSTANCE_ID'],
  )
  assert.equal(shard.beat('a', -2, instance), '-2')
  shard.reload()
  assert.deepEqual([shard.beat('b', 0, instance), shard.beat('a', 2, instance)], ['2 [0,1,2,3]', 'FENCED_INSTANCE_ID'])
})

test('the assignment follows topics that grow, go and come back', () => {
  const shard = new TestShard()
  shard.beat('a', 0)
  shard.cluster.setTopic('other', 1)
  assert.equal(shard.beat('a', 2), '2')
  shard.cluster.setTopic('t', 5)
  assert.equal(shard.beat('a', 2), '3 [0,1,2,3,4]')
  shard.cluster.setTopic('t', 0)
  shard.cluster.setTopic('t', 1)
  assert.deepEqual([shard.beat('a', 3), shard.beat('a', 3, shard.owning())], ['3 []', '4 [0]'])
})

test('a tie between assignors does not keep the group rebalancing', () => {
  const shard = new TestShard()
  shard.beat('a', 0, { serverAssignor: 'uniform' })
  shard.beat('b', 0, { serverAssignor: 'range' })
  shard.beat('a', 2, shard.owning())
  shard.beat('b', 3)
  assert.deepEqual([shard.state, shard.group.epoch], ['consumer Stable 2', 3])
})

test('the assignment interval delays a new target, but not the end of a subscription', () => {
  const shard = new TestShard({ 'group.consumer.assignment.interval.ms': 1000 })
  assert.deepEqual([shard.beat('a', 0), shard.beat('b', 0)], ['2 [0,1,2,3]', '2 []'])
  assert.deepEqual(
    [shard.beat('a', 2, { subscribedTopicNames: [] }), shard.beat('a', 2, shard.owning())],
    ['2 []', '2'],
  )
  shard.advance(999)
  assert.deepEqual([shard.beat('b', 2), shard.state], ['2', 'consumer Assigning 2'])
  shard.advance(1)
  assert.equal(shard.beat('b', 2), '4 [0,1,2,3]')
})

test('with fast rebalances, the intervals depend on the size of the group and on whether it changes', () => {
  const shard = new TestShard({ 'group.consumer.assignment.interval.ms': 1000 }, { isFastRebalanceEnabled: true })
  assert.equal(shard.send('a', 0).heartbeatIntervalMs, 50)
  shard.advance(2000)
  assert.equal(shard.send('a', 2).heartbeatIntervalMs, 500)
  for (let index = 1; index < 1000; index++) shard.send(`m${index}`, 0)
  assert.equal(shard.group.assignmentEpoch, 20, 'only the first members cause an assignment each')
  shard.advance(200)
  assert.deepEqual([shard.send('a', 2).heartbeatIntervalMs, shard.group.assignmentEpoch], [200, 1001])
})

test('a member that does not fit into a batch or into the memory changes nothing, and others go on', () => {
  const shard = new TestShard({}, {}, 10_000)
  const subscribedTopicNames = Array.from({ length: 20_000 }, (_, index) => `topic-${index}`)
  assert.equal(shard.beat('a', 0, { subscribedTopicNames }), 'UNKNOWN_SERVER_ERROR')
  shard.cluster.setTopic('large', 1000)
  assert.equal(shard.beat('a', 0, { subscribedTopicNames: ['large'] }), 'COORDINATOR_NOT_AVAILABLE')
  assert.deepEqual([shard.state, shard.batches, shard.budget.bytes], ['none', [], 0])
  assert.equal([...'abcdefgh'].map(id => shard.beat(id, 0)).at(-1), 'COORDINATOR_NOT_AVAILABLE')
  assert.equal(shard.send('a', 2).errorCode, 0)
})

test('offsets expire only when their topic is no longer subscribed, and the empty group goes with them', () => {
  const shard = new TestShard({}, { offsetsRetentionMs: 1000, offsetsRetentionCheckIntervalMs: 1000 })
  shard.beat('a', 0)
  shard.commit('a', 2, 0)
  shard.advance(2000)
  assert.equal(shard.machine.offsets.of('g').size, 1)
  shard.beat('a', -1)
  shard.advance(1000)
  assert.deepEqual([shard.state, shard.budget.bytes], ['none', 0])
})

test('offsets expire later by as much as the clock may be ahead', () => {
  const shard = new TestShard({}, { offsetsRetentionMs: 1000, offsetsRetentionCheckIntervalMs: 1000 })
  shard.limits.expiryLagMs = 5000
  shard.beat('a', 0)
  shard.commit('a', 2, 0)
  shard.beat('a', -1)
  shard.advance(5000)
  assert.equal(shard.machine.offsets.of('g').size, 1)
  shard.advance(1000)
  assert.equal(shard.machine.offsets.of('g').size, 0)
})

test('with fast rebalances, the member of a vanished group is told to join again', () => {
  assert.equal(new TestShard().beat('a', 2), 'GROUP_ID_NOT_FOUND')
  assert.equal(new TestShard({}, { isFastRebalanceEnabled: true }).beat('a', 2), 'UNKNOWN_MEMBER_ID')
})

test('a very long group id limits the members, because one batch repeats it for each of them', () => {
  const shard = new TestShard({ 'group.consumer.assignment.interval.ms': 1000 })
  const join = (index: number) => shard.beat(`m${index}`, 0, { groupId: 'g'.repeat(32_000) })
  assert.equal(Array.from({ length: 501 }, (_, index) => join(index)).indexOf('GROUP_MAX_SIZE_REACHED'), 500)
})

test('a topic that appears later is assigned only when there is memory for it', () => {
  const shard = new TestShard({}, {}, 200_000)
  shard.send('a', 0, { subscribedTopicNames: ['large'] })
  const other = shard.budget.open()
  other.take(190_000)
  shard.cluster.setTopic('large', 1000)
  shard.advance(1000)
  assert.deepEqual([shard.send('a', 2).assignment, shard.group.state], [null, 'Assigning'])
  other.close()
  shard.advance(10_000)
  assert.equal(shard.send('a', 2).assignment?.topicPartitions[0]?.partitions.length, 1000)
})
