import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import * as batch from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { StoreFailure } from '#src/object-store/object-store.js'
import { keysOf } from '#src/tiered/segment-objects.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { randomFor, SeededRandom } from '../../../support/random.js'
import {
  changeManifest,
  changeObject,
  compressSegment,
  markerOf,
  receiveFetch,
  TIME,
  type TieredSetting,
  tieredSetting,
  timedBatch,
  transactionalBatch,
} from './support.js'

const COMMITTED = { isolationLevel: 1 }

/** Offsets 0 to 11 of partition 0 are remote, in three segments, and 12 is local. */
async function offloaded(...parameters: Parameters<typeof tieredSetting>): Promise<TieredSetting> {
  const setting = await tieredSetting(...parameters)
  setting.fill(13)
  await setting.offload()
  return setting
}

test('a consumer reads remote segments one by one and then the local log, with every version', async t => {
  const { fetch, counted } = await offloaded(t)
  for (let version = 4; version <= 18; version++) {
    const texts: string[] = []
    for (const offset of [1, 4, 11, 12]) texts.push((await fetch([[0, offset]], { version })).text)
    assert.deepEqual(texts, ['[1,2,3]', '[4,5,6,7]', '[11]', '[12]'], `version ${version}`)
  }
  const [{ highWatermark, lastStableOffset, logStartOffset, abortedTransactions }] = (await fetch([[0, 0]])).parts as [
    ReturnType<typeof receiveFetch>['parts'][0],
  ]
  assert.deepEqual([highWatermark, lastStableOffset, logStartOffset, abortedTransactions], [13, 13, 0, null])
  assert.deepEqual(counted, { fetchRequests: 46, fetchBytes: (15 * 8 + 4) * 970, fetchErrors: 0 })
})

test('only the first batch of a response exceeds a limit, and minBytes does not delay remote records', async t => {
  const { fetch, fill, offload } = await offloaded(t)
  fill(5, 900, 1)
  await offload(1)
  const both = (bytes: number) => [[0, 0, bytes] as const, [1, 0, bytes] as const]
  assert.equal((await fetch(both(1))).text, '[0] []')
  assert.equal((await fetch(both(2000))).text, '[0,1] [0,1]')
  assert.equal((await fetch(both(9000), { maxBytes: 5000 })).text, '[0,1,2,3] [0]')
  assert.equal((await fetch([[0, 8]], { minBytes: 1 << 20 })).text, '[8,9,10,11]')
})

test('a session goes on with remote records, and leaves out a partition that is still loading', async t => {
  const { fetch, fill, delay, clock } = await offloaded(t)
  fill(2, 900, 1)
  const { sessionId } = await fetch([[1, 0]], { sessionEpoch: 0 })
  delay(100)
  const wanted = [[0, 0] as const, [1, 1] as const]
  assert.equal((await fetch(wanted, { sessionId, sessionEpoch: 1 })).text, '[1] []')
  assert.equal((await fetch([], { sessionId, sessionEpoch: 2 })).text, '[1]')
  await clock.advance(200)
  assert.equal((await fetch([[1, 2]], { sessionId, sessionEpoch: 3 })).text, '[0,1,2,3]')
})

test('a follower is told that the records have moved, and a consumer may read them from a follower', async t => {
  const { fetch, broker, bucket } = await offloaded(t)
  const { text, parts } = await fetch([[0, 11]], { replicaId: 2 })
  assert.deepEqual([text, parts[0]!.highWatermark, parts[0]!.logStartOffset], ['OFFSET_MOVED_TO_TIERED_STORAGE', 13, 0])
  assert.deepEqual(bucket.calls, [])
  broker.changePartition('t', 0, { leader: 2, isr: [1, 2] })
  assert.equal((await fetch([[0, 9]])).text, '[9,10,11]')
})

