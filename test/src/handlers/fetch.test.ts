import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { Produce } from '#protocol/messages/produce.js'
import { batchPositions, lastOffset } from '#protocol/records/batch.js'
import type { Partition } from '#src/replication/partition/partition.js'
import type { Connection } from '#src/runtime/ports.js'
import { readLocation } from '#storage/log/reading/reader.js'
import type { WireClient } from '../../support/wire-client.js'
import {
  batchOf,
  type FetchOptions,
  fetchRequest,
  produceRequest,
  produceTo,
  replicaSetting,
  settingWithTopic,
  type Wanted,
} from './replica-support.js'

function answersOf<T>(response: { responses: readonly { partitions: readonly T[] }[] }) {
  return response.responses.flatMap(({ partitions }) => partitions) as (T & { records: Uint8Array })[]
}

function fetchFrom(client: WireClient, wanted: readonly Wanted[], options: FetchOptions = {}) {
  const version = options.version ?? 12
  return answersOf(client.ask(Fetch, version, fetchRequest(wanted, options)))
}

/** The offsets after each whole batch in the records. Bytes of a truncated batch are counted. */
function batchesOf(records: Uint8Array): number[] {
  return [...batchPositions(records)].map(position => lastOffset(records, position) + 1)
}

/** A topic with batches of 3, 1 and 2 records in partition 0, one record in 1, none in 2. */
async function filled() {
  const setting = await settingWithTopic(3)
  for (const values of [['a', 'b', 'c'], ['d'], ['e', 'f']]) produceTo(setting.client, batchOf(values))
  produceTo(setting.client, batchOf(['q']), { partition: 1 })
  return setting
}

test('records start with the batch that contains the offset, in every version', async () => {
  const { client, id } = await filled()
  for (let version = 4; version <= 18; version++) {
    const request = fetchRequest([{ offset: 1 }])
    const topics = request.topics.map(topic => ({ ...topic, topicId: id }))
    const [answer] = answersOf(client.ask(Fetch, version, { ...request, topics }))
    assert.equal(answer!.errorCode, 0)
    assert.deepEqual(batchesOf(answer!.records), [3, 4, 6])
    assert.deepEqual([answer!.highWatermark, answer!.lastStableOffset], [6, 6])
    assert.equal(answer!.abortedTransactions, null)
  }
  assert.deepEqual(batchesOf(fetchFrom(client, [{ offset: 4 }])[0]!.records), [6])
})

