/** Backups of a source that changes. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { crc32 } from '#protocol/records/checksum/crc32.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { readRecords } from '#protocol/records/reader.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { textsOf } from '../problems.js'
import { HOUR_MS, ModelCluster, ModelLog } from './model-cluster.js'
import { newestManifest, savedBytes, savedRecords } from './saved-records.js'

const COMPACTED = { 'cleanup.policy': 'compact' }

function setUp(partitions = 1, options: Record<string, string> = {}) {
  const cluster = new ModelCluster()
  const logs = cluster.create('t', partitions, options)
  return { cluster, logs, log: logs[0]!, store: new MemoryStore() }
}

const offsetOf = (topic: string, offset: number) => ({ topic, partition: 0, offset, leaderEpoch: -1, metadata: 'm' })

test('batches are saved unchanged, many partitions share an object, and the next backup adds only what is new', async () => {
  const { cluster, logs, log, store } = setUp(40)
  for (const one of logs)
    one.write(['a', 'b'], { compression: 'gzip', producerId: 41, producerEpoch: 0, baseSequence: 0 })
  const first = await cluster.backUp(store, { objectBytes: 100_000 })
  assert.equal(store.bucket.keys().filter(key => key.startsWith('data/')).length, 1)
  log.write(['c'])
  cluster.fetchedBytes = 0
  const second = await cluster.backUp(store)
  const bytes = Buffer.concat(log.batches.map(one => one.bytes))
  assert.deepEqual([second.addedBytes, cluster.fetchedBytes], [log.batches[1]!.bytes.length, bytes.length])
  assert.deepEqual((await savedBytes(store, second))['t-0'], bytes)
  assert.deepEqual((await savedRecords(store, first))['t-0'], ['0:a', '1:b'])
  assert.equal(second.producerIdMax, 41)
})

test('batches may be larger than a response and than an object', async () => {
  const { cluster, logs, store } = setUp(3)
  cluster.responseBytes = 100
  for (const log of logs) for (const size of [10, 9000, 10]) log.write(['x'.repeat(size)])
  const saved = await savedBytes(store, await cluster.backUp(store))
  for (const [at, log] of logs.entries())
    assert.deepEqual(saved[`t-${at}`], Buffer.concat(log.batches.map(one => one.bytes)))
})

test('messages of the old formats are saved as they are', async () => {
  const { cluster, log, store } = setUp()
  for (const magic of [0, 1]) {
    const body = Buffer.from([magic, 0, ...Buffer.alloc(8 * magic), 255, 255, 255, 255, 0, 0, 0, 1, 97])
    const bytes = Buffer.concat([Buffer.alloc(16), body])
    bytes.writeInt32BE(log.end, 4)
    bytes.writeInt32BE(body.length + 4, 8)
    bytes.writeUInt32BE(crc32(body, 0, body.length) >>> 0, 12)
    log.batches.push({ bytes, end: ++log.end })
    assert.equal((await cluster.backUp(store)).addedBytes, bytes.length)
  }
  log.write(['b'])
  await cluster.backUp(store)
  assert.deepEqual(await savedRecords(store), { 't-0': ['0:a', '1:a', '2:b'] })
})

test('a selection always has the schemas, and never the state of the cluster', async () => {
  const { cluster, store } = setUp()
  for (const name of ['shop-a', 'shop-logs', 'workshop-a', '_schemas', '__remote_log_metadata']) cluster.create(name)
  cluster.groups.set('g', [offsetOf('t', 0), offsetOf('shop-a', 5)]).set('other', [offsetOf('t', 0)])
  cluster.groups.set('ottla-backup.x', [offsetOf('shop-a', 0)])
  const some = await cluster.backUp(store, { topics: ['shop-*', 'typo'], exclude: ['*logs', '_*'] })
  assert.deepEqual(some.topics.map(({ name }) => name).join(), '_schemas,shop-a')
  assert.deepEqual(textsOf(some.problems), ["No topic that can be saved matches 'typo'."])
  // The offset was after the end.
  assert.deepEqual(some.groups, [{ id: 'g', type: 'classic', options: {}, offsets: [offsetOf('shop-a', 0)] }])
  const all = await cluster.backUp(store, { exclude: ['_schemas'], without: ['groups'] })
  assert.deepEqual([all.topics.map(({ name }) => name).join(), all.groups], ['shop-a,shop-logs,t,workshop-a', []])
})

for (const isModern of [true, false]) {
  const kind = isModern ? 'with' : 'without'

  test(`a topic that was created again is copied anew, ${kind} topic ids`, async () => {
    for (const count of [1, 2, 3]) {
      const { cluster, log, store } = setUp()
      cluster.isModern = isModern
      for (const value of 'ab') log.write([value])
      await cluster.backUp(store)
      const next = cluster.create('t', 2)[0]!
      for (const value of 'xyz'.slice(0, count)) next.write([value])
      assert.equal((await cluster.backUp(store)).notes.length, 1)
      assert.deepEqual(await savedRecords(store), { 't-0': ['0:x', '1:y', '2:z'].slice(0, count), 't-1': [] })
    }
  })

  test(`records that an unclean election has removed stay only in older backups, ${kind} leader epochs`, async () => {
    for (const options of [{}, COMPACTED]) {
      for (const count of [0, 1, 2]) {
        const { cluster, log, store } = setUp(1, options)
        cluster.isModern = isModern
        for (const value of 'ab') log.write([value])
        const first = await cluster.backUp(store)
        log.truncate(1)
        for (const value of 'xy'.slice(0, count)) log.write([value])
        assert.match((await cluster.backUp(store)).notes.join(), /t-0 no longer has the records before offset 2/)
        assert.deepEqual(await savedRecords(store), { 't-0': ['0:a', '1:x', '2:y'].slice(0, 1 + count) })
        assert.deepEqual(await savedRecords(store, first), { 't-0': ['0:a', '1:b'] })
      }
    }
  })
}

test('records that were deleted before they were saved are reported, also during a backup', async () => {
  const { cluster, log, store } = setUp()
  log.write(['a', 'b'])
  await cluster.backUp(store)
  log.start = 1
  assert.deepEqual((await cluster.backUp(store)).problems, [])
  assert.deepEqual(await savedRecords(store), { 't-0': ['1:b'] })
  for (const value of 'cde') log.write([value])
  log.start = 3
  assert.deepEqual(textsOf((await cluster.backUp(store)).problems), [
    't-0: offsets 2 to 2 were deleted before they were saved.',
  ])
  for (const value of 'fg') log.write([value])
  cluster.before = api => api === 'Fetch' && (log.start = 6)
  assert.deepEqual(textsOf((await cluster.backUp(store)).problems), [
    't-0: offsets 5 to 5 were deleted before they were saved.',
  ])
  assert.deepEqual(await savedRecords(store), { 't-0': ['6:g'] })
})

test('a key does not come back if its tombstone was cleaned between two backups', async () => {
  const { cluster, log, store } = setUp(1, COMPACTED)
  for (const text of ['a=1', 'b=1']) log.write([text])
  await cluster.backUp(store)
  for (const text of ['c=1', 'c=2']) log.write([text])
  log.compact()
  cluster.nowMs += HOUR_MS
  await cluster.backUp(store)
  assert.deepEqual(await savedRecords(store), { 't-0': ['0:a=1', '1:b=1', '3:c=2'] })
  for (const text of ['a=', 'd=1']) log.write([text])
  log.compact()
  cluster.nowMs += 25 * HOUR_MS
  await cluster.backUp(store)
  assert.deepEqual(await savedRecords(store), { 't-0': ['1:b=1', '3:c=2', '5:d=1'] })
})

test('a key is not lost if compaction replaces its value during the backup', async () => {
  const { cluster, log, store } = setUp(1, COMPACTED)
  for (const text of ['a=1', 'b=1']) log.write([text])
  cluster.before = api => {
    if (api !== 'Fetch' || log.end > 2) return
    log.write(['a=2'])
    log.compact()
  }
  await cluster.backUp(store)
  assert.deepEqual(await savedRecords(store), { 't-0': ['1:b=1', '2:a=2'] })
})

test('the backup of a compacted topic stays small, also if the topic ends without a batch', async () => {
  const { cluster, log, store } = setUp(1, COMPACTED)
  for (let round = 0; round < 30; round++) {
    log.write([`a=${'x'.repeat(50_000)}`])
    log.compact()
    assert.ok((await savedBytes(store, await cluster.backUp(store)))['t-0']!.length < 420_000)
  }
  log.write(['a='])
  log.compact()
  cluster.nowMs += 25 * HOUR_MS
  const { topics, problems } = await cluster.backUp(store)
  assert.deepEqual([await savedRecords(store), topics[0]!.partitions[0]!.endOffset, problems], [{ 't-0': [] }, 31, []])
})

test('a partition that fails stays as it was, unless that could split a transaction', async () => {
  const { cluster, logs, log, store } = setUp(2)
  const writeAll = (value: string) => logs.map(one => one.write([value]))
  writeAll('a')
  await cluster.backUp(store)
  for (const value of 'bc') writeAll(value)
  cluster.responseBytes = 1
  let fetches = 0
  cluster.errorOf = (api, _, at) => (api === 'Fetch' && at === 0 && ++fetches > 2 ? ErrorCode.KAFKA_STORAGE_ERROR : 0)
  assert.match(
    textsOf((await cluster.backUp(store)).problems).join(),
    /^t-0 cannot be read, and is as in the previous backup/,
  )
  assert.deepEqual(await savedRecords(store), { 't-0': ['0:a'], 't-1': ['0:a', '1:b', '2:c'] })
  assert.equal((await newestManifest(store)).hasExactOffsets, false)

  cluster.errorOf = () => 0
  log.leader = -1
  logs[1]!.write(['d'], { producerId: 1, producerEpoch: 0, isTransactional: true })
  const marker = { type: 'COMMIT', coordinatorEpoch: 0, producerId: 1, producerEpoch: 0, timestamp: 1 } as const
  logs[1]!.append(buildEndTransactionMarker(marker))
  await assert.rejects(cluster.backUp(store), /t-0 cannot be read, and may have parts of transactions.*--exclude t/)
  log.leader = 2
  assert.deepEqual((await cluster.backUp(store)).problems, [])
  assert.deepEqual((await savedRecords(store))['t-0'], ['0:a', '1:b', '2:c'])
})

test('a batch with a wrong checksum is not saved', async () => {
  const { cluster, log, store } = setUp()
  log.write(['abc'])
  log.batches[0]!.bytes[66]! ^= 1
  assert.match(
    textsOf((await cluster.backUp(store)).problems).join(),
    /t-0: the batch at offset 0 has a wrong checksum/,
  )
})

test('empty responses for a tiered topic are never taken for its end', async () => {
  const { cluster, log, store } = setUp()
  log.write(['a'])
  log.isSilent = () => true
  assert.match(textsOf((await cluster.backUp(store)).problems).join(), /t-0 cannot be read, and is empty/)
  let fetches = 0
  log.isSilent = () => ++fetches < 8
  await cluster.backUp(store)
  assert.deepEqual(await savedRecords(store), { 't-0': ['0:a'] })
})

test('groups keep their previous offsets while their coordinator does not respond', async () => {
  const { cluster, log, store } = setUp()
  log.write(['a', 'b'])
  cluster.groups.set('g', [offsetOf('t', 1)])
  await cluster.backUp(store)
  cluster.errorOf = api => (api === 'ListGroups' ? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS : 0)
  const { groups, problems } = await cluster.backUp(store)
  assert.deepEqual(groups[0]!.offsets, [offsetOf('t', 1)])
  assert.match(textsOf(problems).join(), /Some groups cannot be read/)
})

test('whatever happens during backups, the next calm one equals the source', async () => {
  const seed = testSeed()
  for (let run = 0; run < 25; run++) {
    const random = new SeededRandom(seed + run)
    const { cluster, store } = setUp(2)
    cluster.responseBytes = 200
    let count = 0
    const change = () => {
      const { logs } = cluster.topics.get('t')!
      const log = random.pick(logs)
      const event = random.below(100)
      if (event < 60) log.write([String(count++)])
      else if (event < 64) log.epoch++
      else if (event < 66) log.start += random.below(log.end - log.start + 1)
      else if (event < 68) log.truncate(log.start + random.below(log.end - log.start + 1))
      else if (event < 69) cluster.create('t', 1 + random.below(3))
      else if (event < 70) logs.push(new ModelLog())
    }
    for (let round = 0; round < 6; round++) {
      cluster.before = change
      await cluster.backUp(store).catch(error => assert.match(error.message, /during each of 12 attempts/))
      cluster.before = () => {}
      if (round % 2 === 0) continue
      await cluster.backUp(store)
      const expected = cluster.topics.get('t')!.logs.map(({ batches, start }, at) => {
        const kept = batches.filter(({ end }) => end > start)
        return [
          `t-${at}`,
          kept.map(({ bytes, end }) => `${end - 1}:${Buffer.from([...readRecords(bytes, 0)][0]!.value!)}`),
        ]
      })
      assert.deepEqual(await savedRecords(store), Object.fromEntries(expected), `SEED=${seed + run}`)
      assert.deepEqual(
        (await newestManifest(store)).problems.filter(one => !one.text.includes('deleted before')),
        [],
      )
    }
  }
})