test('a waiting fetch is woken by its records, and a read that outlasts the fetch serves the next one', async t => {
  const { send, client, clock, delay, bucket } = await offloaded(t, { options: { 'remote.fetch.max.wait.ms': '300' } })
  delay(200)
  send([[0, 0]], { maxWaitMs: 10 })
  await clock.advance(299)
  assert.equal(client.receiveFrame(), null)
  await clock.advance(1)
  assert.equal(receiveFetch(client).text, '[]')
  // The option holds the connection up only once for each read.
  send([[0, 0]], { maxWaitMs: 10 })
  await clock.advance(10)
  assert.equal(receiveFetch(client).text, '[]')
  // A client that does not wait at all is not answered at once again and again.
  send([[0, 0]], { maxWaitMs: 0 })
  await clock.advance(90)
  assert.equal(receiveFetch(client).text, '[0,1,2,3]')
  const first = bucket.calls.filter(({ key }) => key.includes('/00000000000000000000-'))
  assert.deepEqual(
    first.map(({ name }) => name),
    ['get', 'read'],
  )
})

test('a store that hangs delays no local records, neither present ones nor later ones', async t => {
  const { fetch, send, fill, bucket, client, clock } = await offloaded(t)
  bucket.before = () => new Promise(() => {})
  fill(1, 900, 1)
  const wanted = (offset: number) => [[0, 0] as const, [1, offset] as const]
  assert.equal((await fetch(wanted(0))).text, '[] [0]')
  send(wanted(1))
  fill(1, 900, 0)
  await clock.settle()
  assert.equal(client.receiveFrame(), null)
  fill(1, 900, 1)
  await clock.settle()
  send([[1, 0]])
  await clock.settle()
  assert.equal(receiveFetch(client).text, '[] [1]')
  assert.equal(receiveFetch(client).text, '[0,1]')
})

test('a failing store gives an error that clients retry, only for its partition, and is not asked in a loop', async t => {
  const { fetch, send, fill, bucket, client, clock, counted, warnings } = await offloaded(t)
  bucket.before = () => Promise.reject(new StoreFailure('unavailable', 'the store is down'))
  const wanted = [[0, 0] as const, [1, 0] as const]
  assert.equal((await fetch(wanted, { version: 11 })).text, 'KAFKA_STORAGE_ERROR []')
  send(wanted, { version: 5 })
  await clock.advance(249)
  assert.equal(bucket.calls.length, 1)
  await clock.advance(1)
  assert.equal(receiveFetch(client, 5).text, 'NOT_LEADER_OR_FOLLOWER []')
  assert.deepEqual([counted.fetchErrors, warnings()], [2, ['cannot read remote records: the store is down']])
  bucket.before = () => {}
  fill(1, 900, 1)
  assert.equal((await fetch(wanted, { version: 11 })).text, '[] [0]')
  await clock.advance(250)
  assert.equal((await fetch(wanted, { version: 11 })).text, '[0,1,2,3] [0]')
})

test('only an offset before the log start is out of range, whatever the catalog knows', async t => {
  const { fetch, catalog, partition, warnings } = await offloaded(t)
  catalog.isLoaded = false
  assert.equal((await fetch([[0, 0]])).text, 'REPLICA_NOT_AVAILABLE')
  catalog.isLoaded = true
  catalog.late = catalog.segments.splice(2)
  assert.equal((await fetch([[0, 8]])).text, '[8,9,10,11]')
  catalog.segments.splice(1, 1)
  assert.equal((await fetch([[0, 5]])).text, 'KAFKA_STORAGE_ERROR')
  assert.deepEqual(warnings(), ['cannot read remote records: No remote segment of t-0 has offset 5'])
  partition().deleteRecords(9)
  assert.equal((await fetch([[0, 5]])).text, 'OFFSET_OUT_OF_RANGE')
  assert.equal((await fetch([[0, 9]])).text, '[9,10,11]')
})

