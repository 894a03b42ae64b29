import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorName } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { baseOffset, batchPositions, isControl } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { compactFully, SHAPES, type Shape, write } from '../../../storage/compaction/shapes.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { StallingDisk } from '../../../support/disks/stalling-disk.js'
import {
  batchOf,
  type FetchOptions,
  fetchRequest,
  settingWithTopic,
  type Wanted,
} from '../../handlers/replica-support.js'

/** The latest version that kafkajs knows. */
const KAFKAJS_VERSION = 11
const WAITING = { maxWaitMs: 500 }
const OPEN_TRANSACTION = { producerId: 99, producerEpoch: 0, baseSequence: 0, isTransactional: true }

/** A broker whose partition t-0 has this shape. t-1 is empty. */
async function brokerWith({ fill }: Shape, isCold = false) {
  const disk = new SimDisk()
  const stalling = new StallingDisk(disk)
  const open = disk.open.bind(disk)
  disk.open = (path, options) => Object.assign(open(path, options), { isCached: () => !stalling.isCold })
  const config = { cleanupPolicy: { compact: true, delete: false } }
  const setting = await settingWithTopic(2, { config }, { disk, ioMode: isCold ? 'queued' : 'inline' })
  const { broker, client, clock, partition } = setting
  fill(partition.logWithEpoch)
  await compactFully(partition.log)
  partition.advanceHighWatermark()

  const append = async (value: string, index = 0): Promise<void> => {
    broker.replicas.partitionOf('t', index).appender.appendFromCoordinator(batchOf([value]), clock.wallTime())
    await clock.settle()
  }
  const receive = (version = KAFKAJS_VERSION) =>
    client.receive(Fetch, version).responses.flatMap(({ partitions }) =>
      partitions.map(({ errorCode, records }) => {
        const bytes = Buffer.from(records ?? [])
        const positions = [...batchPositions(bytes)]
        const all = positions.flatMap(at => [...readRecords(bytes, at)].map(record => ({ ...record, at })))
        return {
          error: errorName(errorCode),
          batches: positions.map(at => baseOffset(bytes, at)),
          records: all.map(({ offset, value, at }) => ({ offset, value: isControl(bytes, at) ? null : String(value) })),
        }
      }),
    )
  const send = async (wanted: readonly Wanted[], options: FetchOptions = {}): Promise<void> => {
    client.send(Fetch, options.version ?? KAFKAJS_VERSION, fetchRequest(wanted, options))
    await clock.settle()
  }
  const fetch = async (wanted: readonly Wanted[], options: FetchOptions = {}) => {
    await send(wanted, options)
    return receive(options.version)
  }
  return { ...setting, stalling, append, send, receive, fetch }
}

const READERS = {
  'with defaults': { maxBytes: 100_000, isolationLevel: 0, isCold: false },
  'one committed batch at a time': { maxBytes: 1, isolationLevel: 1, isCold: false },
  'from a cold disk': { maxBytes: 100, isolationLevel: 1, isCold: true },
}

for (const [name, shape] of Object.entries(SHAPES)) {
  for (const [how, { maxBytes, isolationLevel, isCold }] of Object.entries(READERS)) {
    test(`a consumer that advances only by records reads past ${name}, ${how}`, async () => {
      const { append, fetch, stalling, partition } = await brokerWith(shape, isCold)
      await append('next')
      stalling.isCold = isCold
      const values: string[] = []
      for (let offset = 0; offset < partition.highWatermark;) {
        const { records } = (await fetch([{ offset, maxBytes }], { isolationLevel }))[0]!
        assert(records.length > 0, `the fetch at offset ${offset} has no records`)
        values.push(...records.flatMap(record => (record.offset >= offset ? (record.value ?? []) : [])))
        offset = Math.max(offset, records.at(-1)!.offset) + 1
      }
      assert.deepEqual(values, [...shape.values, 'next'])
      assert.deepEqual(stalling.blockingReads, [])
    })
  }
}

for (const [how, isCold] of Object.entries({ cached: false, cold: true }))
  for (const [version, batches] of [[KAFKAJS_VERSION, [0, 3, 6]] as const, [12, [0, 1, 2, 3, 4, 5, 6]] as const])
    test(`Fetch ${version} of a ${how} log gets the batches ${batches} if 1, 2, 4 and 5 are empty`, async () => {
      const { fetch, stalling } = await brokerWith(SHAPES['empty batches between records'], isCold)
      stalling.isCold = isCold
      const [found] = await fetch([{ offset: 0, maxBytes: 100_000 }], { version })
      assert.deepEqual(found!.batches, batches)
      assert.deepEqual(
        found!.records.map(({ value }) => value),
        ['first', 'second', 'third'],
      )
    })

