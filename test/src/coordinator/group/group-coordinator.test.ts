import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { baseSequence, sizeInBytes } from '#protocol/records/batch.js'
import { ZERO_UUID } from '#protocol/schema.js'
import type { GroupCoordinatorOptions } from '#src/coordinator/group/group-coordinator.js'
import { sourceFolder } from '../../../support/transcript.js'
import { type LogLine, MemoryLog, memoryLogger, VirtualClock } from '../support.js'
import { subscription } from './group-script.js'
import { TestCluster } from './test-cluster.js'
import { GROUP_CONFIG } from './test-config.js'
import { testCoordinator } from './test-coordinator.js'

function setUp(overrides: Partial<GroupCoordinatorOptions> = {}) {
  const clock = new VirtualClock()
  const lines: LogLine[] = []
  const groups = testCoordinator({ partitionCount: () => 5, clock, logger: memoryLogger(lines), ...overrides })
  return { clock, groups, lines }
}

function joinRequest(groupId: string, memberId = '') {
  return {
    groupId,
    memberId,
    groupInstanceId: null,
    clientId: 'client',
    clientHost: '/127.0.0.1',
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 60_000,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata: subscription('t') }],
    reason: 'not provided',
    mustKnowMemberId: false,
    canSkipAssignment: false,
  }
}

function commitRequest(groupId: string, offset = 1, topicId = ZERO_UUID) {
  const partition = { partitionIndex: 0, committedOffset: offset, committedLeaderEpoch: -1, committedMetadata: null }
  return {
    groupId,
    memberId: '',
    groupInstanceId: null,
    generationId: -1,
    knowsMemberEpochs: true,
    retentionTimeMs: -1,
    topics: [{ name: 't', topicId, partitions: [partition] }],
  }
}

const ALL = { states: new Set<string>(), types: new Set<string>() }
const NOBODY = { memberId: 'm', groupInstanceId: null, generationId: 1 }
const UNKNOWN_SYNC = { ...NOBODY, protocolType: null, protocolName: null, assignments: new Map() }

/** The error codes of every request that names a group, for one group. */
async function allErrors(
  { clock, groups }: ReturnType<typeof setUp>,
  groupId: string,
): Promise<Record<string, string>> {
  const asked = Promise.all([
    groups.join(joinRequest(groupId)),
    groups.sync({ groupId, ...UNKNOWN_SYNC }),
    groups.heartbeat({ groupId, ...NOBODY }),
    groups.leave({ groupId, members: [{ ...NOBODY, reason: '' }] }),
    groups.commit(commitRequest(groupId)),
    groups.fetch({ groupId, topics: null, requireStable: false }),
    groups.deleteOffsets({ groupId, topics: [] }),
    groups.describe([groupId]),
    groups.deleteGroups([groupId]),
  ])
  await clock.settle()
  const [join, sync, heartbeat, leave, commit, fetch, deleteOffsets, describe, deleteGroups] = await asked
  const codes = {
    join: join.errorCode,
    sync: sync.errorCode,
    heartbeat,
    leave: leave.errorCode,
    commit: commit.topics[0]!.partitions[0]!.errorCode,
    fetch: fetch.errorCode,
    deleteOffsets: deleteOffsets.errorCode,
    describe: describe[0]!.errorCode,
    deleteGroups: deleteGroups[0]!.errorCode,
  }
  return Object.fromEntries(Object.entries(codes).map(([name, code]) => [name, errorName(code)]))
}

test('requests for partitions with another leader return NOT_COORDINATOR', async () => {
  const world = setUp()
  const errors = await allErrors(world, 'g')
  assert.deepEqual(new Set(Object.values(errors)), new Set(['NOT_COORDINATOR']))
  assert.deepEqual(await world.groups.list(ALL), { errorCode: ErrorCode.NONE, groups: [] })
})