test('a segment is read only as far as it has the epochs of the replica', async t => {
  const { fetch, fill, broker, offload, catalog } = await tieredSetting(t)
  fill(2)
  broker.changePartition('t', 0, { leader: 1 })
  fill(3)
  await offload()
  const [own] = catalog.segments
  catalog.segments = [{ ...own!, epochs: [[0, 0]] }]
  assert.equal((await fetch([[0, 0]])).text, '[0,1]')
  assert.equal((await fetch([[0, 2]])).text, 'KAFKA_STORAGE_ERROR')
})

test('a fetch crosses the gaps at the ends of segments, as a topic has that was once compacted', async t => {
  const { fetch, append, offload, catalog } = await tieredSetting(t)
  // An offset that does not fit into the index begins a segment of its own.
  const far = 2 ** 32
  for (const baseOffset of [0, far, 2 * far]) append(timedBatch([TIME], 10, { baseOffset }))
  await offload()
  assert.deepEqual(
    catalog.segments.map(({ endOffset }) => endOffset),
    [far - 1, 2 * far - 1],
  )
  assert.equal((await fetch([[0, 1]])).text, `[${far}]`)
  assert.equal((await fetch([[0, far + 1]])).text, `[${2 * far}]`)
})

/** Offsets 0 to 3 are remote empty batches in two segments, as in a topic that was once compacted. */
async function offloadedEmpty(t: TestContext) {
  const setting = await tieredSetting(t)
  const appendEmpty = (baseOffset: number) =>
    setting.append(buildBatch({ records: [], baseOffset, lastOffset: baseOffset, maxTimestamp: TIME }))
  for (const offset of [0, 1, 2, 3]) {
    appendEmpty(offset)
    if (offset % 2 === 1) setting.partition().log.roll(TIME)
  }
  await setting.offload()
  return { ...setting, appendEmpty }
}

test('a fetch before version 12 skips remote and local empty batches, and a later one gets them', async t => {
  const { fetch, fill, appendEmpty } = await offloadedEmpty(t)
  appendEmpty(4)
  fill(1)
  for (const maxBytes of [1, 1000]) assert.equal((await fetch([[0, 0, maxBytes]], { version: 11 })).text, '[5]')
  assert.equal((await fetch([[0, 0]], { version: 12 })).text, '[0,1]')
})

test('a fetch before version 12 waits at the remote empty batches that end a log, and gets the last one', async t => {
  const { send, client, clock } = await offloadedEmpty(t)
  send([[0, 0]], { version: 11 })
  await clock.advance(499)
  assert.equal(client.hasFrame, false)
  await clock.advance(1)
  assert.equal(receiveFetch(client, 11).text, '[3]')
})

test('Fetch 10 gets nothing of the remote empty batches that end a log', async t => {
  const { send, client, clock } = await offloadedEmpty(t)
  send([[0, 0]], { version: 10 })
  await clock.advance(500)
  assert.equal(receiveFetch(client, 10).text, '[]')
})

test('the read of remote empty batches is not used again once a record has arrived behind them', async t => {
  const { send, fetch, fill, client, clock } = await offloadedEmpty(t)
  send([[0, 0]], { version: 11 })
  await clock.settle()
  fill(1)
  await clock.advance(500)
  assert.notEqual(receiveFetch(client, 11).text, '[3]')
  assert.equal((await fetch([[0, 0]], { version: 11 })).text, '[4]')
})

test('records whose local segment is deleted while they wait for the disk come from the store', async t => {
  const disk = new SimDisk()
  const open = disk.open.bind(disk)
  disk.open = (path, options) => Object.assign(open(path, options), { isCached: () => false })
  for (const waitsAt of ['readWithoutBlocking', 'readIntoAsync'] as const) {
    const { send, fill, copy, offload, partition, client, clock } = await tieredSetting(t, {
      disk,
      logDirs: [`/${waitsAt}`],
    })
    fill(5)
    await copy()
    const { log } = partition()
    const original = log[waitsAt].bind(log) as (...values: unknown[]) => Promise<never>
    let offloaded: Promise<unknown> | undefined
    log[waitsAt] = (...values: unknown[]) => (offloaded ??= offload()).then(() => original(...values))
    send([[0, 0]])
    await clock.advance(400)
    assert.deepEqual([receiveFetch(client).text, log.localStartOffset], ['[0,1,2,3]', 4], waitsAt)
  }
})

