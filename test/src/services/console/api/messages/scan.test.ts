/** Scans of logs that are hard to get from a real broker, served by a stand-in with Kafka's rules for Fetch. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { lastOffset } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import type { Client } from '#src/kafka-client/client.js'
import { SchemaCache, SchemaLookup } from '#src/serde/registry/schema-lookup.js'
import { Decoder } from '#src/services/console/api/messages/decoder.js'
import { scan } from '#src/services/console/api/messages/scan.js'
import { StepTime } from '#src/services/console/api/messages/step-time.js'
import type { MessageRow, ScanRequest } from '#src/services/console/api/messages/types.js'
import { limiter } from '#src/services/console/api/waiting.js'
import { randomFor, type SeededRandom } from '../../../../../support/random.js'

interface Log {
  start: number
  readonly segments: Buffer[][]
}

type Asked = Record<'partition' | 'partitionIndex' | 'timestamp' | 'fetchOffset' | 'partitionMaxBytes', number>

function topicOf(logs: readonly Log[], onFetch = () => {}) {
  const list = ({ partitionIndex, timestamp }: Asked) => {
    const { start, segments } = logs[partitionIndex]!
    return {
      partitionIndex,
      errorCode: 0,
      offset: timestamp === -2 ? start : lastOffset(segments.flat().at(-1)!, 0) + 1,
    }
  }
  const fetch = ({ partition, fetchOffset, partitionMaxBytes }: Asked) => {
    onFetch()
    const { start, segments } = logs[partition]!
    const result = { partitionIndex: partition, errorCode: 0, divergingEpoch: { endOffset: -1 } }
    if (fetchOffset < start) return { ...result, errorCode: ErrorCode.OFFSET_OUT_OF_RANGE }
    const batches = segments.map(all => all.filter(batch => lastOffset(batch, 0) >= fetchOffset)).find(some => some[0])!
    return { ...result, records: Buffer.concat(batches).subarray(0, Math.max(partitionMaxBytes, batches[0]!.length)) }
  }
  const partitions = logs.map((_, partition) => ({ topic: 't', partition, leader: 1 }))
  const client = {
    retry: () => ({ run: (attempt: () => unknown) => attempt() }),
    topics: async () => [{ name: 't', partitions }],
    toLeader: async (_: unknown, api: { name: string }, { topics: [topic] }: { topics: [{ partitions: Asked[] }] }) =>
      api.name === 'Fetch'
        ? { errorCode: 0, responses: [{ topic: 't', partitions: topic.partitions.map(fetch) }] }
        : { topics: [{ name: 't', partitions: topic.partitions.map(list) }] },
  } as unknown as Client
  const decoder = new Decoder({ topic: 't' }, new SchemaLookup(null, new SchemaCache()))
  const step = (request: ScanRequest, stepMs = 1e9, signal = new AbortController().signal) =>
    scan(client, { ...request, topic: 't' }, decoder, new StepTime(signal, stepMs))
  const all = async (request: ScanRequest, stepMs?: number): Promise<MessageRow[]> => {
    const { messages, scanned, ahead, to } = await step(request, stepMs)
    assert.ok(scanned > 0 || ahead === 0, 'each step makes progress')
    return ahead === 0 ? [...messages] : [...messages, ...(await all({ ...request, cursor: to }, stepMs))]
  }
  return { step, all }
}

function batchAt(baseOffset: number, count = 1, value = Buffer.from('v')): Buffer {
  return buildBatch({
    baseOffset,
    records: Array.from({ length: count }, () => ({ timestamp: baseOffset, key: null, value })),
  })
}

function randomLog(random: SeededRandom, partition: number, isOrdered: boolean) {
  const log: Log = { start: random.below(3), segments: [[]] }
  const written = []
  let [next, timeMs] = [0, 0]
  for (let batches = 3 + random.below(20); batches > 0; batches--) {
    const baseOffset = (next += random.pick([0, 0, 0, 3, 1e9]))
    const records = Array.from({ length: random.below(7) }, () => ({
      offset: (next += random.pick([1, 1, 4])) - 1,
      timestamp: isOrdered ? (timeMs += random.below(3)) : random.below(100) - 1,
      key: Buffer.from(random.pick(['needle', 'hay', 'hay', 'hay'])),
      value: Buffer.alloc(random.pick([0, 5, 5, 5, 30_000]), 'v'),
    }))
    next += records.length === 0 ? 1 : random.below(2)
    log.segments.at(-1)!.push(buildBatch({ baseOffset, lastOffset: next - 1, records }))
    if (random.below(4) === 0) log.segments.push([])
    written.push(...records.filter(({ offset }) => offset >= log.start).map(record => ({ ...record, partition })))
  }
  return { log, written }
}

test('pages have each message once and in order, with gaps, empty batches, segments and any timestamps', async t => {
  const random = randomFor(t)
  for (let round = 0; round < 60; round++) {
    const isOrdered = round % 2 === 0
    const made = Array.from({ length: 1 + random.below(5) }, (_, partition) => randomLog(random, partition, isOrdered))
    const topic = topicOf(made.map(({ log }) => log))
    const request = { limit: random.pick([2, 7, 50]), search: random.pick(['', 'needle']) }
    const expected = made.flatMap(({ written }) => written).filter(({ key }) => key.includes(request.search))
    if (isOrdered) expected.sort((one, other) => one.timestamp - other.timestamp)
    // Both directions from a boundary in the middle cover the topic.
    const { to: cursor } = await topic.step({ direction: random.pick(['older', 'newer']), limit: 1 + random.below(40) })
    const stepMs = random.pick([0, 1e9])
    const older = await topic.all({ ...request, cursor }, stepMs)
    const found = [...older.reverse(), ...(await topic.all({ ...request, cursor, direction: 'newer' }, stepMs))]
    if (!isOrdered) found.sort((one, other) => one.partition - other.partition)
    const [actual, wanted] = [found, expected].map(list =>
      list.map(({ partition, offset }) => `${partition}-${offset}`),
    )
    assert.deepEqual(actual, wanted, `SEED=${random.seed}, round ${round}`)
  }
})

test('a page needs one fetch, and a gap of a trillion offsets only a few', async () => {
  let fetches = 0
  const { step } = topicOf([{ start: 0, segments: [[batchAt(0), batchAt(1e12, 60)]] }], () => fetches++)
  const first = await step({})
  assert.deepEqual([first.messages.length, fetches], [50, 1])
  assert.equal((await step({ cursor: first.to })).messages.length, 11)
  assert.ok(fetches < 15, `${fetches} fetches`)
})

test('a search ends its step when the time is over, and stops when it is cancelled', async () => {
  const { step } = topicOf([{ start: 0, segments: [0, 100, 200].map(offset => [batchAt(offset, 100)]) }])
  const { scanned, ahead, to } = await step({ search: 'absent' }, 0)
  assert.deepEqual([scanned, ahead, to], [100, 200, [200]])
  await assert.rejects(step({ search: 'absent' }, 1e9, AbortSignal.abort()), { name: 'AbortError' })
})

test('retention may remove offsets during a step', async () => {
  for (const direction of ['older', 'newer'] as const) {
    const log = { start: 0, segments: [[batchAt(0, 3)], [batchAt(3, 2)]] }
    const messages = await topicOf([log], () => void (log.start = 3)).all({ direction })
    assert.deepEqual(messages.map(({ offset }) => offset).sort(), [3, 4])
  }
})

test('a damaged or huge batch is reported in its place', async () => {
  const damaged = batchAt(1, 2).fill(7, 65)
  const huge = buildBatch({
    baseOffset: 3,
    compression: 'gzip',
    compressionLevel: 1,
    records: [{ timestamp: 3, key: null, value: Buffer.alloc(33 << 20) }],
  })
  const messages = await topicOf([{ start: 0, segments: [[batchAt(0), damaged, huge, batchAt(4)]] }]).all({ limit: 2 })
  assert.deepEqual(
    messages.map(({ offset }) => offset),
    [4, 3, 1, 0],
  )
  assert.match(messages[1]!.problem!, /inflates to more than/)
  assert.match(messages[2]!.problem!, /offsets 1 to 2 .*checksum/)
})

test('requests beyond the limit wait, and too many are refused', async () => {
  const limited = limiter(2)
  let [running, most] = [0, 0]
  const task = async () => {
    most = Math.max(most, ++running)
    await null
    running--
    throw new Error('ran')
  }
  const results = await Promise.all(Array.from({ length: 203 }, () => limited(task).catch(error => error.status)))
  assert.deepEqual([most, results.indexOf(503)], [2, 202])
})
