import assert from 'node:assert/strict'
import { test } from 'node:test'
import { constants, zstdCompressSync } from 'node:zlib'
import { ErrorCode } from '#protocol/errors.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { Produce } from '#protocol/messages/produce.js'
import { BATCH_HEADER_BYTES, stampCrc } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import type { CompressionType } from '#protocol/records/compression/compression.js'
import { describeBatch } from '#protocol/records/reader.js'
import { embeddedPorts } from '#src/testing/node-ports.js'
import { askAddress } from '../../../support/cluster-client.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import { batchOf, produceRequest, produceTo, replicaSetting, settingWithTopic } from '../../handlers/replica-support.js'

const MIB = 1024 * 1024
const MAX_TIMESTAMP = -3

/** A clock that goes on by a millisecond whenever it is read, as if work took time. */
function workingClock(): VirtualClock {
  const clock = new VirtualClock()
  const now = clock.now.bind(clock)
  let reads = 0
  clock.now = () => now() + reads++
  return clock
}

/** 24 records of 1 MiB in one batch of a few kilobytes. */
const largeBatch = (compression: CompressionType): Buffer =>
  batchOf(Array<string>(24).fill('x'.repeat(MIB)), { compression })

for (const compression of ['gzip', 'snappy', 'lz4', 'zstd'] as const) {
  test(`a ${compression} batch that inflates to 24 MiB is written while other clients are served`, async () => {
    const clock = workingClock()
    const { broker, client, dial } = await settingWithTopic(2, {}, { clock })
    broker.setConfig('t', { maxMessageBytes: 10 * MIB })
    const records = largeBatch(compression)
    const requests = [records, batchOf(['next'])].map(each => client.frame(Produce, 9, produceRequest(each)))
    client.transport.feed(Buffer.concat(requests))
    assert.equal(client.receiveFrame(), null, 'it takes longer than one turn')
    assert.equal(produceTo(dial(), batchOf(['other']), { partition: 1 }).errorCode, ErrorCode.NONE)
    await clock.settle()
    for (const baseOffset of [0, 24]) {
      const [response] = client.receive(Produce, 9).responses
      const { errorCode, baseOffset: found } = response!.partitionResponses[0]!
      assert.deepEqual({ errorCode, found }, { errorCode: ErrorCode.NONE, found: baseOffset })
    }
    assert.equal(broker.replicas.partitionOf('t', 0).log.size, records.length + batchOf(['next']).length)
  })
}

test('the rest of a request follows its large batches, and each partition gets its own result', async () => {
  const { broker, client, clock } = await settingWithTopic(5)
  const damaged = Buffer.from(largeBatch('gzip'))
  damaged[BATCH_HEADER_BYTES + 20_000] = damaged[BATCH_HEADER_BYTES + 20_000]! ^ 0xff
  stampCrc(damaged, 0)
  const all = [batchOf(['a', 'b']), largeBatch('gzip'), damaged, largeBatch('zstd'), batchOf(['c'])]
  for (const acks of [1, -1]) {
    const topicData = [{ name: 't', topicId: '', partitionData: all.map((records, index) => ({ index, records })) }]
    client.send(Produce, 9, { transactionalId: null, acks, timeoutMs: 3000, topicData })
    await clock.settle()
    const { partitionResponses } = client.receive(Produce, 9).responses[0]!
    const codes = partitionResponses.map(({ errorCode }) => errorCode)
    assert.equal(codes.splice(2, 1)[0] !== ErrorCode.NONE, true, 'the damaged batch is refused')
    assert.deepEqual(codes, [0, 0, 0, 0])
  }
  const ends = all.map((_, partition) => broker.replicas.partitionOf('t', partition).log.logEndOffset)
  assert.deepEqual(ends, [4, 48, 0, 48, 2])
})

test('the node logs once why a small or large batch gets UNKNOWN_SERVER_ERROR', async () => {
  for (const value of ['small', 'x'.repeat(24 * MIB)]) {
    const { client, clock, logger } = await settingWithTopic()
    const plain = batchOf([value])
    const frame = zstdCompressSync(plain.subarray(BATCH_HEADER_BYTES), {
      params: { [constants.ZSTD_c_contentSizeFlag]: 0 },
    })
    // This byte of the frame's header declares a window of 256 MiB.
    frame[5] = (28 - 10) << 3
    const records = Buffer.concat([batchOf([value], { compression: 'zstd' }).subarray(0, BATCH_HEADER_BYTES), frame])
    records.writeInt32BE(records.length - 12, 8)
    stampCrc(records, 0)
    for (const _attempt of [1, 2]) {
      client.send(Produce, 9, produceRequest(records))
      await clock.settle()
      const { errorCode } = client.receive(Produce, 9).responses[0]!.partitionResponses[0]!
      assert.equal(errorCode, ErrorCode.UNKNOWN_SERVER_ERROR)
    }
    const warnings = logger.lines.filter(({ level }) => level === 'warn')
    assert.equal(warnings.length, 1)
    assert.match(JSON.stringify(warnings[0]), /Invalid zstd data: its window of \d+ MiB .* window log to 27/)
  }
})

