import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { Produce } from '#protocol/messages/produce.js'
import type { Partition } from '#src/replication/partition/partition.js'
import { LogError } from '#storage/log-error.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { StallingDisk } from '../../../support/disks/stalling-disk.js'
import type { WireClient } from '../../../support/wire-client.js'
import {
  type BrokerSettingOptions,
  batchOf,
  produceRequest,
  produceTo,
  replicaSetting,
} from '../../handlers/replica-support.js'

/** Topic `t` has partition 0 in one directory and partition 1 in another. Broker 2 has replicas, too. */
async function setting(options: BrokerSettingOptions = {}) {
  const found = await replicaSetting({ logDirs: ['/a', '/b'], ...options })
  found.broker.registerPeer(2)
  found.broker.createTopic('t', 2, { replicas: [1, 2], isr: [1] })
  const [slow, healthy] = [0, 1].map(index => found.broker.replicas.partitionOf('t', index)) as [Partition, Partition]
  assert.notEqual(slow.directory, healthy.directory)
  return { ...found, slow, healthy }
}

/** Makes the queue of a directory full. The returned function makes room. */
function fill({ log: { io } }: Partition): () => void {
  const room = Promise.withResolvers<void>()
  Object.assign(io, { isFull: true, whenRoom: () => room.promise, load: { ...io.load, writingSince: 0 } })
  return () => {
    Object.assign(io, { isFull: false })
    room.resolve()
  }
}

/** Makes the state of a log cold. The returned function ends its loading. */
function chill({ log }: Partition): (error?: Error) => void {
  const loading = Promise.withResolvers<void>()
  log.prepare = () => loading.promise
  return error => {
    if (error !== undefined) return loading.reject(error)
    log.prepare = () => null
    loading.resolve()
  }
}

function send(client: WireClient, partitions: readonly number[], acks = -1): void {
  const partitionData = partitions.map(index => ({ index, records: batchOf(['a']) }))
  client.send(Produce, 9, { transactionalId: null, acks, timeoutMs: 5000, topicData: [{ name: 't', partitionData }] })
}

function resultsOf(client: WireClient): (number | string)[] {
  const { partitionResponses } = client.receive(Produce, 9).responses[0]!
  return partitionResponses.map(({ errorCode, baseOffset }) => (errorCode === 0 ? baseOffset : errorName(errorCode)))
}

for (const [name, block] of [
  ['a full queue', fill],
  ['cold state', chill],
] as const) {
  test(`${name} pauses only its batches and later requests of their connection`, async () => {
    const { client, dial, clock, slow, healthy } = await setting()
    const unblock = block(slow)
    send(client, [0, 1, 0])
    send(client, [1, 0])
    await clock.advance(2500)
    assert.deepEqual([slow.log.logEndOffset, healthy.log.logEndOffset], [0, 1])
    assert.equal(client.receiveFrame(), null)
    assert.equal(produceTo(dial(), batchOf(['b']), { partition: 1 }).baseOffset, 1)
    unblock()
    await clock.settle()
    assert.deepEqual(resultsOf(client), [0, 0, 1])
    assert.deepEqual(resultsOf(client), [2, 2])
    assert.equal(slow.waiting.lossListeners.size, 0)
  })

  test(`the wait for ${name} ends at once when the leadership moves or the directory fails`, async () => {
    for (const expected of ['NOT_LEADER_OR_FOLLOWER', 'KAFKA_STORAGE_ERROR']) {
      const { broker, client, clock, slow } = await setting()
      block(slow)
      send(client, [0, 1])
      await clock.settle()
      if (expected === 'KAFKA_STORAGE_ERROR') broker.replicas.onDirectoryFailure(slow.directory, new Error('EIO'))
      else broker.changePartition('t', 0, { leader: 2, isr: [2] })
      await clock.settle()
      assert.deepEqual(resultsOf(client), [expected, 0])
    }
  })

  test(`the wait for ${name} ends at the timeout of the request, and nothing is appended afterwards`, async () => {
    const { broker, client, clock, slow } = await setting()
    const unblock = block(slow)
    send(client, [0, 1])
    await clock.advance(4999)
    assert.equal(client.receiveFrame(), null)
    await clock.advance(1)
    assert.deepEqual(resultsOf(client), ['REQUEST_TIMED_OUT', 0])
    unblock()
    await clock.settle()
    assert.equal(slow.log.logEndOffset, 0)
    assert.equal(broker.budget.used, 0)
  })
}

test('a directory that is ready does not wait for another one', async () => {
  const { client, clock, slow, healthy } = await setting()
  fill(slow)
  const load = chill(healthy)
  send(client, [0, 1])
  load()
  await clock.settle()
  assert.equal(healthy.log.logEndOffset, 1)
})

test('state that cannot be loaded fails its partition', async () => {
  const { client, clock, slow } = await setting()
  const end = chill(slow)
  send(client, [0, 1])
  end(new LogError('KAFKA_STORAGE_ERROR', 'cannot be read'))
  await clock.settle()
  assert.deepEqual(resultsOf(client), ['KAFKA_STORAGE_ERROR', 0])
})

test('a batch is not acknowledged if its broker was a follower while the rest of the request waited', async () => {
  const { broker, client, clock, slow, healthy } = await setting()
  broker.changePartition('t', 1, { isr: [1, 2] })
  const makeRoom = fill(slow)
  send(client, [0, 1])
  await clock.settle()
  broker.changePartition('t', 1, { leader: 2 })
  healthy.truncateTo(0)
  broker.changePartition('t', 1, { leader: 1, isr: [1] })
  healthy.appender.appendFromCoordinator(batchOf(['another record']), clock.wallTime())
  assert.equal(healthy.highWatermark, 1)
  makeRoom()
  await clock.settle()
  assert.deepEqual(resultsOf(client), [0, 'NOT_LEADER_OR_FOLLOWER'])
})