test('responses to unusual requests are those of Kafka', async t => {
  const { client, broker } = await filled()
  broker.createTopic('elsewhere', 1, { replicas: [2] })
  const cases: [string, Wanted, FetchOptions, string, number][] = [
    ['at the end', { offset: 6 }, {}, 'NONE', 6],
    ['past the end', { offset: 7 }, {}, 'OFFSET_OUT_OF_RANGE', -1],
    ['before the start', { offset: -1 }, {}, 'OFFSET_OUT_OF_RANGE', -1],
    ['nothing there', { partition: 2 }, {}, 'NONE', 0],
    ['an unknown partition', { partition: 9 }, {}, 'UNKNOWN_TOPIC_OR_PARTITION', -1],
    ['an unknown topic', { topic: 'nope' }, {}, 'UNKNOWN_TOPIC_OR_PARTITION', -1],
    ['an unknown id', {}, { version: 13 }, 'UNKNOWN_TOPIC_ID', -1],
    ['of another broker', { topic: 'elsewhere' }, {}, 'NOT_LEADER_OR_FOLLOWER', -1],
    ['the epoch of the leader', { epoch: 0, offset: 6 }, {}, 'NONE', 6],
    ['a later epoch', { epoch: 5 }, {}, 'UNKNOWN_LEADER_EPOCH', -1],
    ['no epoch, said otherwise', { epoch: -2, offset: 6 }, {}, 'NONE', 6],
    ['an unknown fetched epoch', { lastFetchedEpoch: 3, offset: 3 }, {}, 'OFFSET_OUT_OF_RANGE', -1],
    ['a negative size', { maxBytes: -5 }, {}, 'UNKNOWN_SERVER_ERROR', -1],
    ['a broker that is no replica', {}, { replicaId: 5 }, 'NOT_LEADER_OR_FOLLOWER', -1],
    ['a broker that is no replica, with an epoch', { epoch: 0 }, { replicaId: 5 }, 'UNKNOWN_LEADER_EPOCH', -1],
    ['a consumer that calls itself -2', { offset: 6 }, { replicaId: -2 }, 'NONE', 6],
  ]
  for (const [what, wanted, options, error, highWatermark] of cases) {
    await t.test(`${what}: ${error}`, () => {
      const [answer] = fetchFrom(client, [wanted], options)
      assert.equal(errorName(answer!.errorCode), error)
      assert.equal(answer!.highWatermark, highWatermark)
      assert.equal(answer!.records.length, 0)
    })
  }
  await t.test('the response to a diverging epoch has the end of that epoch, also for an offset past the end', () => {
    for (const offset of [7, 9]) {
      const [answer] = fetchFrom(client, [{ lastFetchedEpoch: 0, offset }])
      assert.equal(answer!.errorCode, 0)
      assert.deepEqual(answer!.divergingEpoch, { epoch: 0, endOffset: 6 })
      assert.equal(answer!.highWatermark, 6)
    }
    assert.deepEqual(fetchFrom(client, [{ lastFetchedEpoch: 0, offset: 3 }])[0]!.divergingEpoch, {
      epoch: -1,
      endOffset: -1,
    })
  })
  await t.test('an unknown isolation level fails the whole request', () => {
    const response = client.ask(Fetch, 12, fetchRequest([{}], { isolationLevel: 7 }))
    assert.equal(errorName(response.errorCode), 'UNKNOWN_SERVER_ERROR')
    assert.equal(answersOf(response)[0]!.errorCode, -1)
  })
  await t.test('unknown partitions come last in the response', () => {
    const answers = fetchFrom(client, [{ topic: 'nope' }, { partition: 0 }, { partition: 9 }, { partition: 1 }])
    assert.deepEqual(
      answers.map(({ partitionIndex, errorCode }) => [partitionIndex, errorCode]),
      [
        [0, 0],
        [1, 0],
        [0, 3],
        [9, 3],
      ],
    )
    assert.deepEqual(answers[2]!.abortedTransactions, [])
  })
  await t.test('with read_committed the response has a list of aborted transactions, which is empty', () => {
    const answers = fetchFrom(client, [{}, { partition: 2 }], { isolationLevel: 1 })
    assert.deepEqual(
      answers.map(({ abortedTransactions }) => abortedTransactions),
      [[], []],
    )
    assert.deepEqual(batchesOf(answers[0]!.records), [3, 4, 6])
  })
})

test('the first batch is always whole, later partitions need room for their first batch, the end may be truncated', async () => {
  const { client } = await filled()
  const first = batchOf(['a', 'b', 'c']).length
  const lengths = (wanted: readonly Wanted[], options: FetchOptions = {}): number[] =>
    fetchFrom(client, wanted, options).map(({ records }) => records.length)
  const [all, other] = lengths([{}, { partition: 1 }]) as [number, number]
  assert.deepEqual(lengths([{ maxBytes: 1 }]), [first])
  assert.deepEqual(lengths([{ maxBytes: 0 }]), [first])
  assert.deepEqual(lengths([{}], { maxBytes: 0 }), [first])
  assert.deepEqual(lengths([{ maxBytes: first + 10 }]), [first], 'a consumer gets no batch that is cut off')
  assert.deepEqual(lengths([{}, { partition: 1 }], { maxBytes: 1 }), [first, 0])
  assert.deepEqual(lengths([{}, { partition: 1 }], { maxBytes: all + other - 1 }), [all, 0])
  assert.deepEqual(lengths([{}, { partition: 1 }], { maxBytes: all + other }), [all, other])
  assert.deepEqual(
    lengths([{ partition: 2 }, { partition: 1, maxBytes: 1 }]),
    [0, other],
    'an empty one does not count',
  )
})

test('if a partition is named twice, the last mention wins', async () => {
  const { client } = await filled()
  const answers = fetchFrom(client, [{ offset: 0 }, { offset: 6 }])
  assert.equal(answers.length, 1)
  assert.equal(answers[0]!.records.length, 0)
})

test('a response of many megabytes arrives whole', async () => {
  const { client } = await settingWithTopic(4, { config: { maxMessageBytes: 5_000_000 } })
  const sent: Buffer[] = []
  for (let i = 0; i < 12; i++) {
    const batch = batchOf(['x'.repeat(700_000 + i * 1000)])
    sent.push(batch)
    produceTo(client, batch, { partition: i % 4 })
  }
  const answers = fetchFrom(
    client,
    [0, 1, 2, 3].map(partition => ({ partition, maxBytes: 10_000_000 })),
    { maxBytes: 50_000_000 },
  )
  answers.forEach(({ records, partitionIndex }) => {
    const expected = Buffer.concat(sent.filter((_, i) => i % 4 === partitionIndex))
    assert.equal(records.length, expected.length)
    // Everything after offset, length and epoch of the first batch must be unchanged.
    assert.ok(Buffer.from(records).subarray(16, 600_000).equals(expected.subarray(16, 600_000)))
  })
})