test('a large batch obeys the options of its topic', async () => {
  const { broker, client, clock } = await replicaSetting()
  broker.createTopic('short', 1, { config: { maxDecompressedMessageBytes: MIB } })
  broker.createTopic('plain', 1, { config: { compressionType: 'uncompressed' } })
  broker.createTopic('zipped', 1, { config: { compressionType: 'gzip' } })
  const send = async (topic: string) => {
    client.send(Produce, 9, produceRequest(largeBatch('zstd'), { topic }))
    await clock.settle()
    return client.receive(Produce, 9).responses[0]!.partitionResponses[0]!.errorCode
  }
  assert.equal(await send('short'), ErrorCode.INVALID_RECORD)
  assert.equal(await send('plain'), ErrorCode.MESSAGE_TOO_LARGE)
  assert.equal(await send('zipped'), ErrorCode.NONE)
  const { log } = broker.replicas.partitionOf('zipped', 0)
  assert.equal(log.logEndOffset, 24)
})

test('acks=0 gets no response, and the connection goes on', async () => {
  const { client, clock } = await settingWithTopic()
  client.send(Produce, 9, produceRequest(largeBatch('gzip'), { acks: 0 }))
  await clock.settle()
  assert.equal(produceTo(client, batchOf(['next'])).baseOffset, 24)
})

for (const [name, config, compression] of [
  ['compressed batches', {}, 'gzip'],
  ['batches that the topic recompresses', { compressionType: 'lz4' }, 'none'],
] as const) {
  test(`${name} share one budget per round, in one request, in pipelined ones and of many connections`, async () => {
    const clock = workingClock()
    const { broker, dial } = await settingWithTopic(11, { config }, { clock })
    await clock.settle()
    const records = (count: number) => batchOf(Array<string>(count).fill('a'), { compression })
    const clients = Array.from({ length: 11 }, (_, partition) => {
      const client = dial()
      const partitionData = Array.from({ length: 20 }, (_, index) => ({
        index: partition,
        records: records(index + 1),
      }))
      const requests =
        partition % 2 === 0
          ? [{ ...produceRequest(null), topicData: [{ name: 't', partitionData }] }]
          : partitionData.map(each => produceRequest(each.records, { partition }))
      client.transport.feed(Buffer.concat(requests.map(request => client.frame(Produce, 9, request))))
      return { client, requests }
    })
    const { traffic } = broker.replicas.partitionOf('t', 0).topic
    const perRound: number[] = []
    const count = (before: number): void => {
      const { produces } = traffic
      perRound.push(produces - before)
      if (produces < 220) clock.soon(() => count(produces))
    }
    count(0)
    await clock.settle()
    assert.ok(Math.max(...perRound) <= 20, `${perRound}`)
    for (const { client, requests } of clients) {
      const results = requests.flatMap(() => client.receive(Produce, 9).responses[0]!.partitionResponses)
      assert.deepEqual(
        results.map(({ baseOffset }) => baseOffset),
        Array.from({ length: 20 }, (_, index) => (index * (index + 1)) / 2),
      )
    }
  })
}

test('a batch is checked again if the options of its topic change during its job', async () => {
  const { broker, client, clock } = await settingWithTopic(1, { config: { compressionType: 'gzip' } })
  client.send(Produce, 9, produceRequest(batchOf(['x'.repeat(500_000)])))
  assert.equal(client.receiveFrame(), null)
  broker.setConfig('t', { compressionType: 'producer' })
  await clock.settle()
  assert.equal(client.receive(Produce, 9).responses[0]!.partitionResponses[0]!.errorCode, ErrorCode.NONE)
  const { buffer } = broker.replicas.partitionOf('t', 0).log.read(0, MIB, 1, true)!
  assert.equal(describeBatch(buffer, 0).compressionType, 'none')
})

test('a started node hands the check of a large batch, and a search in it, to a worker thread', async t => {
  const broker = await startBrokerFor(t, { topics: { t: 1 } })
  const { batchThreads } = embeddedPorts(false)
  const attempt = t.mock.method(batchThreads!, 'attempt')
  const now = Date.now()
  const records = [0, 1, 2].map(age => ({ timestamp: now + age, key: null, value: Buffer.alloc(2 * MIB) }))
  const request = produceRequest(buildBatch({ records, compression: 'gzip' }))
  const { responses } = await askAddress(broker.bootstrapServers, Produce, request, 9)
  assert.equal(responses[0]!.partitionResponses[0]!.errorCode, ErrorCode.NONE)
  for (const [timestamp, offset] of [
    [now + 1, 1],
    [MAX_TIMESTAMP, 2],
  ] as const) {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp }] }]
    const found = await askAddress(
      broker.bootstrapServers,
      ListOffsets,
      { replicaId: -1, isolationLevel: 0, topics },
      7,
    )
    assert.equal(found.topics[0]!.partitions[0]!.offset, offset)
  }
  const outcomes = attempt.mock.calls.map(async call => `${call.arguments[0]!.kind} ${(await call.result)!.is}`)
  assert.deepEqual(await Promise.all(outcomes), ['check done', 'find done', 'find done'])
})

test('a request with hundreds of small batches asks the budget from its first one on', async () => {
  const clock = workingClock()
  const { broker, client } = await settingWithTopic(1, {}, { clock })
  await clock.settle()
  const { log } = broker.replicas.partitionOf('t', 0)
  const partitionData = Array.from({ length: 300 }, () => ({ index: 0, records: batchOf(['a']) }))
  client.send(Produce, 9, { ...produceRequest(null), topicData: [{ name: 't', partitionData }] })
  assert.ok(log.logEndOffset > 0 && log.logEndOffset < 20, `${log.logEndOffset} batches in the first turn`)
  await clock.settle()
  assert.equal(client.receive(Produce, 9).responses[0]!.partitionResponses.at(-1)!.baseOffset, 299)
})
