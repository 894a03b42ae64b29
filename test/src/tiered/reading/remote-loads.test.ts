import assert from 'node:assert/strict'
import { test } from 'node:test'
import { receiveFetch, type TieredSetting, tieredSetting, type Wanted } from './support.js'

const MIB = 1048576

interface Consumer {
  readonly partitions: readonly number[]
  readonly bytesMax: number
  /** The time between a response and the next fetch. */
  readonly pauseMs?: number
}

/** Lets the consumers read all remote records. Returns the time, and the most memory and calls that were in use. */
async function consume(setting: TieredSetting, consumers: readonly Consumer[], stepMs = 10) {
  const { clock, reader, dial, send, partition } = setting
  const startedAt = clock.now()
  const states = consumers.map(consumer => {
    const positions = new Map(consumer.partitions.map(index => [index, 0]))
    return { ...consumer, positions, client: dial(), sendsAt: startedAt }
  })
  const most = { bytes: 0, calls: 0, queued: 0 }
  while (states.some(({ positions }) => positions.size > 0)) {
    assert.ok(clock.now() - startedAt < 300_000, 'the consumers make progress')
    for (const state of states) {
      if (state.positions.size === 0 || state.sendsAt > clock.now()) continue
      const wanted = [...state.positions].map(([index, offset]): Wanted => [index, offset, state.bytesMax])
      send(wanted, {}, state.client)
      state.sendsAt = Infinity
    }
    await clock.advance(stepMs)
    most.bytes = Math.max(most.bytes, reader.cacheBytes)
    most.calls = Math.max(most.calls, reader.activeCalls)
    most.queued = Math.max(most.queued, reader.queueSize)
    for (const state of states) {
      if (state.sendsAt !== Infinity || !state.client.hasFrame) continue
      state.sendsAt = clock.now() + (state.pauseMs ?? 0)
      for (const { partitionIndex: index, offsets, errorCode } of receiveFetch(state.client).parts) {
        assert.equal(errorCode, 0)
        if (offsets.length === 0) continue
        assert.equal(offsets[0], state.positions.get(index))
        state.positions.delete(index)
        const next = offsets.at(-1)! + 1
        if (next < partition(index).log.localStartOffset) state.positions.set(index, next)
      }
    }
  }
  const stored = setting.catalog.segments.reduce((sum, { size }) => sum + size, 0)
  return { ...most, ms: clock.now() - startedAt, amplification: reader.counts.storeBytes / stored }
}

async function filled(setting: TieredSetting, partitions: number, batches: number): Promise<number[]> {
  const indexes = Array.from({ length: partitions }, (_, index) => index)
  for (const index of indexes) {
    setting.fill(batches, 10_000, index)
    await setting.offload(index)
  }
  setting.delay(50)
  return indexes
}

test('one consumer is served by parallel reads that go on into the next segments, and no byte is read twice', async t => {
  const setting = await tieredSetting(t, { segmentBytes: MIB / 2, options: { 'remote.log.reader.threads': '6' } })
  await filled(setting, 1, 1600)
  const { ms, calls, amplification } = await consume(setting, [{ partitions: [0], bytesMax: MIB }])
  assert.deepEqual([calls, amplification], [6, 1])
  // One after the other, the two calls of each of the 30 segments would take 3,000 ms.
  assert.ok(ms < 900, `${ms} ms`)
})

test('a look at a few records reads few bytes', async t => {
  const setting = await tieredSetting(t, { segmentBytes: 4 * MIB })
  await filled(setting, 1, 900)
  setting.send([[0, 200, 20_000]])
  await setting.clock.advance(1000)
  assert.equal(receiveFetch(setting.client).text, '[200]')
  assert.ok(setting.reader.counts.storeBytes < 300_000, `${setting.reader.counts.storeBytes} bytes`)
})

test('a consumer that never waits for the store reads only a few fetches ahead', async t => {
  const setting = await tieredSetting(t, { segmentBytes: 2 * MIB })
  await filled(setting, 1, 220)
  setting.bucket.before = () => {}
  for (let offset = 0; offset < 50; offset += 5) await setting.fetch([[0, offset, 51_000]])
  assert.ok(setting.reader.counts.storeBytes < 900_000, `${setting.reader.counts.storeBytes} bytes`)
})