for (const [acks, expected] of [
  [1, 'REQUEST_TIMED_OUT'],
  [-1, 'NOT_LEADER_OR_FOLLOWER'],
] as const) {
  test(`acks=${acks}: a batch that is in the queue when the leadership moves gets ${expected}`, async () => {
    const disk = new SimDisk('posix')
    const stalling = new StallingDisk(disk)
    const { broker, client, clock, slow } = await setting({ disk, ioMode: 'queued' })
    await clock.settle()
    stalling.stall()
    send(client, [0], acks)
    await clock.settle()
    assert.deepEqual([slow.log.logEndOffset, client.receiveFrame()], [1, null])
    broker.changePartition('t', 0, { leader: 2, isr: [2] })
    send(client, [0], acks)
    await clock.settle()
    assert.deepEqual([resultsOf(client), resultsOf(client)], [[expected], ['NOT_LEADER_OR_FOLLOWER']])
    stalling.release()
  })

  test(`acks=${acks}: of a request that waits while leaderships move, the appended batch gets ${expected}`, async () => {
    const { broker, client, clock, slow, healthy } = await setting()
    fill(slow)
    send(client, [0, 1], acks)
    await clock.settle()
    assert.deepEqual([slow.log.logEndOffset, healthy.log.logEndOffset], [0, 1])
    for (const index of [1, 0]) broker.changePartition('t', index, { leader: 2, isr: [2] })
    await clock.settle()
    assert.deepEqual(resultsOf(client), ['NOT_LEADER_OR_FOLLOWER', expected])
  })
}

test('after its wait, a request does not hold up the next one while its records are replicated', async () => {
  const { broker, client, clock, slow } = await setting()
  broker.changePartition('t', 0, { isr: [1, 2] })
  const makeRoom = fill(slow)
  send(client, [0])
  send(client, [0])
  makeRoom()
  await clock.settle()
  assert.deepEqual([slow.log.logEndOffset, slow.highWatermark], [2, 0])
})

test('a transaction is verified only when its producer state is loaded', async () => {
  let asked = 0
  const verify = async () => {
    asked++
    return [ErrorCode.NONE]
  }
  const { client, clock, slow } = await setting({ verifier: { verify } })
  const load = chill(slow)
  const records = batchOf(['a'], { producerId: 5, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  for (const [waitMs, result] of [
    [3000, 'REQUEST_TIMED_OUT'],
    [100, 0],
  ] as const) {
    client.send(Produce, 9, produceRequest(records, { transactionalId: 'id' }))
    await clock.advance(waitMs)
    assert.equal(asked, 0)
    if (result === 0) load()
    await clock.settle()
    assert.deepEqual(resultsOf(client), [result])
  }
  assert.equal(asked, 1)
})

test('requests for a stalled directory use limited memory, and give it up for other requests', async () => {
  const { broker, dial, clock, slow } = await setting({ memoryBytesMax: 4_000_000 })
  fill(slow)
  const records = batchOf(['x'.repeat(400_000)])
  const clients = [0, 0, 0, 0, 0, 0, 1].map(partition => {
    const client = dial()
    const frame = client.frame(Produce, 9, produceRequest(records, { partition, timeoutMs: 30_000 }))
    return Object.assign(client, { unread: client.transport.feed(frame) })
  })
  await clock.settle()
  assert.equal(Math.round(broker.server.buffers.used / records.length), 4)
  assert.equal(clients[6]!.receiveFrame(), null)
  await clock.advance(1000)
  assert.deepEqual(resultsOf(clients[0]!), ['REQUEST_TIMED_OUT'])
  for (const client of clients) client.transport.feed(client.unread)
  assert.deepEqual(resultsOf(clients[6]!), [0])
  await clock.advance(31_000)
  assert.deepEqual([broker.server.buffers.used, broker.budget.used], [0, 0])
})

test('producers fill the queue of a stalled directory only to its limit, and continue in order afterwards', async () => {
  const disk = new SimDisk('posix')
  const stalling = new StallingDisk(disk)
  const { client, clock, slow } = await setting({ disk, ioMode: 'queued' })
  await clock.settle()
  stalling.stall(slow.directory.path)
  const records = batchOf(['x'.repeat(1_000_000)])
  const frames = Array.from({ length: 40 }, () => client.frame(Produce, 9, produceRequest(records)))
  let unread = client.transport.feed(Buffer.concat(frames))
  await clock.settle()
  assert.ok(slow.log.io.isFull && slow.log.logEndOffset < 36, `${slow.log.logEndOffset} batches`)
  assert.equal(client.receiveFrame(), null)
  stalling.release()
  for (let round = 0; round < frames.length && slow.highWatermark < frames.length; round++) {
    unread = client.transport.feed(unread)
    await clock.settle()
  }
  for (const offset of frames.keys()) assert.deepEqual(resultsOf(client), [offset])
})

test('a timeout of 0 does not fail a request that waits only for its queued write', async () => {
  const disk = new SimDisk('posix')
  const stalling = new StallingDisk(disk)
  const { client, clock } = await setting({ disk, ioMode: 'queued' })
  await clock.settle()
  for (const [offset, acks] of [1, -1].entries()) {
    stalling.stall()
    client.send(Produce, 9, produceRequest(batchOf(['a']), { acks, timeoutMs: 0 }))
    await clock.advance(100)
    stalling.release()
    await clock.settle()
    assert.deepEqual(resultsOf(client), [offset])
  }
})
