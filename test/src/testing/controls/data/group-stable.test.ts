import assert from 'node:assert/strict'
import { test } from 'node:test'
import { joinAlone } from './group-member.js'
import { ownNodes, PATIENT } from './own-nodes.js'

test('groupStable waits for a group, and gives a member without offsets time for its first fetch', async t => {
  const kafka = await ownNodes(t, 1)
  await kafka.createTopics(['t'])
  const startedAt = performance.now()
  const waiting = kafka.groupStable('jobs', { members: 1, ...PATIENT })
  const { memberId } = await joinAlone(kafka.addresses()[0]!, 'jobs', 't')
  assert.deepEqual(
    (await waiting).members.map(each => [each.memberId, each.assignment]),
    [[memberId, { t: [0] }]],
  )
  assert.ok(performance.now() - startedAt >= 1000)
  assert.equal((await kafka.groupStable('jobs', { timeout: 20 })).members.length, 1)
})

test('errors show the state of the group, or the groups that exist', async t => {
  const kafka = await ownNodes(t, 1)
  assert.deepEqual(await kafka.groupStable('jobs', { members: 0 }), { members: [] })
  assert.equal(kafka.image().topics.topicCount, 0)
  await joinAlone(kafka.addresses()[0]!, 'jobs-server', 't')
  await assert.rejects(kafka.groupStable('jobs', { timeout: 0 }), /the group does not exist\n {2}Groups: jobs-server$/)
  for (const members of [0, 2]) {
    await assert.rejects(
      kafka.groupStable('jobs-server', { members, timeout: 0 }),
      /Stable with 1 member \(.+\); expected \d members$/,
    )
  }
})
