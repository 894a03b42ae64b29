import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { encodeMessage } from '#protocol/codec.js'
import { ConsumerProtocolAssignment } from '#protocol/consumer-protocol.js'
import { ErrorCode } from '#protocol/errors.js'
import { AddOffsetsToTxn } from '#protocol/messages/add-offsets-to-txn.js'
import { DescribeGroups } from '#protocol/messages/describe-groups.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { Heartbeat } from '#protocol/messages/heartbeat.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { SyncGroup } from '#protocol/messages/sync-group.js'
import { findOption } from '#src/config/options.js'
import { noWaitingProfile } from '#src/config/profiles.js'
import { kafkaTimingProfile } from '../../../support/kafka-timing.js'
import { startVirtualNode } from '../../../support/virtual-node.js'
import type { WireClient } from '../../../support/wire-client.js'
import { fetchRequest } from '../../testing/controls/faults/support.js'

/** A node with the topic 'a'. All clients have the same client id, as they have with the defaults of kafkajs. */
async function setUp(t: TestContext, { profile = noWaitingProfile, isStatic = false } = {}) {
  const node = await startVirtualNode(t, { ...profile, 'num.partitions': '2' })
  const { ask, connect, clock } = node
  await ask(connect(), Metadata, 1, { topics: [{ name: 'a' }, { name: '__consumer_offsets' }] })
  let instances = 0
  const join = (client: WireClient, groupId = 'g') => {
    const groupInstanceId = isStatic ? `instance-${instances++}` : null
    const timeouts = { sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 60_000 }
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
    client.send(JoinGroup, isStatic ? 5 : 3, {
      groupId,
      memberId: '',
      groupInstanceId,
      protocolType: 'consumer',
      protocols,
      ...timeouts,
    })
  }
  const joined = (client: WireClient) => client.receive(JoinGroup, isStatic ? 5 : 3)
  const fetch = async (client: WireClient, partition = 0) =>
    (await ask(client, Fetch, 11, fetchRequest([partition]))).responses[0]!.partitions[0]!.errorCode
  /** A stable group. Each member fetches the partition with its index on a second connection. */
  const startGroup = async (count: number) => {
    const clients = Array.from({ length: count }, () => connect())
    for (const client of clients) join(client)
    await clock.advance(1)
    const members = clients.map(client => ({ ...joined(client), groupId: 'g', client, fetcher: connect() }))
    const assignments = members.map(({ memberId }, index) => {
      const body = encodeMessage(ConsumerProtocolAssignment, 0, {
        assignedPartitions: [{ topic: 'a', partitions: [index] }],
      })
      return { memberId, assignment: Buffer.concat([Buffer.alloc(2), body]) }
    })
    for (const [index, member] of members.entries()) {
      assert.equal((await ask(member.client, SyncGroup, 3, { ...member, assignments })).errorCode, ErrorCode.NONE)
      await fetch(member.fetcher, index)
    }
    return members[0]!
  }
  const stateAfter = async (ms: number) => {
    await clock.advance(ms)
    const { groupState, members } = (await ask(connect(), DescribeGroups, 0, { groups: ['g'] })).groups[0]!
    return `${groupState} ${members.length}`
  }
  return { ...node, join, joined, fetch, startGroup, stateAfter }
}

function crash({ client, fetcher }: { client: WireClient; fetcher: WireClient }): void {
  fetcher.transport.close(null)
  client.transport.close(null)
}

test('all shortcuts are off by default', () => {
  const defaults = Object.keys(noWaitingProfile).map(name => [name, findOption('broker', name)!.defaultText])
  assert.deepEqual(Object.fromEntries(defaults), kafkaTimingProfile)
})

test('a successor waits only for the timeout', async t => {
  const { startGroup, stateAfter, join, connect } = await setUp(t)
  crash(await startGroup(1))
  join(connect())
  assert.deepEqual([await stateAfter(490), await stateAfter(70)], ['PreparingRebalance 2', 'CompletingRebalance 1'])
})

