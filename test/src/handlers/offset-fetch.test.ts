import assert from 'node:assert/strict'
import { test } from 'node:test'
import { responseCodec } from '#protocol/codec.js'
import { errorName } from '#protocol/errors.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { Writer } from '#protocol/writer.js'
import { readerOf } from '#src/coordinator/record-codec.js'
import { offsetCommit } from '#src/handlers/offset-commit.js'
import { offsetFetch } from '#src/handlers/offset-fetch.js'
import { GroupWorld, OTHER_ID, TOPIC_ID } from './group-support.js'

const UNKNOWN_ID = 'cccccccccccccccccccccA'

async function committed(): Promise<GroupWorld> {
  const world = new GroupWorld()
  const partitions = [{ partitionIndex: 1, committedOffset: 7, committedLeaderEpoch: 3, committedMetadata: 'm' }]
  await world.ask(OffsetCommit, offsetCommit, 8, { groupId: 'g', memberId: '', topics: [{ name: 't', partitions }] })
  return world
}

interface Partition {
  readonly partitionIndex: number
  readonly committedOffset: number
  readonly committedLeaderEpoch: number
  readonly metadata: string | null
  readonly errorCode: number
}

function line(partition: Partition): string {
  const { partitionIndex, committedOffset, committedLeaderEpoch, metadata, errorCode } = partition
  return `${partitionIndex}: ${committedOffset} ${committedLeaderEpoch} '${metadata}' ${errorName(errorCode)}`
}

test('before version 8 a request contains one group', async () => {
  const world = await committed()
  for (const version of [1, 2, 3, 5, 6, 7]) {
    const epoch = version >= 5 ? 3 : -1
    const topics = [
      { name: 't', partitionIndexes: [0, 1] },
      { name: 'nope', partitionIndexes: [4] },
    ]
    const answer = await world.ask(OffsetFetch, offsetFetch, version, { groupId: 'g', topics })
    assert.deepEqual(
      answer.topics.map(({ name }) => name),
      ['t', 'nope'],
    )
    assert.deepEqual(answer.topics[0]!.partitions.map(line), ["0: -1 -1 '' NONE", `1: 7 ${epoch} 'm' NONE`])
    assert.deepEqual(answer.topics[1]!.partitions.map(line), ["4: -1 -1 '' NONE"])
    if (version < 2) continue
    const all = await world.ask(OffsetFetch, offsetFetch, version, { groupId: 'g', topics: null })
    assert.deepEqual(
      all.topics.map(({ name, partitions }) => [name, partitions.length]),
      [['t', 1]],
    )
    assert.deepEqual((await world.ask(OffsetFetch, offsetFetch, version, { groupId: 'nope', topics: null })).topics, [])
  }
})

test('an error of the group is set for each partition in version 1, and for the response since version 2', async () => {
  const world = new GroupWorld({}, false)
  const topics = [{ name: 't', partitionIndexes: [0, 1] }]
  const first = await world.ask(OffsetFetch, offsetFetch, 1, { groupId: 'g', topics })
  assert.deepEqual(first.topics[0]!.partitions.map(line), [
    "0: -1 -1 '' NOT_COORDINATOR",
    "1: -1 -1 '' NOT_COORDINATOR",
  ])
  const second = await world.ask(OffsetFetch, offsetFetch, 2, { groupId: 'g', topics })
  assert.deepEqual([errorName(second.errorCode), second.topics.length], ['NOT_COORDINATOR', 0])
  const eighth = await world.ask(OffsetFetch, offsetFetch, 8, { groups: [{ groupId: 'g', topics: null }] })
  assert.deepEqual([errorName(eighth.groups[0]!.errorCode), eighth.groups[0]!.topics.length], ['NOT_COORDINATOR', 0])
})

test('since version 8 a request contains several groups, each with its own result', async () => {
  const world = await committed()
  const topics = [{ name: 't', partitionIndexes: [1] }]
  for (const version of [8, 9]) {
    const { groups } = await world.ask(OffsetFetch, offsetFetch, version, {
      groups: [
        { groupId: 'g', topics: null },
        { groupId: 'nope', topics },
        { groupId: 'g', topics: [], ...(version >= 9 ? { memberId: 'm', memberEpoch: 4 } : {}) },
      ],
      requireStable: true,
    })
    assert.deepEqual(
      groups.map(({ groupId, topics: each }) => [groupId, each.length]),
      [
        ['g', 1],
        ['nope', 1],
        ['g', 0],
      ],
    )
    assert.deepEqual(groups[0]!.topics[0]!.partitions.map(line), ["1: 7 3 'm' NONE"])
    assert.deepEqual(groups[1]!.topics[0]!.partitions.map(line), ["1: -1 -1 '' NONE"])
  }
})