test('a fetch without enough bytes waits for an append, and its response follows that of the producer in the same turn', async () => {
  const { broker, dial, clock } = await filled()
  const [consumer, producer] = [dial(), dial()]
  consumer.send(Fetch, 12, fetchRequest([{ offset: 6 }, { partition: 1, offset: 1 }], { maxWaitMs: 500 }))
  assert.equal(consumer.receiveFrame(), null)
  assert.equal(broker.replicas.parking.size, 1)
  produceTo(producer, batchOf(['new']), { partition: 1 })
  const answers = answersOf(consumer.receive(Fetch, 12))
  assert.deepEqual(
    answers.map(({ records }) => batchesOf(records)),
    [[], [2]],
  )
  assert.equal(broker.replicas.parking.size, 0)
  await clock.advance(1000)
  assert.equal(consumer.receiveFrame(), null)
})

test('a waiting fetch gets its response when maxWaitMs is over', async () => {
  const { dial, clock } = await filled()
  const consumer = dial()
  consumer.send(Fetch, 12, fetchRequest([{ offset: 6 }], { maxWaitMs: 500 }))
  await clock.advance(499)
  assert.equal(consumer.receiveFrame(), null)
  await clock.advance(2)
  const [answer] = answersOf(consumer.receive(Fetch, 12))
  assert.deepEqual([answer!.errorCode, answer!.records.length, answer!.highWatermark], [0, 0, 6])
})

test('a fetch waits for minBytes in all its partitions together', async () => {
  const { dial } = await filled()
  const [consumer, producer] = [dial(), dial()]
  const batch = batchOf(['a'])
  const options = { maxWaitMs: 500, minBytes: 3 * batch.length }
  consumer.send(Fetch, 12, fetchRequest([{ offset: 6 }, { partition: 1, offset: 1 }], options))
  produceTo(producer, batch)
  produceTo(producer, batch, { partition: 1 })
  assert.equal(consumer.receiveFrame(), null)
  produceTo(producer, batch)
  const answers = answersOf(consumer.receive(Fetch, 12))
  assert.deepEqual(
    answers.map(({ records }) => records.length),
    [2 * batch.length, batch.length],
  )
})

const LARGE_BATCH = batchOf(['x'.repeat(400)])
const MANY_BYTES = { maxWaitMs: 500, minBytes: 50_000 }

/** Creates a topic whose segments hold two batches of one record each, and writes `count` batches to partition 0. */
async function withSmallSegments(count: number, replicas = [1]) {
  const setting = await settingWithTopic(2, { replicas, isr: [1], config: { segmentBytes: 2 * LARGE_BATCH.length } })
  for (let i = 0; i < count; i++) produceTo(setting.client, LARGE_BATCH)
  return setting
}

for (const [reader, options] of Object.entries({
  'a consumer': MANY_BYTES,
  'a read_committed consumer': { ...MANY_BYTES, isolationLevel: 1 },
  'a follower': { ...MANY_BYTES, replicaId: 2 },
})) {
  test(`${reader} waits for minBytes only in the last segment, and until that rolls`, async () => {
    const { client, dial } = await withSmallSegments(5, [1, 2])
    const fetcher = dial()
    assert.deepEqual(batchesOf(fetchFrom(fetcher, [{ offset: 0 }], options)[0]!.records), [1, 2])
    assert.deepEqual(batchesOf(fetchFrom(fetcher, [{ offset: 3, maxBytes: 1 }], options)[0]!.records), [4])

    fetcher.send(Fetch, 12, fetchRequest([{ offset: 4 }], options))
    produceTo(client, LARGE_BATCH, { acks: 1 })
    assert.equal(fetcher.receiveFrame(), null)
    produceTo(client, LARGE_BATCH, { acks: 1 })
    assert.deepEqual(batchesOf(answersOf(fetcher.receive(Fetch, 12))[0]!.records), [5, 6])
  })
}

