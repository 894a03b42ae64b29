import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PartitionLog } from '#storage/log/log.js'
import type { AppendOptions } from '#storage/log/log-types.js'
import { ProducerLimit } from '#storage/producers/producer-limit.js'
import { ProducerState } from '#storage/producers/producer-state.js'
import { decodeSnapshot, encodeSnapshot } from '#storage/producers/snapshot.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { open, recover, reopen, suspectsOf } from '../integrity/support.js'
import { inTransaction } from '../log/support.js'
import { append, type BatchSpec, batchOf, marker, type Rig, startMs, topicId } from '../support.js'

const at = (seconds: number) => startMs + seconds * 1000
const NOW = 1000

function limitOf(countMax: number) {
  const idleTimes: number[] = []
  const producerLimit = new ProducerLimit({ countMax, wallTime: () => at(NOW), onEvicted: ms => idleTimes.push(ms) })
  return { producerLimit, idleTimes }
}

function twoLogs(countMax: number) {
  const limit = limitOf(countMax)
  const made = open(new SimDisk(), { producerLimit: limit.producerLimit })
  return { ...limit, made, first: made.log, second: secondLogOf(made) }
}

function secondLogOf({ directory, log }: Rig): PartitionLog {
  return directory.create({ topic: 'events', partition: 1, topicId, config: log.config, nowMs: startMs })
}

/** Appends a batch of the producer at a time in seconds, which is also its timestamp. */
function write(log: PartitionLog, producerId: number, seconds: number, spec: BatchSpec = {}) {
  const batch = batchOf({ producerId, producerEpoch: 0, baseSequence: 0, timestamp: at(seconds), ...spec })
  return append(log, batch, { nowMs: at(seconds) })
}

const idsOf = (log: PartitionLog) => log.activeProducers().map(({ producerId }) => producerId)

test('the producers that were idle longest are evicted, in whichever log they are', () => {
  const { first, second, producerLimit, idleTimes } = twoLogs(4)
  write(first, 1, 1)
  write(second, 2, 2)
  write(first, 3, 3)
  write(second, 4, 4)
  write(first, 1, 5, { baseSequence: 1 })
  assert.deepEqual(idleTimes, [])
  write(first, 6, 6)
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [3, 1, 6], second: [4] })
  write(second, 7, 7)
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [1, 6], second: [4, 7] })
  assert.deepEqual({ count: producerLimit.count, evicted: producerLimit.evictedCount }, { count: 4, evicted: 2 })
  assert.deepEqual(idleTimes, [998_000, 997_000])
})

test('one round evicts the oldest producers of several logs', () => {
  const { first, second } = twoLogs(256)
  for (let id = 0; id < 257; id++) write(id === 1 || id === 4 ? second : first, id, id)
  assert.deepEqual({ first: idsOf(first)[0], second: idsOf(second) }, { first: 5, second: [4] })
})

test('a flood in one log spares an active producer of another, even if its timestamps are old', () => {
  const { first, second } = twoLogs(10)
  for (let step = 0; step < 20; step++) {
    const spec = { baseSequence: step, timestamp: 1 }
    write(second, 0, 2 * step, spec)
    for (let id = 1; id <= 4; id++) write(first, 4 * step + id, 2 * step + 1)
    assert.equal(write(second, 0, 2 * step + 1, spec).isDuplicate, true)
  }
})

test('an evicted producer continues with its next sequence', () => {
  const { first, second } = twoLogs(1)
  write(first, 1, 1)
  write(second, 2, 2)
  assert.equal(write(first, 1, 3, { baseSequence: 1 }).baseOffset, 1)
})

test('a producer with an open transaction is evicted only after its marker', () => {
  const { first, second } = twoLogs(2)
  for (const id of [1, 2, 3]) write(first, id, id, inTransaction(id))
  assert.deepEqual({ ids: idsOf(first), stable: first.lastStableOffset(3) }, { ids: [1, 2, 3], stable: 0 })
  marker(first, 'ABORT', 1)
  marker(first, 'COMMIT', 2)
  for (const id of [4, 5]) write(second, id, id)
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [3], second: [5] })
  assert.equal(first.abortedTransactions(0, 5).length, 1)
})

