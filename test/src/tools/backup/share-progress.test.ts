/** A share group that has finished all records or some, in a cluster that hides `__share_group_state`. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { refusal } from '#src/kafka-client/failure.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { textsOf } from '../problems.js'
import { ModelCluster } from './model-cluster.js'

function setUp(lag = 0) {
  const cluster = new ModelCluster()
  const log = cluster.create('jobs')[0]!
  log.write(['a', 'b', 'c'])
  const group = { groupId: 'workers', protocolType: 'share', groupState: 'Empty', groupType: 'share' }
  cluster.handlers.ListGroups = () => ({ errorCode: 0, groups: [group] })
  cluster.handlers.DescribeShareGroupOffsets = () => {
    const partition = {
      partitionIndex: 0,
      startOffset: 1,
      leaderEpoch: 0,
      lag: log.leader < 0 ? -1 : lag,
      errorCode: 0,
    }
    const topics = [{ topicName: 'jobs', topicId: ZERO_UUID, partitions: [partition] }]
    return { groups: [{ groupId: 'workers', errorCode: 0, topics }] }
  }
  cluster.errorOf = (_, topic) => (topic === 'jobs' && log.leader < 0 ? ErrorCode.NOT_LEADER_OR_FOLLOWER : 0)
  return { cluster, log }
}

test('its acknowledgements are saved although its partition has no leader for a moment', async () => {
  for (let at = 0, requests = 1; at < requests; at++) {
    const { cluster, log } = setUp()
    requests = 0
    cluster.before = () => {
      log.leader = requests >= at && requests < at + 3 ? -1 : 1
      requests++
    }
    const { groups, problems } = await cluster.backUp(new MemoryStore())
    assert.deepEqual([groups[0]!.offsets[0]!.offset, problems], [3, []], `request ${at}`)
  }
})

test('it is a problem if its coordinator goes away before it has told the lag', async () => {
  const { cluster } = setUp()
  let requests = 0
  cluster.before = api => {
    // Each of the two brokers lists the group first.
    if (api !== 'DescribeShareGroupOffsets' || ++requests <= 2) return
    throw refusal({ errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE }, 'workers')
  }
  const { problems } = await cluster.backUp(new MemoryStore())
  assert.match(textsOf(problems).join(), /'workers' may get acknowledged .* Its acknowledgements cannot be read/)
})

test('it is a problem if the group has finished only some records after its stored start offset', async () => {
  const { problems } = await setUp(1).cluster.backUp(new MemoryStore())
  assert.match(textsOf(problems).join(), /^Share group 'workers' may get .* Allow Read on __share_group_state/)
})

test('it is no problem if the group has finished no record after its stored start offset', async () => {
  assert.deepEqual((await setUp(2).cluster.backUp(new MemoryStore())).problems, [])
})

test('it is no problem if the topic of the group is not saved', async () => {
  assert.deepEqual((await setUp(1).cluster.backUp(new MemoryStore(), { exclude: ['jobs'] })).problems, [])
})