test('aborted transactions are found in later remote segments and in the local log, or the fetch fails', async t => {
  const { fetch, append, fill, offload, catalog, bucket } = await tieredSetting(t)
  for (const producerId of [1, 2, 3]) append(transactionalBatch(producerId, 0))
  fill(6)
  append(markerOf('ABORT', 2))
  append(markerOf('COMMIT', 3))
  fill(4)
  append(markerOf('ABORT', 1))
  await offload()
  const aborted = async (offset: number, bytes?: number) => {
    const { parts, text } = await fetch([bytes === undefined ? [0, offset] : [0, offset, bytes]], COMMITTED)
    return parts[0]!.abortedTransactions?.map(each => `${each.producerId}@${each.firstOffset}`).join(' ') ?? text
  }
  const middle = catalog.segments.splice(2, 1)
  assert.equal(await aborted(2), 'KAFKA_STORAGE_ERROR')
  catalog.late = [...middle]
  assert.equal(await aborted(0), '2@1 1@0')
  assert.equal(await aborted(0, 1), '1@0')
  assert.equal(await aborted(4), '')
  const indexReads = bucket.calls.filter(({ key }) => key === keysOf(middle[0]!).indexes)
  assert.equal(indexReads.length, 1)
})

test('a segment with very many aborted transactions gives each response its own', async t => {
  const { fetch, append, fill, offload } = await tieredSetting(t, { segmentBytes: 400_000 })
  for (let sequence = 0; sequence < 1500; sequence++) {
    append(transactionalBatch(1, sequence, 10))
    append(markerOf('ABORT', 1))
  }
  fill(1, 300_000)
  await offload()
  for (let offset = 0; offset < 3000;) {
    const { offsets, abortedTransactions } = (await fetch([[0, offset, 50_000]], COMMITTED)).parts[0]!
    const firstOffsets = abortedTransactions!.map(({ firstOffset }) => firstOffset).filter(first => first >= offset)
    assert.deepEqual(
      firstOffsets,
      offsets.filter(each => each % 2 === 0),
    )
    offset = offsets.at(-1)! + 1
  }
})

test('the fetch quota holds remote records back without an error, and local ones are served', async t => {
  const options = { 'remote.log.manager.fetch.max.bytes.per.second': '300' }
  const { fetch, fill, clock, reader } = await offloaded(t, { options })
  fill(1, 900, 1)
  assert.equal((await fetch([[0, 0]])).text, '[0,1,2,3]')
  const wanted = [[0, 4] as const, [1, 0] as const]
  assert.equal((await fetch(wanted)).text, '[] [0]')
  assert.deepEqual([reader.counts.throttles, reader.counts.throttleMs], [1, 2933])
  await clock.advance(11_000)
  assert.equal((await fetch(wanted)).text, '[4,5,6,7] [0]')
})

test('an encrypted segment is refused with its reason', async t => {
  const { fetch, catalog, bucket, warnings } = await offloaded(t)
  changeManifest(bucket, catalog.segments[0]!, { encryption: { dataKey: 'key:AAAA', aad: 'AAAA' } })
  assert.equal((await fetch([[0, 0]])).text, 'KAFKA_STORAGE_ERROR')
  assert.match(warnings()[0]!, /rsm-manifest in memory:\/\/ is encrypted: .* cannot read encrypted segments/)
})

