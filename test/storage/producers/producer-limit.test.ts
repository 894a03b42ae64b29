import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { PartitionLog } from '#storage/log/log.js'
import { ProducerLimit } from '#storage/producers/producer-limit.js'
import { ProducerState } from '#storage/producers/producer-state.js'
import { decodeSnapshot, encodeSnapshot } from '#storage/producers/snapshot.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { open, recover, reopen, suspectsOf } from '../integrity/support.js'
import { inTransaction } from '../log/support.js'
import { append, type BatchSpec, batchOf, marker, type Rig, startMs, topicId } from '../support.js'

const at = (seconds: number) => startMs + seconds * 1000
const REFUSED = { code: 'NOT_ENOUGH_REPLICAS' }

/** Returns a limit whose clock stands until the test sets `time.seconds`. */
function limitOf(countMax: number) {
  const time = { seconds: 0 }
  return { producerLimit: new ProducerLimit({ countMax, now: () => time.seconds * 1000 }), time }
}

function twoLogs(countMax: number) {
  const limit = limitOf(countMax)
  const made = open(new SimDisk(), { producerLimit: limit.producerLimit })
  return { ...limit, made, first: made.log, second: secondLogOf(made) }
}

function secondLogOf({ directory, log }: Rig): PartitionLog {
  return directory.create({ topic: 'events', partition: 1, topicId, config: log.config, nowMs: startMs })
}

function write(log: PartitionLog, producerId: number, spec: BatchSpec = {}, options = {}) {
  const batch = batchOf({ producerId, producerEpoch: 0, baseSequence: 0, timestamp: startMs, ...spec })
  return append(log, batch, { nowMs: startMs, ...options })
}

function replicate(log: PartitionLog, producerId: number, isFresh: boolean): void {
  write(log, producerId, { baseOffset: log.logEndOffset, partitionLeaderEpoch: 0 }, { origin: 'replication', isFresh })
}

const idsOf = (log: PartitionLog) => log.activeProducers().map(({ producerId }) => producerId)
const idsFrom = (first: number, length: number) => Array.from({ length }, (_, index) => first + index)

test('a burst of new producers is admitted up to the limit, and the next one is refused', () => {
  const { first, producerLimit } = twoLogs(200)
  for (const id of idsFrom(0, 200)) write(first, id)
  assert.throws(() => write(first, 200), REFUSED)
  const { count, evictedCount, refusedCount } = producerLimit
  assert.deepEqual({ count, evictedCount, refusedCount }, { count: 200, evictedCount: 0, refusedCount: 1 })
  assert.equal(first.logEndOffset, 200)
})

test('the retry of a record with an old timestamp is recognized after a flood', () => {
  const { first, time } = twoLogs(10)
  const hourOld = { timestamp: at(-3600) }
  write(first, 0, hourOld)
  time.seconds = 600
  for (const id of idsFrom(1, 9)) write(first, id)
  assert.throws(() => write(first, 10), REFUSED)
  assert.equal(write(first, 0, hourOld).isDuplicate, true)
})

test('a producer makes room after ten idle minutes, in whichever log it is, and whatever its timestamps', () => {
  const { first, second, time } = twoLogs(3)
  write(second, 1, { timestamp: at(1_000_000) })
  time.seconds = 1
  write(first, 2)
  write(first, 3)
  time.seconds = 602
  write(first, 4)
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [2, 3, 4], second: [] })
})

test('a follower makes room by evicting idle producers too', () => {
  const { first, time } = twoLogs(10)
  for (const id of idsFrom(0, 10)) replicate(first, id, true)
  time.seconds = 601
  replicate(first, 10, true)
  assert.deepEqual(idsOf(first), idsFrom(1, 10))
})

test('several new producers find room within one second if enough others are idle', () => {
  const { first, time } = twoLogs(10)
  for (const id of idsFrom(0, 10)) write(first, id)
  time.seconds = 601
  for (const id of idsFrom(10, 3)) write(first, id)
  assert.deepEqual(idsOf(first), idsFrom(3, 10))
})

test('a round of evictions ends at the first producer that is not idle', () => {
  const { first, time } = twoLogs(200)
  write(first, 0)
  time.seconds = 601
  for (const id of idsFrom(1, 200)) write(first, id)
  assert.deepEqual(idsOf(first), idsFrom(1, 200))
})

