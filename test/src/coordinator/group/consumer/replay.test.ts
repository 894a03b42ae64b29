import assert from 'node:assert/strict'
import { test } from 'node:test'
import { consumerRecords } from '#src/coordinator/group/consumer/records.js'
import { storeResolution } from '#src/coordinator/group/consumer/regex.js'
import { listPartitions } from '#src/coordinator/group/heartbeats.js'
import type { GroupRecord } from '#src/coordinator/group/records.js'
import { randomFor, type SeededRandom } from '../../../../support/random.js'
import { ALL, protocolsOf, TestShard } from './support.js'

/** The replicated state of a consumer group with its indexes. Checks that no partition has two owners. */
function stateOf(shard: TestShard) {
  if (!shard.state.startsWith('consumer')) return null
  const { group } = shard
  const members = new Map([...group.members].map(([id, { metadata, current }]) => [id, { metadata, current }]))
  const owned = [...members.values()]
    .flatMap(({ current }) => [...listPartitions(current.assigned), ...listPartitions(current.revoking)])
    .flatMap(({ partitions }) => partitions)
  assert.deepEqual(
    owned.sort(),
    ALL.filter(index => group.isOwned(shard.topicId, index)),
  )
  const derived = { state: group.state, instance: group.staticMember('i')?.memberId }
  return { ...group, members, ...derived, topicsVersion: 0, memberCountMax: 0 }
}

/** Cleans the records before `end`, as the log cleaner does. */
function compacted(records: readonly GroupRecord[], end: number, keepsTombstones: boolean): GroupRecord[] {
  const keys = records.map(({ key }) => Buffer.from(key).toString('hex'))
  return records.filter(
    ({ value }, index) =>
      index >= end || (keys.lastIndexOf(keys[index]!, end - 1) === index && (keepsTombstones || value !== null)),
  )
}

function resolve(shard: TestShard): void {
  const matches = new Map([
    ['t.*', new Set(['t'])],
    ['none', new Set<string>()],
  ])
  shard.run(turn => storeResolution(turn, 'g', { matches, version: 1 }))
}

function act(shard: TestShard, random: SeededRandom): void {
  const id = random.pick([...'abcd'])
  const epoch = shard.state.startsWith('consumer') ? (shard.group.members.get(id)?.current.epoch ?? 0) : 0
  const some = ALL.filter(() => random.below(2) === 0)
  const instanceId = random.pick([null, null, 'i'])
  const subscription = {
    subscribedTopicNames: random.pick([[], ['t']]),
    subscribedTopicRegex: random.pick(['', 't.*', 'none']),
  }
  random.pick<() => unknown>([
    () => shard.send(id, 0, { instanceId }),
    () => shard.send(id, epoch),
    () => shard.send(id, epoch, shard.owning(...some)),
    () => shard.send(id, epoch, subscription),
    () => shard.send(id, epoch, { serverAssignor: random.pick(['range', 'uniform']) }),
    () => shard.send(id, instanceId === null ? -1 : -2, { instanceId }),
    () => shard.join(id, { protocols: protocolsOf(some) }),
    () => shard.join(random.bytes(4).toString('hex'), { memberId: '', groupInstanceId: 'i' }),
    () => shard.commit(id, epoch, 0),
    () => shard.advance(random.pick([1000, 1000, 9000])),
    () => resolve(shard),
  ])()
}

/** When all members cooperate, each partition gets an owner if any member subscribes to it. */
function assertSettles(shard: TestShard): void {
  if (!shard.state.startsWith('consumer')) return
  resolve(shard)
  shard.advance(1000)
  if (!shard.state.startsWith('consumer')) return
  const { group } = shard
  for (let round = 0; round < 3; round++) {
    for (const { memberId, current } of [...group.members.values()]) {
      const result = shard.send(memberId, Math.max(current.epoch, 0), {
        topicPartitions: [],
        subscribedTopicNames: null,
      })
      assert.equal(result.errorCode, 0)
    }
  }
  assert.match(group.state, /Stable|Empty/)
  assert.deepEqual(
    ALL.filter(index => group.isOwned(shard.topicId, index)),
    group.topicCounts.has('t') ? ALL : [],
  )
}

test('after every batch, the log and its compacted forms load as the same group, which settles', t => {
  const random = randomFor(t)
  for (let round = 0; round < 12; round++) {
    const options = { 'group.consumer.assignment.interval.ms': random.pick([0, 1000]) }
    const [live, loaded] = [new TestShard(options), new TestShard(options)]
    for (let step = 0; step < 60; step++) {
      const written = live.batches.length
      act(live, random)
      if (live.state.startsWith('consumer')) {
        assert.equal(live.group.metadataHash, live.cluster.view.topics.metadataHash(live.group.topicCounts.keys()))
      }
      loaded.now = live.now
      for (let count = written + 1; count <= live.batches.length; count++) {
        const records = live.batches.slice(0, count).flat()
        for (const end of [0, random.below(records.length), records.length]) {
          loaded.reload([compacted(records, end, random.below(2) === 0)])
          if (count === live.batches.length) assert.deepEqual(stateOf(loaded), stateOf(live))
          assertSettles(loaded)
        }
      }
    }
    for (let count = 0; count < 5; count++) live.advance(400_000)
    live.submit({ type: 'deleteGroups', groupIds: ['g'] })
    assert.deepEqual([live.state, live.budget.bytes], ['none', 0])
    assert.deepEqual(compacted(live.batches.flat(), Infinity, false), [], 'every key has a tombstone')
    assert(!live.outcomes.includes(undefined), 'every request has a response')
  }
})

test('records of other versions of Kafka: no assignment epochs, partition metadata, an unknown member state', () => {
  const shard = new TestShard()
  shard.beat('a', 0)
  const assignedPartitions = [{ topicId: shard.topicId, partitions: ALL, assignmentEpochs: null }]
  const current = {
    memberEpoch: 2,
    previousMemberEpoch: 0,
    state: 127,
    assignedPartitions,
    partitionsPendingRevocation: [],
  }
  shard.batches.push([
    consumerRecords.record('current', { groupId: 'g', memberId: 'a' }, current),
    consumerRecords.record('partitions', { groupId: 'g' }, { topics: [] }),
    consumerRecords.record('epoch', { groupId: 'g' }, { epoch: 2, metadataHash: 0n }),
  ])
  shard.reload()
  assert.equal(shard.group.hasPartitionMetadata, true)
  assert.deepEqual([shard.beat('a', 2), shard.beat('a', 0)], ['FENCED_MEMBER_EPOCH', '3 [0,1,2,3]'])
  assert.deepEqual([shard.commit('a', 2, 0), shard.commit('a', 1, 0)], ['NONE', 'STALE_MEMBER_EPOCH'])
  assert.equal(shard.group.hasPartitionMetadata, false)
})
