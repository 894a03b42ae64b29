import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { AcknowledgeType } from '#src/share-delivery/partition/acknowledge.js'
import { RecordState } from '#src/share-delivery/partition/in-flight.js'
import { shareSetting, summaryOf, topicsOf } from '../support.js'
import { StoredRecords } from './record-model.js'

const { GAP, ACCEPT, RELEASE, REJECT, RENEW } = AcknowledgeType

test('acknowledgements are answered after their write, and those that arrive during a write share the next', async t => {
  const { a, b, member, produce, state, clock, topicId } = await shareSetting(t)
  const c = member('c')
  await produce([1, 1, 1, 1])
  for (const each of [a, b, c]) await each.fetch({ maxRecords: 1 })
  state.holdsWrites = true
  await a.sendAcknowledge([0, 0, ACCEPT])
  await b.sendAcknowledge([1, 1, RELEASE])
  await c.send({ topics: topicsOf(topicId, [[2, 2, ACCEPT]]) })
  assert.equal(a.client.receiveFrame(), null)
  state.held.shift()!()
  await clock.advance(5000)
  assert.equal(a.acknowledged(), 'NONE')
  assert.deepEqual([b.client.receiveFrame(), c.client.receiveFrame(), await a.fetch()], [null, null, ''])
  state.held.shift()!()
  await clock.settle()
  assert.deepEqual([b.acknowledged(), summaryOf(c.receive()), await a.fetch()], ['NONE', '3-3x1', '1-1x2'])
  assert.deepEqual(
    state.writes.map(write => write.stateBatches.length),
    [1, 2],
  )
})

test('after a failed write the member keeps its lock, and a failed expiry is repeated once a second', async t => {
  const { a, b, produce, state, clock, logger } = await shareSetting(t)
  await produce([2])
  await a.fetch()
  state.errorCode = ErrorCode.NOT_COORDINATOR
  assert.equal(await a.acknowledge([0, 1, ACCEPT]), 'COORDINATOR_NOT_AVAILABLE')
  state.errorCode = ErrorCode.NONE
  assert.deepEqual([await b.fetch(), await a.acknowledge([0, 0, ACCEPT])], ['', 'NONE'])
  state.errorCode = ErrorCode.NOT_COORDINATOR
  await clock.advance(31_500)
  assert.equal(state.writes.length, 5)
  state.errorCode = ErrorCode.NONE
  assert.equal(await b.fetch(), '1-1x2')
  assert.equal(logger.lines.filter(({ message }) => message.startsWith('cannot write the state')).length, 1)
})

test('a lock expires unless it is renewed, and the late member is refused', async t => {
  const { a, b, produce, clock } = await shareSetting(t, { group: { 'share.record.lock.duration.ms': '20000' } })
  await produce([2])
  await a.fetch()
  await clock.advance(18_900)
  assert.equal(await a.acknowledge([1, 1, RENEW]), 'NONE')
  assert.deepEqual([await b.fetch(), await b.fetch()], ['', '0-0x2'])
  assert.equal(await a.acknowledge([0, 1, ACCEPT]), 'INVALID_RECORD_STATE')
  await clock.advance(18_600)
  assert.equal(await b.fetch(), '1-1x2')
})

test('a batch that fails again and again is halved, and its records are given up one by one', async t => {
  const { a, produce, clock } = await shareSetting(t)
  await produce([4])
  const seen = []
  for (let round = 0; round < 10; round++) {
    seen.push(await a.fetch())
    await clock.advance(30_000)
  }
  assert.deepEqual(seen, ['0-3x1', '0-3x2', '0-3x3', '0-1x4', '0-0x5', '1-1x5', '2-3x4', '2-2x5', '3-3x5', ''])
})

test('a fenced write drops the state, and the records that were acquired from it', async t => {
  const { a, produce, state, topicId } = await shareSetting(t)
  await produce([2, 2])
  await a.fetch({ maxRecords: 2 })
  state.errorCode = ErrorCode.FENCED_STATE_EPOCH
  assert.equal(await a.fetch({ topics: topicsOf(topicId, [[0, 1, ACCEPT]]) }), 'NOT_LEADER_OR_FOLLOWER')
  state.errorCode = ErrorCode.NONE
  state.stored[0]!.write(3, [])
  assert.equal(await a.fetch(), '3-3x1')
})

test('a failed load is reported after the wait, and repeated by the next fetch', async t => {
  const { a, produce, state, clock } = await shareSetting(t)
  await produce([1])
  state.errorCode = ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
  await a.send()
  assert.equal(a.client.receiveFrame(), null)
  await clock.advance(500)
  assert.equal(summaryOf(a.receive()), 'COORDINATOR_NOT_AVAILABLE')
  state.errorCode = ErrorCode.NONE
  assert.equal(await a.fetch(), '0-0x1')
})

