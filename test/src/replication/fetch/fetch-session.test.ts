import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { FetchPartition } from '#src/replication/fetch/fetch-partition.js'
import type { FetchRequestData } from '#src/replication/fetch/fetch-request.js'
import { type FetchContext, FetchSessions, withoutRepeats } from '#src/replication/fetch/fetch-session.js'
import { SeededRandom } from '../../../support/random.js'

function asked(index: number, options: { topic?: string; id?: string; offset?: number } = {}): FetchPartition {
  const partition = new FetchPartition(options.topic ?? 't', options.id ?? ZERO_UUID, index, undefined)
  partition.fetchOffset = options.offset ?? 0
  return partition
}

function request(change: Partial<FetchRequestData>): FetchRequestData {
  return {
    replicaId: -1,
    replicaEpoch: -1,
    maxWaitMs: 0,
    minBytes: 1,
    maxBytes: 1000,
    isolationLevel: 0,
    sessionId: 0,
    sessionEpoch: -1,
    partitions: [],
    forgotten: [],
    rackId: '',
    ...change,
  }
}

/** The fields that differ from an empty result, by partition. */
type Results = Record<number, Partial<FetchPartition>>

/** Opens a context, sets the result of each partition and closes the context. */
function run(
  sessions: FetchSessions,
  change: Partial<FetchRequestData>,
  options: { now?: number; results?: Results; byId?: boolean } = {},
): { sessionId: number; errorCode: number; named: number[]; read: number[]; context: FetchContext } {
  const now = options.now ?? 0
  const context = sessions.open(request(change), options.byId ?? false, now)
  const partitions = context.kind === 'error' ? [] : [...context.partitions]
  for (const partition of partitions) {
    partition.clearResult()
    partition.highWatermark = 10
    partition.logStartOffset = 0
    const { errorCode, ...fields } = options.results?.[partition.index] ?? {}
    Object.assign(partition, fields)
    if (errorCode !== undefined) partition.fail(errorCode)
  }
  const read = partitions.map(({ index }) => index)
  const outcome = sessions.close(context, partitions, now)
  return { ...outcome, named: partitions.map(({ index }) => index), read, context }
}

function create(sessions: FetchSessions, indexes: number[], { now = 0, replicaId = -1 } = {}): number {
  const partitions = indexes.map(index => asked(index))
  return run(sessions, { sessionEpoch: 0, replicaId, partitions }, { now }).sessionId
}

function withSession(indexes: number[]) {
  const sessions = new FetchSessions(10, new SeededRandom(1))
  return { sessions, sessionId: create(sessions, indexes) }
}

test('epoch 0 creates a session, epoch -1 does not, and both return every partition', () => {
  const sessions = new FetchSessions(10, new SeededRandom(1))
  const without = run(sessions, { partitions: [asked(0), asked(1)] })
  assert.deepEqual([without.sessionId, without.errorCode, without.named], [0, 0, [0, 1]])
  const made = run(sessions, { sessionEpoch: 0, partitions: [asked(0), asked(1)] })
  assert.ok(made.sessionId > 0)
  assert.deepEqual(made.named, [0, 1])
  assert.equal(sessions.size, 1)
  assert.equal(sessions.cachedPartitions, 2)
})

test('an incremental response contains only partitions with records, new offsets or errors', () => {
  const { sessions, sessionId } = withSession([0, 1, 2])
  let epoch = 0
  const next = (results: Results) => run(sessions, { sessionId, sessionEpoch: ++epoch }, { results }).named
  const moved = { 0: { logStartOffset: 3 }, 2: { highWatermark: 11 } }
  assert.deepEqual(next({}), [])
  assert.deepEqual(next({ 1: { bytes: 5 } }), [1])
  assert.deepEqual(next({ 2: moved[2] }), [2])
  assert.deepEqual(next({ 2: moved[2] }), [])
  assert.deepEqual(next(moved), [0])
  for (const _ of [1, 2]) assert.deepEqual(next({ ...moved, 1: { errorCode: 6 } }), [1])
  assert.deepEqual(next(moved), [1])
  assert.deepEqual(next({ ...moved, 1: { divergingEpoch: 4 } }), [1])
})

test('partitions that returned records move to the end of the session', () => {
  const { sessions, sessionId } = withSession([0, 1, 2])
  run(sessions, { sessionId, sessionEpoch: 1 }, { results: { 0: { bytes: 5 } } })
  assert.deepEqual(run(sessions, { sessionId, sessionEpoch: 2 }).read, [1, 2, 0])
})