test('since version 10 topics have ids', async () => {
  const world = await committed()
  const { groups } = await world.ask(OffsetFetch, offsetFetch, 10, {
    groups: [
      { groupId: 'g', topics: null },
      {
        groupId: 'g',
        topics: [
          { topicId: UNKNOWN_ID, partitionIndexes: [2] },
          { topicId: TOPIC_ID, partitionIndexes: [1] },
          { topicId: OTHER_ID, partitionIndexes: [1] },
        ],
      },
    ],
  })
  const topicsOf = (index: number) =>
    groups[index]!.topics.map(({ topicId, partitions }) => [topicId, ...partitions.map(line)])
  assert.deepEqual(topicsOf(0), [[TOPIC_ID, "1: 7 3 'm' NONE"]])
  assert.deepEqual(topicsOf(1), [
    [TOPIC_ID, "1: 7 3 'm' NONE"],
    [OTHER_ID, "1: -1 -1 '' NONE"],
    [UNKNOWN_ID, "2: -1 -1 '' UNKNOWN_TOPIC_ID"],
  ])
})

test('offsets of a deleted topic are returned with its name, but not in versions with topic ids', async () => {
  const world = await committed()
  const services = { topics: { ...world.topics, topicIdOf: () => undefined, topicNameOf: () => undefined } }
  const byName = await world.ask(OffsetFetch, offsetFetch, 8, { groups: [{ groupId: 'g', topics: null }] }, services)
  assert.deepEqual(
    byName.groups[0]!.topics.map(({ name }) => name),
    ['t'],
  )
  const byId = await world.ask(OffsetFetch, offsetFetch, 10, { groups: [{ groupId: 'g', topics: null }] }, services)
  assert.deepEqual(byId.groups[0]!.topics, [])
})

test('a group or partition that is named twice is returned twice', async () => {
  const world = await committed()
  const topics = [{ name: 't', topicId: TOPIC_ID, partitionIndexes: [1, 1, 0] }]
  for (const version of [8, 10]) {
    const groups = ['g', 'h', 'g', 'g'].map((groupId, i) => ({ groupId, topics: i === 0 ? topics : null }))
    const response = await world.ask(OffsetFetch, offsetFetch, version, { groups })
    assert.deepEqual(
      response.groups.map(({ groupId, topics: each }) => [
        groupId,
        ...each.flatMap(({ partitions }) => partitions.map(line)),
      ]),
      [
        ['g', "1: 7 3 'm' NONE", "1: 7 3 'm' NONE", "0: -1 -1 '' NONE"],
        ['h'],
        ['g', "1: 7 3 'm' NONE"],
        ['g', "1: 7 3 'm' NONE"],
      ],
    )
  }
  const before = await world.ask(OffsetFetch, offsetFetch, 7, { groupId: 'g', topics })
  assert.equal(before.topics[0]!.partitions.length, 3)
})

test('a request that repeats groups or partitions a hundred thousand times is refused', async () => {
  const world = await committed()
  const partitionIndexes = Array<number>(100_000).fill(1)
  const requests = [
    { groups: Array.from({ length: 100_000 }, () => ({ groupId: 'g', topics: null })) },
    { groups: [{ groupId: 'g', topics: [{ name: 't', partitionIndexes }] }] },
  ]
  for (const request of requests) {
    const sent = world.send(OffsetFetch, offsetFetch, 8, request)
    await world.clock.settle()
    assert.match(String(sent.error), /repeats names/)
  }
})

test('our own clients read a committed offset above 2^53 as the largest safe integer', () => {
  const partition = {
    partitionIndex: 0,
    committedOffset: 0x1234_5678,
    metadata: '',
    committedMetadata: '',
    errorCode: 0,
  }
  const topics = [{ name: 't', partitions: [partition] }]
  const ids = { groupId: 'g', transactionalId: 'x', producerId: 1, producerEpoch: 0 }
  for (const [codec, message] of [
    [responseCodec(OffsetFetch, 7), { topics }],
    [responseCodec(OffsetFetch, 8), { groups: [{ ...ids, topics }] }],
  ] as const) {
    const writer = new Writer()
    codec.write(writer, message as never)
    const bytes = Buffer.from(writer.toBuffer())
    bytes.writeBigInt64BE(2n ** 63n - 1n, bytes.indexOf('0000000012345678', 0, 'hex'))
    assert.match(JSON.stringify(codec.read(readerOf(bytes))), /"committedOffset":9007199254740991,/)
  }
})