test('a stable group removes a crashed member after ten timeouts', async t => {
  const { startGroup, stateAfter } = await setUp(t)
  crash(await startGroup(2))
  assert.deepEqual([await stateAfter(4990), await stateAfter(70)], ['Stable 2', 'PreparingRebalance 1'])
})

test('the only member stays until a successor joins', async t => {
  const { startGroup, stateAfter, join, connect } = await setUp(t)
  crash(await startGroup(1))
  assert.equal(await stateAfter(6000), 'Stable 1')
  join(connect())
  assert.equal(await stateAfter(60), 'CompletingRebalance 1')
})

test('a member stays if it keeps or renews one of its connections, or if the broker closed it', async t => {
  for (const how of ['keeps fetching', 'keeps coordinator', 'fetches again', 'heartbeats again', 'is refused']) {
    const { startGroup, stateAfter, join, connect, fetch, ask, clock } = await setUp(t)
    const member = await startGroup(2)
    if (how !== 'keeps fetching') member.fetcher.transport.close(null)
    if (how === 'is refused') member.client.transport.feed(Buffer.alloc(4, 0xff))
    else if (how !== 'keeps coordinator') member.client.transport.close(null)
    await clock.advance(4000)
    if (how === 'fetches again') await fetch(connect())
    if (how === 'heartbeats again') await ask(connect(), Heartbeat, 3, member)
    assert.equal(await stateAfter(6000), 'Stable 2', how)
    join(connect())
    assert.equal(await stateAfter(2000), 'PreparingRebalance 3', how)
  }
})

test('a static member keeps its session, and so does any member with the timing of Kafka', async t => {
  for (const options of [{ isStatic: true }, { profile: kafkaTimingProfile }]) {
    const { startGroup, stateAfter } = await setUp(t, options)
    crash(await startGroup(2))
    assert.equal(await stateAfter(6000), 'Stable 2')
  }
})

test('the first member waits briefly, and only for clients that asked for the coordinator', async t => {
  const { join, joined, connect, ask, clock } = await setUp(t)
  const [first, second] = [connect(), connect()]
  const begin = async (key: string, seekers: readonly WireClient[]) => {
    for (const client of seekers) await ask(client, FindCoordinator, 2, { key })
    join(first, key)
    await clock.advance(1)
  }
  await begin('alone', [first, first])
  assert.equal(joined(first).members.length, 1)
  await begin('together', [first, second])
  join(second, 'together')
  await clock.advance(1)
  assert.deepEqual([joined(first).members.length, joined(second).generationId], [2, 1])
  await begin('in vain', [first, second])
  assert.equal(first.receiveFrame(), null)
  await clock.advance(300)
  assert.equal(joined(first).members.length, 1)
})

for (const [profile, waitMs, restart] of [
  [noWaitingProfile, 100, 'NONE'],
  [kafkaTimingProfile, 5000, 'CONCURRENT_TRANSACTIONS'],
] as const) {
  test(`an empty Fetch takes ${waitMs} ms, and a restarted producer gets ${restart}`, async t => {
    const { connect, ask, clock } = await setUp(t, { profile })
    const client = connect()
    client.send(Fetch, 11, { ...fetchRequest([0]), maxWaitMs: 5000 })
    await clock.advance(waitMs - 1)
    assert.equal(client.receiveFrame(), null)
    await clock.advance(2)
    assert.notEqual(client.receiveFrame(), null)

    await ask(client, FindCoordinator, 2, { key: 'id', keyType: 1 })
    const init = () => ask(client, InitProducerId, 4, { transactionalId: 'id', transactionTimeoutMs: 60_000 })
    await ask(client, AddOffsetsToTxn, 3, { ...(await init()), transactionalId: 'id', groupId: 'g' })
    assert.equal((await init()).errorCode, ErrorCode[restart])
  })
}
