import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, ErrorCode } from '#protocol/errors.js'
import { buildBatch } from '#protocol/records/build.js'
import { readRecords } from '#protocol/records/reader.js'
import { DeadLetterWriter } from '#src/share-delivery/dead-letter/dead-letter-writer.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'
import { keyOf } from '../../coordinator/share/support.js'

/** Offsets 0-9 are deleted, 13 is compacted, 14 is large, and the batch of 20 is damaged. */
async function read(offset: number): Promise<Buffer | null> {
  if (offset < 10) return null
  const offsets = offset < 20 ? [10, 11, 12, 14, 15, 16, 17, 18, 19] : [20]
  const records = offsets.map(at => ({
    offset: at,
    timestamp: 0,
    key: null,
    value: Buffer.from(`v${at}`.repeat(at === 14 ? 300 : 1)),
  }))
  const batch = buildBatch({ baseOffset: offsets[0]!, records, compression: 'gzip' })
  return offset < 20 ? batch : batch.fill(7, 61)
}

function start() {
  const clock = new VirtualClock()
  const logger = keepingLogger()
  const world = { isLeader: true, failure: null as Error | null, bytesMax: 2000, hasTopic: true, poison: '' }
  const dropped: number[] = []
  const batches: string[] = []
  const produce = async (batch: Buffer) => {
    if (world.failure !== null) throw world.failure
    if ([...readRecords(batch, 0)].some(({ value }) => `${value}` === world.poison)) {
      throw new ApiError(ErrorCode.INVALID_RECORD)
    }
    assert.ok(batch.length <= world.bytesMax)
    batches.push([...readRecords(batch, 0)].map(({ headers, value }) => `${headers[2]!.value}=${value}`).join(' '))
  }
  const writer = new DeadLetterWriter({
    resolveDestination: async () =>
      world.hasTopic ? { copiesRecords: true, bytesMax: world.bytesMax, produce } : null,
    drop: (_key, _topic, { firstOffset }) => void dropped.push(firstOffset),
    sourceOf: () => (world.isLeader ? { topicName: 'jobs', read } : null),
    wallTime: () => 1,
    clock,
    logger,
  })
  const write = (firstOffset: number, lastOffset = firstOffset, partition = 0) =>
    writer.write(keyOf(partition), { firstOffset, lastOffset, deliveryCount: 1, cause: 'rejected' })
  return { clock, logger, world, batches, dropped, writer, write }
}

test('ranges share batches, and each offset gets a letter even if its record cannot be copied', async () => {
  const { clock, world, batches, write, writer } = start()
  world.bytesMax = 1000
  const results = [write(18), write(9, 13), write(19, 20)]
  await clock.advance(1)
  assert.deepEqual(await Promise.all(results), [true, true, true])
  assert.deepEqual(batches, ['18=v18 9=null 10=v10 11=v11', '12=v12 13=null 19=v19 20=null'])
  assert.deepEqual(writer.counts, { written: 8, failed: 0 })
})

test('letters of many partitions outlast a temporary failure', async () => {
  const { clock, world, batches, write } = start()
  world.failure = new ApiError(ErrorCode.NOT_ENOUGH_REPLICAS)
  const results = Array.from({ length: 20 }, (_, partition) => write(10, 10, partition))
  await clock.advance(10_000)
  world.failure = null
  await clock.advance(2000)
  assert.deepEqual([await Promise.all(results), batches], [Array(20).fill(true), Array(20).fill('10=v10')])
})

test('a refused letter waits and is logged, and the letters beside and behind it are written', async () => {
  const { clock, world, logger, write, writer, batches } = start()
  world.poison = 'v11'
  const result = write(10, 12)
  await clock.advance(30_000)
  void write(15)
  await clock.advance(2000)
  assert.deepEqual([batches, writer.waiting], [['10=v10', '12=v12', '15=v15'], 1])
  assert.deepEqual(
    logger.lines.map(line => line.level),
    ['warn'],
  )
  world.poison = ''
  await clock.advance(2000)
  assert.deepEqual([await result, batches.at(-1), writer.waiting], [true, '11=v11', 0])
})

test('a letter that is too large waits for a higher limit, and keeps its value', async () => {
  const { clock, world, write, batches } = start()
  world.bytesMax = 1000
  void write(14, 15)
  await clock.advance(10_000)
  world.bytesMax = 2000
  await clock.advance(2000)
  assert.deepEqual(batches, ['15=v15', `14=${'v14'.repeat(300)}`])
})

test('waiting letters are reported as dropped when the group gives up its dead-letter topic', async () => {
  const { clock, world, write, dropped } = start()
  world.failure = new ApiError(ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  const result = write(10, 11)
  await clock.advance(10_000)
  assert.deepEqual(dropped, [])
  world.hasTopic = false
  await clock.advance(2000)
  assert.deepEqual([await result, dropped.sort()], [true, [10, 11]])
})

test('a long outage is logged and loses no letter', async () => {
  for (const failure of [
    new Error('closed'),
    new ApiError(ErrorCode.NOT_ENOUGH_REPLICAS),
    new ApiError(ErrorCode.INVALID_REPLICATION_FACTOR),
  ]) {
    const { clock, world, logger, write, batches } = start()
    world.failure = failure
    const result = write(10)
    await clock.advance(600_000)
    world.failure = null
    await clock.advance(2000)
    assert.deepEqual([await result, batches, logger.lines[0]?.level], [true, ['10=v10'], 'warn'])
  }
})

test('a share partition that is loaded again during an outage does not multiply its letters', async () => {
  const { clock, world, write, writer, batches } = start()
  world.failure = new Error('closed')
  const owner = { isOpen: true }
  const old = writer.write(keyOf(0), { firstOffset: 10, lastOffset: 10, deliveryCount: 1, cause: 'rejected' }, owner)
  await clock.advance(100)
  owner.isOpen = false
  const again = write(10)
  world.failure = null
  await clock.advance(2000)
  assert.deepEqual([await old, await again, batches], [false, true, ['10=v10']])
})

test('a broker that stops or loses the partition leaves the records to the next leader', async () => {
  for (const stops of [true, false]) {
    const { clock, world, write, writer } = start()
    world.failure = new Error('closed')
    const result = write(10)
    await clock.advance(100)
    if (stops) writer.close()
    else world.isLeader = false
    await clock.advance(stops ? 0 : 2000)
    assert.deepEqual([await result, writer.counts.failed, clock.timerCount], [false, 0, 0])
  }
})
