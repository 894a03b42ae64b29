import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { batchPositions, lastOffset } from '#protocol/records/batch.js'
import type { File } from '#storage/disk.js'
import { assertNoErrors } from '../../../support/assertions/logged-errors.js'
import type { SimDisk } from '../../../support/disks/sim-disk.js'
import type { WireClient } from '../../../support/wire-client.js'
import { batchOf, produceTo, replicaSetting } from '../../handlers/replica-support.js'
import { pretendHighWatermark } from '../partition/support.js'

const IDS = { slow: 'AAAAAAAAAAAAAAAAAAAAQA', fast: 'AAAAAAAAAAAAAAAAAAAAQQ' }
type Topic = keyof typeof IDS
type Wanted = readonly [topic: Topic, partition: number, fetchOffset: number, lastFetchedEpoch?: number]

/** A disk with nothing in its page cache, on whose event loop nobody may read, and whose /slow can stall. */
class ColdDisk {
  bulkReadBytes = 0
  isGuarded = false
  /** What a prefetch achieves. With 'evicted' it reports success, but the pages are gone when the fetch needs them. */
  prefetching: 'nothing' | 'cached' | 'evicted' = 'nothing'
  readonly #waiting: (() => void)[] = []
  #isStalled = false

  constructor(disk: SimDisk) {
    const open = disk.open.bind(disk)
    disk.waitForThread = path => this.#wait(path)
    disk.open = (path, options) => this.#wrap(open(path, options))
  }

  get waiting(): number {
    return this.#waiting.length
  }

  stall(): void {
    this.#isStalled = true
  }

  /** Completes the reads that wait now, and goes on stalling. */
  step(): void {
    for (const run of this.#waiting.splice(0)) run()
  }

  resume(): void {
    this.#isStalled = false
    this.step()
  }

  #wait(path: string): Promise<void> {
    return this.#isStalled && path.startsWith('/slow') ? new Promise(run => this.#waiting.push(run)) : Promise.resolve()
  }

  #wrap(file: File): File {
    const readInto = file.readInto.bind(file)
    let isCached = false
    file.readCached = (...values) => (isCached ? readInto(...values) : 0)
    file.isCached = () => isCached
    file.prefetch = async () => {
      if (this.prefetching === 'nothing') return false
      await this.#wait(file.path)
      isCached = this.prefetching === 'cached'
      return true
    }
    file.readInto = (...values) => (this.isGuarded ? assert.fail(`${file.path} blocked`) : readInto(...values))
    file.readIntoAsync = async (target, offset, length, position) => {
      await this.#wait(file.path)
      if (length > 50_000) this.bulkReadBytes += length
      return readInto(target, offset, length, position)
    }
    return file
  }
}

/** A restarted broker with one topic in each directory. Each partition has three batches of one record. */
async function restarted({ partitions = 1, valueBytes = 10_000, replicas = [1], memoryBytesMax = 512 << 20 } = {}) {
  const first = await replicaSetting({ logDirs: ['/slow', '/fast'] })
  const create = ({ broker }: typeof first, topic: Topic, index: number, all: number[]): void => {
    const { directoryId } = broker.directories[index]!.metaProperties!
    broker.createTopic(topic, topic === 'slow' ? partitions : 1, {
      id: IDS[topic],
      replicas: all,
      directories: [directoryId!],
    })
  }
  create(first, 'slow', 0, [1])
  create(first, 'fast', 1, [1])
  const batch = batchOf(['x'.repeat(valueBytes)])
  for (let round = 0; round < 3; round++) {
    produceTo(first.client, batch, { topic: 'fast' })
    for (let partition = 0; partition < partitions; partition++)
      produceTo(first.client, batch, { topic: 'slow', partition })
  }
  await first.broker.replicas.close(1)
  const disk = first.disk.killed()
  const cold = new ColdDisk(disk)
  const setting = await replicaSetting({
    logDirs: ['/slow', '/fast'],
    disk,
    ioMode: 'queued',
    memoryBytesMax,
    prepare: broker => {
      // The replicas open their logs with the first metadata, so both topics have to be in it.
      const { publish } = broker
      broker.publish = () => {}
      create({ ...first, broker }, 'slow', 0, replicas)
      create({ ...first, broker }, 'fast', 1, replicas)
      broker.publish = publish
    },
  })
  await setting.clock.settle()
  cold.isGuarded = true
  const fetch = async (wanted: readonly Wanted[], options: Record<string, number> = {}) => {
    send(setting.client, wanted, options)
    await setting.clock.settle()
    return receive(setting.client)
  }
  return { ...setting, cold, fetch }
}

