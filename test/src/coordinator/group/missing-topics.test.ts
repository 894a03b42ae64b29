import assert from 'node:assert/strict'
import { test } from 'node:test'
import { messageCodec } from '#protocol/codec.js'
import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '#protocol/consumer-protocol.js'
import { errorName } from '#protocol/errors.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { Heartbeat } from '#protocol/messages/heartbeat.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { SyncGroup } from '#protocol/messages/sync-group.js'
import { type EmbeddedBroker, startBroker } from '#src/index.js'
import { askAddress } from '../../../support/cluster-client.js'
import { until } from '../../../support/wait.js'
import { encodeVersion0 } from '../../testing/controls/data/group-member.js'

const succeeded = ({ errorCode }: { readonly errorCode: number }): boolean => errorCode === 0

function assignmentOf(...topics: string[]): Buffer {
  const assignedPartitions = topics.map(topic => ({ topic, partitions: [0] }))
  return encodeVersion0(writer => messageCodec(ConsumerProtocolAssignment, 0).write(writer, { assignedPartitions }))
}

/** Becomes the only member of a group. Returns a function that sends a heartbeat, and resolves with its error. */
async function join({ port }: EmbeddedBroker, topics: string[], assignment = assignmentOf()) {
  const groupId = 'g'
  await until(() => askAddress(port, FindCoordinator, { key: groupId, keyType: 0 }, 2), succeeded)
  const metadata = encodeVersion0(writer => messageCodec(ConsumerProtocolSubscription, 0).write(writer, { topics }))
  const protocols = [{ name: 'range', metadata }]
  const request = { groupId, memberId: '', protocolType: 'consumer', protocols, sessionTimeoutMs: 600_000 }
  const { memberId, generationId } = await until(() => askAddress(port, JoinGroup, request, 0), succeeded)
  const member = { groupId, memberId, generationId }
  assert.ok(succeeded(await askAddress(port, SyncGroup, { ...member, assignments: [{ memberId, assignment }] }, 2)))
  return async () => errorName((await askAddress(port, Heartbeat, member, 2)).errorCode)
}

/** Each request has its own connection, so the member must outlive a disconnect. */
const start = (options = {}) => startBroker({ options: { 'group.disconnect.timeout.ms': -1, ...options } })

test('a group rebalances when the last of its missing topics is created', async () => {
  await using kafka = await start()
  const heartbeat = await join(kafka, ['first', 'last'])
  await kafka.createTopics(['first'])
  assert.equal(await heartbeat(), 'NONE')
  await kafka.createTopics(['last'])
  assert.equal(await heartbeat(), 'REBALANCE_IN_PROGRESS')
})

test('a group stays stable if its assignor leaves out a topic that exists', async () => {
  await using kafka = await start()
  await kafka.createTopics(['t'])
  const heartbeat = await join(kafka, ['t'])
  assert.equal(await heartbeat(), 'NONE')
})

const STABLE_CASES = [
  { because: 'its leader has assigned the new topic already', assignment: assignmentOf('t') },
  { because: 'its assignment has an unknown format', assignment: Buffer.from('?') },
  { because: 'the rule is turned off', options: { 'group.missing.topics.rebalance.enable': false } },
]
for (const { because, assignment, options } of STABLE_CASES) {
  test(`a group stays stable if ${because}`, async () => {
    await using kafka = await start(options)
    const heartbeat = await join(kafka, ['t'], assignment)
    await kafka.createTopics(['t'])
    assert.equal(await heartbeat(), 'NONE')
  })
}
