import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import type { Rebalance } from '#src/coordinator/group/group-turn.js'
import { ShareWorld } from './support.js'

test('a member gets partitions after their state is initialized, and steady heartbeats write nothing', async () => {
  const world = new ShareWorld()
  const rebalances: Rebalance[] = []
  world.groups.watchRebalances(rebalance => rebalances.push(rebalance))
  assert.deepEqual((await world.beat('a')).partitions, [])
  assert.deepEqual(world.startOffsets, [-1, -1])
  assert.deepEqual((await world.beat('a', 2)).partitions, [0, 1])
  const { appends } = world.log
  assert.equal((await world.beat('a', 3)).assignment, null)
  assert.equal(world.log.appends, appends)
  assert.deepEqual(
    rebalances.map(({ groupType, epoch }) => `${groupType} ${epoch}`),
    ['share 1', 'share 2'],
  )
  assert.deepEqual(world.summary!.members[0]!.partitions, new Map([['t', [0, 1]]]))
})

test('only the current and the previous epoch of a member are accepted', async () => {
  const world = new ShareWorld()
  assert.equal((await world.beat('a', 2)).errorCode, ErrorCode.GROUP_ID_NOT_FOUND)
  for (const epoch of [0, 2, 2, 3]) assert.equal((await world.beat('a', epoch)).errorCode, ErrorCode.NONE)
  for (const epoch of [1, 4]) assert.equal((await world.beat('a', epoch)).errorCode, ErrorCode.FENCED_MEMBER_EPOCH)
  for (const epoch of [-1, 3]) assert.equal((await world.beat('b', epoch)).errorCode, ErrorCode.UNKNOWN_MEMBER_ID)
})

test('a silent member loses its partitions, also after a reload, and the empty group does not expire', async () => {
  const world = new ShareWorld()
  world.cluster.setGroupOptions('g', { 'share.session.timeout.ms': 50_000 })
  await world.beat('a')
  await world.beat('b')
  await world.load()
  await world.clock.advance(49_999)
  assert.equal((await world.beat('a')).partitions!.length, 1)
  await world.clock.advance(1)
  assert.deepEqual((await world.beat('a')).partitions, [0, 1])
  await world.clock.advance(2_000_000)
  assert.equal(world.summary?.state, 'Empty')
})

test('a new assignment waits for the interval, but an unsubscribed topic is taken away at once', async () => {
  const world = new ShareWorld({ 'group.share.assignment.interval.ms': 1000 })
  await world.beat('a')
  await world.clock.advance(999)
  assert.equal((await world.beat('a', 2)).memberEpoch, 2)
  await world.clock.advance(1)
  assert.deepEqual((await world.beat('a', 2)).partitions, [0, 1])
  const { memberEpoch, partitions } = await world.beat('a', 3, ['other'])
  assert.deepEqual([memberEpoch, partitions], [3, []])
})

test('added partitions start at offset 0, and a deleted topic is forgotten', async () => {
  const world = new ShareWorld()
  await world.beat('a')
  await world.beat('a')
  world.cluster.setTopic('t', 3)
  assert.deepEqual((await world.beat('a')).partitions, [0, 1])
  assert.deepEqual((await world.beat('a')).partitions, [0, 1, 2])
  assert.deepEqual(world.startOffsets, [-1, -1, 0])
  world.groups.topicsDeleted([{ name: 't', topicId: world.cluster.setTopic('t', 0) }])
  assert.deepEqual((await world.beat('a')).partitions, [])
  assert.equal((await world.settled(world.shares.initializedPartitions('g'))).size, 0)
})

test('a heartbeat beyond a limit is refused and writes nothing', async () => {
  const world = new ShareWorld({ 'group.share.max.size': 1 }, 10_000)
  await world.beat('a')
  const { appends } = world.log
  assert.equal((await world.beat('b')).errorCode, ErrorCode.GROUP_MAX_SIZE_REACHED)
  assert.equal((await world.beat('a', 2, ['x'.repeat(5000)])).errorCode, ErrorCode.COORDINATOR_NOT_AVAILABLE)
  world.log.batchBytesMax = 500
  assert.equal((await world.beat('a', 2, ['x'.repeat(500)])).errorCode, ErrorCode.UNKNOWN_SERVER_ERROR)
  assert.equal(world.log.appends, appends)
  world.cluster.setTopic('t', 1000)
  assert.deepEqual((await world.beat('a')).partitions, [0, 1])
  assert.equal(world.states.size, 2)
})

test('the broker can remove all members', async () => {
  const world = new ShareWorld()
  for (const memberId of 'ab') await world.beat(memberId)
  assert.equal(await world.settled(world.groups.removeMembers('a test')), true)
  await world.load()
  assert.equal(world.summary!.state, 'Empty')
})