function send(
  client: WireClient,
  wanted: readonly Wanted[],
  { replicaId = -1, ...options }: Record<string, number> = {},
) {
  client.send(Fetch, 13, {
    replicaId,
    maxWaitMs: 500,
    minBytes: 1,
    ...options,
    topics: wanted.map(([topic, partition, fetchOffset, lastFetchedEpoch = -1]) => ({
      topicId: IDS[topic],
      partitions: [{ partition, fetchOffset, lastFetchedEpoch, partitionMaxBytes: 1 << 20 }],
    })),
    forgottenTopicsData: [],
  })
}

function receive(client: WireClient) {
  const { responses, sessionId } = client.receive(Fetch, 13)
  const parts = responses.flatMap(({ topicId, partitions }) =>
    partitions.map(each => ({ name: `${topicId === IDS.slow ? 'slow' : 'fast'}-${each.partitionIndex}`, ...each })),
  )
  const lines = parts.map(({ name, errorCode, records }) => {
    const offsets = [...batchPositions(records!)].map(position => lastOffset(records!, position))
    return `${name} ${errorCode === 0 ? `[${offsets}]` : errorName(errorCode)}`
  })
  return { sessionId, parts, lines }
}

const slowAndFast: readonly Wanted[] = [
  ['slow', 0, 0],
  ['fast', 0, 0],
]
const allOf = (count: number, offset = 0) =>
  Array.from({ length: count }, (_, index): Wanted => ['slow', index, offset])

test('cold partitions are served in one response, also without maxWaitMs, and nothing blocks', async () => {
  const { broker, logger, fetch } = await restarted({ partitions: 40 })
  const { lines, parts } = await fetch(allOf(40, 1), { maxWaitMs: 0, isolationLevel: 1 })
  assert.deepEqual(
    lines,
    allOf(40).map(([, index]) => `slow-${index} [1,2]`),
  )
  assert.ok(parts.every(each => each.lastStableOffset === 3 && each.abortedTransactions?.length === 0))
  assert.equal(broker.budget.used, 0)
  assertNoErrors(logger.lines)
})

test('only what fits in the response is loaded, and the first batch always is', async () => {
  const { cold, fetch } = await restarted({ partitions: 20, valueBytes: 30_000 })
  assert.deepEqual((await fetch(allOf(20), { maxBytes: 200_000 })).lines.slice(0, 4), [
    'slow-0 [0,1,2]',
    'slow-1 [0,1,2]',
    'slow-2 []',
    'slow-3 []',
  ])
  assert.ok(cold.bulkReadBytes < 300_000, `${cold.bulkReadBytes} bytes`)
  assert.deepEqual((await fetch(allOf(20, 1), { maxBytes: 1 })).lines.slice(0, 2), ['slow-0 [1]', 'slow-1 []'])
})

test('a stalled directory delays the records of another once, and its own come later in the session', async () => {
  const { client, clock, cold, fetch } = await restarted()
  cold.stall()
  send(client, slowAndFast, { sessionEpoch: 0, maxBytes: 15_000 })
  await clock.advance(49)
  assert.equal(client.receiveFrame(), null)
  await clock.advance(1)
  const { sessionId, lines } = receive(client)
  assert.deepEqual(lines, ['slow-0 []', 'fast-0 [0]'])
  const { waiting } = cold
  assert.deepEqual((await fetch([['fast', 0, 1]], { sessionId, sessionEpoch: 1 })).lines, ['fast-0 [1,2]'])
  for (let sessionEpoch = 2; sessionEpoch < 50; sessionEpoch++) {
    send(client, [['fast', 0, 3]], { sessionId, sessionEpoch })
    await clock.advance(500)
    assert.deepEqual(receive(client).lines, [])
  }
  assert.equal(cold.waiting, waiting, 'repeated fetches add no reads')
  send(client, [], { sessionId, sessionEpoch: 50 })
  cold.resume()
  await clock.settle()
  const last = receive(client)
  assert.deepEqual([last.lines, last.parts[0]!.lastStableOffset], [['slow-0 [0]'], 3])
})