test('a fetch at the log end stops waiting for minBytes when the next batch begins a segment, as in Kafka', async () => {
  const { client, dial } = await withSmallSegments(2)
  const consumer = dial()
  consumer.send(Fetch, 12, fetchRequest([{ offset: 2 }], MANY_BYTES))
  produceTo(client, LARGE_BATCH)
  assert.deepEqual(batchesOf(answersOf(consumer.receive(Fetch, 12))[0]!.records), [3])
  consumer.send(Fetch, 12, fetchRequest([{ offset: 2 }], MANY_BYTES))
  assert.equal(consumer.receiveFrame(), null)
})

test('a closed segment does not end the wait for minBytes before the high watermark has left it', async () => {
  const { broker, client, dial, clock } = await replicaSetting()
  broker.createTopic('t', 1, { replicas: [1, 2], isr: [1, 2], config: { segmentBytes: 2 * LARGE_BATCH.length } })
  for (let i = 0; i < 3; i++) produceTo(client, LARGE_BATCH, { acks: 1 })
  const consumer = dial()
  fetchFrom(client, [{ offset: 1 }], { replicaId: 2 })
  consumer.send(Fetch, 12, fetchRequest([{}], MANY_BYTES))
  await clock.settle()
  assert.equal(consumer.receiveFrame(), null)
  fetchFrom(client, [{ offset: 3 }], { replicaId: 2 })
  await clock.settle()
  assert.deepEqual(batchesOf(answersOf(consumer.receive(Fetch, 12))[0]!.records), [1, 2])
})

/** Makes all records of the log look as if they were not in the page cache. */
function leavePageCache(log: Partition['log']): void {
  log.isCached = () => false
}

test('older segments outside the page cache do not wait for minBytes either', async () => {
  const { broker, client, clock } = await withSmallSegments(5)
  leavePageCache(broker.replicas.partitionOf('t', 0).log)
  client.send(Fetch, 12, fetchRequest([{}], MANY_BYTES))
  await clock.settle()
  assert.deepEqual(batchesOf(answersOf(client.receive(Fetch, 12))[0]!.records), [1, 2])
})

test('records that do not fit into the response count for minBytes, up to the limit of their partition', async () => {
  const { client } = await filled()
  produceTo(client, batchOf(['x'.repeat(5000)]), { partition: 2 })
  const wanted = [{ partition: 1 }, { partition: 2, maxBytes: 1000 }]
  const answers = fetchFrom(client, wanted, { maxWaitMs: 500, minBytes: 1000 })
  assert.deepEqual(
    answers.map(({ records }) => batchesOf(records)),
    [[1], []],
  )
  client.send(Fetch, 12, fetchRequest(wanted, { maxWaitMs: 500, minBytes: 2000 }))
  assert.equal(client.receiveFrame(), null)
})

test('a fetch stops waiting for minBytes when its records are deleted', async () => {
  const { broker, client, clock } = await filled()
  client.send(Fetch, 12, fetchRequest([{}], MANY_BYTES))
  broker.replicas.partitionOf('t', 0).deleteRecords(3)
  await clock.settle()
  assert.equal(errorName(answersOf(client.receive(Fetch, 12))[0]!.errorCode), 'OFFSET_OUT_OF_RANGE')
})

test('a waiting fetch checks only the partitions that have changed', async () => {
  const { broker, dial } = await replicaSetting()
  const count = 300
  broker.createTopic('many', count)
  const [consumer, producer] = [dial(), dial()]
  const batch = batchOf(['a'])
  const partitions = Array.from({ length: count }, (_, partition) => partition)
  let looked = 0
  for (const partition of partitions) {
    const { log } = broker.replicas.partitionOf('many', partition)
    const locate = log.locate.bind(log)
    log.locate = (...place) => {
      looked++
      return locate(...place)
    }
  }
  const wanted = partitions.map(partition => ({ topic: 'many', partition }))
  const options = { maxWaitMs: 500, minBytes: 2 * count * batch.length }
  consumer.send(Fetch, 12, fetchRequest(wanted, options))
  for (let round = 0; round < 2; round++) {
    assert.equal(consumer.receiveFrame(), null)
    for (const partition of partitions) produceTo(producer, batch, { topic: 'many', partition })
  }
  const bytes = answersOf(consumer.receive(Fetch, 12)).reduce((sum, { records }) => sum + records.length, 0)
  assert.equal(bytes, options.minBytes)
  assert.ok(looked < 10 * count, `looked ${looked} times`)
})