test('heartbeats succeed while the partition is being loaded', async () => {
  const world = setUp()
  const log = new MemoryLog()
  const source = setUp()
  source.groups.lead(source.groups.partitionOf('g'), log)
  void source.groups.commit(commitRequest('g'))
  await source.clock.settle()
  world.groups.lead(world.groups.partitionOf('g'), log.copy())
  const loading = allErrors(world, 'g')
  const listed = world.groups.list(ALL)
  const { heartbeat, ...others } = await loading
  assert.equal(heartbeat, 'NONE')
  assert.deepEqual(new Set(Object.values(others)), new Set(['COORDINATOR_LOAD_IN_PROGRESS']))
  assert.equal((await listed).errorCode, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
  const fetched = world.groups.fetch({ groupId: 'g', topics: null, requireStable: true })
  await world.clock.settle()
  assert.equal((await fetched).topics[0]!.partitions[0]!.committedOffset, 1)
})

test('the empty group id is valid only for offsets and admin requests', async () => {
  const world = setUp()
  world.groups.lead(0, new MemoryLog())
  const errors = await allErrors(world, '')
  assert.deepEqual(errors, {
    join: 'INVALID_GROUP_ID',
    sync: 'INVALID_GROUP_ID',
    heartbeat: 'INVALID_GROUP_ID',
    leave: 'INVALID_GROUP_ID',
    commit: 'NONE',
    fetch: 'NONE',
    deleteOffsets: 'INVALID_GROUP_ID',
    describe: 'NONE',
    deleteGroups: 'NONE',
  })
})

test('a session timeout must be within bounds, and a member id short enough to be stored', async () => {
  const { groups } = setUp()
  for (const sessionTimeoutMs of [0, 5999, 1_800_001, -1]) {
    const answer = await groups.join({ ...joinRequest('g', 'me'), sessionTimeoutMs })
    assert.deepEqual([answer.errorCode, answer.memberId], [ErrorCode.INVALID_SESSION_TIMEOUT, 'me'])
  }
  const answer = await groups.join({ ...joinRequest('g'), clientId: 'x'.repeat(32_760) })
  assert.equal(answer.errorCode, ErrorCode.UNKNOWN_SERVER_ERROR)
})

test('errors of the log become error codes for clients', async () => {
  const expected: readonly (readonly [ErrorCode, string, string])[] = [
    [ErrorCode.NOT_ENOUGH_REPLICAS, 'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR'],
    [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'COORDINATOR_NOT_AVAILABLE', 'NOT_COORDINATOR'],
    [ErrorCode.NOT_LEADER_OR_FOLLOWER, 'NOT_COORDINATOR', 'NOT_COORDINATOR'],
    [ErrorCode.KAFKA_STORAGE_ERROR, 'NOT_COORDINATOR', 'NOT_COORDINATOR'],
    [ErrorCode.MESSAGE_TOO_LARGE, 'UNKNOWN_SERVER_ERROR', 'UNKNOWN_SERVER_ERROR'],
    [ErrorCode.INVALID_RECORD, 'INVALID_RECORD', 'INVALID_RECORD'],
  ]
  for (const [failure, commit, fetch] of expected) {
    const { clock, groups } = setUp()
    const log = new MemoryLog()
    groups.lead(groups.partitionOf('g'), log)
    log.failure = failure
    const answers = Promise.all([
      groups.commit(commitRequest('g')),
      groups.fetch({ groupId: 'g', topics: null, requireStable: true }),
    ])
    await clock.settle()
    const [committed, fetched] = await answers
    assert.equal(errorName(committed.topics[0]!.partitions[0]!.errorCode), commit)
    assert.equal(errorName(fetched.errorCode), fetch)
  }
})

test('batches have the sequence that Kafka gives them', async () => {
  const { clock, groups } = setUp()
  const log = new MemoryLog()
  groups.lead(groups.partitionOf('g'), log)
  const response = groups.commit(commitRequest('g'))
  await clock.settle()
  await response
  assert.equal(baseSequence(log.batches[0]!, 0), 0)
})

test('a commit that is not replicated in time returns COORDINATOR_NOT_AVAILABLE', async () => {
  const { clock, groups } = setUp()
  groups.lead(groups.partitionOf('g'), new MemoryLog(false))
  const answer = groups.commit(commitRequest('g'))
  await clock.advance(5000)
  assert.equal((await answer).topics[0]!.partitions[0]!.errorCode, ErrorCode.COORDINATOR_NOT_AVAILABLE)
})

test('a parked JoinGroup does not delay later requests', async () => {
  const { clock, groups } = setUp({ config: { ...GROUP_CONFIG, initialRebalanceDelayMs: 3000 } })
  for (let partition = 0; partition < 5; partition++) groups.lead(partition, new MemoryLog())
  let joined: unknown = null
  void groups.join(joinRequest('g')).then(answer => void (joined = answer))
  const committed = groups.commit(commitRequest('other'))
  const listed = groups.list(ALL)
  await clock.settle()
  assert.equal((await committed).topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE)
  assert.deepEqual((await listed).groups.map(({ groupId }) => groupId).sort(), ['g', 'other'])
  assert.equal(joined, null)
  await clock.advance(3000)
  assert.notEqual(joined, null)
})

test('bytes of a request may be overwritten as soon as the call has returned', async () => {
  const { clock, groups } = setUp()
  groups.lead(groups.partitionOf('g'), new MemoryLog())
  const metadata = subscription('t')
  const joined = groups.join({ ...joinRequest('g'), protocols: [{ name: 'range', metadata }] })
  metadata.fill(0xff)
  await clock.advance(0)
  const { memberId, members } = await joined
  assert.deepEqual(members[0]!.metadata, subscription('t'))
  const assignment = Buffer.from('mine')
  const synced = groups.sync({
    groupId: 'g',
    ...UNKNOWN_SYNC,
    memberId,
    assignments: new Map([[memberId, assignment]]),
  })
  assignment.fill(0)
  await clock.settle()
  assert.equal(Buffer.from((await synced).assignment).toString(), 'mine')
})

test('a protocol that is listed twice counts once', async () => {
  const { clock, groups } = setUp()
  groups.lead(groups.partitionOf('g'), new MemoryLog())
  const twice = [subscription('t'), subscription('u')].map(metadata => ({ name: 'range', metadata }))
  const joined = groups.join({ ...joinRequest('g'), protocols: twice })
  await clock.advance(0)
  assert.deepEqual((await joined).members[0]!.metadata, subscription('t'))
})

test('joining with very many protocols takes linear time', async () => {
  const { clock, groups } = setUp()
  groups.lead(groups.partitionOf('g'), new MemoryLog())
  const protocols = Array.from({ length: 200_000 }, (_, index) => ({
    name: `p${index}`,
    metadata: Buffer.from([index]),
  }))
  const joined = groups.join({ ...joinRequest('g'), protocols })
  await clock.advance(0)
  assert.equal((await joined).protocolName, 'p0')
})

test('a group with very many offsets can be deleted', async () => {
  const { clock, groups } = setUp()
  const partition = groups.partitionOf('g')
  groups.lead(partition, new MemoryLog())
  const partitionsMax = 150_000
  for (let from = 0; from < partitionsMax; from += 10_000) {
    const request = commitRequest('g')
    const [topic] = request.topics
    const partitions = Array.from({ length: 10_000 }, (_, index) => ({
      ...topic!.partitions[0]!,
      partitionIndex: from + index,
    }))
    void groups.commit({ ...request, topics: [{ ...topic!, partitions }] })
  }
  await clock.settle()
  const deleted = groups.deleteGroups(['g'])
  await clock.settle()
  assert.equal((await deleted)[0]!.errorCode, ErrorCode.NONE)
  const fetched = groups.fetch({ groupId: 'g', topics: null, requireStable: false })
  await clock.settle()
  assert.deepEqual((await fetched).topics, [])
})

test('a new coordinator has the committed offsets and the members', async () => {
  const first = setUp()
  const log = new MemoryLog()
  const partition = first.groups.partitionOf('g')
  first.groups.lead(partition, log)
  const joined = first.groups.join(joinRequest('g'))
  await first.clock.advance(0)
  const { memberId } = await joined
  const assignments = new Map([[memberId, Buffer.from('mine')]])
  void first.groups.sync({ groupId: 'g', ...UNKNOWN_SYNC, memberId, assignments })
  void first.groups.commit({ ...commitRequest('g', 7), memberId, generationId: 1 })
  await first.clock.settle()
  const second = setUp()
  second.groups.lead(partition, log.copy())
  await second.clock.settle()
  const answers = Promise.all([
    second.groups.heartbeat({ groupId: 'g', generationId: 1, memberId, groupInstanceId: null }),
    second.groups.describe(['g']),
    second.groups.fetch({
      groupId: 'g',
      topics: [{ name: 't', topicId: ZERO_UUID, partitionIndexes: [0] }],
      requireStable: false,
    }),
  ])
  await second.clock.settle()
  const [heartbeat, [described], fetched] = await answers
  assert.equal(heartbeat, ErrorCode.NONE)
  assert.equal(described!.groupState, 'Stable')
  assert.deepEqual(
    described!.members.map(each => [each.memberId, Buffer.from(each.memberAssignment).toString()]),
    [[memberId, 'mine']],
  )
  assert.equal(fetched.topics[0]!.partitions[0]!.committedOffset, 7)
})

test('the offsets of deleted topics are removed, also in partitions that are still being loaded', async () => {
  const topicId = 'aaaaaaaaaaaaaaaaaaaaaA'
  const { clock, groups } = setUp()
  const names = ['g1', 'g2', 'g3']
  for (let partition = 0; partition < 5; partition++) groups.lead(partition, new MemoryLog())
  for (const name of names) void groups.commit(commitRequest(name, 1, topicId))
  const other = setUp()
  const log = new MemoryLog()
  other.groups.lead(groups.partitionOf('g1'), log)
  void other.groups.commit(commitRequest('g1', 1, topicId))
  await other.clock.settle()
  await clock.settle()
  groups.lead(groups.partitionOf('g1'), log.copy())
  groups.topicsDeleted([{ name: 't', topicId }])
  await clock.settle()
  const fetched = Promise.all(names.map(groupId => groups.fetch({ groupId, topics: null, requireStable: false })))
  await clock.settle()
  assert.deepEqual(
    (await fetched).map(({ topics }) => topics.length),
    [0, 0, 0],
  )
})

test('a new topic does not inherit offsets that were not removed with the old one of that name', async () => {
  const cluster = new TestCluster()
  const shard = setUp({ cluster: cluster.view })
  const { clock, groups } = shard
  groups.lead(groups.partitionOf('g'), new MemoryLog())
  const read = async () => {
    await clock.settle()
    const all = groups.fetch({ groupId: 'g', topics: null, requireStable: false })
    return [await stableOffset(shard, 'g'), (await all).topics.length]
  }
  await clock.settle()
  void groups.commit(commitRequest('g', 5, cluster.setTopic('t', 1)))
  assert.deepEqual(await read(), [5, 1])
  cluster.setTopic('t', 0)
  const newId = cluster.setTopic('t', 1)
  assert.deepEqual(await read(), [-1, 0])
  void groups.commit(commitRequest('g', 2, newId))
  assert.deepEqual(await read(), [2, 1])
})

const PRODUCER = { producerId: 7, producerEpoch: 0, guard: null }
const MARKER = { producerId: 7, producerEpoch: 0, isCommit: true, coordinatorEpoch: 0, transactionVersion: 1 }

/** The committed offset of partition t-0 or its error, for a client that requires stable offsets. */
async function stableOffset({ clock, groups }: ReturnType<typeof setUp>, groupId: string): Promise<number | string> {
  const topics = [{ name: 't', topicId: ZERO_UUID, partitionIndexes: [0] }]
  const fetched = groups.fetch({ groupId, topics, requireStable: true })
  await clock.settle()
  const { committedOffset, errorCode } = (await fetched).topics[0]!.partitions[0]!
  return errorCode === ErrorCode.NONE ? Number(committedOffset) : errorName(errorCode)
}

test('offsets of a transaction count from its marker on, also for the next coordinator', async () => {
  const first = setUp()
  const log = new MemoryLog()
  const partition = first.groups.partitionOf('g')
  first.groups.lead(partition, log)
  const { retentionTimeMs: _, ...request } = commitRequest('g', 7)
  const committed = first.groups.commitTransactional({ ...request, producer: PRODUCER })
  await first.clock.settle()
  assert.equal((await committed).topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE)
  assert.equal(await stableOffset(first, 'g'), 'UNSTABLE_OFFSET_COMMIT')
  const second = setUp()
  const copy = log.copy()
  second.groups.lead(partition, copy)
  await second.clock.settle()
  assert.equal(await stableOffset(second, 'g'), 'UNSTABLE_OFFSET_COMMIT')
  const written = second.groups.writeMarker(partition, MARKER)
  await second.clock.settle()
  assert.equal(await written, ErrorCode.NONE)
  assert.equal(await stableOffset(second, 'g'), 7)
  const third = setUp()
  third.groups.lead(partition, copy.copy())
  await third.clock.settle()
  assert.equal(await stableOffset(third, 'g'), 7)
})

/**
 * The log of `__consumer_offsets-0` of Kafka 4.4 after these requests: committed t-0=1 for group g; committed t-0=10
 * and t-1=11 in a transaction; aborted t-1=99; committed t-0=20 and t-1=21 in a transaction, during which t-0=30 was
 * committed without one; t-0=40 for group h in a transaction of producer 0 that is still open.
 */
function logOfKafka(): MemoryLog {
  const bytes = readFileSync(new URL('transactions.log', sourceFolder(import.meta.url, 'fixtures')))
  const log = new MemoryLog()
  for (let at = 0; at < bytes.length; at += sizeInBytes(bytes, at)) log.append(Buffer.from(bytes.subarray(at)))
  return log
}

test('a log that Kafka wrote with transactions is loaded', async () => {
  const world = setUp({ partitionCount: () => 1 })
  const { clock, groups } = world
  groups.lead(0, logOfKafka())
  await clock.settle()
  const fetched = groups.fetch({ groupId: 'g', topics: null, requireStable: true })
  await clock.settle()
  const offsets = (await fetched).topics.flatMap(({ name, partitions }) =>
    partitions.map(each => `${name}-${each.partitionIndex}=${each.committedOffset} ${each.metadata}`),
  )
  assert.deepEqual(offsets, ['t-0=30 later', 't-1=21 a'])
  assert.equal(await stableOffset(world, 'h'), 'UNSTABLE_OFFSET_COMMIT')
  const written = groups.writeMarker(0, { ...MARKER, producerId: 0, producerEpoch: 3, transactionVersion: 2 })
  await clock.settle()
  assert.equal(await written, ErrorCode.NONE)
  assert.equal(await stableOffset(world, 'h'), 40)
})

test('a partition that is not ready for markers returns NOT_LEADER_OR_FOLLOWER, otherwise the error', async () => {
  const { clock, groups } = setUp()
  const log = new MemoryLog()
  const markers = [groups.writeMarker(0, MARKER)]
  void groups.commit(commitRequest('g'))
  groups.lead(0, log)
  log.failure = ErrorCode.TRANSACTION_COORDINATOR_FENCED
  markers.push(groups.writeMarker(0, MARKER))
  await clock.settle()
  log.failure = ErrorCode.INVALID_PRODUCER_EPOCH
  markers.push(groups.writeMarker(0, MARKER))
  await clock.settle()
  markers.push(groups.writeMarker(0, MARKER))
  await clock.settle()
  groups.lead(1, log.copy())
  markers.push(groups.writeMarker(1, MARKER))
  await clock.settle()
  assert.deepEqual((await Promise.all(markers)).map(errorName), [
    'NOT_LEADER_OR_FOLLOWER',
    'TRANSACTION_COORDINATOR_FENCED',
    'INVALID_PRODUCER_EPOCH',
    'NONE',
    'NOT_LEADER_OR_FOLLOWER',
  ])
})

test('groups are described and deleted across partitions, each once', async () => {
  const { clock, groups } = setUp()
  for (let partition = 0; partition < 5; partition++) groups.lead(partition, new MemoryLog())
  const names = Array.from({ length: 20 }, (_, index) => `group-${index}`)
  for (const name of names) void groups.commit(commitRequest(name))
  await clock.settle()
  const described = groups.describe([...names, 'nope'])
  await clock.settle()
  assert.equal((await described).filter(({ missing }) => missing === null).length, 20)
  groups.resign(groups.partitionOf('group-0'))
  const deleted = groups.deleteGroups([...names, ...names, 'nope'])
  await clock.settle()
  const results = await deleted
  assert.equal(results.length, 21)
  for (const { groupId, errorCode } of results) {
    const isHere = groups.partitionOf(groupId) !== groups.partitionOf('group-0')
    const expected = groupId === 'nope' ? ErrorCode.GROUP_ID_NOT_FOUND : ErrorCode.NONE
    assert.equal(errorCode, isHere ? expected : ErrorCode.NOT_COORDINATOR, groupId)
  }
})

test('closing the coordinator leaves no timers and no waiting requests', async () => {
  const { clock, groups } = setUp({ config: { ...GROUP_CONFIG, initialRebalanceDelayMs: 3000 } })
  groups.lead(groups.partitionOf('g'), new MemoryLog())
  const joined = groups.join(joinRequest('g'))
  await clock.settle()
  groups.close()
  assert.equal((await joined).errorCode, ErrorCode.NOT_COORDINATOR)
  assert.equal(clock.timerCount, 0)
})

test('a commit that exceeds a batch does not create all of its records', async () => {
  const { clock, groups } = setUp()
  const groupId = 'g'.repeat(32_000)
  groups.lead(groups.partitionOf(groupId), new MemoryLog())
  const [topic] = commitRequest(groupId).topics
  const partitions = Array<(typeof topic & {})['partitions'][number]>(200_000).fill(topic!.partitions[0]!)
  const committed = groups.commit({ ...commitRequest(groupId), topics: [{ ...topic!, partitions }] })
  await clock.advance(0)
  const codes = new Set((await committed).topics[0]!.partitions.map(({ errorCode }) => errorCode))
  assert.deepEqual([...codes], [ErrorCode.UNKNOWN_SERVER_ERROR])
})

test('an offset that a request names twice is deleted once', async () => {
  const { clock, groups } = setUp()
  const groupId = 'g'.repeat(32_000)
  const log = new MemoryLog()
  groups.lead(groups.partitionOf(groupId), log)
  const committed = groups.commit(commitRequest(groupId))
  await clock.advance(0)
  assert.equal((await committed).topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE)
  const before = log.endOffset
  const partitions = Array<number>(200_000).fill(0)
  const topics = commitRequest(groupId).topics.map(({ name }) => ({ name, partitions }))
  const deleted = groups.deleteOffsets({ groupId, topics: [...topics, ...topics] })
  await clock.advance(0)
  assert.deepEqual(new Set((await deleted).topics.flatMap(each => each.partitions.map(p => p.errorCode))), new Set([0]))
  assert.equal(log.endOffset, before + 1)
})

test('long reasons of clients are truncated in the log', async () => {
  const { clock, groups, lines } = setUp()
  groups.lead(groups.partitionOf('g'), new MemoryLog())
  const joined = groups.join({ ...joinRequest('g'), reason: 'r'.repeat(30_000) })
  await clock.advance(0)
  assert.equal((await joined).errorCode, ErrorCode.NONE)
  const log = JSON.stringify(lines)
  assert.match(log, /r{255}/)
  assert.ok(log.length < 2000, log)
})