test('a consumer collects the records of a busy directory for a moment, however long they were queued', async () => {
  const { client, clock, cold, broker } = await restarted({ partitions: 40 })
  cold.stall()
  send(client, allOf(40))
  await clock.advance(500)
  receive(client)
  while (broker.budget.used === 0) {
    cold.step()
    await clock.settle()
  }
  for (let round = 0; round < 3; round++) {
    cold.step()
    await clock.settle()
  }
  send(client, allOf(40))
  cold.resume()
  await clock.settle()
  assert.equal(receive(client).lines.filter(line => line.endsWith('[0,1,2]')).length, 40)
})

test('a follower does not wait for a stalled directory, and counts only where its log was compared', async () => {
  const { client, clock, cold, broker, fetch } = await restarted({ replicas: [1, 2] })
  const endOf = (topic: Topic) => broker.replicas.partitionOf(topic, 0).leader!.follower(2)!.logEndOffset
  const unknown = endOf('slow')
  cold.stall()
  for (let round = 0; round < 2; round++) {
    const wanted = slowAndFast.map(([topic]): Wanted => [topic, 0, 2, 0])
    const { lines, parts } = await fetch(wanted, { replicaId: 2 })
    assert.deepEqual([lines, parts[0]!.highWatermark], [['slow-0 []', 'fast-0 [2]'], -1])
  }
  assert.deepEqual([endOf('slow'), endOf('fast')], [unknown, 2])
  cold.resume()
  await clock.settle()
  send(client, [['slow', 0, 2, 0]], { replicaId: 2 })
  assert.deepEqual([receive(client).lines, endOf('slow')], [['slow-0 [2]'], 2])
})

test('a fetch whose reads hang notices a change of leadership and a closed connection', async () => {
  const { client, dial, clock, cold, broker } = await restarted({ replicas: [1, 2] })
  const leaving = dial()
  cold.stall()
  send(leaving, [['slow', 0, 1]], { replicaId: 2, maxWaitMs: 30_000 })
  send(client, [['slow', 0, 0]], { replicaId: 2, maxWaitMs: 30_000 })
  await clock.advance(1000)
  leaving.transport.close(null)
  assert.equal(broker.replicas.parking.size, 1)
  broker.changePartition('slow', 0, { leader: 2 })
  await clock.settle()
  assert.deepEqual(receive(client).lines, ['slow-0 NOT_LEADER_OR_FOLLOWER'])
  cold.resume()
  await clock.advance(11_000)
  assert.equal(broker.budget.used, 0)
})

test('records that were loaded before a truncation are not sent', async () => {
  const { client, clock, cold, broker, fetch } = await restarted()
  const partition = broker.replicas.partitionOf('slow', 0)
  const { log } = partition
  cold.stall()
  send(client, [['slow', 0, 1]])
  await clock.advance(500)
  assert.deepEqual(receive(client).lines, ['slow-0 []'])
  cold.resume()
  await clock.settle()
  assert.ok(broker.budget.used > 0)
  cold.isGuarded = false
  log.truncateTo(2)
  pretendHighWatermark(partition, 2)
  partition.appender.appendFromCoordinator(batchOf(['new']), 0)
  pretendHighWatermark(partition, 3)
  await clock.settle()
  assert.ok(Buffer.from((await fetch([['slow', 0, 1]])).parts[0]!.records!).includes('new'))
})