test('a fetch with an error does not wait', async () => {
  const { dial } = await filled()
  const wait = { maxWaitMs: 500 }
  assert.equal(fetchFrom(dial(), [{ offset: 6 }, { offset: 99, partition: 1 }], wait)[1]!.errorCode, 1)
  assert.equal(fetchFrom(dial(), [{ topic: 'nope' }], wait)[0]!.errorCode, 3)
  assert.deepEqual(fetchFrom(dial(), [], wait), [])
})

test('requests after a waiting fetch are handled at once and get their responses after it; another fetch waits', async () => {
  const { broker, dial, clock } = await filled()
  const client = dial()
  client.transport.feed(
    Buffer.concat([
      client.frame(Fetch, 12, fetchRequest([{ offset: 1, partition: 1 }], { maxWaitMs: 500 })),
      client.frame(Produce, 9, produceRequest(batchOf(['x']))),
      client.frame(Produce, 9, produceRequest(batchOf(['y']), { acks: 0 })),
      client.frame(Fetch, 12, fetchRequest([{ offset: 6 }])),
    ]),
  )
  assert.equal(client.receiveFrame(), null)
  assert.equal(broker.replicas.partitionOf('t', 0).log.logEndOffset, 8, 'both batches are appended')
  await clock.advance(501)
  assert.equal(answersOf(client.receive(Fetch, 12))[0]!.records.length, 0)
  assert.equal(client.receive(Produce, 9).responses[0]!.partitionResponses[0]!.baseOffset, 6)
  assert.deepEqual(batchesOf(answersOf(client.receive(Fetch, 12))[0]!.records), [7, 8])
})

test('the fetch of a closed connection is dropped', async () => {
  const { broker, dial, clock } = await filled()
  const client = dial()
  client.send(Fetch, 12, fetchRequest([{ offset: 6 }], { maxWaitMs: 500 }))
  assert.equal(broker.replicas.parking.size, 1)
  client.transport.close(new Error('reset'))
  assert.equal(broker.replicas.parking.size, 0)
  produceTo(dial(), batchOf(['x']))
  await clock.settle()
  assert.equal(broker.budget.used, 0)
})

test('waiting fetches end when the topic is deleted or another broker becomes the leader', async () => {
  const { broker, dial, clock } = await filled()
  broker.createTopic('u', 1, { replicas: [1, 2], isr: [1] })
  const [first, second] = [dial(), dial()]
  first.send(Fetch, 12, fetchRequest([{ offset: 6 }], { maxWaitMs: 500 }))
  second.send(Fetch, 9, fetchRequest([{ topic: 'u' }], { maxWaitMs: 500 }))
  broker.deleteTopic('t')
  broker.changePartition('u', 0, { leader: 2 })
  await clock.settle()
  assert.equal(errorName(answersOf(first.receive(Fetch, 12))[0]!.errorCode), 'UNKNOWN_TOPIC_OR_PARTITION')
  assert.equal(errorName(answersOf(second.receive(Fetch, 9))[0]!.errorCode), 'NOT_LEADER_OR_FOLLOWER')
})

test('consumers read up to the high watermark, followers to the log end, and follower fetches raise the high watermark', async () => {
  const { broker, dial, clock } = await settingWithTopic(1, { replicas: [1, 2], isr: [1, 2] })
  const [client, follower, consumer] = [dial(), dial(), dial()]
  produceTo(client, batchOf(['a', 'b']), { acks: 1 })
  assert.equal(fetchFrom(client, [{}])[0]!.records.length, 0)
  consumer.send(Fetch, 12, fetchRequest([{}], { maxWaitMs: 500 }))
  const [first] = fetchFrom(follower, [{ epoch: 0 }], { replicaId: 2 })
  assert.deepEqual([batchesOf(first!.records), first!.highWatermark], [[2], 0])
  assert.equal(consumer.receiveFrame(), null)
  follower.send(Fetch, 12, fetchRequest([{ epoch: 0, offset: 2 }], { replicaId: 2, maxWaitMs: 500 }))
  await clock.settle()
  assert.deepEqual(batchesOf(answersOf(consumer.receive(Fetch, 12))[0]!.records), [2])
  assert.equal(broker.replicas.partitionOf('t', 0).highWatermark, 2)
  produceTo(client, batchOf(['c']), { acks: 1 })
  const [next] = answersOf(follower.receive(Fetch, 12))
  assert.deepEqual([batchesOf(next!.records), next!.highWatermark], [[3], 2])
})

