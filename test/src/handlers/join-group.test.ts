import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { DescribeGroups } from '#protocol/messages/describe-groups.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { SyncGroup } from '#protocol/messages/sync-group.js'
import { describeGroups } from '#src/handlers/describe-groups.js'
import { joinGroup } from '#src/handlers/join-group.js'
import { syncGroup } from '#src/handlers/sync-group.js'
import { GroupWorld, JOIN_REQUEST } from './group-support.js'

test('before version 4 a member joins at once; in version 0 its rebalance timeout is its session timeout', async () => {
  const world = new GroupWorld()
  const first = await world.ask(JoinGroup, joinGroup, 0, JOIN_REQUEST)
  assert.deepEqual([first.errorCode, first.generationId, first.leader === first.memberId], [0, 1, true])
  assert.match(first.memberId, /^client-[0-9a-f]{8}-[0-9a-f]{4}-/)
  assert.deepEqual(
    first.members.map(each => Buffer.from(each.metadata).toString()),
    ['m'],
  )
  await world.ask(SyncGroup, syncGroup, 0, { groupId: 'g', generationId: 1, memberId: first.memberId, assignments: [] })
  const second = world.send(JoinGroup, joinGroup, 3, { ...JOIN_REQUEST, rebalanceTimeoutMs: 1000 })
  await world.clock.advance(9999)
  assert(!second.isAnswered)
  await world.clock.advance(1)
  assert.equal(second.answer!.generationId, 2, 'ten seconds, the longer of both')
})

test('since version 4 a member must first request an id', async () => {
  const world = new GroupWorld()
  for (const version of [4, 5, 6, 9]) {
    const answer = await world.ask(JoinGroup, joinGroup, version, { ...JOIN_REQUEST, groupId: `g${version}` })
    assert.equal(errorName(answer.errorCode), 'MEMBER_ID_REQUIRED')
    const request = { ...JOIN_REQUEST, groupId: `g${version}`, memberId: answer.memberId, rebalanceTimeoutMs: 1000 }
    const joined = await world.ask(JoinGroup, joinGroup, version, request)
    assert.deepEqual([joined.errorCode, joined.memberId], [0, answer.memberId])
  }
  const asStatic = await world.ask(JoinGroup, joinGroup, 5, {
    ...JOIN_REQUEST,
    groupId: 'static',
    groupInstanceId: 'i',
  })
  assert.equal(asStatic.errorCode, 0, 'static members need no id')
  assert.match(asStatic.memberId, /^i-/)
})

test('the protocol name of an error is empty before version 7, and null since then', async () => {
  const world = new GroupWorld()
  for (const [version, name] of [
    [6, ''],
    [7, null],
  ] as const) {
    const answer = await world.ask(JoinGroup, joinGroup, version, { ...JOIN_REQUEST, sessionTimeoutMs: 1 })
    assert.deepEqual([errorName(answer.errorCode), answer.protocolName], ['INVALID_SESSION_TIMEOUT', name])
    assert.deepEqual([answer.generationId, answer.leader, answer.members.length], [-1, '', 0])
  }
  const answer = await world.ask(JoinGroup, joinGroup, 7, { ...JOIN_REQUEST, groupInstanceId: 'i' })
  assert.deepEqual([answer.protocolType, answer.protocolName], ['consumer', 'range'])
})

test('since version 9 a returning static leader skips the assignment', async () => {
  const world = new GroupWorld()
  const request = { ...JOIN_REQUEST, groupInstanceId: 'i', rebalanceTimeoutMs: 1000 }
  const first = await world.ask(JoinGroup, joinGroup, 9, request)
  const { memberId } = first
  const sync = { groupId: 'g', generationId: 1, memberId, assignments: [{ memberId, assignment: Buffer.from('a') }] }
  await world.ask(SyncGroup, syncGroup, 5, { ...sync, protocolType: 'consumer', protocolName: 'range' })
  const older = await world.ask(JoinGroup, joinGroup, 8, request)
  assert.deepEqual([older.generationId, older.leader, older.members.length], [1, memberId, 0])
  assert.notEqual(older.memberId, memberId)
  const newer = await world.ask(JoinGroup, joinGroup, 9, request)
  assert.deepEqual([newer.leader, newer.skipAssignment, newer.members.length], [newer.memberId, true, 1])
})

test('a member has the id and the address of its client', async () => {
  const world = new GroupWorld()
  world.send(JoinGroup, joinGroup, 3, JOIN_REQUEST)
  await world.clock.settle()
  const { groups } = await world.ask(DescribeGroups, describeGroups, 4, { groups: ['g'] })
  assert.deepEqual([groups[0]!.members[0]!.clientId, groups[0]!.members[0]!.clientHost], ['client', '/0:0:0:0:0:0:0:1'])
})
