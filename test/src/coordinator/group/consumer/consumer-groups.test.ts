import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ConsumerGroupDescribe } from '#protocol/messages/consumer-group-describe.js'
import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import { CreateAcls } from '#protocol/messages/create-acls.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { UpdateFeatures } from '#protocol/messages/update-features.js'
import { noWaitingProfile } from '#src/config/profiles.js'
import { deny } from '../../../../support/acls.js'
import { startVirtualNode } from '../../../../support/virtual-node.js'

const REGEX = { subscribedTopicNames: [], subscribedTopicRegex: 'a.*' }

/** A node with the topics a1 and b. */
async function setUp(t: TestContext, options: Readonly<Record<string, string>> = {}) {
  const node = await startVirtualNode(t, options)
  const { ask, clock } = node
  const client = node.connect()
  const create = (...names: string[]) => ask(client, Metadata, 1, { topics: names.map(name => ({ name })) })
  await create('a1', 'b', '__consumer_offsets')
  const member = { groupId: 'g', memberId: 'm', memberEpoch: 0, rebalanceTimeoutMs: 60_000, topicPartitions: [] }
  const join = (more: object = {}, on = client, version = 1) =>
    ask(on, ConsumerGroupHeartbeat, version, { ...member, subscribedTopicNames: ['b'], ...more })
  const describe = async () =>
    (await ask(client, ConsumerGroupDescribe, 1, { groupIds: ['g'], includeAuthorizedOperations: false })).groups[0]!
  /** The topics of a member with `REGEX`, after enough heartbeats for a resolution. */
  const topicsAfter = async (ms: number) => {
    await clock.advance(ms)
    for (let count = 0; count < 20; count++) await join(REGEX)
    return (await describe()).members[0]!.assignment.topicPartitions.map(({ topicName }) => topicName).sort()
  }
  return { ...node, client, create, join, describe, topicsAfter }
}

test('the first member gets its partitions with the first response, and in version 0 also its id', async t => {
  const { join, client } = await setUp(t)
  const { memberId, assignment, heartbeatIntervalMs } = await join({ memberId: '' }, client, 0)
  assert.deepEqual([memberId!.length, assignment!.topicPartitions[0]!.partitions, heartbeatIntervalMs], [22, [0], 5000])
})

test('invalid heartbeats get an error, however long their text is', async t => {
  const { join, describe } = await setUp(t, {
    'group.consumer.assignors': 'org.apache.kafka.coordinator.group.assignor.RangeAssignor',
  })
  const long = '('.repeat(32_767)
  for (const [more, errorCode] of [
    [{ memberId: ' ' }, ErrorCode.INVALID_REQUEST],
    [{ serverAssignor: 'uniform' }, ErrorCode.UNSUPPORTED_ASSIGNOR],
    [{ serverAssignor: long }, ErrorCode.UNSUPPORTED_ASSIGNOR],
    [{ subscribedTopicRegex: long }, ErrorCode.INVALID_REGULAR_EXPRESSION],
    [{ groupId: long, memberEpoch: 1 }, ErrorCode.GROUP_ID_NOT_FOUND],
  ] as const) {
    assert.equal((await join(more)).errorCode, errorCode)
  }
  assert.equal((await describe()).errorCode, ErrorCode.GROUP_ID_NOT_FOUND)
  await join({ memberId: long, instanceId: long })
  assert.equal((await describe()).assignorName, 'range')
})

test('the protocol needs its feature level and its option', async t => {
  const downgraded = await setUp(t)
  const featureUpdates = [{ feature: 'group.version', maxVersionLevel: 0, upgradeType: 2 }]
  await downgraded.ask(downgraded.client, UpdateFeatures, 1, { timeoutMs: 1000, featureUpdates })
  for (const { join, describe } of [
    downgraded,
    await setUp(t, { 'group.coordinator.rebalance.protocols': 'classic' }),
  ]) {
    assert.deepEqual(
      [(await join()).errorCode, (await describe()).errorCode],
      Array(2).fill(ErrorCode.UNSUPPORTED_VERSION),
    )
  }
})

test('a regular expression follows new topics after 10 s, and permissions after the refresh interval', async t => {
  const { ask, client, create, join, describe, topicsAfter } = await setUp(t, {
    'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
    'allow.everyone.if.no.acl.found': 'true',
    'group.consumer.regex.refresh.interval.ms': '20000',
  })
  assert.deepEqual(await topicsAfter(0), ['a1'])
  await create('a2')
  assert.deepEqual([await topicsAfter(10_000), await topicsAfter(1)], [['a1'], ['a1', 'a2']])
  await ask(client, CreateAcls, 3, { creations: [deny('ANONYMOUS', 'DESCRIBE', 'TOPIC', 'a1')] })
  assert.equal((await join({ subscribedTopicNames: ['a1'] })).errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  assert.equal((await describe()).errorCode, ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  assert.deepEqual(await topicsAfter(20_001), ['a2'])
})

test('with fast rebalances, a regular expression follows new topics at once', async t => {
  const { create, topicsAfter } = await setUp(t, noWaitingProfile)
  assert.deepEqual(await topicsAfter(0), ['a1'])
  await create('a2')
  assert.deepEqual(await topicsAfter(0), ['a1', 'a2'])
})

test('a restarted consumer does not wait for the session of its crashed predecessor', async t => {
  const { join, connect, clock } = await setUp(t, noWaitingProfile)
  const crashing = connect()
  await join({ memberId: 'crashing' }, crashing)
  crashing.transport.close(null)
  assert.equal((await join()).assignment!.topicPartitions.length, 0)
  await clock.advance(600)
  assert.equal((await join()).assignment!.topicPartitions.length, 1)
})