test('a fetch session is created, used and closed', async () => {
  const { client } = await filled()
  const ask = (wanted: readonly Wanted[], sessionId: number, sessionEpoch: number) => {
    const response = client.ask(Fetch, 12, fetchRequest(wanted, { sessionId, sessionEpoch }))
    const named = answersOf(response).map(({ partitionIndex, records }) => [partitionIndex, records.length > 0])
    return { ...response, named }
  }
  const { sessionId, named } = ask([{ offset: 6 }, { partition: 1 }, { partition: 2 }], 0, 0)
  assert.ok(sessionId > 0)
  assert.deepEqual(named, [
    [0, false],
    [1, true],
    [2, false],
  ])
  assert.deepEqual(ask([{ partition: 1, offset: 1 }], sessionId, 1).named, [])
  produceTo(client, batchOf(['new']))
  assert.deepEqual(ask([], sessionId, 2).named, [[0, true]])
  assert.equal(errorName(ask([], sessionId, 9).errorCode), 'INVALID_FETCH_SESSION_EPOCH')
  assert.equal(errorName(ask([], sessionId + 1, 1).errorCode), 'FETCH_SESSION_ID_NOT_FOUND')
  assert.deepEqual(ask([], sessionId, -1).named, [])
  assert.equal(errorName(ask([], sessionId, 3).errorCode), 'FETCH_SESSION_ID_NOT_FOUND')
})

test('a session reports a topic that is created, and one that is created again', async () => {
  const { broker, client } = await filled()
  const { sessionId } = client.ask(Fetch, 12, fetchRequest([{ topic: 'later' }, { offset: 6 }], { sessionEpoch: 0 }))
  broker.createTopic('later', 1)
  const codes = (epoch: number): number[] =>
    answersOf(client.ask(Fetch, 12, fetchRequest([], { sessionId, sessionEpoch: epoch }))).map(
      ({ errorCode }) => errorCode,
    )
  assert.deepEqual(codes(1), [0])
  broker.deleteTopic('later')
  assert.deepEqual(codes(2), [3])
  broker.createTopic('later', 1)
  assert.deepEqual(codes(3), [0])
})

test('records outside the page cache are read asynchronously, and responses keep their order', async () => {
  const { broker, dial, clock } = await filled()
  const { log } = broker.replicas.partitionOf('t', 0)
  leavePageCache(log)
  const client = dial()
  client.transport.feed(
    Buffer.concat([
      client.frame(Fetch, 12, fetchRequest([{}])),
      client.frame(Produce, 9, produceRequest(batchOf(['x']))),
    ]),
  )
  assert.equal(client.receiveFrame(), null)
  await clock.settle()
  // The fetch looks up its records only after the prefetch, so it also returns the batch that was produced meanwhile.
  assert.deepEqual(batchesOf(answersOf(client.receive(Fetch, 12))[0]!.records), [3, 4, 6, 7])
  assert.equal(client.receive(Produce, 9).responses[0]!.partitionResponses[0]!.errorCode, 0)
  assert.equal(broker.budget.used, 0)

  log.readIntoAsync = () => Promise.reject(new Error('broken'))
  client.send(Fetch, 12, fetchRequest([{}]))
  await clock.settle()
  assert.equal(errorName(answersOf(client.receive(Fetch, 12))[0]!.errorCode), 'UNKNOWN_SERVER_ERROR')
  assert.equal(broker.budget.used, 0)
})

test('when memory is short, responses are smaller', async () => {
  const { broker, client } = await replicaSetting({ memoryBytesMax: 2_000_000 })
  broker.createTopic('t', 1, { config: { maxMessageBytes: 5_000_000 } })
  for (let i = 0; i < 10; i++) produceTo(client, batchOf(['x'.repeat(100_000)]))
  const ask = (): number => fetchFrom(client, [{ maxBytes: 10_000_000 }], { maxBytes: 10_000_000 })[0]!.records.length
  assert.equal(ask(), 7 * batchOf(['x'.repeat(100_000)]).length, 'half of what consumers may have is 750,000 bytes')
  broker.budget.take(1_400_000)
  assert.ok(ask() <= 110_000)
  broker.budget.give(1_400_000)
  assert.equal(broker.budget.used, 0)
})

test('a client that does not read its responses uses a limited part of the memory, and others continue', async () => {
  const { broker, dial } = await settingWithTopic(1, {}, { limits: { unsentBytesMax: 200_000 } })
  for (let i = 0; i < 5; i++) produceTo(dial(), batchOf(['x'.repeat(60_000)]))
  const slow = dial()
  slow.transport.isStuck = true
  const frames = Array.from({ length: 100 }, () => slow.frame(Fetch, 12, fetchRequest([{}])))
  slow.transport.feed(Buffer.concat(frames))
  assert.ok(broker.budget.used < 1_000_000, `${broker.budget.used} bytes`)
  assert.equal(slow.transport.isPaused, true)
  assert.equal(fetchFrom(dial(), [{}])[0]!.errorCode, 0)
  slow.transport.close(null)
  assert.equal(broker.budget.used, 0)
})

