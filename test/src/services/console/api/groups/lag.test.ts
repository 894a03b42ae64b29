import assert from 'node:assert/strict'
import { test } from 'node:test'
import { groupOffsets } from '#src/kafka-client/admin/group-offsets.js'
import { readTimeLag } from '#src/services/console/api/groups/time-lag.js'
import type { GroupDetail, GroupListing, TimeLag } from '#src/services/console/api/groups/types.js'
import type { Overview } from '#src/services/console/api/health/types.js'
import type { TopicDetail } from '#src/services/console/api/topics/types.js'
import { deleteBefore } from '../../../../../support/clients/kafka-client.js'
import { GROUP_TYPES, joinIdle } from '../../../../../support/idle-member.js'
import { eventually } from '../../../../../support/wait.js'
import { startGuarded } from '../callers.js'

const { kafka, client, admin, guest } = await startGuarded([
  { allow: 'describe', group: 'watched' },
  { allow: 'describe', topic: 'jobs' },
])
const HOUR_MS = 3_600_000
const hoursOf = (ms: number | null) => (ms === null ? null : Math.round(ms / HOUR_MS))
const commit = (group: string, topic: string, offsets: readonly number[]) =>
  groupOffsets(client, group).write(offsets.map((offset, partition) => ({ topic, partition, offset })))

// In each topic, partition 0 has messages that are 5, 4, 3, 2 and 1 hours old. Partition 1 has one that is 9 hours old.
await kafka.createTopics({ jobs: 3, hidden: 3 })
for (const topic of ['jobs', 'hidden']) {
  const aged = (partition: number, hours: number) => ({
    value: 'x',
    partition,
    timestamp: Date.now() - hours * HOUR_MS,
  })
  await kafka.produce(topic, [...[5, 4, 3, 2, 1].map(hours => aged(0, hours)), aged(1, 9)])
}

test('the lag in time is the highest age of the next unread messages, also in the middle of a batch', async () => {
  const hoursAt = async (...offsets: number[]) => {
    await commit('timed', 'jobs', offsets)
    const { ms, isComplete } = await admin.ok<TimeLag>('groups/time-lag?group=timed')
    assert.ok(isComplete)
    return hoursOf(ms)
  }
  assert.deepEqual([await hoursAt(2, 0), await hoursAt(2, 1), await hoursAt(5, 1)], [9, 3, 0])
})

test('the lag in time is a lower bound if only some partitions are read', async () => {
  await commit('wide', 'jobs', [0, 0])
  const { ms, isComplete, gaps } = await readTimeLag(client, 'wide', 1)
  assert.deepEqual([hoursOf(ms), isComplete], [5, false])
  assert.match(gaps.join(), /with the most lag/)
})

test('a user who may not read a topic gets no lag in time, and no history of hidden topics', async () => {
  for (const topic of ['jobs', 'hidden']) await commit('watched', topic, [1, 1])
  const { ms, gaps } = await guest.ok<TimeLag>('groups/time-lag?group=watched')
  assert.deepEqual([ms, gaps], [null, ["You need the permission Read on the group's topics."]])

  const lastLags = async (caller: typeof guest) =>
    (await caller.ok<GroupDetail>('groups/detail?group=watched')).history.slice(-2).map(({ lag }) => lag)
  await eventually(async () => assert.deepEqual(await lastLags(admin), [8, 8]), 120_000)
  assert.deepEqual(await lastLags(guest), [4, 4])
})

test('the list and the page count the messages of assigned partitions without a committed offset', async () => {
  for (const type of GROUP_TYPES.filter(one => one !== 'share')) {
    await commit(type, 'jobs', [3])
    const leave = await joinIdle(client, type, type, 'jobs')
    const row = (await admin.ok<GroupListing>('groups')).groups.find(({ group }) => group === type)!
    const detail = await admin.ok<GroupDetail>(`groups/detail?group=${type}`)
    for (const { lag, uncommitted } of [row, detail])
      assert.deepEqual([lag, uncommitted], [2, { partitions: 2, messages: 1 }])
    assert.deepEqual(
      detail.partitions.map(({ uncommitted }) => uncommitted),
      [undefined, 1, 0],
    )
    await leave()
  }
})

test('partitions of a hidden topic do not count as uncommitted', async () => {
  const leave = await joinIdle(client, 'classic', 'watched', 'hidden')
  assert.equal((await guest.ok<GroupDetail>('groups/detail?group=watched')).uncommitted, undefined)
  assert.equal((await guest.ok<GroupListing>('groups')).groups[0]!.uncommitted, undefined)
  assert.equal((await guest.ok<GroupListing>('groups')).groups[0]!.assignedOnly, undefined)
  assert.deepEqual((await guest.ok<GroupListing>('groups?topic=hidden')).groups, [])
  await leave()
})

const detailOf = (group: string) => admin.ok<GroupDetail>(`groups/detail?group=${group}`)

/** Creates a topic with three partitions, of which the first two have 100 messages each. */
async function createFilled(topic: string): Promise<void> {
  await kafka.createTopics({ [topic]: 3 })
  await kafka.produce(
    topic,
    Array.from({ length: 200 }, (_, at) => ({ value: 'x', partition: at % 2 })),
  )
}

test('offsets beyond the end and before the start are flagged, but not those at the bounds', async () => {
  await createFilled('cut')
  await deleteBefore(client, 'cut', 90)
  const flagsAt = async (...offsets: number[]) => {
    await commit('astray', 'cut', offsets)
    return (await detailOf('astray')).partitions.map(({ deleted, isBeyondEnd }) => deleted ?? isBeyondEnd)
  }
  assert.deepEqual(await flagsAt(10, 5000), [80, true])
  assert.deepEqual(await flagsAt(90, 100), [undefined, undefined])
})

test('a consumer that has never committed counts in the list, for its topic and in the overview', async () => {
  await createFilled('fresh')
  const leave = await joinIdle(client, 'classic', 'stuck', 'fresh')
  const uncommitted = { partitions: 3, messages: 200 }
  const row = { group: 'stuck', state: 'Stable', lag: null, uncommitted }
  const { groups } = await admin.ok<TopicDetail>('topic?topic=fresh')
  assert.deepEqual(groups, [{ ...row, hasOffsets: false, mayHaveUnread: true }])
  assert.deepEqual((await admin.ok<Overview>('overview')).slowestGroups[0], row)
  const [listed] = (await admin.ok<GroupListing>('groups?topic=fresh')).groups
  assert.deepEqual([listed?.assignedOnly, listed?.uncommitted], [['fresh'], uncommitted])
  await leave()
})

test('a stopped group may have unread messages in the partitions without its offsets', async () => {
  await createFilled('partly')
  await commit('half', 'partly', [100])
  await commit('whole', 'partly', [100, 100])
  assert.deepEqual((await detailOf('half')).unassigned, { partitions: 2, messages: 100 })
  const { groups } = await admin.ok<TopicDetail>('topic?topic=partly')
  assert.deepEqual(
    groups.map(({ group, lag, mayHaveUnread }) => `${group} ${lag} ${mayHaveUnread}`),
    ['half 0 true', 'whole 0 false'],
  )
})