for (const [name, baseSequence] of Object.entries({ 'a new batch': 1, 'a retry': 0 })) {
  test(`${name} starts the ten minutes again`, () => {
    const { first, time } = twoLogs(1)
    write(first, 1)
    time.seconds = 500
    write(first, 1, { baseSequence })
    time.seconds = 1100
    assert.throws(() => write(first, 2), REFUSED)
  })
}

test('a jump of the wall clock evicts and expires no producer', () => {
  const { first } = twoLogs(1)
  write(first, 1)
  const nextYear = at(365 * 86_400)
  assert.equal(first.expireProducers(nextYear, 86_400_000), 0)
  assert.throws(() => write(first, 2, {}, { nowMs: nextYear }), REFUSED)
})

test('a producer with old timestamps expires only after ten idle minutes, or a shorter expiration time', () => {
  const { first, time } = twoLogs(10)
  const expire = (seconds: number, expirationMs: number) => {
    time.seconds = seconds
    return first.expireProducers(at(200_000), expirationMs)
  }
  write(first, 1)
  assert.deepEqual([expire(600, 86_400_000), expire(601, 86_400_000)], [0, 1])
  write(first, 2)
  assert.deepEqual([expire(660, 60_000), expire(661, 60_000)], [0, 1])
})

test('an evicted producer continues with its next sequence', () => {
  const { first, second, time } = twoLogs(1)
  write(first, 1)
  time.seconds = 601
  write(second, 2)
  time.seconds = 1202
  assert.equal(write(first, 1, { baseSequence: 1 }).baseOffset, 1)
})

test('a known producer may begin in another partition at the limit, up to a ceiling', () => {
  const { first, second } = twoLogs(10)
  for (const id of idsFrom(0, 10)) write(first, id)
  for (const id of [0, 1]) write(second, id)
  assert.throws(() => write(second, 2), REFUSED)
})

test('a producer with an open transaction is evicted only after its marker', () => {
  const { first, second, time } = twoLogs(1)
  write(first, 1, inTransaction(1))
  time.seconds = 5000
  assert.throws(() => write(second, 2), REFUSED)
  marker(first, 'ABORT', 1)
  time.seconds = 5601
  write(second, 2)
  assert.deepEqual({ ids: idsOf(first), aborted: first.abortedTransactions(0, 2).length }, { ids: [], aborted: 1 })
})

test('markers, internal topics and batches without a producer id are never refused', () => {
  const { first } = twoLogs(1)
  write(first, 1)
  marker(first, 'COMMIT', 2)
  write(first, 3, {}, { isInternal: true })
  append(first, batchOf({}))
  assert.equal(first.logEndOffset, 4)
})

for (const [name, isFresh, ceiling] of [
  ['a backlog', false, 110],
  ['fresh batches', true, 130],
] as const) {
  test(`a follower takes ${name} within its ceiling, and evicts no producer that the node has admitted`, () => {
    const { first, second, producerLimit } = twoLogs(100)
    for (const id of idsFrom(0, 80)) write(first, id)
    for (const id of idsFrom(1000, 500)) replicate(second, id, isFresh)
    assert.deepEqual({ first: idsOf(first), last: idsOf(second).at(-1) }, { first: idsFrom(0, 80), last: 1499 })
    assert.ok(Math.abs(producerLimit.count - ceiling) <= 2, `${producerLimit.count} producers`)
  })
}

test('a new leader recognizes the retries of the producers that it has replicated', () => {
  const { first } = twoLogs(10)
  for (const id of idsFrom(0, 13)) replicate(first, id, true)
  assert.throws(() => write(first, 13), REFUSED)
  assert.equal(write(first, 0).isDuplicate, true)
})

test('after too long a backlog, a new leader admits new producers, but refuses a possible retry for ten minutes', () => {
  const { first, time } = twoLogs(100)
  for (const id of idsFrom(0, 500)) replicate(first, id, false)
  write(first, 500)
  assert.throws(() => write(first, 7), REFUSED)
  time.seconds = 601
  assert.equal(write(first, 7, { baseSequence: 1 }).baseOffset, 501)
})

test('a long backlog takes no producer from a small log', () => {
  const { first, second } = twoLogs(100)
  replicate(first, 0, false)
  for (const id of idsFrom(1, 500)) replicate(second, id, false)
  assert.deepEqual(idsOf(first), [0])
})