test('a topic with an empty name is unknown, in versions with topic names', async () => {
  const { client } = await filled()
  const codes = (version: number) =>
    fetchFrom(client, [{ topic: '' }], { version }).map(each => errorName(each.errorCode))
  assert.deepEqual([codes(5), codes(12)], [['UNKNOWN_TOPIC_OR_PARTITION'], ['UNKNOWN_TOPIC_OR_PARTITION']])
  assert.deepEqual(codes(13), ['UNKNOWN_TOPIC_ID'])
})

test('a negative size is an error only for the first partition with records', async () => {
  const { client } = await filled()
  const codes = (wanted: Wanted[], options: FetchOptions = {}) =>
    fetchFrom(client, wanted, options).map(({ errorCode }) => errorName(errorCode))
  assert.deepEqual(codes([{ maxBytes: -1 }]), ['UNKNOWN_SERVER_ERROR'])
  assert.deepEqual(codes([{ maxBytes: -1, offset: 6 }]), ['NONE'])
  assert.deepEqual(codes([{ maxBytes: -1, offset: 9 }]), ['OFFSET_OUT_OF_RANGE'])
  const [first, second] = fetchFrom(client, [{ partition: 1 }, { partition: 0 }], { maxBytes: -1 })
  assert.deepEqual([errorName(first!.errorCode), errorName(second!.errorCode)], ['UNKNOWN_SERVER_ERROR', 'NONE'])
  assert.deepEqual(batchesOf(second!.records), [3])
})

/** Lets the connection take ranges of files. Returns the sizes of the ranges that it gets. */
function takeFiles({ transport }: WireClient): number[] {
  const sizes: number[] = []
  const writeFiles: Connection['writeFiles'] = (parts, done) => {
    for (const part of parts) if (!(part instanceof Uint8Array)) sizes.push(part.length)
    const chunks = parts.map(part => (part instanceof Uint8Array ? part : part.read(0, part.length)))
    void Promise.all(chunks).then(all => transport.write(all, done))
  }
  Object.assign(transport, { takesFiles: () => true, writeFiles })
  return sizes
}

test("large slices of a consumer's response are sent from their files, with the same bytes", async () => {
  const { broker, client, dial, clock } = await settingWithTopic(3)
  const batches = [140_000, 10, 50_000].map(bytes => batchOf(['x'.repeat(bytes)]))
  const produceAll = () => batches.map((batch, partition) => produceTo(client, batch, { partition }))
  const [direct, waiting] = [dial(), dial()]
  const [directSizes, waitingSizes] = [takeFiles(direct), takeFiles(waiting)]
  const fetchDirectly = async (offset: number, version = 12): Promise<number[]> => {
    const wanted = batches.map((_, partition) => ({ partition, offset }))
    direct.send(Fetch, version, fetchRequest(wanted))
    await clock.settle()
    assert.deepEqual(answersOf(direct.receive(Fetch, version)), fetchFrom(client, wanted, { version }))
    return directSizes.splice(0)
  }
  produceAll()
  assert.deepEqual(await fetchDirectly(0), [batches[0]!.length, batches[2]!.length])

  waiting.send(Fetch, 12, fetchRequest([{ offset: 1 }], { maxWaitMs: 500 }))
  produceAll()
  await clock.settle()
  assert.deepEqual(answersOf(waiting.receive(Fetch, 12)), fetchFrom(client, [{ offset: 1 }]))
  assert.deepEqual(waitingSizes, [batches[0]!.length])
  assert.equal(fetchFrom(waiting, [{ partition: 1 }]).length, 1, 'the connection continues')
  for (const version of [4, 12])
    assert.deepEqual(await fetchDirectly(1, version), [batches[0]!.length, batches[2]!.length])
  assert.equal(broker.budget.used, 0)
})

