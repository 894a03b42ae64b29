import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { startBroker } from '#src/index.js'
import { askAddress } from '../../../support/cluster-client.js'
import { HEARTBEAT_TYPES, heartbeatMember } from '../../../support/heartbeat-member.js'
import { until } from '../../../support/wait.js'
import { commandsFor } from '../../cli/admin/run.js'
import { PATIENT } from '../../testing/controls/data/own-nodes.js'

const records = ['a', 'b', 'c'].map(value => ({ value }))

for (const type of HEARTBEAT_TYPES) {
  test(`the controls wait for a ${type} group, trace it and fail its requests`, async () => {
    await using kafka = await startBroker({ topics: ['jobs'] })
    using member = await heartbeatMember(kafka.bootstrapServers, type, 'jobs')
    await member.join()
    assert.deepEqual(await kafka.groupStable(type, PATIENT), {
      members: [{ memberId: member.memberId, clientId: 'test', assignment: { jobs: [0] } }],
    })
    assert.equal(kafka.trace().rebalances[0]?.group, type)
    await kafka.produce('jobs', records)
    await member.finish(0, 1)
    await assert.rejects(kafka.consumed(type, { timeout: 500 }), /jobs-0: lag 1/)
    await member.finish(2, 2)
    await kafka.consumed(type, PATIENT)
    kafka.fault({ group: type, error: 'NOT_COORDINATOR', times: 1 })
    assert.equal((await member.heartbeat()).errorCode, ErrorCode.NOT_COORDINATOR)
    assert.equal((await member.heartbeat()).errorCode, ErrorCode.NONE)
  })

  test(`a restored ${type} group has its offsets and no members; the command changes the offsets`, async () => {
    await using kafka = await startBroker({ topics: ['jobs'] })
    const { ok, fails, json } = commandsFor(kafka)
    using member = await heartbeatMember(kafka.bootstrapServers, type, 'jobs')
    await member.join()
    await kafka.produce('jobs', records)
    await member.finish(0, 1)
    const row = { group: type, type, state: 'Stable', members: 1, lag: 1, topics: ['jobs'] }
    assert.deepEqual(await json('groups list'), [row])
    await fails(`groups reset-offsets ${type} --to 0 -y`, 1, /has 1 member/)
    const snapshot = await kafka.snapshot()
    await member.finish(2, 2)
    await kafka.restore(snapshot)
    assert.deepEqual(await json('groups list'), [{ ...row, state: 'Empty', members: 0 }])
    await ok(`groups reset-offsets ${type} --to earliest -y`)
    assert.equal((await json('groups list'))[0].lag, 3)
    await ok(`groups delete-offsets ${type} --topic jobs -y`)
    assert.equal((await json('groups list'))[0].lag, null)
    await ok(`groups delete ${type} -y`)
    assert.deepEqual(await json('groups list'), [])
  })

  test(`the virtual clock ends the session of a member of a ${type} group`, async () => {
    await using kafka = await startBroker({ topics: ['jobs'], clock: 'virtual' })
    using member = await heartbeatMember(kafka.bootstrapServers, type, 'jobs')
    await member.join()
    if (type === 'share') {
      await kafka.produce('jobs', records)
      assert.equal((await member.acquire())[0]?.deliveryCount, 1)
      await kafka.clock.advance('31s')
      assert.equal((await member.acquire())[0]?.deliveryCount, 2)
    }
    await kafka.clock.advance('1m')
    assert.equal((await member.heartbeat()).errorCode, ErrorCode.UNKNOWN_MEMBER_ID)
  })
}

test('a group is not stable before it has the topics that match its regular expression', async () => {
  await using kafka = await startBroker({ topics: ['jobs'] })
  await askAddress(kafka.bootstrapServers, FindCoordinator, { key: 'g' }, 3)
  const request = {
    groupId: 'g',
    memberId: 'm',
    memberEpoch: 0,
    rebalanceTimeoutMs: 60_000,
    subscribedTopicRegex: 'job.*',
    topicPartitions: [],
  }
  const untilTopics = (count: number) =>
    until(
      () => askAddress(kafka.bootstrapServers, ConsumerGroupHeartbeat, request),
      ({ assignment }) => assignment?.topicPartitions.length === count,
    )
  await untilTopics(1)
  await kafka.createTopics(['jobs-2'])
  await assert.rejects(kafka.groupStable('g', { timeout: 100 }), /partitions of jobs-2 are not assigned/)
  await untilTopics(2)
  assert.deepEqual((await kafka.groupStable('g', PATIENT)).members[0]!.assignment, { jobs: [0], 'jobs-2': [0] })
})
