import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runToEnd } from '#storage/control-flow.js'
import type { PartitionLog } from '#storage/log/log.js'
import { ProducerLimit } from '#storage/producers/producer-limit.js'
import { ProducerState } from '#storage/producers/producer-state.js'
import { decodeSnapshot, encodeSnapshot } from '#storage/producers/snapshot.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { type Opening, open, recover, reopen, stored, suspectsOf } from '../integrity/support.js'
import { inTransaction } from '../log/support.js'
import { append, type BatchSpec, batchOf, marker, type Rig, startMs, topicId } from '../support.js'

const at = (seconds: number) => startMs + seconds * 1000
const RETRY_SECONDS = 600
/** By this time, the producers that have written in the first minutes are idle. */
const LATER = 1000
const REFUSED = { name: 'LogError', code: 'NOT_ENOUGH_REPLICAS' }

/** The time of all limits, in seconds. Each write sets it. */
let nowSeconds = 0

function limitOf(countMax: number, seconds = 0) {
  nowSeconds = seconds
  const actions: string[] = []
  const onFull = (action: string) => void actions.push(action)
  return { producerLimit: new ProducerLimit({ countMax, now: () => at(nowSeconds), onFull }), actions }
}

function twoLogs(countMax: number, opening: Opening = {}) {
  const limit = limitOf(countMax)
  const made = open(new SimDisk(), { producerLimit: limit.producerLimit, ...opening })
  return { ...limit, made, first: made.log, second: secondLogOf(made) }
}

function secondLogOf({ directory, log }: Rig): PartitionLog {
  return directory.create({ topic: 'events', partition: 1, topicId, config: log.config, nowMs: startMs })
}

/** Appends a batch of the producer at a time in seconds, which is also its timestamp. */
function write(log: PartitionLog, producerId: number, seconds: number, spec: BatchSpec = {}) {
  nowSeconds = seconds
  const batch = batchOf({ producerId, producerEpoch: 0, baseSequence: 0, timestamp: at(seconds), ...spec })
  return append(log, batch, { nowMs: at(seconds) })
}

/** Like `write`, on a follower. */
function replicate(log: PartitionLog, producerId: number, seconds: number, spec: BatchSpec = {}, isFresh = true) {
  nowSeconds = seconds
  const place = { baseOffset: log.logEndOffset, partitionLeaderEpoch: 0 }
  const batch = batchOf({ producerId, producerEpoch: 0, baseSequence: 0, timestamp: at(seconds), ...place, ...spec })
  append(log, batch, { origin: 'replication', nowMs: at(seconds), isFresh })
}

const idsOf = (log: PartitionLog) => log.activeProducers().map(({ producerId }) => producerId)

test('the producers that were idle longest are evicted, in whichever log they are', () => {
  const { first, second, producerLimit, actions } = twoLogs(4)
  write(first, 1, 1)
  write(second, 2, 2)
  write(first, 3, 3)
  write(second, 4, 4)
  write(first, 1, 5, { baseSequence: 1 })
  assert.deepEqual(actions, [])
  write(first, 6, LATER)
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [3, 1, 6], second: [4] })
  write(second, 7, LATER)
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [1, 6], second: [4, 7] })
  assert.deepEqual({ count: producerLimit.count, evicted: producerLimit.evictedCount }, { count: 4, evicted: 2 })
  assert.deepEqual(actions, ['evicted', 'evicted'])
})

test('one round evicts the oldest producers of several logs', () => {
  const { first, second } = twoLogs(256)
  for (let id = 0; id < 224; id++) write(id === 1 || id === 4 ? second : first, id, id)
  write(first, 224, LATER)
  assert.deepEqual({ first: idsOf(first)[0], second: idsOf(second) }, { first: 5, second: [4] })
})

test('a new producer is refused until another one is idle, so that retries are recognized', () => {
  const { first, second, producerLimit, actions } = twoLogs(1)
  write(first, 1, 1, { timestamp: 1 })
  assert.throws(() => write(second, 2, RETRY_SECONDS), REFUSED)
  assert.equal(write(first, 1, RETRY_SECONDS, { timestamp: 1 }).isDuplicate, true)
  assert.deepEqual({ actions, refused: producerLimit.refusedCount }, { actions: ['refused'], refused: 1 })
  assert.equal(write(second, 2, RETRY_SECONDS + 1).baseOffset, 0)
})

test('short-lived producers are never refused if they come slowly enough', () => {
  const { first, producerLimit } = twoLogs(64)
  for (let id = 0; id < 1000; id++) write(first, id, 12 * id)
  assert.equal(producerLimit.count, 56)
})

test('a flood spares an active producer, even if its timestamps are old', () => {
  const { first, second } = twoLogs(10)
  for (let step = 0; step < 20; step++) {
    const spec = { baseSequence: step, timestamp: 1 }
    write(second, 0, 400 * step, spec)
    for (let id = 1; id <= 4; id++) write(first, 4 * step + id, 400 * step + 1)
    assert.equal(write(second, 0, 400 * step + 2, spec).isDuplicate, true)
  }
})

