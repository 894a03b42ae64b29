import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { AlterShareGroupOffsets } from '#protocol/messages/alter-share-group-offsets.js'
import { DeleteGroups } from '#protocol/messages/delete-groups.js'
import { DeleteShareGroupOffsets } from '#protocol/messages/delete-share-group-offsets.js'
import { DescribeShareGroupOffsets } from '#protocol/messages/describe-share-group-offsets.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { Produce } from '#protocol/messages/produce.js'
import { ShareGroupDescribe } from '#protocol/messages/share-group-describe.js'
import { ShareGroupHeartbeat } from '#protocol/messages/share-group-heartbeat.js'
import { UpdateFeatures } from '#protocol/messages/update-features.js'
import { buildBatch } from '#protocol/records/build.js'
import { startVirtualNode } from '../../support/virtual-node.js'

/** A node with the topic 't', and requests for the share group 'g'. */
async function setUp(t: TestContext, options: Record<string, string> = {}) {
  const { ask, connect, warnings } = await startVirtualNode(t, {
    'group.share.assignment.interval.ms': '0',
    ...options,
  })
  const client = connect()
  await ask(client, Metadata, 1, { topics: ['t', '__consumer_offsets', '__share_group_state'].map(name => ({ name })) })
  const groupId = 'g'
  return {
    ask,
    client,
    warnings,
    beat: (memberId: string, memberEpoch = 0) =>
      ask(client, ShareGroupHeartbeat, 1, { groupId, memberId, memberEpoch, subscribedTopicNames: ['t'] }),
    describe: async () =>
      (await ask(client, ShareGroupDescribe, 1, { groupIds: [groupId], includeAuthorizedOperations: false }))
        .groups[0]!,
    alter: (startOffset: number, partitionIndex = 0) =>
      ask(client, AlterShareGroupOffsets, 0, {
        groupId,
        topics: [{ topicName: 't', partitions: [{ partitionIndex, startOffset }] }],
      }),
    deleteOffsets: () => ask(client, DeleteShareGroupOffsets, 0, { groupId, topics: [{ topicName: 't' }] }),
    offsets: async (...partitions: number[]) =>
      (
        await ask(client, DescribeShareGroupOffsets, 1, {
          groups: [{ groupId, topics: [{ topicName: 't', partitions }] }],
        })
      ).groups[0]!,
  }
}

test('start offsets of an empty share group can be set, described with their lag, and deleted', async t => {
  const { ask, client, beat, alter, offsets, deleteOffsets } = await setUp(t)
  const lags = async (...partitions: number[]) =>
    (await offsets(...partitions)).topics[0]!.partitions.map(each => `${each.startOffset} ${each.lag}`)
  const records = buildBatch({ records: Array(5).fill({ timestamp: -1, key: null, value: null }) })
  await ask(client, Produce, 9, {
    acks: -1,
    timeoutMs: 1000,
    topicData: [{ name: 't', partitionData: [{ index: 0, records }] }],
  })
  await alter(2)
  assert.deepEqual(await lags(-1, 0, 9), ['-1 -1', '2 3', '-1 -1'])
  assert.equal((await alter(0, -1)).responses[0]!.partitions[0]!.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
  await beat('a')
  for (const { errorCode } of [await alter(0), await deleteOffsets()])
    assert.equal(errorCode, ErrorCode.NON_EMPTY_GROUP)
  await beat('a', -1)
  await deleteOffsets()
  assert.deepEqual(await lags(0), ['-1 -1'])
  await alter(Number.MIN_SAFE_INTEGER)
  assert.deepEqual(await lags(0), [`${Number.MIN_SAFE_INTEGER} ${Number.MAX_SAFE_INTEGER}`])
  assert.equal((await ask(client, DeleteGroups, 2, { groupsNames: ['g'] })).results[0]!.errorCode, ErrorCode.NONE)
  assert.deepEqual(await lags(0), ['-1 -1'])
})

test('the APIs of share groups need share.version', async t => {
  const { ask, client, beat, describe, alter, offsets, deleteOffsets } = await setUp(t)
  await ask(client, UpdateFeatures, 1, {
    featureUpdates: [{ feature: 'share.version', maxVersionLevel: 0, upgradeType: 2 }],
  })
  const responses = [await beat('a'), await describe(), await alter(0), await offsets(0), await deleteOffsets()]
  for (const { errorCode } of responses) assert.equal(errorCode, ErrorCode.UNSUPPORTED_VERSION)
})

test('an assignment may be larger than max.message.bytes', async t => {
  const { beat, describe, alter, warnings } = await setUp(t, { 'message.max.bytes': '250' })
  await alter(0)
  for (const name of 'abc') assert.equal((await beat(name.repeat(36))).errorCode, ErrorCode.NONE)
  assert.deepEqual(
    (await describe()).members.map(({ assignment }) => assignment.topicPartitions[0]!.partitions),
    [[0], [0], [0]],
  )
  assert.deepEqual(
    warnings().filter(line => line.includes('append')),
    [],
  )
})

test('with fast rebalances, a member of a vanished group is told to join again', async t => {
  for (const [isFast, expected] of [
    ['true', ErrorCode.UNKNOWN_MEMBER_ID],
    ['false', ErrorCode.GROUP_ID_NOT_FOUND],
  ] as const) {
    const { ask, client, beat } = await setUp(t, { 'group.fast.rebalance.enable': isFast })
    assert.equal((await beat('a', 2)).errorCode, expected)
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }] }]
    const committed = await ask(client, OffsetCommit, 9, {
      groupId: 'g',
      memberId: 'a',
      generationIdOrMemberEpoch: 2,
      topics,
    })
    assert.equal(committed.topics[0]!.partitions[0]!.errorCode, expected)
  }
})

test('jobs that arrive after the only worker has left are waiting for the group', async t => {
  const { ask, client, beat, offsets } = await setUp(t)
  const records = buildBatch({ records: Array(3).fill({ timestamp: -1, key: null, value: null }) })
  const topicData = [{ name: 't', partitionData: [{ index: 0, records }] }]
  const produce = () => ask(client, Produce, 9, { acks: -1, timeoutMs: 1000, topicData })
  await produce()
  while (!(await beat('a')).assignment?.topicPartitions.length);
  await beat('a', -1)
  await produce()
  const { startOffset, lag } = (await offsets(0)).topics[0]!.partitions[0]!
  assert.deepEqual({ startOffset, lag }, { startOffset: 3, lag: 3 })
})