/** Returns a consumer that takes files, and a log of 60 batches of 100 kB whose checks are counted. */
async function catchingUp() {
  const setting = await settingWithTopic()
  const { broker, client, clock } = setting
  const batch = batchOf(['x'.repeat(100_000)])
  for (let count = 0; count < 60; count++) produceTo(client, batch)
  const sizes = takeFiles(client)
  const { log } = broker.replicas.partitionOf('t', 0)
  /** The number of batches from `offset` on that are fresh. */
  const countFresh = (offset: number): number => {
    const location = readLocation()
    log.locate(offset, Infinity, 60, true, location)
    return log.fresh.bytesOf(location, clock.now()) / batch.length
  }
  const send = (offset: number, count: number) =>
    client.send(Fetch, 12, fetchRequest([{ offset, maxBytes: count * batch.length }], { maxBytes: 50_000_000 }))
  const receive = async () => {
    await clock.settle()
    return batchesOf(answersOf(client.receive(Fetch, 12))[0]!.records).length
  }
  return { ...setting, sizes, countFresh, send, receive }
}

test('a long check lets other work run, and its response has all records', async () => {
  const { broker, clock, sizes, countFresh, send, receive } = await catchingUp()
  const seen = new Set<number>()
  const watch = () => {
    seen.add(countFresh(0))
    if (sizes.length === 0) clock.soon(watch)
  }
  clock.soon(watch)
  send(0, 60)
  assert.equal(await receive(), 60)
  assert.deepEqual([...seen], [0, 10, 20, 31, 41, 52, 60])
  assert.equal(broker.budget.used, 0)
})

test('the next records are checked ahead for a consumer that keeps fetching, but not for a slow one', async () => {
  const { clock, countFresh, send, receive } = await catchingUp()
  const fetchAndCountAhead = async (offset: number) => {
    send(offset, 5)
    assert.equal(await receive(), 5)
    return countFresh(offset + 5)
  }
  assert.deepEqual([await fetchAndCountAhead(0), await fetchAndCountAhead(5), await fetchAndCountAhead(10)], [0, 5, 5])
  await clock.advance(501)
  assert.equal(await fetchAndCountAhead(15), 0)
})

test('a consumer gets a copy of records that an automatic unclean election could overwrite in its socket', async t => {
  for (const replicas of [[1, 2], [1]]) {
    const { broker, client, clock } = await settingWithTopic(1, { replicas, isr: [1] })
    const partition = broker.replicas.partitionOf('t', 0)
    const config = { ...partition.config, uncleanLeaderElectionEnable: true }
    t.mock.getter(partition, 'config', () => config)
    const sizes = takeFiles(client)
    produceTo(client, batchOf(['x'.repeat(140_000)]), { acks: 1 })
    client.send(Fetch, 12, fetchRequest([{}]))
    await clock.settle()
    assert.ok(answersOf(client.receive(Fetch, 12))[0]!.records.length > 140_000)
    assert.equal(sizes.length, replicas.length === 1 ? 1 : 0)
  }
})

test('records are copied behind a response that has not been sent', async () => {
  const { client, clock } = await settingWithTopic(1, { replicas: [1, 2], isr: [1] })
  const sizes = takeFiles(client)
  produceTo(client, batchOf(['x'.repeat(140_000)]), { acks: 1 })
  const frames = [client.frame(Produce, 9, produceRequest(batchOf(['y']))), client.frame(Fetch, 12, fetchRequest([{}]))]
  client.transport.feed(Buffer.concat(frames))
  await clock.settle()
  client.receive(Produce, 9)
  assert.ok(answersOf(client.receive(Fetch, 12))[0]!.records.length > 140_000)
  assert.deepEqual(sizes, [])
})

test('a follower gets committed records from their file, and a copy of any that a truncation could change', async () => {
  const { broker, client, clock } = await settingWithTopic(1, { replicas: [1, 2, 3], isr: [1, 3] })
  const sizes = takeFiles(client)
  const batch = batchOf(['x'.repeat(140_000)])
  for (let count = 0; count < 4; count++) produceTo(client, batch, { acks: 1 })
  const fetchBatches = async (replicaId: number, offset: number, count: number): Promise<number[]> => {
    client.send(Fetch, 12, fetchRequest([{ offset, maxBytes: count * batch.length }], { replicaId }))
    await clock.settle()
    assert.equal(answersOf(client.receive(Fetch, 12))[0]!.records.length, count * batch.length)
    return sizes.splice(0)
  }
  assert.deepEqual(await fetchBatches(2, 0, 2), [])
  assert.deepEqual(await fetchBatches(3, 2, 1), [])
  assert.equal(broker.replicas.partitionOf('t', 0).highWatermark, 2)
  assert.deepEqual(await fetchBatches(2, 0, 2), [2 * batch.length])
  assert.deepEqual(await fetchBatches(2, 0, 3), [])
})