test('an offset index that points behind the offset is damage, and skips no records', async t => {
  const { fetch, catalog, bucket, warnings } = await offloaded(t)
  // The entries are those of the offsets 1, 2 and 3. The first gets the position of the second.
  changeObject(bucket, keysOf(catalog.segments[0]!).indexes, bytes => bytes.copyWithin(4, 12, 16))
  assert.equal((await fetch([[0, 1]])).text, 'KAFKA_STORAGE_ERROR')
  assert.match(warnings()[0]!, /The offset index of .* is damaged: it points behind offset 1/)
})

test('no flipped bit of an object reaches a consumer, or makes it skip a record', async t => {
  // The base offset, the length, the leader epoch, the magic byte, the last offset and a value, in each batch.
  for (const [at, mask] of [
    [7, 1],
    [7, 2],
    [7, 8],
    [11, 1],
    [15, 1],
    [16, 2],
    [26, 1],
    [500, 8],
  ] as const) {
    for (let damaged = 0; damaged < 4; damaged++) {
      const { fetch, catalog, bucket } = await offloaded(t)
      let [intact, batchBytes] = [Buffer.alloc(0), 0]
      changeObject(bucket, keysOf(catalog.segments[1]!).log, bytes => {
        intact = Buffer.from(bytes)
        batchBytes = bytes.length / 4
        bytes[damaged * batchBytes + at]! ^= mask
        return bytes
      })
      let served = Buffer.alloc(0)
      while (served.length < intact.length) {
        const { text, parts } = await fetch([[0, 4 + served.length / batchBytes]])
        if (text === 'KAFKA_STORAGE_ERROR') break
        served = Buffer.concat([served, parts[0]!.records!])
      }
      const expected = at === 15 ? intact : intact.subarray(0, damaged * batchBytes)
      assert.ok(served.equals(expected), `byte ${at} of batch ${damaged}: ${served.length / batchBytes} were served`)
    }
  }
})

test('damaged bytes leave the cache, so that a restored object is served at once', async t => {
  const { fetch, catalog, bucket, clock } = await offloaded(t)
  const flip = () =>
    changeObject(bucket, keysOf(catalog.segments[0]!).log, bytes => bytes.fill(bytes[500]! ^ 8, 500, 501))
  flip()
  assert.equal((await fetch([[0, 0]])).text, 'KAFKA_STORAGE_ERROR')
  flip()
  await clock.advance(250)
  assert.equal((await fetch([[0, 0]])).text, '[0,1,2,3]')
})

/** Batches of many sizes, times that jump, transactions of three producers, and new epochs. */
function fillRandomly({ append, broker }: TieredSetting, random: SeededRandom): void {
  const sequences = [0, 0, 0]
  const open = new Set<number>()
  const end = (id: number) => open.delete(id) && append(markerOf(random.pick(['ABORT', 'COMMIT']), id))
  for (let step = 0; step < 150; step++) {
    const id = random.below(3)
    const kind = random.below(20)
    if (kind === 0) broker.changePartition('t', 0, { leader: 1 })
    else if (kind < 3) end(id)
    else if (kind < 8) {
      append(transactionalBatch(id, sequences[id]!++, random.below(3000)))
      open.add(id)
    } else {
      const times = Array.from({ length: 1 + random.below(4) }, () => TIME + step + random.below(60))
      const bytes = random.pick([10, 500, 5000, 40_000])
      append(timedBatch(times, bytes, { compression: random.pick(['none', 'none', 'gzip']) }))
    }
  }
  for (const id of [...open]) end(id)
}