test('a new epoch of the same leader keeps the locks; another leader in between does not', async t => {
  const { a, b, produce, lead, state, broker } = await shareSetting(t)
  await produce([4])
  await a.fetch()
  await lead(1)
  await lead(1)
  assert.equal(await a.acknowledge([1, 1, ACCEPT]), 'NONE')
  await b.send()
  await lead(2)
  const moved = b.receive()
  assert.equal(summaryOf(moved), 'NOT_LEADER_OR_FOLLOWER')
  assert.deepEqual(moved.responses[0]!.partitions[0]!.currentLeader, { leaderId: 2, leaderEpoch: 3 })
  assert.deepEqual(
    moved.nodeEndpoints.map(({ nodeId }) => nodeId),
    [2],
  )
  await lead(1)
  assert.equal(await b.fetch(), '0-0x1 2-3x1')
  // Both changes in one turn.
  broker.changePartition('t', 0, { leader: 2, isr: [2] })
  state.stored[0]!.write(3, [])
  await lead(1)
  assert.equal(await a.fetch(), '3-3x1')
})

test('after any prefix of the writes, a new leader delivers exactly the open records', async t => {
  const { a, produce, lead, state } = await shareSetting(t)
  await produce([3, 3])
  await a.fetch()
  for (const range of [
    [2, 3, ACCEPT],
    [4, 4, RELEASE],
    [0, 1, GAP, REJECT],
    [5, 5, ACCEPT],
  ] as const)
    await a.acknowledge(range)
  const seen = []
  for (let count = 0; count <= 4; count++) {
    await lead(2)
    state.stored[0] = new StoredRecords()
    for (const write of state.writes.slice(0, count)) state.stored[0].write(write.startOffset, write.stateBatches)
    await lead(1)
    seen.push(await a.fetch())
  }
  assert.deepEqual(seen, ['0-5x1', '0-1x1 4-5x1', '0-1x1 4-4x2 5-5x1', '4-4x2 5-5x1', '4-4x2'])
})

for (const [reset, expected] of [
  ['earliest', '0-2x1'],
  ['by_duration:PT1M0.5S', '1-2x1'],
  ['latest', '2-2x1'],
] as const) {
  test(`a group that starts at ${reset} gets its first records again from the next leader`, async t => {
    const { a, produce, clock, lead, leader, topicId } = await shareSetting(t, {
      group: { 'share.auto.offset.reset': reset },
    })
    await produce([1])
    await clock.advance(1)
    await produce([1])
    await clock.advance(60_500)
    const key = { groupId: 'g', topicId, partition: 0 }
    assert.equal(leader.hasStartOffset(key), false)
    assert.equal(await a.fetch({ maxWaitMs: 0 }), '')
    assert.equal(leader.hasStartOffset(key), true)
    await produce([1])
    assert.equal(await a.fetch(), expected)
    await lead(2)
    await lead(1)
    assert.equal(await a.fetch(), expected)
  })
}

test('records are archived only after their dead letters, also by the next leader and without members', async t => {
  const options = { hasDeadLetters: true, group: { 'share.delivery.count.limit': '2' } }
  const { a, produce, state, letters, lead, clock, stateBudget } = await shareSetting(t, options)
  const states = () => state.stored[0]!.batches.map(batch => batch.deliveryState)
  const expected = [
    { firstOffset: 0, lastOffset: 0, deliveryCount: 1, cause: 'rejected' },
    { firstOffset: 2, lastOffset: 2, deliveryCount: 2, cause: 'delivery-limit' },
  ]
  await produce([3])
  await a.fetch()
  assert.equal(await a.acknowledge([0, 2, REJECT, GAP, RELEASE]), 'NONE')
  await a.fetch()
  await clock.advance(30_000)
  assert.deepEqual(
    letters.map(({ range }) => range),
    expected,
  )
  await lead(2)
  for (const { end } of letters.splice(0)) end(false)
  await lead(1)
  assert.equal(await a.fetch(), '')
  assert.deepEqual(
    letters.map(({ range }) => range),
    expected,
  )
  assert.deepEqual(states(), [RecordState.ARCHIVING, RecordState.ARCHIVED, RecordState.ARCHIVING])
  await a.disconnect()
  for (const { end } of letters) end(true)
  await clock.settle()
  assert.deepEqual([state.stored[0]!.startOffset, states(), stateBudget.bytes], [2, [RecordState.ARCHIVED], 0])
})

for (const change of ['reset', 'deleted'] as const) {
  test(`offsets that were ${change} take effect although a former member is still connected`, async t => {
    const { a, b, produce, state } = await shareSetting(t)
    await produce([2])
    await a.fetch()
    await a.acknowledge([0, 1, ACCEPT])
    await a.fetch({ shareSessionEpoch: -1 })
    state.stored[0] = new StoredRecords()
    if (change === 'reset') {
      state.stateEpoch++
      state.stored[0].write(0, [])
    }
    assert.deepEqual([await b.fetch(), await b.fetch()], ['NOT_LEADER_OR_FOLLOWER', '0-1x1'])
  })
}