test("a follower's backlog displaces no active producer, but fresh batches count as activity", () => {
  const { first, second } = twoLogs(3)
  const replicate = (producerId: number, options: Partial<AppendOptions>) => {
    const place = { baseOffset: second.logEndOffset, partitionLeaderEpoch: 0 }
    const batch = batchOf({ producerId, producerEpoch: 0, baseSequence: 0, timestamp: at(0), ...place })
    append(second, batch, { origin: 'replication', nowMs: at(100), ...options })
  }
  write(first, 1, 50)
  for (let id = 10; id < 20; id++) replicate(id, {})
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [1], second: [18, 19] })
  for (let id = 20; id < 23; id++) replicate(id, { isFresh: true })
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [], second: [20, 21, 22] })
})

test('expired producers, and those of a truncated or deleted log, no longer count', () => {
  const { made, first, second, producerLimit } = twoLogs(10)
  for (const id of [1, 2, 3]) for (const log of [first, second]) write(log, id, id)
  first.expireProducers(at(2), 1000)
  assert.equal(producerLimit.count, 5)
  second.forgetProducers()
  assert.equal(producerLimit.count, 2)
  second.loadHistory()
  assert.equal(producerLimit.count, 5)
  made.directory.deleteLog(second, startMs)
  assert.equal(producerLimit.count, 2)
})

for (const [name, restart] of Object.entries({ 'a shutdown': reopen, 'a crash': recover })) {
  test(`after ${name}, logs with too many producers keep the latest ones and the open transactions`, async () => {
    const { made, first, second } = twoLogs(100)
    write(first, 0, 0, inTransaction(0))
    for (let id = 1; id <= 40; id++) write(id % 2 === 0 ? first : second, id, id)
    const { producerLimit } = limitOf(5)
    const again = await restart(made, undefined, { producerLimit })
    const logs = [again.log, secondLogOf(again)]
    for (const log of logs) log.loadHistory()
    assert.deepEqual(logs.map(idsOf), [
      [0, 38, 40],
      [37, 39],
    ])
    assert.deepEqual({ count: producerLimit.count, restored: again.restored }, { count: 5, restored: [] })
  })
}

test('a snapshot that lacks evicted producers does not count as damaged', async () => {
  const { made, first } = twoLogs(2)
  for (const id of [1, 2, 3, 4]) write(first, id, id)
  const again = await reopen(made, undefined, { mayHaveExpired: () => false })
  assert.equal(write(again.log, 4, 4).isDuplicate, true)
  assert.deepEqual({ restored: again.restored, suspects: suspectsOf(again) }, { restored: [], suspects: [] })
})

test('a large snapshot is decoded only up to the limit, whatever its order', () => {
  const state = new ProducerState(0)
  for (const [baseOffset, seconds] of [9, 5, 1, 5, 8, 5, 0].entries()) {
    const producer = { producerId: baseOffset, producerEpoch: 0, baseSequence: 0, isTransactional: seconds === 0 }
    state.apply(batchOf({ ...producer, baseOffset, timestamp: at(seconds) }), 0)
  }
  const decode = (countMax: number) => {
    const decoded = decodeSnapshot(encodeSnapshot(state), 7, countMax)!
    return { ids: Array.from(decoded.entries(), ({ producerId }) => producerId), evictedBelow: decoded.evictedBelow }
  }
  assert.deepEqual(decode(3), { ids: [0, 4, 5, 6], evictedBelow: 7 })
  assert.deepEqual(decode(0), { ids: [6], evictedBelow: 7 })
  assert.deepEqual(decode(7), { ids: [0, 1, 2, 3, 4, 5, 6], evictedBelow: 0 })
})

test('a timestamp in the future does not protect a loaded producer', () => {
  const { first, second } = twoLogs(2)
  write(first, 1, 1, { timestamp: at(1_000_000) })
  first.forgetProducers()
  first.loadHistory()
  for (const id of [2, 3]) write(second, id, NOW + id)
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [], second: [2, 3] })
})

test('a log keeps only the ended transactions whose markers are not committed yet', () => {
  const { first } = twoLogs(10)
  for (const id of [1, 2, 3]) {
    write(first, id, id, inTransaction(id))
    marker(first, 'COMMIT', id)
  }
  const kept = () => ({ decided: first.state.producers.dump().decided, stable: first.lastStableOffset(5) })
  first.noteHighWatermark(5)
  assert.deepEqual(kept(), { decided: [[4, 5]], stable: 4 })
  first.forgetProducers()
  assert.deepEqual(kept(), { decided: [[4, 5]], stable: 4 })
})