test('an evicted producer continues with its next sequence while new ones are refused, but only up to the limit', () => {
  const { first, second } = twoLogs(8)
  for (const id of [1, 2]) write(first, id, 1)
  for (let id = 10; id < 17; id++) write(second, id, LATER)
  assert.throws(() => write(second, 17, LATER), REFUSED)
  assert.equal(write(first, 1, LATER, { baseSequence: 1 }).baseOffset, 2)
  assert.throws(() => write(first, 2, LATER, { baseSequence: 1 }), REFUSED)
})

test('a producer with an open transaction is evicted only after its marker', () => {
  const { first, second } = twoLogs(2)
  for (const id of [1, 2, 3]) replicate(first, id, id, inTransaction(id))
  assert.throws(() => write(second, 4, LATER), REFUSED)
  assert.deepEqual({ ids: idsOf(first), stable: first.lastStableOffset(3) }, { ids: [1, 2, 3], stable: 0 })
  marker(first, 'ABORT', 1)
  marker(first, 'COMMIT', 2)
  write(second, 5, 2 * LATER)
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [3], second: [5] })
  assert.equal(first.abortedTransactions(0, 5).length, 1)
})

test('a follower displaces no active producer of another log, and its backlog does not lock out new ones', () => {
  const { first, second } = twoLogs(6)
  write(first, 1, LATER)
  for (let id = 10; id < 20; id++) replicate(second, id, LATER, { timestamp: at(0) }, false)
  write(first, 2, LATER)
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [1, 2], second: [16, 17, 18, 19] })
  for (let id = 20; id < 30; id++) replicate(second, id, LATER, { timestamp: at(0) })
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [1, 2], second: [26, 27, 28, 29] })
  assert.throws(() => write(first, 3, LATER + 1), REFUSED)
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
    const { producerLimit } = limitOf(5, LATER)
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
  for (const id of [1, 2, 3, 4]) replicate(first, id, id)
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
  for (const id of [2, 3]) write(second, id, LATER + id)
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [], second: [2, 3] })
})