test('consumers of the same records share the reads', async t => {
  const setting = await tieredSetting(t, { segmentBytes: MIB })
  await filled(setting, 1, 500)
  const consumers = [0, 0, 30, 100].map((pauseMs, at) => ({ partitions: [0], bytesMax: 100_000 << (at % 3), pauseMs }))
  assert.equal((await consume(setting, consumers)).amplification, 1)
})

for (const [name, consumersOf] of Object.entries({
  'one consumer of many partitions': (partitions: number[]) => [{ partitions, bytesMax: 100_000 }],
  'many consumers': (all: number[]) => all.map(index => ({ partitions: [index], bytesMax: 100_000 })),
  'many slow consumers': (all: number[]) => all.map(at => ({ partitions: [at], bytesMax: 100_000, pauseMs: 3000 })),
  'one slow consumer of many partitions': (partitions: number[]) => [{ partitions, bytesMax: 100_000, pauseMs: 3000 }],
})) {
  test(`with a cache for a quarter of the partitions, ${name} cause few repeated reads`, async t => {
    const setting = await tieredSetting(t, { partitions: 24, segmentBytes: 300_000, memoryBytesMax: 4 * MIB })
    const { bytes, amplification } = await consume(setting, consumersOf(await filled(setting, 24, 32)), 50)
    assert.ok(bytes <= setting.reader.cacheBytesMax && bytes <= MIB, `${bytes} bytes`)
    assert.ok(amplification < 1.2, `each byte was read ${amplification} times`)
  })
}

test('reads beyond the queue are put off without an error', async t => {
  const options = { 'remote.log.reader.threads': '2', 'remote.log.reader.max.pending.tasks': '3' }
  const setting = await tieredSetting(t, { partitions: 12, segmentBytes: 30_000, options })
  const partitions = await filled(setting, 12, 5)
  const { calls, queued } = await consume(setting, [{ partitions, bytesMax: MIB }])
  assert.deepEqual([calls, queued, setting.reader.counts.refusals > 0], [2, 5, true])
})

test('a batch that is larger than the cache is read, and consumers that have gone do not keep it waiting', async t => {
  const setting = await tieredSetting(t, { segmentBytes: MIB, memoryBytesMax: 2 * MIB })
  const { fill, offload, fetch, send, clock, client } = setting
  fill(2, 900_000, 0)
  fill(120, 10_000, 1)
  await offload(0)
  await offload(1)
  assert.equal((await fetch([[1, 0, 30_000]])).text, '[0,1]')
  send([[0, 0]], { maxWaitMs: 5000 })
  await clock.advance(1500)
  assert.equal(receiveFetch(client).text, '[0]')
})

test('manifests and indexes stay as long as their options allow', async t => {
  const manifestReads = async (options: Record<string, string>, pauseMs: number): Promise<number> => {
    const { fill, offload, lookUp, clock, bucket } = await tieredSetting(t, { options })
    fill(5)
    await offload()
    await lookUp(0)
    await clock.advance(pauseMs)
    bucket.calls.length = 0
    assert.equal(await lookUp(0), '0 at 0 in 0')
    return bucket.calls.filter(({ name }) => name === 'get').length
  }
  const ttl = { 'remote.log.index.file.cache.ttl.ms': '5000' }
  assert.deepEqual([await manifestReads(ttl, 4500), await manifestReads(ttl, 5500)], [0, 1])
  assert.ok((await manifestReads({ 'remote.log.index.file.cache.total.size.bytes': '1' }, 0)) > 0)
})

test('reading ahead follows the end of the log, and does not stop where the log ended at the first fetch', async t => {
  const { fill, offload, fetch } = await tieredSetting(t)
  fill(9)
  await offload()
  fill(2)
  assert.equal((await fetch([[0, 0]])).text, '[0,1,2,3]')
  fill(7)
  await offload()
  assert.equal((await fetch([[0, 4]])).text, '[4,5,6,7]')
  // Local retention has closed the segment at offset 8 early.
  assert.equal((await fetch([[0, 8]])).text, '[8]')
  assert.equal((await fetch([[0, 9]])).text, '[9,10,11,12]')
})