test('consumers of one offset share a load, whose buffer stays theirs until each has been sent', async () => {
  const { client, dial, clock, cold, broker } = await restarted({ valueBytes: 30_000 })
  const stuck = dial()
  stuck.transport.isStuck = true
  cold.stall()
  for (const each of [stuck, client]) send(each, [['slow', 0, 0]])
  cold.resume()
  await clock.advance(11_000)
  assert.deepEqual(receive(client).lines, ['slow-0 [0,1,2]'])
  assert.ok(cold.bulkReadBytes < 100_000, `${cold.bulkReadBytes} bytes were read`)
  assert.ok(broker.budget.used > 90_000)
  stuck.transport.close(null)
  assert.equal(broker.budget.used, 0)
})

test('loads that nobody takes stay within their memory, and give way to others', async () => {
  const memoryBytesMax = 4 << 20
  const { client, dial, clock, cold, broker } = await restarted({ partitions: 30, valueBytes: 30_000, memoryBytesMax })
  cold.stall()
  for (let index = 0; index < 29; index++) {
    const leaving = dial()
    send(leaving, [['slow', index, 0]])
    leaving.transport.close(null)
  }
  cold.resume()
  await clock.settle()
  assert.ok(broker.budget.used > 0 && broker.budget.used < memoryBytesMax / 4, `${broker.budget.used} bytes`)
  send(client, [['slow', 29, 0]], { maxWaitMs: 9000 })
  await clock.advance(8999)
  assert.deepEqual(receive(client).lines, ['slow-29 [0,1,2]'])
  await clock.advance(11_000)
  assert.equal(broker.budget.used, 0)
})

test('one turn locates a limited number of partitions, and the others follow', async () => {
  const count = 2250
  const { client, clock, broker } = await replicaSetting()
  broker.createTopic('slow', count, { id: IDS.slow })
  await clock.settle()
  for (let partition = 0; partition < count; partition++) {
    broker.replicas.partitionOf('slow', partition).appender.appendFromCoordinator(batchOf(['x']), 0)
  }
  send(client, allOf(count))
  await new Promise(resolve => setImmediate(resolve))
  assert.equal(client.receiveFrame(), null, 'the loads wait for a turn of the virtual clock')
  await clock.settle()
  assert.equal(receive(client).lines.filter(line => line.endsWith('[0]')).length, count)
})

test("a stalled directory does not prolong a follower's short wait", async () => {
  const { client, clock, cold } = await restarted({ replicas: [1, 2] })
  cold.stall()
  send(client, [['slow', 0, 2, 0]], { replicaId: 2, maxWaitMs: 5 })
  await clock.advance(6)
  assert.deepEqual(receive(client).lines, ['slow-0 []'])
})

for (const prefetching of ['cached', 'evicted'] as const) {
  test(`prefetched records that are then ${prefetching} are served, and copied only if they are evicted`, async () => {
    const { cold, broker, fetch } = await restarted({ partitions: 2, valueBytes: 40_000 })
    cold.prefetching = prefetching
    assert.deepEqual((await fetch(allOf(2, 1), { isolationLevel: 1 })).lines, ['slow-0 [1,2]', 'slow-1 [1,2]'])
    assert.equal(cold.bulkReadBytes > 0, prefetching === 'evicted')
    assert.equal(broker.budget.used, 0)
  })
}

test('a huge batch is loaded when large requests have freed their memory, and holds back no fetch', async () => {
  const { broker, clock, client } = await restarted({ valueBytes: 900_000, memoryBytesMax: 1_000_000 })
  const { buffers } = broker.budget
  const request = buffers.reserve(600_000, () => {})
  send(client, [['slow', 0, 0]], { maxWaitMs: 0 })
  await clock.settle()
  await clock.advance(30_000)
  assert.deepEqual({ used: buffers.used, isShort: buffers.isShort }, { used: 600_000, isShort: true })
  request.release()
  await clock.settle()
  assert.ok(buffers.used > 900_000 && broker.budget.leftForConsumers > 0)
  await clock.advance(20_000)
  assert.equal(buffers.used, 0)
})
