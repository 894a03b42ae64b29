import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import type { Encodable } from '#protocol/schema.js'
import { offsetCommit } from '#src/handlers/offset-commit.js'
import { offsetFetch } from '#src/handlers/offset-fetch.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { startVirtualNode } from '../../support/virtual-node.js'
import { until } from '../../support/wait.js'
import { GroupWorld, OTHER_ID, TOPIC_ID } from './group-support.js'

function partitions(...indexes: number[]) {
  return indexes.map(partitionIndex => ({ partitionIndex, committedOffset: 5, committedMetadata: 'm' }))
}

type Topics = NonNullable<Encodable<typeof OffsetCommit.request.fields>['topics']>

/** Commits offsets of group g, and returns the results of each topic as text. */
async function commit(world: GroupWorld, version: number, topics: Topics, member = {}) {
  const answer = await world.ask(OffsetCommit, offsetCommit, version, { groupId: 'g', memberId: '', topics, ...member })
  return answer.topics.map(({ name, topicId, partitions }) => {
    const results = partitions.map(each => `${each.partitionIndex} ${errorName(each.errorCode)}`)
    return `${version >= 10 ? topicId : name}: ${results.join(', ')}`
  })
}

test('unknown partitions fail alone, and come first', async () => {
  for (const version of [2, 5, 8, 9]) {
    const world = new GroupWorld()
    const answer = await commit(world, version, [
      { name: 't', partitions: partitions(0, 7, 1) },
      { name: 'nope', partitions: partitions(0) },
      { name: 'u', partitions: partitions(1) },
      { name: 'nothing', partitions: [] },
      { name: 't', partitions: [] },
    ])
    assert.deepEqual(answer, [
      't: 7 UNKNOWN_TOPIC_OR_PARTITION, 0 NONE, 1 NONE',
      'nope: 0 UNKNOWN_TOPIC_OR_PARTITION',
      'nothing: ',
      'u: 1 NONE',
    ])
  }
})

test('since version 10 topics have ids', async () => {
  const world = new GroupWorld()
  const unknown = 'cccccccccccccccccccccA'
  const answer = await commit(world, 10, [
    { topicId: OTHER_ID, partitions: partitions(0, 5) },
    { topicId: unknown, partitions: partitions(0) },
    { topicId: TOPIC_ID, partitions: partitions(1) },
  ])
  assert.deepEqual(answer, [
    `${OTHER_ID}: 5 UNKNOWN_TOPIC_OR_PARTITION, 0 NONE`,
    `${unknown}: 0 UNKNOWN_TOPIC_ID`,
    `${TOPIC_ID}: 1 NONE`,
  ])
  const fetched = await world.ask(OffsetFetch, offsetFetch, 2, { groupId: 'g', topics: null })
  assert.deepEqual(fetched.topics.map(({ name }) => name).sort(), ['t', 'u'])
})

test('the error for an unknown group with a generation depends on the version', async () => {
  const world = new GroupWorld()
  for (const [version, error] of [
    [2, 'ILLEGAL_GENERATION'],
    [8, 'ILLEGAL_GENERATION'],
    [9, 'GROUP_ID_NOT_FOUND'],
  ] as const) {
    const member = { generationIdOrMemberEpoch: 3, memberId: 'm' }
    const topics = [{ name: 't', partitions: partitions(0) }]
    assert.deepEqual(await commit(world, version, topics, member), [`t: 0 ${error}`])
  }
})

test('a request without valid partitions does not reach the coordinator', async () => {
  const world = new GroupWorld({}, false)
  assert.deepEqual(await commit(world, 8, []), [])
  const topics = [{ name: 'nope', partitions: partitions(0) }]
  const answer = await commit(world, 8, topics)
  assert.deepEqual(answer, ['nope: 0 UNKNOWN_TOPIC_OR_PARTITION'])
})

test('an error of the coordinator is set for each partition', async () => {
  const world = new GroupWorld({}, false)
  const topics = [{ name: 't', partitions: partitions(0, 1, 9) }]
  const answer = await commit(world, 8, topics)
  assert.deepEqual(answer, ['t: 9 UNKNOWN_TOPIC_OR_PARTITION, 0 NOT_COORDINATOR, 1 NOT_COORDINATOR'])
})

test('metadata may be null, and has a maximum length', async () => {
  const world = new GroupWorld()
  const given = [null, '0123456789', '0123456789a'].map((committedMetadata, partitionIndex) => ({
    partitionIndex: partitionIndex % 2,
    committedOffset: partitionIndex,
    committedMetadata,
  }))
  const answer = await commit(world, 8, [{ name: 't', partitions: given }])
  assert.deepEqual(answer, ['t: 0 NONE, 1 NONE, 0 OFFSET_METADATA_TOO_LARGE'])
  const { topics } = await world.ask(OffsetFetch, offsetFetch, 5, {
    groupId: 'g',
    topics: [{ name: 't', partitionIndexes: [0, 1] }],
  })
  assert.deepEqual(
    topics[0]!.partitions.map(each => each.metadata),
    ['', '0123456789'],
  )
})

test('pipelined commits share their syncs, and a later request sees the last one', async t => {
  const disk = new SimDisk('posix')
  const options = { 'log.dirs': '/data', 'log.flush.interval.messages': '1' }
  const { ask, connect, clock } = await startVirtualNode(t, options, disk)
  const client = connect()
  const topic = { name: 't', numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  await ask(client, CreateTopics, 5, { topics: [topic], timeoutMs: 1000, validateOnly: false })
  const commitOf = (committedOffset: number) => ({
    groupId: 'g',
    memberId: '',
    topics: [{ name: 't', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] }],
  })
  const isStored = async () => {
    await ask(client, FindCoordinator, 3, { key: 'g', keyType: 0 })
    return (await ask(client, OffsetCommit, 8, commitOf(0))).topics[0]!.partitions[0]!.errorCode === 0
  }
  await until(isStored, Boolean, { pause: () => clock.advance(10) })

  const [start, release] = [disk.trace.length, disk.holdSyncs()]
  for (let offset = 1; offset <= 100; offset++) client.send(OffsetCommit, 8, commitOf(offset))
  client.send(OffsetFetch, 7, { groupId: 'g', topics: [{ name: 't', partitionIndexes: [0] }] })
  await clock.advance(1)
  assert.equal(client.hasFrame, false)
  release()
  await clock.advance(1)

  const codes = Array.from({ length: 100 }, () => client.receive(OffsetCommit, 8).topics[0]!.partitions[0]!.errorCode)
  assert.deepEqual(new Set(codes), new Set([0]))
  assert.equal(client.receive(OffsetFetch, 7).topics[0]!.partitions[0]!.committedOffset, 100)
  const syncs = disk.trace.slice(start).filter(line => line === 'sync /data/journal').length
  assert.ok(syncs >= 1 && syncs <= 2, `${syncs} syncs`)
})