/** Offsets 0 to 6 are empty batches, in four segments. */
const ONLY_EMPTY = SHAPES['several segments of empty batches']

for (const isCold of [false, true]) {
  const where = `at the end of a ${isCold ? 'cold' : 'cached'} log`

  test(`a fetch of the empty batches ${where} waits, and then gets the last one`, async () => {
    const { client, clock, send, receive, stalling } = await brokerWith(ONLY_EMPTY, isCold)
    stalling.isCold = isCold
    await send([{ offset: 0 }], WAITING)
    await clock.advance(499)
    assert.equal(client.hasFrame, false)
    await clock.advance(1)
    assert.deepEqual(receive()[0]!.batches, [6])
  })

  test(`Fetch 10 gets nothing of the empty batches ${where}, because kafka-go would read the log again`, async () => {
    const { clock, send, receive, stalling } = await brokerWith(ONLY_EMPTY, isCold)
    stalling.isCold = isCold
    await send([{ offset: 0 }], { ...WAITING, version: 10 })
    await clock.advance(500)
    assert.deepEqual(receive(10), [{ error: 'NONE', batches: [], records: [] }])
  })

  test(`a new record ends the wait behind the empty batches ${where}`, async () => {
    const { append, send, receive, stalling } = await brokerWith(ONLY_EMPTY, isCold)
    stalling.isCold = isCold
    await send([{ offset: 0 }], WAITING)
    await append('next')
    assert.deepEqual(receive()[0]!.records, [{ offset: 7, value: 'next' }])
  })
}

test('the records of an open transaction do not end the wait of a read_committed fetch at empty batches', async () => {
  const { client, clock, send, partition } = await brokerWith(ONLY_EMPTY)
  await send([{ offset: 0 }], { ...WAITING, isolationLevel: 1 })
  write(partition.log, ['a=open'], OPEN_TRANSACTION)
  partition.advanceHighWatermark()
  await clock.settle()
  assert.equal(client.hasFrame, false)
})

test('an empty batch does not keep the oversized batch of a later partition out of the response', async () => {
  const { append, fetch } = await brokerWith(ONLY_EMPTY)
  await append('x'.repeat(1000), 1)
  const [, other] = await fetch([{ partition: 0 }, { partition: 1, maxBytes: 100 }], WAITING)
  assert.deepEqual(other!.batches, [0])
})

test('a read_committed consumer is not taken past an open transaction, although another consumer was', async () => {
  const { fetch, partition } = await brokerWith(ONLY_EMPTY)
  write(partition.log, ['a=open'], OPEN_TRANSACTION)
  partition.advanceHighWatermark()
  assert.deepEqual((await fetch([{ offset: 0 }]))[0]!.batches, [7])
  assert.deepEqual((await fetch([{ offset: 0 }], { isolationLevel: 1 }))[0]!.batches, [6])
})

for (const [who, options] of Object.entries({
  'a consumer with version 12': { version: 12 },
  'a tool that reads a particular replica': { replicaId: -2 },
})) {
  test(`${who} gets every empty batch at once`, async () => {
    const { append, fetch } = await brokerWith(ONLY_EMPTY)
    await append('next')
    assert.deepEqual((await fetch([{ offset: 0 }], { ...WAITING, ...options }))[0]!.batches, [0, 1])
  })
}

test('an empty batch whose last offset is damaged does not hide the next record', async () => {
  const { append, fetch, disk, partition } = await brokerWith(ONLY_EMPTY)
  for (const value of ['hidden', 'next']) await append(value)
  const file = disk.open(`${partition.log.directoryPath}/${'6'.padStart(20, '0')}.log`)
  const lastOffsetDeltaAt = 23
  file.writeAt(lastOffsetDeltaAt, Uint8Array.of(0, 0, 0, 1))
  assert.equal((await fetch([{ offset: 0 }]))[0]!.error, 'CORRUPT_MESSAGE')
})

test('records that take the offsets of empty batches after a truncation are not skipped', async () => {
  const { append, fetch, partition } = await brokerWith(ONLY_EMPTY)
  await append('next')
  await fetch([{ offset: 0 }])
  partition.log.truncateTo(2)
  for (let offset = 2; offset < 8; offset++) write(partition.log, ['a=new'])
  assert.equal((await fetch([{ offset: 0 }]))[0]!.batches[0], 2)
})