test('random logs give the same batches, transactions and lookups after they have moved to the store', async t => {
  const random = randomFor(t)
  for (const chunkBytes of [0, 0, 1000, 100_000]) {
    const setting = await tieredSetting(t, { segmentBytes: 200_000, memoryBytesMax: random.pick([1 << 20, 1 << 29]) })
    const { fetch, lookUp, partition, offload, catalog, bucket, clock } = setting
    fillRandomly(setting, random)
    const { log } = partition()
    partition().deleteRecords(random.below(100))
    const times = [-3, ...Array.from({ length: 20 }, () => TIME + random.below(220))]
    const observe = async () => {
      const batches: string[] = []
      const limits = new SeededRandom(random.seed)
      for (let offset = log.logStartOffset; offset < log.logEndOffset;) {
        const [part] = (await fetch([[0, offset, limits.pick([1, 3000, 70_000, 1 << 20])]], COMMITTED)).parts
        assert.ok(part!.offsets.length > 0, `seed ${random.seed}: offset ${offset} gave ${part!.errorCode}`)
        offset = describeBatches(part!.records, part!.abortedTransactions!, batches)
      }
      const found: string[] = []
      for (const time of times) found.push(await lookUp(time))
      return { batches, found }
    }
    const local = await observe()
    await offload()
    if (chunkBytes > 0) for (const segment of catalog.segments) compressSegment(bucket, segment, chunkBytes)
    assert.ok(log.localStartOffset > log.logStartOffset)
    assert.deepEqual(await observe(), local, `seed ${random.seed}`)
    await clock.settle()
  }
})

/** Describes each whole batch as a consumer sees it, and returns the next offset. */
function describeBatches(
  records: Buffer,
  aborted: readonly { producerId: number; firstOffset: number }[],
  into: string[],
): number {
  const coming = [...aborted].sort((a, b) => a.firstOffset - b.firstOffset)
  const aborting = new Set<number>()
  let next = -1
  for (const at of batch.batchPositions(records)) {
    next = batch.lastOffset(records, at) + 1
    while (coming.length > 0 && coming[0]!.firstOffset < next) aborting.add(coming.shift()!.producerId)
    const id = batch.producerId(records, at)
    if (batch.isControl(records, at)) aborting.delete(id)
    into.push(`${next} ${batch.computedCrc(records, at)} ${aborting.has(id) ? 'aborted' : ''}`)
  }
  return next
}

test('random damage to manifests, indexes and records gives records or a clear error', async t => {
  const random = randomFor(t)
  const setting = await tieredSetting(t, { options: { 'remote.log.index.file.cache.ttl.ms': '0' } })
  const { append, fill, offload, catalog, bucket, fetch, lookUp, clock, warnings, reader } = setting
  append(transactionalBatch(1, 0))
  append(markerOf('ABORT', 1))
  fill(8)
  await offload()
  compressSegment(bucket, catalog.segments[1]!, 1000)
  const intact = new Map(bucket.objects)
  const numbers = ['-1', '0', '1', '1e9', '2147483647', '268435456', '1e300', '0.5', 'null', '"1"', '[]', '{}']
  for (let round = 0; round < 150; round++) {
    const segment = random.pick(catalog.segments)
    const key = random.pick(Object.values(keysOf(segment)))
    changeObject(bucket, key, bytes => {
      if (random.below(5) === 0) return bytes.subarray(0, random.below(bytes.length))
      if (key.endsWith('manifest') && random.below(2) === 0) {
        const change = (all: string) => (random.below(8) === 0 ? random.pick(numbers) : all)
        return Buffer.from(bytes.toString().replace(/(?<=":)\d+/g, change))
      }
      return bytes.fill(random.below(256), random.below(Math.min(bytes.length, 400)), Math.min(bytes.length, 400))
    })
    const { text, parts } = await fetch([[0, segment.startOffset + random.below(2)]], COMMITTED)
    assert.ok(text === 'KAFKA_STORAGE_ERROR' || parts[0]!.offsets.length > 0, `seed ${random.seed}: ${text}`)
    assert.match(
      await lookUp(TIME),
      /^(\d+ at .*|KAFKA_STORAGE_ERROR|CORRUPT_MESSAGE|INVALID_RECORD)$/,
      `seed ${random.seed}`,
    )
    assert.ok(reader.cacheBytes < 200_000)
    bucket.objects.set(key, intact.get(key)!)
    await clock.advance(61_000)
  }
  for (const warning of warnings()) assert.match(warning, / is damaged: |Ottla reads/, `seed ${random.seed}`)
})