test('a loaded producer counts as active if an earlier batch is recent, or if its log has few producers', () => {
  const { first, second } = twoLogs(6)
  for (const id of [1, 2, 3]) write(first, id, 1)
  write(first, 4, LATER)
  write(first, 5, LATER, { timestamp: 1 })
  write(second, 6, LATER, { timestamp: 1 })
  for (const log of [first, second]) {
    log.roll(startMs)
    log.forgetProducers()
    log.loadHistory()
  }
  for (const id of [7, 8, 9]) write(first, id, LATER)
  assert.throws(() => write(first, 10, LATER), REFUSED)
  assert.deepEqual({ first: idsOf(first), second: idsOf(second) }, { first: [4, 5, 7, 8, 9], second: [6] })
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

/** A follower that had to evict producer 5 a second after its two batches. The limit then has room again. */
function afterEarlyEviction(opening: Opening = {}) {
  const logs = twoLogs(1, opening)
  replicate(logs.first, 5, 1)
  replicate(logs.first, 5, 1, { baseSequence: 1 })
  logs.first.roll(startMs)
  replicate(logs.first, 6, 2)
  logs.producerLimit.countMax = 10
  return logs
}

test('the retry of a producer that a follower has evicted is refused, with its old or with a new timestamp', () => {
  const { first } = afterEarlyEviction()
  assert.throws(() => write(first, 5, 30, { timestamp: at(1) }), REFUSED)
  assert.throws(() => write(first, 5, RETRY_SECONDS, { baseSequence: 1 }), REFUSED)
  assert.throws(() => write(first, 5, 30, { timestamp: at(3000) }), REFUSED)
  assert.equal(write(first, 5, RETRY_SECONDS + 1, { baseSequence: 2 }).baseOffset, 3)
})

test('a producer with a higher id than the evicted ones is not refused', () => {
  const { first } = afterEarlyEviction()
  assert.equal(write(first, 7, 3, { timestamp: at(1) }).baseOffset, 3)
})

test('a producer that was evicted between two batches must wait with the retry of the first, but not with the next', () => {
  const { first } = afterEarlyEviction()
  replicate(first, 5, 3, { baseSequence: 2 })
  assert.throws(() => write(first, 5, 4, { baseSequence: 1 }), REFUSED)
  assert.equal(write(first, 5, 4, { baseSequence: 3 }).baseOffset, 4)
})

test('a producer that looks idle only by its timestamps gets no duplicate, and one that is idle needs no pause', () => {
  const { first, producerLimit } = twoLogs(1)
  for (const id of [4, 5, 6]) replicate(first, id, LATER, { timestamp: at(1) }, false)
  producerLimit.countMax = 10
  assert.throws(() => write(first, 5, LATER + 1, { timestamp: at(1) }), REFUSED)
  assert.equal(write(first, 4, LATER + 1, { baseSequence: 1 }).baseOffset, 3)
})

test('the producers of copied batches cause no refusal when they are evicted', () => {
  const { first, producerLimit } = twoLogs(1)
  for (const id of [1, 2]) replicate(first, 2 ** 44 + id, 1)
  producerLimit.countMax = 10
  assert.equal(write(first, 5, 2).baseOffset, 2)
})

test('the retry of an earlier batch is refused, even if the last batch has a much older timestamp', () => {
  const { first, producerLimit } = twoLogs(1)
  replicate(first, 5, LATER)
  replicate(first, 5, LATER, { baseSequence: 1, timestamp: 1 })
  replicate(first, 6, LATER)
  producerLimit.countMax = 10
  assert.throws(() => write(first, 5, LATER), REFUSED)
})

test("a known producer gets Kafka's error for a gap, although the node is full", () => {
  const { first } = twoLogs(1)
  write(first, 1, 1)
  write(first, 2, LATER)
  assert.throws(() => write(first, 2, LATER, { baseSequence: 5 }), { code: 'OUT_OF_ORDER_SEQUENCE_NUMBER' })
})

test('a temporary state is cut down to the limit, even if none of its producers is idle', () => {
  const { producerLimit } = limitOf(2)
  const state = new ProducerState(0)
  for (const id of [0, 1, 2, 3])
    state.apply(batchOf({ producerId: id, producerEpoch: 0, baseSequence: 0, baseOffset: id, timestamp: at(0) }), 0)
  producerLimit.holdApart(state)
  assert.deepEqual({ own: state.count, node: producerLimit.count }, { own: 2, node: 0 })
})

/** Each ends the process, and returns the disk that the next one finds. */
const STOPS: Record<string, (made: Rig) => Promise<SimDisk>> = {
  'a shutdown': async ({ directory, disk }) => {
    await directory.close(7, log => log.logEndOffset)
    return disk
  },
  'a kill just after a roll': async ({ log, disk }) => {
    log.roll(startMs)
    return disk.killed()
  },
  'a kill after a resume point': async ({ directory, disk }) => {
    runToEnd(directory.checkpointResumePoints())
    await new Promise(resolve => setImmediate(resolve))
    return disk.killed()
  },
}

for (const [name, stop] of Object.entries(STOPS)) {
  test(`after ${name}, the retry of an evicted producer is refused for one more period, whatever the time`, async () => {
    const disk = await stop(afterEarlyEviction({ pageCacheId: 'boot' }).made)
    const { producerLimit } = limitOf(10, 10 * LATER)
    const { log } = open(disk, { producerLimit, pageCacheId: 'boot', wasKilled: name !== 'a shutdown' })
    log.loadHistory()
    const retry = { baseSequence: 1, timestamp: at(1) }
    assert.throws(() => write(log, 5, 10 * LATER + RETRY_SECONDS - 1, retry), REFUSED)
    assert.equal(write(log, 5, 10 * LATER + RETRY_SECONDS, { ...retry, baseSequence: 2 }).baseOffset, 3)
  })
}

test('a node that restarts with less memory refuses the retries of the producers that it leaves out', async () => {
  const { made, first } = twoLogs(10)
  for (const id of [1, 2, 3]) {
    write(first, id, id)
    // The producers of deleted records are only in the snapshot.
    first.roll(startMs)
    first.advanceStart(id)
    first.deleteOldSegments(startMs, id)
  }
  const { producerLimit } = limitOf(1, 4)
  const { log } = await reopen(made, undefined, { producerLimit })
  log.loadHistory()
  producerLimit.countMax = 10
  assert.throws(() => write(log, 2, 5), REFUSED)
})

test('the integrity record names early evictions only while a retry can arrive', () => {
  const { made, first } = afterEarlyEviction()
  first.roll(startMs)
  assert.deepEqual(stored(made.disk).evictedEarly, [5, at(1)])
  write(first, 7, LATER)
  first.state.integrity.store()
  assert.deepEqual([stored(made.disk).evictedEarly, first.hasEarlyEvictions], [undefined, false])
})

test('a copy of the log takes over its early evictions', async () => {
  const ways: Record<string, (from: PartitionLog, to: PartitionLog) => unknown> = {
    'from memory': (from, to) => to.takeOver(from),
    'from the integrity record': (from, to) => {
      from.roll(startMs)
      from.forgetProducers()
      to.loadHistory()
      to.takeOver(from)
    },
    'with its beginning': async (from, to) => {
      from.roll(startMs)
      from.advanceStart(3)
      from.deleteOldSegments(startMs, 3)
      to.restartAt(await from.localBeginning())
    },
  }
  for (const [name, copy] of Object.entries(ways)) {
    const { first, second } = afterEarlyEviction()
    await copy(first, second)
    assert.throws(() => write(second, 5, 3), REFUSED, name)
  }
})