test('a request adds, changes and removes partitions of the session', () => {
  const { sessions, sessionId } = withSession([0, 1])
  const changed = run(sessions, {
    sessionId,
    sessionEpoch: 1,
    partitions: [asked(1, { offset: 77 }), asked(5)],
    forgotten: [{ topicName: 't', topicId: ZERO_UUID, index: 0 }],
  })
  assert.deepEqual(changed.read, [1, 5])
  assert.deepEqual(changed.named, [5], 'the response contains a new partition')
  assert.ok(changed.context.kind === 'incremental')
  assert.equal([...changed.context.session.partitions.values()][0]!.fetchOffset, 77)
  assert.equal(sessions.cachedPartitions, 2)
  const emptied = run(sessions, {
    sessionId,
    sessionEpoch: 2,
    forgotten: [1, 5].map(index => ({ topicName: 't', topicId: ZERO_UUID, index })),
  })
  assert.equal(emptied.sessionId, 0)
  assert.equal(sessions.size, 0)
  assert.equal(sessions.cachedPartitions, 0)
})

test('an unknown session, a wrong epoch and a change between names and ids fail the whole request', () => {
  const { sessions, sessionId } = withSession([0])
  const errorOf = (id: number, sessionEpoch: number, byId = false) =>
    run(sessions, { sessionId: id, sessionEpoch }, { byId }).errorCode
  assert.equal(errorOf(sessionId + 1, 1), ErrorCode.FETCH_SESSION_ID_NOT_FOUND)
  assert.equal(errorOf(sessionId, 2), ErrorCode.INVALID_FETCH_SESSION_EPOCH)
  assert.equal(errorOf(sessionId, 1, true), ErrorCode.FETCH_SESSION_TOPIC_ID_ERROR)
  assert.equal(errorOf(sessionId, 1), 0)
  assert.equal(errorOf(sessionId, 1), ErrorCode.INVALID_FETCH_SESSION_EPOCH)
})

test('the final epoch or a new full request ends a session', () => {
  const sessions = new FetchSessions(10, new SeededRandom(1))
  run(sessions, { sessionId: create(sessions, [0]), sessionEpoch: -1 })
  assert.equal(sessions.size, 0)
  const first = create(sessions, [0])
  const second = run(sessions, { sessionId: first, sessionEpoch: 0, partitions: [asked(0)] }).sessionId
  assert.notEqual(second, first)
  assert.equal(sessions.size, 1)
})

test('the epoch after the highest one is 1', () => {
  const { sessions, sessionId } = withSession([0])
  const context = sessions.open(request({ sessionId, sessionEpoch: 1 }), false, 0)
  assert.ok(context.kind === 'incremental')
  context.session.epoch = 0x7fffffff
  assert.equal(run(sessions, { sessionId, sessionEpoch: 0x7fffffff }).errorCode, 0)
  assert.equal(run(sessions, { sessionId, sessionEpoch: 1 }).errorCode, 0)
})

test('a full cache evicts a session that was not used for two minutes, otherwise it creates none', () => {
  const sessions = new FetchSessions(2, new SeededRandom(1))
  const first = create(sessions, [0, 1], { now: 0 })
  create(sessions, [0, 1], { now: 0 })
  assert.equal(create(sessions, [0], { now: 1000 }), 0)
  assert.equal(run(sessions, { sessionId: first, sessionEpoch: 1 }, { now: 100_000 }).errorCode, 0)
  assert.ok(create(sessions, [0], { now: 120_001 }) > 0, 'the second session was not used')
  assert.equal(run(sessions, { sessionId: first, sessionEpoch: 2 }, { now: 120_002 }).errorCode, 0)
  assert.equal(sessions.size, 2)
  assert.equal(sessions.evictions, 1)
})

test("a larger session evicts a smaller old one, and a follower's evicts a consumer's", () => {
  const sessions = new FetchSessions(1, new SeededRandom(1))
  const small = create(sessions, [0, 1], { now: 0 })
  assert.equal(run(sessions, { sessionId: small, sessionEpoch: 1 }, { now: 119_000 }).errorCode, 0)
  assert.equal(create(sessions, [0, 1], { now: 121_000 }), 0, 'not larger')
  assert.ok(create(sessions, [0, 1, 2], { now: 121_000 }) > 0)
  assert.equal(create(sessions, [0, 1, 2, 3], { now: 122_000 }), 0, 'the other session is not old')
  assert.ok(create(sessions, [0], { now: 122_000, replicaId: 3 }) > 0, 'followers evict consumers')
  assert.equal(create(sessions, [0, 1, 2, 3, 4], { now: 241_000 }), 0, 'consumers do not evict followers')
})

test('the last request for a repeated partition wins, at the position of the first', () => {
  for (const others of [0, 20]) {
    const rest = Array.from({ length: others }, (_, i) => asked(100 + i))
    const kept = withoutRepeats([
      asked(1, { offset: 1 }),
      asked(2),
      asked(1, { offset: 9 }),
      asked(1, { topic: 'u' }),
      ...rest,
    ])
    assert.deepEqual(
      kept.slice(0, 3).map(({ index, topicName, fetchOffset }) => [index, topicName, fetchOffset]),
      [
        [1, 't', 9],
        [2, 't', 0],
        [1, 'u', 0],
      ],
    )
    assert.equal(kept.length, 3 + others)
  }
})
