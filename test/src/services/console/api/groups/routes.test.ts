import assert from 'node:assert/strict'
import { test } from 'node:test'
import { groupOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { findGroup } from '#src/kafka-client/admin/groups.js'
import type { GroupDetail, GroupListing, ResetPlan } from '#src/services/console/api/groups/types.js'
import { deleteBefore } from '../../../../../support/clients/kafka-client.js'
import { GROUP_TYPES, joinIdle } from '../../../../../support/idle-member.js'
import { startGuarded } from '../callers.js'

const { kafka, client, admin, guest } = await startGuarded([
  { allow: 'describe', group: 'open' },
  { allow: 'describe', topic: 'jobs' },
  { allow: 'read', group: 'partly' },
  { allow: 'read', topic: 'readable' },
])
const START_MS = Date.now() - 60_000
const produceTen = (topic: string) =>
  kafka.produce(
    topic,
    Array.from({ length: 10 }, (_, at) => ({ value: 'x', partition: 0, timestamp: START_MS + at * 1000 })),
  )
const commit = (group: string, topic: string, offset: number) =>
  groupOffsets(client, group).write([{ topic, partition: 0, offset }])
const stored = async (group: string, type?: string) =>
  (await groupOffsets(client, group, type).read()).map(({ offset }) => offset)
const preview = (question: object) => admin.ok<ResetPlan>('groups/preview-reset', question)

await kafka.createTopics({ jobs: 2, growing: 1, hidden: 1 })
for (const topic of ['jobs', 'growing', 'hidden']) await produceTen(topic)

for (const type of GROUP_TYPES) {
  test(`a ${type} group is listed and described, and changed only without members`, async () => {
    const group = type
    const listed = async () => (await admin.ok<GroupListing>('groups')).groups.find(row => row.group === group)
    const leave = await joinIdle(client, type, group, 'jobs')
    assert.equal((await listed())?.members, 1)
    const busy = await admin.ok<GroupDetail>(`groups/detail?group=${group}`)
    assert.deepEqual([busy.type, busy.members[0]!.partitions.length], [type, 2])
    const plan = await preview({ group, to: 'offset', value: 4 })
    await admin.fails(400, /has 1 member/, 'groups/reset', plan)
    await admin.fails(400, /has 1 member/, 'groups/delete', { group })

    await leave()
    await admin.ok('groups/reset', plan)
    assert.deepEqual(await stored(group, type), [4, 0])
    assert.deepEqual(await listed(), {
      group,
      type,
      state: 'Empty',
      members: 0,
      lag: 6,
      topics: ['jobs'],
    })
    const { partitions } = await admin.ok<GroupDetail>(`groups/detail?group=${group}`)
    assert.deepEqual(
      partitions.map(({ offset, end, lag }) => `${offset} ${end} ${lag}`),
      ['4 10 6', '0 0 0'],
    )
    await admin.ok('groups/delete', { group })
    await admin.fails(404, /does not exist/, `groups/detail?group=${group}`)
    await admin.fails(404, /does not exist/, 'groups/reset', plan)
    assert.equal(await findGroup(client, group), null)
  })
}

test('a preview stays within the log, and changes nothing', async () => {
  const group = '..'
  await commit(group, 'jobs', 5)
  const offsetsOf = async (to: string, value?: number, more = {}) =>
    (await preview({ group, to, value, ...more })).offsets.map(({ offset }) => offset)
  assert.deepEqual(await offsetsOf('earliest'), [0, 0])
  assert.deepEqual(await offsetsOf('latest'), [10, 0])
  assert.deepEqual(await offsetsOf('time', START_MS + 2500), [3, 0])
  assert.deepEqual(await offsetsOf('time', START_MS + 99_000), [10, 0])
  assert.deepEqual(await offsetsOf('offset', 99, { partitions: [0] }), [10])
  assert.deepEqual(await offsetsOf('shift', -2), [3])
  assert.deepEqual(await offsetsOf('shift', -99), [0])
  await admin.fails(400, /must not be negative/, 'groups/preview-reset', { group, to: 'time', value: -2 })
  await admin.fails(400, /If you mean a time/, 'groups/preview-reset', {
    group,
    to: 'offset',
    value: 1_700_000_000_000,
  })
  await admin.fails(400, /expected the offset/, 'groups/preview-reset', { group, to: 'offset' })
  await admin.fails(400, /no partition 7/, 'groups/preview-reset', { group, to: 'latest', partitions: [7] })
  await admin.fails(409, /no committed offsets to shift/, 'groups/preview-reset', {
    group,
    to: 'shift',
    value: 1,
    partitions: [1],
  })
  assert.deepEqual(await stored(group), [5])
})

test('a reset writes the offsets of its preview, or none if the preview is out of date', async () => {
  const group = 'exact'
  await commit(group, 'growing', 5)
  const [latest, overtaken] = [await preview({ group, to: 'latest' }), await preview({ group, to: 'earliest' })]
  await produceTen('growing')
  await admin.ok('groups/reset', latest)
  await admin.fails(409, /offset of growing-0 has changed/, 'groups/reset', overtaken)
  const earliest = await preview({ group, to: 'earliest' })
  await deleteBefore(client, 'growing', 2)
  await admin.fails(409, /no longer has offset 0/, 'groups/reset', earliest)
  assert.deepEqual(await stored(group), [10])
})

test('a user sees and changes only what the ACLs allow', async () => {
  await Promise.all([commit('open', 'jobs', 1), commit('open', 'hidden', 2), commit('closed', 'jobs', 3)])
  const lags = ({ groups }: GroupListing) => groups.map(({ group, lag, topics }) => `${group} ${lag} ${topics}`)
  assert.deepEqual(lags(await guest.ok('groups')), ['open 9 jobs'])
  assert.deepEqual(lags(await admin.ok('groups?topic=hidden')), ['open 8 hidden,jobs'])
  await guest.fails(403, /GROUP_AUTH/, 'groups/detail?group=closed')
  await guest.fails(
    403,
    /GROUP_AUTH/,
    'groups/reset',
    await guest.ok('groups/preview-reset', { group: 'open', to: 'latest' }),
  )
  await guest.fails(403, /GROUP_AUTH/, 'groups/delete', { group: 'open' })
  assert.deepEqual(await stored('open'), [2, 1])
})

test('a reset that the coordinator refuses for one topic says how much it changed', async () => {
  const group = 'partly'
  await kafka.createTopics({ readable: 1 })
  await produceTen('readable')
  await Promise.all([commit(group, 'jobs', 1), commit(group, 'readable', 2)])
  const plan = await preview({ group, to: 'latest', partitions: [0] })
  await guest.fails(403, /^Changed 1 of 2 offsets.*TOPIC_AUTH/, 'groups/reset', plan)
  assert.deepEqual(await stored(group), [1, 10])
})

test('without end offsets, a group shows its offsets, no lag, and the reason', async context => {
  await commit('blind', 'jobs', 1)
  const fault = kafka.fault({ api: 'ListOffsets', error: 'NOT_LEADER_OR_FOLLOWER' })
  context.after(() => fault.remove())
  const { lag, partitions, gaps } = await admin.ok<GroupDetail>('groups/detail?group=blind')
  assert.deepEqual([lag, partitions[0]!.offset, gaps], [null, 1, ['Node 1 does not serve some of its partitions.']])
})