/** Writes like a Produce request, which first lets the log search. Returns whether there was a search. */
async function produce(log: PartitionLog, producerId: number, seconds: number, spec: BatchSpec = {}) {
  const batch = batchOf({ producerId, producerEpoch: 0, baseSequence: 0, timestamp: at(seconds), ...spec })
  const search = log.prepareRetry(batch, 0, at(seconds))
  await search
  assert.equal(log.prepareRetry(batch, 0, at(seconds)), null, 'one search is enough')
  const { baseOffset, isDuplicate } = append(log, batch, { nowMs: at(seconds) })
  return { isSearched: search !== null, baseOffset, isDuplicate }
}

test('the retries of an evicted producer are found in the log, and its next batch is appended', async () => {
  const { first } = twoLogs(1)
  write(first, 5, 1)
  first.roll(startMs)
  write(first, 5, 1, { baseSequence: 1, values: ['a', 'b'] })
  write(first, 6, 2)
  const retry = (spec: BatchSpec) => produce(first, 5, 30, { timestamp: at(1), ...spec })
  assert.deepEqual(await retry({}), { isSearched: true, baseOffset: 0, isDuplicate: true })
  const second = await retry({ baseSequence: 1, values: ['a', 'b'] })
  assert.deepEqual(second, { isSearched: true, baseOffset: 1, isDuplicate: true })
  assert.deepEqual(await retry({ baseSequence: 3 }), { isSearched: true, baseOffset: 4, isDuplicate: false })
  assert.deepEqual(await retry({ baseSequence: 4 }), { isSearched: false, baseOffset: 5, isDuplicate: false })
})

test('a retry with a new timestamp, as from kafkajs, is found too', async () => {
  const { first } = twoLogs(1)
  write(first, 5, 1)
  first.roll(startMs)
  write(first, 5, 2, { baseSequence: 1 })
  write(first, 6, 3)
  write(first, 7, 4)
  for (const seconds of [3, 40]) {
    for (const baseSequence of [0, 1]) {
      const result = await produce(first, 5, seconds, { baseSequence })
      assert.deepEqual(result, { isSearched: true, baseOffset: baseSequence, isDuplicate: true })
    }
  }
})

test('a new producer needs no search if another broker has given out higher ids', async () => {
  const { first } = twoLogs(1)
  for (const id of [5, 2000, 2001]) write(first, id, 1)
  assert.equal((await produce(first, 6, 2)).isSearched, false)
})

test('a batch that cannot be the retry of an evicted producer is appended as new', async () => {
  const cases: Record<string, [producerId: number, seconds: number, spec: BatchSpec, isSearched: boolean]> = {
    'a higher id': [7, 3, { timestamp: at(1) }, false],
    'the next sequence': [5, 3, { baseSequence: 1 }, true],
    'after clients have given up': [4, 301, { timestamp: at(1) }, false],
    'a transaction': [4, 3, { timestamp: at(1), isTransactional: true }, false],
    'another producer': [4, 3, { timestamp: at(1) }, true],
    'another epoch': [5, 3, { timestamp: at(1), producerEpoch: 1 }, true],
  }
  for (const [name, [producerId, seconds, spec, isSearched]] of Object.entries(cases)) {
    const { first } = twoLogs(1)
    write(first, 5, 1)
    write(first, 6, 2)
    const result = await produce(first, producerId, seconds, spec)
    assert.deepEqual(result, { isSearched, baseOffset: 2, isDuplicate: false }, name)
  }
})

test('after a restart, the retry of a producer that the snapshot lacks is found too', async () => {
  const { made, first } = twoLogs(1)
  write(first, 5, 1)
  first.roll(startMs)
  write(first, 6, 2)
  const { log } = await reopen(made, undefined, { producerLimit: limitOf(10).producerLimit })
  log.loadHistory()
  const result = await produce(log, 5, NOW + 1, { timestamp: at(1) })
  assert.deepEqual(result, { isSearched: true, baseOffset: 0, isDuplicate: true })
})
