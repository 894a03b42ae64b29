import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, ErrorCode, errorName } from '#protocol/errors.js'
import {
  baseSequence,
  isControl,
  isTransactional,
  producerEpoch,
  producerId,
  recordsCount,
} from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { buildEndTransactionMarker, coordinatorEpochOf, readControlMarker } from '#protocol/records/control.js'
import type { ShardKind } from '#src/coordinator/shard.js'
import {
  batchBytes,
  type RecordOrigin,
  type ShardEffect,
  type ShardEvent,
  type ShardMachine,
  type ShardRecord,
  type VerifiedProducer,
} from '#src/coordinator/shard-machine.js'
import { ShardRuntime } from '#src/coordinator/shard-runtime.js'
import type { Millis } from '#src/runtime/ports.js'
import { VerificationGuard } from '#storage/producers/verification-guards.js'
import { type LogLine, MemoryLog, memoryLogger, VirtualClock } from './support.js'

/** Keeps texts in order: put adds some, get tells all, wait is answered when it is due. */
type Command =
  | { readonly put: readonly string[]; readonly atomic?: boolean; readonly producer?: VerifiedProducer }
  | { readonly get: true }
  | { readonly refuse: ErrorCode }
  | { readonly wait: Millis }

type Effect = ShardEffect<string, ShardRecord>

class Notebook implements ShardMachine<Command, string, ShardRecord> {
  readonly notes: string[] = []
  readonly origins: RecordOrigin[] = []
  isClosed = false
  #waiting: { readonly at: Millis; readonly ticket: number }[] = []

