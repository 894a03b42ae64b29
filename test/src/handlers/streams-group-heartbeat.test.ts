import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { StreamsGroupDescribe } from '#protocol/messages/streams-group-describe.js'
import { StreamsGroupHeartbeat } from '#protocol/messages/streams-group-heartbeat.js'
import { UpdateFeatures } from '#protocol/messages/update-features.js'
import { internal, joining, owning, subtopology } from '../../support/streams-topologies.js'
import { startVirtualNode } from '../../support/virtual-node.js'
import { until } from '../../support/wait.js'

async function start(t: TestContext, changelog = internal('log'), more = {}) {
  const options = { 'group.streams.initial.rebalance.delay.ms': '0', 'group.streams.assignment.interval.ms': '0' }
  const node = await startVirtualNode(t, { ...options, ...more })
  const client = node.connect()
  const topics = [{ name: 'in', numPartitions: 2, replicationFactor: 1, assignments: [], configs: [] }]
  await node.ask(client, CreateTopics, 7, { topics })
  await node.ask(client, FindCoordinator, 0, { key: 'app' })
  const request = { groupIds: ['app'], includeAuthorizedOperations: false }
  const describe = async () => (await node.ask(client, StreamsGroupDescribe, 1, request)).groups[0]!
  await until(describe, group => group.errorCode === ErrorCode.GROUP_ID_NOT_FOUND)
  const first = joining([subtopology('0', ['in'], { stateChangelogTopics: [changelog] })])
  const ids = { groupId: 'app', memberId: 'a', endpointInformationEpoch: 0 }
  const join = (fields = {}) => node.ask(client, StreamsGroupHeartbeat, 1, { ...ids, ...first, ...fields })
  return { node, client, join, describe }
}

test('the broker creates the internal topics, and then assigns the tasks', async t => {
  const { join, describe } = await start(t)
  assert.equal((await join()).status![0]!.statusDetail, 'Internal topics are missing: log')
  assert.deepEqual((await until(join, ({ status }) => status!.length === 0)).activeTasks, owning(0, 1).activeTasks)
  // Kafka Streams reports an unknown end offset as the largest int64.
  const taskEndOffsets = [{ subtopologyId: '0', partition: 0, offset: Infinity }]
  await join({ taskEndOffsets })
  const { groupState, members } = await describe()
  assert.deepEqual([groupState, members[0]!.taskEndOffsets], ['Stable', taskEndOffsets])
})

test('a failed creation is reported for two heartbeat intervals, and then tried again', async t => {
  const { node, join } = await start(t, internal('log', { replicationFactor: 3 }))
  const detail = async () => (await join()).status![0]!.statusDetail
  for (let attempt = 0; attempt < 2; attempt++) {
    assert.equal(await detail(), 'Internal topics are missing: log')
    await until(detail, text => text.includes('failed'))
    await node.clock.advance(9999)
    assert.match(await detail(), /; Creation failed: log \(Unable to replicate/)
    await node.clock.advance(1)
  }
})

test('fast rebalances shorten the heartbeat interval, but not the wait for source topics', async t => {
  const { join } = await start(t, internal('log'), { 'group.fast.rebalance.enable': 'true' })
  assert.equal((await join()).heartbeatIntervalMs, 50)
  const waiting = () => join({ groupId: 'other', ...joining([subtopology('0', ['absent'])]) })
  assert.equal((await until(waiting, ({ errorCode }) => errorCode === ErrorCode.NONE)).heartbeatIntervalMs, 5000)
})

test('with fast rebalances, a member of a vanished group is told to join again', async t => {
  const { join } = await start(t, internal('log'), { 'group.fast.rebalance.enable': 'true' })
  assert.equal((await join({ memberEpoch: 2, topology: null })).errorCode, ErrorCode.UNKNOWN_MEMBER_ID)
})

test('the longest names do not break the responses of a group', async t => {
  const { join } = await start(t)
  const long = 'x'.repeat(32_767)
  assert.equal((await join(joining([subtopology('0', [long])]))).errorCode, ErrorCode.STREAMS_INVALID_TOPOLOGY)
  assert.equal((await join({ memberId: long, shutdownApplication: true })).errorCode, ErrorCode.NONE)
  assert.match((await join()).status!.at(-1)!.statusDetail, /requested a shutdown/)
})

test('the APIs need streams.version 1', async t => {
  const { node, client, join, describe } = await start(t)
  const featureUpdates = [{ feature: 'streams.version', maxVersionLevel: 0, upgradeType: 2 }]
  assert.equal((await node.ask(client, UpdateFeatures, 2, { featureUpdates })).errorCode, ErrorCode.NONE)
  await until(describe, group => group.errorCode === ErrorCode.UNSUPPORTED_VERSION)
  assert.equal((await join()).errorCode, ErrorCode.UNSUPPORTED_VERSION)
})