test('the state of a deleted group is not written into a new group of the same name', async t => {
  const { a, produce, state, clock } = await shareSetting(t)
  await produce([3])
  await a.fetch()
  await a.acknowledge([0, 1, ACCEPT])
  state.errorCode = ErrorCode.INVALID_REQUEST
  await clock.advance(31_000)
  state.errorCode = ErrorCode.NONE
  state.stored[0] = new StoredRecords()
  await clock.advance(2000)
  assert.equal(await a.fetch(), '0-2x1')
})

test('a request cannot repeat the acknowledgements of a partition without limit', async t => {
  const { a, produce, topicId } = await shareSetting(t)
  await produce([2])
  await a.fetch()
  const renew = (length: number) => {
    const topics = Array.from({ length }, () => topicsOf(topicId, [[0, 1, RENEW]])).flat()
    return a.fetch({ topics, isRenewAck: true, maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0 })
  }
  assert.deepEqual([await renew(2), await renew(200)], ['', 'INVALID_REQUEST'])
})

for (const reset of ['latest', 'by_duration:PT1M']) {
  test(`jobs that arrive after a first, empty fetch at ${reset} reach the next worker and the next leader`, async t => {
    const { a, b, produce, lead, clock } = await shareSetting(t, { group: { 'share.auto.offset.reset': reset } })
    await produce([2])
    await clock.advance(120_000)
    assert.equal(await a.fetch(), '')
    await a.disconnect()
    await produce([3])
    await lead(2)
    await lead(1)
    await clock.advance(120_000)
    assert.equal(await b.fetch(), '2-4x1')
  })
}

test('a failed write of the start offset is repeated after the worker has left', async t => {
  const { a, produce, state, clock, stateBudget } = await shareSetting(t, {
    group: { 'share.auto.offset.reset': 'latest' },
  })
  state.holdsWrites = true
  await a.fetch()
  await a.disconnect()
  await produce([3])
  state.holdsWrites = false
  state.errorCode = ErrorCode.NOT_COORDINATOR
  state.held.shift()!()
  await clock.advance(2500)
  state.errorCode = ErrorCode.NONE
  await clock.advance(1000)
  assert.deepEqual([state.stored[0]!.startOffset, stateBudget.bytes], [0, 0])
})

test('without a dead-letter topic, rejected and exhausted records are reported, and no others', async t => {
  const { a, produce, clock, dropped } = await shareSetting(t, { group: { 'share.delivery.count.limit': '2' } })
  await produce([5])
  await a.fetch()
  await a.acknowledge([0, 4, ACCEPT, REJECT, GAP, RELEASE, RELEASE])
  await a.fetch()
  await a.acknowledge([3, 3, RELEASE])
  await clock.advance(30_000)
  assert.deepEqual(dropped, [
    { firstOffset: 1, lastOffset: 1, deliveryCount: 1, cause: 'rejected' },
    { firstOffset: 3, lastOffset: 3, deliveryCount: 2, cause: 'delivery-limit' },
    { firstOffset: 4, lastOffset: 4, deliveryCount: 2, cause: 'delivery-limit' },
  ])
})

test('the queue goes on behind a dead letter that waits, and its state does not grow', async t => {
  const options = { hasDeadLetters: true, group: { 'share.partition.max.record.locks': '100' } }
  const { a, produce, state, letters, lead, clock, dropped } = await shareSetting(t, options)
  await produce([1])
  await a.fetch()
  await a.acknowledge([0, 0, REJECT])
  for (let first = 1; first < 300; first += 20) {
    if (first === 201) for (const leader of [2, 1]) await lead(leader)
    await produce([20])
    assert.equal(await a.fetch(), `${first}-${first + 19}x1`)
    await a.acknowledge([first, first, RELEASE], [first + 1, first + 19, ACCEPT])
    await a.fetch()
    await a.acknowledge([first, first, ACCEPT])
  }
  assert.equal(state.stored[0]!.startOffset, 0)
  assert.ok(state.stored[0]!.batches.length <= 4)

  letters.at(-1)!.end(true)
  await clock.settle()
  await produce([1])
  await a.fetch()
  await a.acknowledge([301, 301, ACCEPT])
  assert.deepEqual([state.stored[0]!.startOffset, dropped], [301, []])
})

test('delivery pauses while 10,000 dead letters wait, and the letters of a deleted group stop waiting', async t => {
  const { a, produce, state, clock, stateBudget } = await shareSetting(t, { hasDeadLetters: true })
  await produce(Array(6).fill(2000))
  for (let first = 0; first < 10_000; first += 2000) {
    await a.fetch()
    assert.equal(await a.acknowledge([first, first + 1999, REJECT]), 'NONE')
  }
  assert.equal(await a.fetch(), '')
  await a.disconnect()
  await clock.advance(120_000)
  assert.ok(stateBudget.bytes > 0)
  state.errorCode = ErrorCode.INVALID_REQUEST
  await clock.advance(60_000)
  assert.equal(stateBudget.bytes, 0)
})