test('expired producers, and those of a truncated or deleted log, no longer count', () => {
  const { made, first, second, producerLimit } = twoLogs(10)
  const counts = () => ({ all: producerLimit.count, stored: producerLimit.storedCount })
  for (const id of [1, 2, 3]) for (const log of [first, second]) write(log, id, { timestamp: at(id) })
  first.expireProducers(at(1), 0)
  assert.deepEqual(counts(), { all: 5, stored: 0 })
  second.forgetProducers()
  assert.deepEqual(counts(), { all: 2, stored: 0 })
  second.loadHistory()
  assert.deepEqual(counts(), { all: 5, stored: 3 })
  write(second, 1, { baseSequence: 1 })
  assert.deepEqual(counts(), { all: 5, stored: 2 })
  made.directory.deleteLog(second, startMs)
  assert.deepEqual(counts(), { all: 2, stored: 0 })
})

for (const [name, restart] of Object.entries({ 'a shutdown': reopen, 'a crash': recover })) {
  test(`after ${name} at the limit, new producers get some room, and no earlier one is forgotten`, async () => {
    const { made, first } = twoLogs(10)
    for (const id of idsFrom(0, 10)) write(first, id, { timestamp: at(-3600) })
    const { producerLimit, time } = limitOf(10)
    time.seconds = 5000
    const { log } = await restart(made, undefined, { producerLimit })
    for (const id of [10, 11]) write(log, id)
    assert.throws(() => write(log, 12), REFUSED)
    assert.equal(write(log, 0).isDuplicate, true)
  })

  test(`after ${name} with less memory, a log keeps its latest producers and its open transactions`, async () => {
    const { made, first } = twoLogs(100)
    write(first, 0, inTransaction(0))
    for (const id of idsFrom(1, 40)) write(first, id, { timestamp: at(-id) })
    const { log, restored } = await restart(made, undefined, { producerLimit: limitOf(4).producerLimit })
    assert.deepEqual({ ids: idsOf(log), restored }, { ids: [0, 37, 38, 39, 40], restored: [] })
  })
}

test('a snapshot that lacks evicted producers does not count as damaged', async () => {
  const { made, first, time } = twoLogs(2)
  for (const id of [1, 2, 3, 4]) {
    time.seconds += 601
    write(first, id)
  }
  const again = await reopen(made, undefined, { mayHaveExpired: () => false })
  assert.equal(write(again.log, 4).isDuplicate, true)
  assert.deepEqual({ restored: again.restored, suspects: suspectsOf(again) }, { restored: [], suspects: [] })
})

test('a large snapshot is decoded only up to the limit, whatever its timestamps', () => {
  const state = new ProducerState(0)
  for (const [baseOffset, seconds] of [0, 9, 5, 1, 5, 8, 5].entries()) {
    const producer = { producerId: baseOffset, producerEpoch: 0, baseSequence: 0, isTransactional: seconds === 0 }
    state.apply(batchOf({ ...producer, baseOffset, timestamp: at(seconds) }), 0)
  }
  const decode = (countMax: number) => {
    const decoded = decodeSnapshot(encodeSnapshot(state), 7, countMax)!
    const { evictedBelow, droppedIdMax } = decoded
    return { ids: Array.from(decoded.entries(), ({ producerId }) => producerId), evictedBelow, droppedIdMax }
  }
  assert.deepEqual(decode(3), { ids: [0, 4, 5, 6], evictedBelow: 7, droppedIdMax: 3 })
  assert.deepEqual(decode(0), { ids: [0], evictedBelow: 7, droppedIdMax: 6 })
  assert.deepEqual(decode(7), { ids: [0, 1, 2, 3, 4, 5, 6], evictedBelow: 0, droppedIdMax: -1 })
})

test('a log keeps only the ended transactions whose markers are not committed yet', () => {
  const { first } = twoLogs(10)
  for (const id of [1, 2, 3]) {
    write(first, id, inTransaction(id))
    marker(first, 'COMMIT', id)
  }
  const kept = () => ({ decided: first.state.producers.dump().decided, stable: first.lastStableOffset(5) })
  first.noteHighWatermark(5)
  assert.deepEqual(kept(), { decided: [[4, 5]], stable: 4 })
  first.forgetProducers()
  assert.deepEqual(kept(), { decided: [[4, 5]], stable: 4 })
})
