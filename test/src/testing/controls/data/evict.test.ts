import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { DescribeGroups } from '#protocol/messages/describe-groups.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { startBroker } from '#src/index.js'
import { askAddress } from '../../../../support/cluster-client.js'
import { HEARTBEAT_TYPES, heartbeatMember } from '../../../../support/heartbeat-member.js'
import { until } from '../../../../support/wait.js'
import { connect } from '../faults/support.js'
import { joinAlone } from './group-member.js'

const JOIN = {
  groupId: 'jobs',
  protocolType: 'consumer',
  memberId: '',
  sessionTimeoutMs: 300_000,
  rebalanceTimeoutMs: 300_000,
  protocols: [{ name: 'range', metadata: Buffer.alloc(0) }],
}

async function described(address: string) {
  return (await askAddress(address, DescribeGroups, { groups: ['jobs'] })).groups[0]!
}

test('evicting a static member lets a waiting member finish its join, and filters select members', async t => {
  await using kafka = await startBroker({ topics: ['t'] })
  assert.deepEqual(await kafka.evict('jobs'), [])
  const { memberId } = await joinAlone(kafka.bootstrapServers, 'jobs', 't')
  assert.deepEqual(await kafka.evict('other', { clientId: 'ben' }), [])
  const joining = (await connect(t, kafka, 'ben')).send(JoinGroup, 3, JOIN)
  await until(
    () => described(kafka.bootstrapServers),
    ({ members }) => members.length === 2,
  )
  await assert.rejects(kafka.evict('jobs', { memberId, clientId: 'ben' }), /no member matches; .*\(client id ben\)/)
  await assert.rejects(kafka.evict('jobs', { clientId: 5 as never }), /^TypeError: clientId: expected text/)
  assert.deepEqual(await kafka.evict('jobs', { memberId }), [memberId])
  const ben = await joining
  assert.equal(ben.members.length, 1)
  assert.deepEqual(await kafka.evict('jobs', { clientId: 'ben' }), [ben.memberId])
  assert.equal((await described(kafka.bootstrapServers)).groupState, 'Empty')
})

test('members in the middle of a join are evicted, also during the initial rebalance delay', async t => {
  for (const delayMs of [0, 200_000]) {
    await using kafka = await startBroker({ options: { 'group.initial.rebalance.delay.ms': delayMs } })
    if (delayMs === 0) await joinAlone(kafka.bootstrapServers, 'jobs', 't')
    else await askAddress(kafka.bootstrapServers, FindCoordinator, { coordinatorKeys: ['jobs'] })
    const cleo = await connect(t, kafka, 'cleo')
    const pending = await until(
      () => cleo.send(JoinGroup, 5, JOIN),
      ({ errorCode }) => errorCode === ErrorCode.MEMBER_ID_REQUIRED,
    )
    const joining = (await connect(t, kafka, 'ben')).send(JoinGroup, 3, JOIN)
    await until(
      () => described(kafka.bootstrapServers),
      ({ groupState }) => groupState === 'PreparingRebalance',
    )
    assert.deepEqual(await kafka.evict('jobs', { clientId: 'cleo' }), [pending.memberId])
    assert.equal((await kafka.evict('jobs')).length, delayMs === 0 ? 2 : 1)
    assert.equal((await joining).errorCode, ErrorCode.UNKNOWN_MEMBER_ID)
    assert.equal((await described(kafka.bootstrapServers)).groupState, 'Empty')
  }
})

test('an evicted member of a consumer, share or streams group is unknown, and can join again', async () => {
  await using kafka = await startBroker({ topics: ['t'] })
  for (const type of HEARTBEAT_TYPES) {
    using member = await heartbeatMember(kafka.bootstrapServers, type, 't')
    await member.join()
    assert.deepEqual(await kafka.evict(type, { clientId: 'test' }), [member.memberId])
    assert.equal((await member.heartbeat()).errorCode, ErrorCode.UNKNOWN_MEMBER_ID)
    await member.join()
  }
})

test('the records of an evicted member of a share group go to another member', async () => {
  await using kafka = await startBroker({ topics: ['t'], options: { 'group.share.record.lock.duration.ms': 60_000 } })
  using first = await heartbeatMember(kafka.bootstrapServers, 'share', 't')
  using second = await heartbeatMember(kafka.bootstrapServers, 'share', 't')
  await first.join()
  await second.join()
  await kafka.produce('t', ['a', 'b'])
  assert.equal((await first.acquire()).length, 1)
  assert.deepEqual(await second.acquire(), [])
  await kafka.evict('share', { memberId: first.memberId })
  const acquired = await until(second.acquire, ({ length }) => length > 0)
  assert.deepEqual(
    acquired.map(({ firstOffset, lastOffset, deliveryCount }) => [firstOffset, lastOffset, deliveryCount]),
    [[0, 1, 2]],
  )
})