  get deadline(): Millis {
    return Math.min(Infinity, ...this.#waiting.map(({ at }) => at))
  }

  step(event: ShardEvent<Command>, now: Millis): readonly Effect[] {
    if (event.type === 'loaded')
      return [{ type: 'log', level: 'info', fields: {}, message: `loaded ${this.notes.length}` }]
    if (event.type === 'tick') {
      const due = this.#waiting.filter(({ at }) => at <= now)
      this.#waiting = this.#waiting.filter(({ at }) => at > now)
      return due.map(({ ticket }) => ({ type: 'response', ticket, response: `waited until ${now}` }))
    }
    const { ticket, command } = event
    if ('get' in command) return [{ type: 'response', ticket, response: this.notes.join(' ') }]
    if ('refuse' in command) return [{ type: 'refuse', ticket, error: command.refuse }]
    if ('wait' in command) {
      this.#waiting.push({ at: now + command.wait, ticket })
      return []
    }
    const records = command.put.map(note => ({ key: Buffer.from(note), value: null }))
    const { atomic = true, producer } = command
    return [
      { type: 'append', records, atomic, ...(producer === undefined ? {} : { producer }) },
      { type: 'response', ticket, response: `${this.notes.length} before` },
    ]
  }

  replay(record: ShardRecord, origin: RecordOrigin): void {
    this.notes.push(Buffer.from(record.key).toString())
    this.origins.push(origin)
  }

  replayMarker(producer: number, isCommitted: boolean): void {
    this.notes.push(`${isCommitted ? 'commit' : 'abort'}:${producer}`)
  }

  close(): void {
    this.isClosed = true
  }
}

function setUp(overrides: Partial<ShardKind<Command, string, ShardRecord>> = {}) {
  const clock = new VirtualClock()
  const lines: LogLine[] = []
  const machines: Notebook[] = []
  const runtime = new ShardRuntime<Command, string, ShardRecord>(
    {
      topic: 'notes',
      createMachine: () => {
        const machine = new Notebook()
        machines.push(machine)
        return machine
      },
      decode: (key, value) => {
        const text = Buffer.from(key ?? []).toString()
        if (text === 'unknown') return null
        if (text === 'damaged') throw new Error('it is damaged')
        return { key: Buffer.from(key!), value }
      },
      commitTimeoutMs: 5000,
      loadBytesMax: 1000,
      compression: 'none',
      ticketsMax: 100,
      ...overrides,
    },
    clock,
    memoryLogger(lines),
  )
  return { clock, lines, machines, runtime }
}

/** Returns a runtime that leads partition 0. */
function leading(log = new MemoryLog(), overrides: Parameters<typeof setUp>[0] = {}) {
  const setting = setUp(overrides)
  setting.runtime.lead(0, log)
  return { ...setting, log }
}

/** What a promise has come to so far. */
function watch(promise: Promise<string>): { readonly outcome: string } {
  const watched = { outcome: 'waiting' }
  promise.then(
    response => void (watched.outcome = response),
    error => void (watched.outcome = error instanceof ApiError ? errorName(error.code) : String(error)),
  )
  return watched
}

const GUARD = new VerificationGuard({
  producerId: 9,
  producerEpoch: 3,
  baseSequence: -1,
  addsPartition: false,
  leaderEpoch: 0,
  nowMs: 0,
})
const PRODUCER = { producerId: 9, producerEpoch: 3, guard: GUARD }
const MARKER = { producerId: 9, producerEpoch: 3, isCommit: true, coordinatorEpoch: 5, transactionVersion: 2 }

function batchOf(...notes: string[]): Buffer {
  return buildBatch({ records: notes.map(note => ({ timestamp: 1, key: Buffer.from(note), value: null })) })
}

test('an empty partition is available at once, and partitions of other leaders are not', async () => {
  const { clock, runtime } = setUp()
  runtime.lead(3, new MemoryLog())
  assert.deepEqual([...runtime.states()], [[3, 'active']])
  const put = watch(runtime.submit(3, { put: ['a'] }))
  const other = watch(runtime.submit(4, { get: true }))
  await clock.settle()
  assert.equal(put.outcome, '0 before')
  assert.equal(other.outcome, 'NOT_COORDINATOR')
})

test('commands of one turn are appended as one batch, in order, and replayed at once', async () => {
  const { clock, machines, runtime, log } = leading()
  const first = watch(runtime.submit(0, { put: ['a', 'b'] }))
  const second = watch(runtime.submit(0, { put: ['c'] }))
  const read = watch(runtime.submit(0, { get: true }))
  await clock.settle()
  assert.deepEqual([first.outcome, second.outcome, read.outcome], ['0 before', '2 before', 'a b c'])
  assert.equal(log.appends, 1)
  assert.equal(recordsCount(log.batches[0]!, 0), 3)
  assert.equal(producerId(log.batches[0]!, 0), -1)
  const origins = [0, 1, 2].map(offset => ({ offset, producerId: -1 }))
  assert.deepEqual(machines[0]!.origins, origins, 'records know their offsets before they are written')
})

test('a heartbeat waits only for the records that it may read', async () => {
  const heartbeats = {
    isOne: (command: Command) => 'get' in command,
    ignore: ({ key }: ShardRecord) => key[0] === 0x6f,
  }
  const { clock, runtime, log } = leading(new MemoryLog(false), { heartbeats })
  const commit = watch(runtime.submit(0, { put: ['offset'] }))
  const early = watch(runtime.submit(0, { get: true }))
  watch(runtime.submit(0, { put: ['member'] }))
  const late = watch(runtime.submit(0, { get: true }))
  await clock.settle()
  assert.deepEqual([commit.outcome, early.outcome, late.outcome], ['waiting', 'offset', 'waiting'])
  log.commit()
  await clock.settle()
  assert.equal(late.outcome, 'offset member')
})

test('a response does not time out while the log waits for its own slow disk', async () => {
  const log = Object.assign(new MemoryLog(false), { awaitsOwnDisk: true })
  const { clock, runtime } = leading(log)
  const put = watch(runtime.submit(0, { put: ['a'] }))
  await clock.advance(20_000)
  assert.equal(put.outcome, 'waiting')
  log.awaitsOwnDisk = false
  await clock.advance(2000)
  assert.equal(put.outcome, 'REQUEST_TIMED_OUT')
})

test('responses wait until the records before them are committed, also those of reads', async () => {
  const { clock, runtime, log } = leading(new MemoryLog(false))
  const before = watch(runtime.submit(0, { get: true }))
  await clock.settle()
  assert.equal(before.outcome, '', 'nothing has been written yet')
  const first = watch(runtime.submit(0, { put: ['a'] }))
  await clock.settle()
  const second = watch(runtime.submit(0, { put: ['b'] }))
  const read = watch(runtime.submit(0, { get: true }))
  const refusal = watch(runtime.submit(0, { refuse: ErrorCode.UNKNOWN_MEMBER_ID }))
  await clock.settle()
  assert.deepEqual(
    [first, second, read, refusal].map(each => each.outcome),
    ['waiting', 'waiting', 'waiting', 'waiting'],
  )
  log.commit(1)
  await clock.settle()
  assert.deepEqual([first.outcome, second.outcome, read.outcome], ['0 before', 'waiting', 'waiting'])
  log.commit(2)
  await clock.settle()
  assert.deepEqual([second.outcome, read.outcome, refusal.outcome], ['1 before', 'a b', 'UNKNOWN_MEMBER_ID'])
})

test('a response that waits too long for its commit fails, and the state stays', async () => {
  const { clock, runtime, log } = leading(new MemoryLog(false), { commitTimeoutMs: 5000 })
  const put = watch(runtime.submit(0, { put: ['a'] }))
  await clock.advance(3000)
  const read = watch(runtime.submit(0, { get: true }))
  await clock.advance(1999)
  assert.equal(put.outcome, 'waiting')
  await clock.advance(1)
  assert.deepEqual([put.outcome, read.outcome], ['REQUEST_TIMED_OUT', 'waiting'])
  log.commit()
  await clock.settle()
  assert.equal(read.outcome, 'a')
  assert.equal(clock.timerCount, 0)
})

test('when an append fails, waiting commands fail, and the state is reloaded from the log', async () => {
  const { clock, machines, runtime, lines, log } = leading()
  const first = watch(runtime.submit(0, { put: ['a'] }))
  const parked = watch(runtime.submit(0, { wait: 60_000 }))
  await clock.settle()
  assert.equal(first.outcome, '0 before')
  log.failure = ErrorCode.NOT_ENOUGH_REPLICAS
  const lost = watch(runtime.submit(0, { put: ['b'] }))
  await clock.settle()
  assert.deepEqual([lost.outcome, parked.outcome], ['NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS'])
  assert(machines[0]!.isClosed)
  assert.deepEqual([...runtime.states().values()], ['loading'])
  const early = watch(runtime.submit(0, { get: true }))
  await clock.advance(100)
  assert.equal(early.outcome, 'COORDINATOR_LOAD_IN_PROGRESS')
  const read = watch(runtime.submit(0, { get: true }))
  await clock.settle()
  assert.equal(read.outcome, 'a', 'b was never written')
  assert(lines.some(({ level, message }) => level === 'info' && message.includes('NOT_ENOUGH_REPLICAS')))
})

test('a failed append is a warning, unless replicas have been missing for less than five seconds', async () => {
  const { clock, runtime, lines, log } = leading()
  const levelAfter = async (failure: typeof log.failure) => {
    await clock.advance(3000)
    lines.length = 0
    log.failure = failure
    watch(runtime.submit(0, { put: ['a'] }))
    await clock.settle()
    return lines.find(({ message }) => message.startsWith('cannot append'))?.level
  }
  assert.equal(await levelAfter(ErrorCode.NOT_ENOUGH_REPLICAS), 'info')
  assert.equal(await levelAfter(ErrorCode.NOT_ENOUGH_REPLICAS), 'info')
  assert.equal(await levelAfter(ErrorCode.NOT_ENOUGH_REPLICAS), 'warn')
  assert.equal(await levelAfter(null), undefined)
  assert.equal(await levelAfter(ErrorCode.NOT_ENOUGH_REPLICAS), 'info')
  assert.equal(await levelAfter(ErrorCode.KAFKA_STORAGE_ERROR), 'warn')
})

test('reloading a partition backs off until it succeeds', async () => {
  const { clock, machines, runtime, log } = leading()
  for (let round = 0; round < 12; round++) {
    log.failure = ErrorCode.KAFKA_STORAGE_ERROR
    const lost = watch(runtime.submit(0, { put: ['x'] }))
    await clock.settle()
    assert.equal(lost.outcome, 'KAFKA_STORAGE_ERROR')
    await clock.advance(Math.min(100 * 2 ** round, 10_000))
    assert.deepEqual([...runtime.states().values()], ['active'], `round ${round}`)
  }
  assert.equal(machines.length, 13)
  const put = watch(runtime.submit(0, { put: ['y'] }))
  await clock.settle()
  assert.equal(put.outcome, '0 before')
})

test('a foreign record in the log makes the shard reload', async () => {
  const { clock, runtime, log } = leading()
  log.append(batchOf('stranger'))
  const lost = watch(runtime.submit(0, { put: ['mine'] }))
  await clock.settle()
  assert.equal(lost.outcome, 'NOT_COORDINATOR')
  await clock.advance(100)
  const read = watch(runtime.submit(0, { get: true }))
  await clock.settle()
  assert.equal(read.outcome, 'stranger mine', 'what was written is there, though its writer was not told')
})

test('batches do not exceed the limit of the log, and atomic records are not split', async () => {
  const { clock, runtime } = setUp()
  const log = new MemoryLog()
  log.batchBytesMax = 100
  runtime.lead(0, log)
  const three = ['aaaaaaaa', 'bbbbbbbb', 'cccccccc']
  assert(batchBytes(three.map(key => ({ key: Buffer.from(key), value: null }))) > 100)
  void runtime.submit(0, { put: three, atomic: false })
  await clock.settle()
  assert.deepEqual(
    log.batches.map(batch => recordsCount(batch, 0)),
    [2, 1],
  )
  assert(log.batches.every(batch => batch.length <= 100))
  void runtime.submit(0, { put: ['dddddddd'] })
  void runtime.submit(0, { put: ['eeeeeeee', 'ffffffff'] })
  await clock.settle()
  assert.deepEqual(
    log.batches.map(batch => recordsCount(batch, 0)),
    [2, 1, 1, 2],
  )
})

test('the size of a batch is known before it is built', () => {
  for (const length of [0, 1, 63, 64, 200, 8191, 8192, 70_000]) {
    for (const count of [1, 2, 65, 70]) {
      const records = Array.from({ length: count }, (_, index) => ({
        timestamp: 5,
        key: Buffer.alloc(length),
        value: index % 2 === 0 ? null : Buffer.alloc(length),
      }))
      assert.equal(batchBytes(records), buildBatch({ records }).length)
    }
  }
})

test('a log is replayed from start to end, batch by batch, with its transactions', async () => {
  const { clock, machines, runtime } = setUp({ loadBytesMax: 150 })
  const log = new MemoryLog()
  log.append(batchOf('a', 'b'))
  log.append(buildBatch({ records: [{ timestamp: 1, key: Buffer.from('z'), value: null }], compression: 'gzip' }))
  const inTransaction = { producerId: 9, producerEpoch: 0, isTransactional: true, baseSequence: 0 }
  log.append(buildBatch({ records: [{ timestamp: 1, key: Buffer.from('t'), value: null }], ...inTransaction }))
  const marker = { coordinatorEpoch: 0, producerId: 9, producerEpoch: 0, timestamp: 1 }
  log.append(buildEndTransactionMarker({ type: 'COMMIT', ...marker }))
  log.append(buildEndTransactionMarker({ type: 'ABORT', ...marker }))
  runtime.lead(0, log)
  assert.deepEqual([...runtime.states().values()], ['loading'])
  const early = watch(runtime.submit(0, { get: true }))
  const patient = watch(runtime.submitWhenLoaded(0, { get: true }))
  await clock.settle()
  assert.equal(early.outcome, 'COORDINATOR_LOAD_IN_PROGRESS')
  assert.equal(patient.outcome, 'a b z t commit:9 abort:9')
  assert(log.reads > 2, 'in several reads')
  assert.deepEqual(
    machines[0]!.origins.map(({ offset }) => offset),
    [0, 1, 2, 3],
  )
  assert.deepEqual(
    machines[0]!.origins.map(each => each.producerId),
    [-1, -1, -1, 9],
  )
})

test('records of a transaction are in a batch of their own, and a marker follows the records before it', async () => {
  const { clock, machines, runtime, log } = leading()
  const puts = [
    runtime.submit(0, { put: ['a'] }),
    runtime.submit(0, { put: ['b', 'c'], producer: PRODUCER }),
    runtime.submit(0, { put: ['d'] }),
  ].map(watch)
  const marker = watch(runtime.writeMarker(0, MARKER).then(() => 'written'))
  puts.push(watch(runtime.submit(0, { put: ['e'] })))
  await clock.settle()
  assert.deepEqual(
    [...puts, marker].map(each => each.outcome),
    ['0 before', '1 before', '3 before', '5 before', 'written'],
  )
  assert.deepEqual(machines[0]!.notes, ['a', 'b', 'c', 'd', 'commit:9', 'e'])
  assert.deepEqual(
    machines[0]!.origins.map(each => [each.offset, each.producerId]),
    [0, 1, 2, 3, 5].map(offset => [offset, offset === 1 || offset === 2 ? 9 : -1]),
  )
  const headers = log.batches.map(batch => [
    recordsCount(batch, 0),
    producerId(batch, 0),
    producerEpoch(batch, 0),
    isTransactional(batch, 0),
    isControl(batch, 0),
  ])
  assert.deepEqual(headers, [
    [1, -1, -1, false, false],
    [2, 9, 3, true, false],
    [1, -1, -1, false, false],
    [1, 9, 3, true, true],
    [1, -1, -1, false, false],
  ])
  assert.equal(baseSequence(log.batches[1]!, 0), 0, 'as Kafka writes it')
  const written = readControlMarker(log.batches[3]!, 0)!
  assert.deepEqual([written.type, coordinatorEpochOf(written.value)], ['COMMIT', 5])
  assert.deepEqual(log.transactions, [undefined, { guard: GUARD }, undefined, { transactionVersion: 2 }, undefined])
  runtime.lead(1, log.copy())
  const read = watch(runtime.submitWhenLoaded(1, { get: true }))
  await clock.settle()
  assert.equal(read.outcome, 'a b c d commit:9 e', 'the log contains the same')
})

test('a marker is acknowledged when it is committed, or times out', async () => {
  const { clock, machines, runtime, log } = leading(new MemoryLog(false))
  const first = watch(runtime.writeMarker(0, { ...MARKER, isCommit: false }).then(() => 'written'))
  await clock.settle()
  assert.deepEqual([first.outcome, machines[0]!.notes], ['waiting', ['abort:9']])
  log.commit()
  await clock.settle()
  assert.equal(first.outcome, 'written')
  const second = watch(runtime.writeMarker(0, MARKER).then(() => 'written'))
  await clock.advance(5000)
  assert.equal(second.outcome, 'REQUEST_TIMED_OUT')
})

test('a refused transaction or marker fails alone, and the state stays', async () => {
  const { clock, machines, runtime, log } = leading()
  const before = watch(runtime.submit(0, { put: ['a'] }))
  await clock.settle()
  log.failure = ErrorCode.INVALID_PRODUCER_EPOCH
  const fenced = watch(runtime.submit(0, { put: ['b'], producer: PRODUCER }))
  const after = watch(runtime.submit(0, { put: ['c'] }))
  await clock.settle()
  log.failure = ErrorCode.TRANSACTION_COORDINATOR_FENCED
  const marker = watch(runtime.writeMarker(0, MARKER).then(() => 'written'))
  const read = watch(runtime.submit(0, { get: true }))
  await clock.settle()
  assert.deepEqual(
    [before, fenced, after, marker, read].map(each => each.outcome),
    ['0 before', 'INVALID_PRODUCER_EPOCH', '1 before', 'TRANSACTION_COORDINATOR_FENCED', 'a c'],
  )
  assert.equal(machines.length, 1)
})

test('when the records before a marker cannot be written, the state is reloaded without either', async () => {
  const { clock, machines, runtime, log } = leading()
  log.failure = ErrorCode.NOT_ENOUGH_REPLICAS
  const put = watch(runtime.submit(0, { put: ['a'] }))
  const marker = watch(runtime.writeMarker(0, MARKER).then(() => 'written'))
  await clock.settle()
  assert.deepEqual([put.outcome, marker.outcome], ['NOT_ENOUGH_REPLICAS', 'NOT_ENOUGH_REPLICAS'])
  const early = watch(runtime.writeMarker(0, MARKER).then(() => 'written'))
  const elsewhere = watch(runtime.writeMarker(7, MARKER).then(() => 'written'))
  await clock.advance(100)
  assert.deepEqual([early.outcome, elsewhere.outcome], ['COORDINATOR_LOAD_IN_PROGRESS', 'NOT_COORDINATOR'])
  assert.deepEqual(machines[1]!.notes, [])
})

test('records of unknown types are ignored with one warning', async () => {
  const { clock, runtime, lines } = setUp()
  const log = new MemoryLog()
  log.append(batchOf('a', 'unknown', 'b', 'unknown'))
  runtime.lead(0, log)
  await clock.settle()
  const read = watch(runtime.submit(0, { get: true }))
  await clock.settle()
  assert.equal(read.outcome, 'a b')
  assert.equal(lines.filter(({ level }) => level === 'warn').length, 1)
})

test('an invalid record makes the partition unavailable, and the error names its offset', async () => {
  const { clock, runtime, lines } = setUp()
  const log = new MemoryLog()
  log.append(batchOf('a', 'b'))
  log.append(batchOf('c', 'damaged', 'd'))
  runtime.lead(0, log)
  const patient = watch(runtime.submitWhenLoaded(0, { get: true }))
  await clock.settle()
  assert.deepEqual([...runtime.states().values()], ['failed'])
  const read = watch(runtime.submit(0, { get: true }))
  await clock.advance(100_000)
  assert.deepEqual([read.outcome, patient.outcome], ['NOT_COORDINATOR', 'NOT_COORDINATOR'])
  const [line] = lines.filter(({ level }) => level === 'error')
  assert.match(line!.message, /cannot replay the record at offset 3: it is damaged/)
})

test('a failed read is retried', async () => {
  const { clock, runtime } = setUp()
  const log = new MemoryLog()
  log.append(batchOf('a'))
  log.readFailure = new Error('EIO')
  runtime.lead(0, log)
  await clock.settle()
  assert.deepEqual([...runtime.states().values()], ['loading'])
  await clock.advance(100)
  const read = watch(runtime.submit(0, { get: true }))
  await clock.settle()
  assert.equal(read.outcome, 'a')
})

test('uncommitted records of a loaded log are not visible before they are committed', async () => {
  const { clock, runtime } = setUp()
  const log = new MemoryLog(false)
  log.append(batchOf('a'))
  runtime.lead(0, log)
  await clock.settle()
  const read = watch(runtime.submit(0, { get: true }))
  await clock.settle()
  assert.equal(read.outcome, 'waiting')
  log.commit()
  await clock.settle()
  assert.equal(read.outcome, 'a')
})

test('when leadership is lost, waiting commands fail; when it returns, the log is loaded again', async () => {
  const { clock, machines, runtime, log } = leading(new MemoryLog(false))
  const parked = watch(runtime.submit(0, { wait: 60_000 }))
  const put = watch(runtime.submit(0, { put: ['a'] }))
  await clock.settle()
  const late = watch(runtime.submit(0, { get: true }))
  runtime.resign(0)
  await clock.settle()
  assert.deepEqual(
    [parked, put, late].map(each => each.outcome),
    Array(3).fill('NOT_COORDINATOR'),
  )
  assert.equal(clock.timerCount, 0, 'no timer is left')
  assert(machines[0]!.isClosed)
  log.commit()
  runtime.lead(0, log)
  await clock.settle()
  const read = watch(runtime.submit(0, { get: true }))
  await clock.settle()
  assert.equal(read.outcome, 'a')
})

test('losing leadership stops loading', async () => {
  const { clock, machines, runtime } = setUp()
  const log = new MemoryLog()
  log.append(batchOf('a'))
  runtime.lead(0, log)
  const patient = watch(runtime.submitWhenLoaded(0, { get: true }))
  runtime.resign(0)
  await clock.settle()
  assert.equal(patient.outcome, 'NOT_COORDINATOR')
  assert.equal(runtime.states().size, 0)
  assert.deepEqual(machines[0]!.notes, [])
})

test('a repeated `lead` has no effect, unless the log is another one', async () => {
  const { clock, machines, runtime, log } = leading()
  runtime.lead(0, log)
  assert.equal(machines.length, 1)
  runtime.lead(0, new MemoryLog())
  assert.equal(machines.length, 2)
  await clock.settle()
})

test('the machine gets a tick at its deadline', async () => {
  const { clock, runtime } = setUp()
  runtime.lead(0, new MemoryLog())
  const late = watch(runtime.submit(0, { wait: 500 }))
  await clock.advance(100)
  const soon = watch(runtime.submit(0, { wait: 50 }))
  await clock.advance(49)
  assert.equal(soon.outcome, 'waiting')
  await clock.advance(1)
  assert.deepEqual([soon.outcome, late.outcome], ['waited until 150', 'waiting'])
  await clock.advance(350)
  assert.equal(late.outcome, 'waited until 500')
  assert.equal(clock.timerCount, 0)
})

test('the number of waiting commands is limited', async () => {
  const { clock, runtime } = setUp({ ticketsMax: 2 })
  runtime.lead(0, new MemoryLog())
  const waiting = [1, 2, 3].map(() => watch(runtime.submit(0, { wait: 10 })))
  await clock.settle()
  assert.deepEqual(
    waiting.map(each => each.outcome),
    ['waiting', 'waiting', 'COORDINATOR_NOT_AVAILABLE'],
  )
  await clock.advance(10)
  assert.equal(watch(runtime.submit(0, { get: true })).outcome, 'waiting')
  await clock.settle()
})

test('only a few partitions are loaded at the same time', async () => {
  const { clock, runtime } = setUp()
  const logs = Array.from({ length: 7 }, () => {
    const log = new MemoryLog()
    log.append(batchOf('a'))
    return log
  })
  for (const [partition, log] of logs.entries()) runtime.lead(partition, log)
  assert.deepEqual(logs.map(log => log.reads).filter(reads => reads > 0).length, 0)
  await clock.settle()
  assert.deepEqual(new Set(runtime.states().values()), new Set(['active']))
  runtime.close()
  assert.equal(runtime.states().size, 0)
})

test('batches can be compressed', async () => {
  const { clock, runtime, log } = leading(new MemoryLog(), { compression: 'zstd' })
  void runtime.submit(0, { put: ['a'.repeat(1000)] })
  await clock.settle()
  assert(log.batches[0]!.length < 200)
  const copy = log.copy()
  runtime.lead(1, copy)
  const read = watch(runtime.submitWhenLoaded(1, { get: true }))
  await clock.settle()
  assert.equal(read.outcome, 'a'.repeat(1000))
})

test('a shard that is closed by its own failing write responds once, and stays closed', async () => {
  for (const command of [{ put: ['a'] }, { put: ['a'], producer: PRODUCER }, null]) {
    const { clock, machines, runtime, log } = leading()
    const append = log.append.bind(log)
    log.failure = ErrorCode.KAFKA_STORAGE_ERROR
    log.append = (...args) => {
      runtime.resign(0)
      return append(...args)
    }
    const written = watch(
      command === null ? runtime.writeMarker(0, MARKER).then(() => 'written') : runtime.submit(0, command),
    )
    await clock.advance(1000)
    assert.deepEqual([written.outcome, machines.length, clock.timerCount], ['NOT_COORDINATOR', 1, 0])
  }
})
