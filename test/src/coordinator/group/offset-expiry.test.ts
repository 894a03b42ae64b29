import assert from 'node:assert/strict'
import { test } from 'node:test'
import { OFFSETS_RETENTION_MINUTES } from '#src/config/broker-options/groups.js'
import { TestShard } from './consumer/support.js'

const DAY_MS = 86_400_000

/** One of the 50 shards of a cluster. */
function startShard(retentionMinutes = OFFSETS_RETENTION_MINUTES, bytesMax = Infinity) {
  const config = { offsetsRetentionMs: retentionMinutes * 60_000, offsetsRetentionCheckIntervalMs: 1000 }
  const shard = new TestShard({}, config, bytesMax)
  shard.cluster.setTopic('__consumer_offsets', 50)
  const commit = (groupId: string) => assert.equal(shard.commit('', -1, 0, { groupId }), 'NONE')
  return { shard, commit, groupIds: () => [...shard.machine.offsets.groupIds()] }
}

test('by default, the offsets of a group that has left are kept for 400 days, also by the next coordinator', () => {
  const { shard, groupIds } = startShard()
  shard.beat('a', 0)
  shard.commit('a', 2, 0)
  shard.beat('a', -1)
  shard.advance(8 * DAY_MS)
  shard.reload()
  shard.advance(391 * DAY_MS)
  assert.deepEqual(groupIds(), ['g'])
  shard.advance(DAY_MS)
  assert.deepEqual([shard.state, shard.budget.bytes], ['none', 0])
})

test('a running group keeps the offsets of a topic that it has stopped reading', () => {
  const { shard, commit } = startShard()
  commit('g')
  shard.beat('a', 0, { subscribedTopicNames: ['other'] })
  shard.now += 8 * DAY_MS
  shard.beat('a', 0, { subscribedTopicNames: ['other'] })
  assert.deepEqual([shard.group.members.size, [...shard.machine.offsets.of('g').keys()]], [1, ['t']])
})

test('a flood of throwaway groups displaces its own oldest members, and not an older group with a name', () => {
  const { shard, commit, groupIds } = startShard()
  commit('billing')
  for (let index = 0; index < 500; index++) {
    shard.advance(1)
    commit(`console-consumer-${index}`)
  }
  shard.advance(6 * DAY_MS)
  assert.equal(groupIds().length, 501)
  shard.advance(2 * DAY_MS)
  const newest = Array.from({ length: 199 }, (_, index) => `console-consumer-${301 + index}`)
  assert.deepEqual(groupIds(), ['billing', ...newest])
  assert.equal(shard.machine.groups.size, 200)
})

test('idle groups give way when memory is short', () => {
  const bytesMax = 1_000_000
  const { shard, commit, groupIds } = startShard(OFFSETS_RETENTION_MINUTES, bytesMax)
  commit('billing')
  for (let index = 0; index < 100; index++) commit(`test-${index}`)
  shard.advance(8 * DAY_MS)
  assert.equal(groupIds().length, 101)
  const others = shard.budget.open()
  others.take(bytesMax / 2)
  shard.advance(1000)
  assert.ok(groupIds().includes('billing'))
  assert.ok(shard.budget.bytes - others.bytes <= bytesMax / 4 / 50)
})

test('a retention that the user has set applies exactly, however many groups there are', () => {
  for (const days of [7, 30]) {
    const { shard, commit, groupIds } = startShard(days * 1440)
    for (let index = 0; index < 300; index++) commit(`test-${index}`)
    shard.advance((days - 1) * DAY_MS)
    assert.equal(groupIds().length, 300)
    shard.advance(DAY_MS)
    assert.deepEqual(groupIds(), [])
  }
})

test('the mark of a backup, and an offset with a retention of its own, are not kept longer', () => {
  const { shard, commit, groupIds } = startShard()
  commit('ottla-backup.once')
  shard.commit('', -1, 0, { retentionTimeMs: DAY_MS })
  shard.advance(7 * DAY_MS)
  assert.deepEqual(groupIds(), [])
})
