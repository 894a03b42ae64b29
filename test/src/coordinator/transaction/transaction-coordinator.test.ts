import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, ErrorCode, errorName } from '#protocol/errors.js'
import { buildBatch } from '#protocol/records/build.js'
import { StateBudget } from '#src/coordinator/state-budget.js'
import { compileIdPattern } from '#src/coordinator/transaction/id-pattern.js'
import type { MarkerOrder, MarkerSender } from '#src/coordinator/transaction/marker-order.js'
import { unknownMetadata } from '#src/coordinator/transaction/next-metadata.js'
import { partitionSet } from '#src/coordinator/transaction/partition-set.js'
import { transactionRecord } from '#src/coordinator/transaction/records.js'
import {
  type ListFilters,
  TransactionCoordinator,
  type TransactionCoordinatorOptions,
} from '#src/coordinator/transaction/transaction-coordinator.js'
import { type LogLine, MemoryLog, memoryLogger, VirtualClock } from '../support.js'
import { TRANSACTION_CONFIG } from './transaction-script.js'

const TOPICS = [{ name: 't', partitions: [0, 1] }]

/** Markers are written when the test says so. */
class HeldMarkers implements MarkerSender {
  readonly orders: MarkerOrder[] = []
  readonly forgotten: number[] = []
  #waiting: ((isWritten: boolean) => void)[] = []

  send(order: MarkerOrder): Promise<boolean> {
    this.orders.push(order)
    return new Promise(resolve => this.#waiting.push(resolve))
  }

  write(isWritten = true): void {
    for (const resolve of this.#waiting.splice(0)) resolve(isWritten)
  }

  forget(coordinatorPartition: number): void {
    this.forgotten.push(coordinatorPartition)
    this.write(false)
  }

  close(): void {}
}

function setUp(overrides: Partial<TransactionCoordinatorOptions> = {}) {
  const clock = new VirtualClock()
  const lines: LogLine[] = []
  const markers = new HeldMarkers()
  let producerId = 1000
  const options: TransactionCoordinatorOptions = {
    config: TRANSACTION_CONFIG,
    partitionCount: () => 1,
    transactionVersion: () => 2,
    nextProducerId: () => Promise.resolve(producerId++),
    markers,
    commitTimeoutMs: 5000,
    loadBytesMax: 1_000_000,
    budget: new StateBudget(1e9),
    clock,
    logger: memoryLogger(lines),
    ...overrides,
  }
  const coordinator = new TransactionCoordinator(options)
  const run = async <T>(promise: Promise<T>): Promise<T> => {
    await clock.settle()
    return promise
  }
  const stateOf = async (transactionalId: string) =>
    (await run(coordinator.describe([transactionalId])))[0]!.transactionState
  return { clock, lines, markers, coordinator, run, stateOf, options }
}

function initRequest(transactionalId = 'x') {
  return {
    transactionalId,
    transactionTimeoutMs: 60_000,
    enable2Pc: false,
    keepPreparedTransaction: false,
    expected: null,
  }
}

const producer = { transactionalId: 'x', producerId: 1000, producerEpoch: 0 }
const addRequest = { ...producer, topics: TOPICS, transactionVersion: 2 }
const commitRequest = { ...producer, isCommit: true, transactionVersion: 2 }

test('a transaction: markers are sent when the decision is committed, and its end is recorded after them', async () => {
  const { coordinator, markers, run, stateOf, clock } = setUp()
  const log = new MemoryLog(false)
  log.leaderEpoch = 7
  coordinator.lead(0, log)
  const initialized = coordinator.initProducerId(initRequest())
  await clock.settle()
  log.commit()
  assert.deepEqual(await initialized, { errorCode: ErrorCode.NONE, producerId: 1000, producerEpoch: 0 })
  const added = coordinator.addPartitions(addRequest)
  await clock.settle()
  log.commit()
  assert.equal(await added, ErrorCode.NONE)

  const ended = coordinator.end(commitRequest)
  await clock.advance(20)
  assert.equal(markers.orders.length, 0, 'no marker without a committed decision')
  log.commit()
  assert.deepEqual(await ended, { errorCode: ErrorCode.NONE, producerId: 1000, producerEpoch: 1 })
  await clock.settle()
  const [{ topics, ...order } = assert.fail('markers are sent')] = markers.orders
  assert.deepEqual(order, {
    ...{ transactionalId: 'x', producerId: 1000, producerEpoch: 1, isCommit: true, transactionVersion: 2 },
    ...{ coordinatorPartition: 0, coordinatorEpoch: 7 },
  })
  assert.deepEqual(
    topics.map(({ name, partitions }) => [name, partitions.toSorted()]),
    [['t', [0, 1]]],
  )
  assert.equal(await stateOf('x'), 'PrepareCommit')
  markers.write()
  await clock.settle()
  log.commit()
  assert.equal(await stateOf('x'), 'CompleteCommit')
  await run(clock.advance(100_000))
  assert.equal(markers.orders.length, 1, 'markers are sent once')
})

test('adding partitions waits for the markers of the previous transaction, but not for long', async () => {
  const { coordinator, markers, run, clock } = setUp()
  coordinator.lead(0, new MemoryLog())
  await run(coordinator.initProducerId(initRequest()))
  await run(coordinator.addPartitions(addRequest))
  await run(coordinator.end({ ...commitRequest, transactionVersion: 0 }))
  const again = { ...addRequest, transactionVersion: 0 }
  assert.equal(await run(coordinator.addPartitions({ ...again, isBatched: true })), ErrorCode.CONCURRENT_TRANSACTIONS)
  const late = coordinator.addPartitions(again)
  await clock.advance(3000)
  assert.equal(await late, ErrorCode.CONCURRENT_TRANSACTIONS)
  const added = coordinator.addPartitions(again)
  await clock.advance(2500)
  markers.write()
  assert.equal(await run(added), ErrorCode.NONE)
})

/**
 * Sets up an open transaction for producer 1000, epoch 0. The coordinator's log commits only when the test calls
 * `committed` or `log.commit`.
 */
async function setUpOpen() {
  const parts = setUp()
  const { coordinator, clock } = parts
  const log = new MemoryLog(false)
  const committed = async <T>(response: Promise<T>): Promise<T> => {
    await clock.settle()
    log.commit()
    return parts.run(response)
  }
  coordinator.lead(0, log)
  await committed(coordinator.initProducerId(initRequest()))
  await committed(coordinator.addPartitions(addRequest))
  return { ...parts, log, committed }
}

/** Returns the response if it has arrived, and otherwise 'pending'. */
function arrived<T>(response: Promise<T>): Promise<T | 'pending'> {
  return Promise.race([response, 'pending' as const])
}

const CONCURRENT = { errorCode: ErrorCode.CONCURRENT_TRANSACTIONS, producerId: -1, producerEpoch: -1 }

test('a new producer waits for the abort of the open transaction only if it asks to', async () => {
  const { coordinator, markers, clock, committed } = await setUpOpen()
  const hasty = coordinator.initProducerId(initRequest())
  await committed(Promise.resolve())
  assert.deepEqual(await arrived(hasty), CONCURRENT)
  const patient = coordinator.initProducerId({ ...initRequest(), waitsForPrevious: true })
  await clock.advance(999)
  assert.equal(await arrived(patient), 'pending')
  markers.write()
  await committed(Promise.resolve())
  assert.deepEqual(await committed(patient), { errorCode: ErrorCode.NONE, producerId: 1000, producerEpoch: 2 })
})

test('a producer that would wait gets one epoch if there is nothing to wait for', async () => {
  const { coordinator, run } = setUp()
  coordinator.lead(0, new MemoryLog())
  const response = await run(coordinator.initProducerId({ ...initRequest(), waitsForPrevious: true }))
  assert.deepEqual(response, { errorCode: ErrorCode.NONE, producerId: 1000, producerEpoch: 0 })
})

test('requests that have waited in vain for the end of the previous transaction write nothing', async () => {
  const { coordinator, markers, clock, log, committed } = await setUpOpen()
  await committed(coordinator.end(commitRequest))
  const added = coordinator.addPartitions({ ...addRequest, producerEpoch: 1 })
  const initialized = coordinator.initProducerId({ ...initRequest(), waitsForPrevious: true })
  await clock.settle()
  markers.write()
  await clock.settle()
  const { endOffset } = log
  await clock.advance(1000)
  assert.deepEqual([await arrived(added), await arrived(initialized)], [CONCURRENT.errorCode, CONCURRENT])
  assert.equal(log.endOffset, endOffset)
})

test('a request in a batch does not wait for the previous transaction', async () => {
  const { coordinator, clock, committed } = await setUpOpen()
  await committed(coordinator.end(commitRequest))
  const added = coordinator.addPartitions({ ...addRequest, producerEpoch: 1, isBatched: true })
  await clock.settle()
  assert.equal(await arrived(added), ErrorCode.CONCURRENT_TRANSACTIONS)
})

test('partitions are verified by their coordinator, and every request needs a transactional id', async () => {
  const { coordinator, run } = await setUpOpen()
  const verified = async (transactionalId: string) => {
    const topics = [{ name: 't', partitions: [1, 2] }]
    const [topic] = await run(coordinator.verifyPartitions({ ...producer, transactionalId, topics }))
    return topic!.partitions.map(({ partitionIndex, errorCode }) => `${partitionIndex} ${errorName(errorCode)}`).sort()
  }
  assert.deepEqual(await verified('x'), ['1 NONE', '2 TRANSACTION_ABORTABLE'])
  assert.deepEqual(await verified(''), ['1 INVALID_REQUEST', '2 INVALID_REQUEST'])
  const codes = [
    await run(coordinator.addPartitions({ ...addRequest, transactionalId: '' })),
    (await run(coordinator.end({ ...commitRequest, transactionalId: '' }))).errorCode,
    (await run(coordinator.describe([''])))[0]!.errorCode,
  ]
  assert.deepEqual(codes.map(errorName), Array(3).fill('INVALID_REQUEST'))
  coordinator.resign(0)
  assert.deepEqual(await verified('x'), ['1 NOT_COORDINATOR', '2 NOT_COORDINATOR'])
})

test('after a failed request, its decision is carried out before the next regular check', async () => {
  const { coordinator, markers, clock, log } = await setUpOpen()
  const ended = coordinator.end(commitRequest)
  await clock.advance(5000)
  assert.equal((await ended).errorCode, ErrorCode.COORDINATOR_NOT_AVAILABLE)
  log.commit()
  await clock.advance(100)
  assert.equal(markers.orders.length, 1)
})

for (const hasResigned of [false, true]) {
  test(`a broker that leads again ${hasResigned ? 'after' : 'without'} resigning sends pending markers soon`, async () => {
    const { coordinator, markers, clock, log, committed } = await setUpOpen()
    await committed(coordinator.end(commitRequest))
    markers.write(false)
    await clock.advance(1000)
    if (hasResigned) coordinator.resign(0)
    coordinator.lead(0, log.copy())
    await clock.advance(100)
    assert.equal(markers.orders.length, 2)
    await clock.advance(20_000)
    assert.equal(markers.orders.length, 2, 'markers that are being written are not sent a second time')
  })
}

test('a closed coordinator keeps no timer and no memory', async () => {
  const { coordinator, clock, log, options } = await setUpOpen()
  coordinator.lead(0, log)
  await clock.advance(1000)
  assert(options.budget.bytes > 0)
  coordinator.close()
  await clock.settle()
  assert.deepEqual([clock.timerCount, options.budget.bytes], [0, 0])
})

test('timed-out transactions are aborted on demand, which ends when their markers are written', async () => {
  const { coordinator, markers, clock, run, stateOf } = setUp()
  coordinator.lead(0, new MemoryLog())
  await run(coordinator.initProducerId({ ...initRequest(), transactionTimeoutMs: 1000 }))
  await run(coordinator.addPartitions(addRequest))
  await clock.advance(1001)
  const aborted = coordinator.abortTimedOut()
  await clock.settle()
  assert.deepEqual([await arrived(aborted), await stateOf('x')], ['pending', 'PrepareAbort'])
  markers.write()
  await clock.settle()
  assert.deepEqual([await arrived(aborted), await stateOf('x')], [undefined, 'CompleteAbort'])
})

test('a decision whose response timed out is carried out when it is committed', async () => {
  const { coordinator, markers, clock, run, stateOf } = setUp()
  const log = new MemoryLog(false)
  coordinator.lead(0, log)
  for (const request of [
    () => coordinator.initProducerId(initRequest()),
    () => coordinator.addPartitions(addRequest),
  ]) {
    const response = request()
    await clock.settle()
    log.commit()
    await response
  }
  const ended = coordinator.end(commitRequest)
  await clock.advance(5000)
  assert.equal((await ended).errorCode, ErrorCode.COORDINATOR_NOT_AVAILABLE)
  assert.equal(markers.orders.length, 0)
  await clock.advance(60_000)
  log.commit()
  await clock.advance(10_000)
  assert.equal(markers.orders.length, 1)
  // The producer tries again.
  assert.equal((await run(coordinator.end(commitRequest))).errorCode, ErrorCode.CONCURRENT_TRANSACTIONS)
  markers.write()
  await clock.settle()
  log.commit()
  assert.equal(await stateOf('x'), 'CompleteCommit')
  assert.deepEqual(await run(coordinator.end(commitRequest)), { errorCode: 0, producerId: 1000, producerEpoch: 1 })
})

test('a new coordinator carries out decisions, and aborts what has timed out', async () => {
  const first = setUp()
  const log = new MemoryLog()
  first.coordinator.lead(0, log)
  for (const transactionalId of ['x', 'y']) {
    const { producerId } = await first.run(first.coordinator.initProducerId(initRequest(transactionalId)))
    await first.run(first.coordinator.addPartitions({ ...addRequest, transactionalId, producerId }))
  }
  await first.run(first.coordinator.end(commitRequest))
  first.coordinator.close()
  assert.deepEqual(first.markers.forgotten, [0])
  assert.equal((await first.coordinator.end(commitRequest)).errorCode, ErrorCode.NOT_COORDINATOR)

  const { coordinator, markers, clock, stateOf } = setUp()
  coordinator.lead(0, log.copy())
  assert.equal((await coordinator.initProducerId(initRequest())).errorCode, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
  await clock.settle()
  assert.deepEqual(
    markers.orders.map(({ transactionalId, isCommit }) => [transactionalId, isCommit]),
    [['x', true]],
  )
  markers.write()
  await clock.advance(60_000)
  assert.equal(await stateOf('x'), 'CompleteCommit')
  assert.equal(await stateOf('y'), 'Ongoing')
  await clock.advance(10_000)
  assert.deepEqual(
    markers.orders.map(({ transactionalId, isCommit, producerEpoch }) => [transactionalId, isCommit, producerEpoch]),
    [
      ['x', true, 1],
      ['y', false, 1],
    ],
  )
})

test('recording the end is repeated while the log refuses it, without writing the markers again', async () => {
  const { coordinator, markers, clock, run, stateOf } = setUp()
  const log = new MemoryLog()
  coordinator.lead(0, log)
  await run(coordinator.initProducerId(initRequest()))
  await run(coordinator.addPartitions(addRequest))
  await run(coordinator.end(commitRequest))
  log.failure = ErrorCode.NOT_ENOUGH_REPLICAS
  markers.write()
  await clock.settle()
  assert.equal(log.failure, null, 'the log has refused the record')
  await clock.advance(30_000)
  assert.equal(await stateOf('x'), 'CompleteCommit')
  assert.equal(markers.orders.length, 1)
})

test('markers that could not be written are sent again', async () => {
  const { coordinator, markers, clock, run, stateOf } = setUp()
  coordinator.lead(0, new MemoryLog())
  await run(coordinator.initProducerId(initRequest()))
  await run(coordinator.addPartitions(addRequest))
  await run(coordinator.end(commitRequest))
  markers.write(false)
  await clock.advance(10_000)
  assert.equal(markers.orders.length, 2)
  assert.equal(await stateOf('x'), 'PrepareCommit')
  markers.write()
  await clock.settle()
  assert.equal(await stateOf('x'), 'CompleteCommit')
})

test('errors of the log become error codes for clients, as in Kafka', async () => {
  const { coordinator, run, clock } = setUp()
  const log = new MemoryLog()
  coordinator.lead(0, log)
  await run(coordinator.initProducerId(initRequest()))
  for (const [failure, expected] of [
    ['UNKNOWN_TOPIC_OR_PARTITION', 'COORDINATOR_NOT_AVAILABLE'],
    ['NOT_ENOUGH_REPLICAS', 'COORDINATOR_NOT_AVAILABLE'],
    ['NOT_LEADER_OR_FOLLOWER', 'NOT_COORDINATOR'],
    ['KAFKA_STORAGE_ERROR', 'NOT_COORDINATOR'],
    ['MESSAGE_TOO_LARGE', 'UNKNOWN_SERVER_ERROR'],
  ] as const) {
    log.failure = ErrorCode[failure]
    assert.equal(errorName(await run(coordinator.addPartitions(addRequest))), expected, failure)
    await clock.advance(10_000)
  }
  assert.equal(await run(coordinator.addPartitions(addRequest)), ErrorCode.NONE)
})

test('without a producer id, clients try again later', async () => {
  const nextProducerId = () => Promise.reject(new ApiError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS))
  const { coordinator, run } = setUp({ nextProducerId })
  coordinator.lead(0, new MemoryLog())
  const { errorCode } = await run(coordinator.initProducerId(initRequest()))
  assert.equal(errorCode, ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
})

test('a timed-out transaction with the last epoch gets a new producer id', async () => {
  const { coordinator, markers, clock, run } = setUp()
  const { key, value } = transactionRecord(
    'x',
    {
      ...unknownMetadata(7),
      state: 'Ongoing',
      producerEpoch: 32766,
      timeoutMs: 1000,
      partitions: partitionSet(TOPICS),
      startMs: clock.wallTime(),
    },
    2,
  )
  const log = new MemoryLog()
  log.append(buildBatch({ records: [{ timestamp: clock.wallTime(), key, value }], compression: 'none' }))
  coordinator.lead(0, log)
  await clock.advance(20_000)
  assert.deepEqual(
    markers.orders.map(({ producerId, producerEpoch }) => [producerId, producerEpoch]),
    [[7, 32767]],
  )
  markers.write()
  await clock.settle()
  const [described] = await run(coordinator.describe(['x']))
  assert.deepEqual([described!.producerId, described!.producerEpoch], [1000, 0])
})

test('InitProducerId checks the request', async () => {
  const { coordinator, run, options } = setUp()
  coordinator.lead(0, new MemoryLog())
  const errorOf = async (request: object, from = coordinator) =>
    errorName((await run(from.initProducerId({ ...initRequest(), ...request }))).errorCode)
  assert.equal(await errorOf({ transactionalId: '' }), 'INVALID_REQUEST')
  assert.equal(await errorOf({ transactionTimeoutMs: 0 }), 'INVALID_TRANSACTION_TIMEOUT')
  assert.equal(await errorOf({ transactionTimeoutMs: 900_001 }), 'INVALID_TRANSACTION_TIMEOUT')
  for (const ms of [1, 900_000]) assert.equal(await errorOf({ transactionalId: 'y', transactionTimeoutMs: ms }), 'NONE')
  assert.equal(await errorOf({ enable2Pc: true }), 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED')
  assert.equal(await errorOf({ keepPreparedTransaction: true }), 'UNSUPPORTED_VERSION')
  const twoPhase = new TransactionCoordinator({
    ...options,
    config: { ...TRANSACTION_CONFIG, isTwoPhaseCommitEnabled: true },
  })
  twoPhase.lead(0, new MemoryLog())
  assert.equal(await errorOf({ enable2Pc: true, transactionTimeoutMs: -1 }, twoPhase), 'NONE')
  assert.equal((await run(twoPhase.describe(['x'])))[0]!.transactionTimeoutMs, 2147483647)
})

const ALL: ListFilters = { states: [], producerIds: [], durationMs: -1, transactionalIdPattern: null }

test('transactions are listed from all partitions, by state and pattern', async () => {
  // Loads the engine, which takes real time.
  await compileIdPattern('x')
  const { coordinator, run } = setUp({ partitionCount: () => 3 })
  for (const partition of [0, 1, 2]) coordinator.lead(partition, new MemoryLog())
  for (const transactionalId of ['orders-1', 'orders-2', 'payments-1']) {
    await run(coordinator.initProducerId(initRequest(transactionalId)))
  }
  const listed = async (filters: Partial<ListFilters>) => {
    const response = await run(coordinator.list({ ...ALL, ...filters }))
    return [errorName(response.errorCode), ...response.transactions.map(each => each.transactionalId).sort()]
  }
  assert.deepEqual(await listed({}), ['NONE', 'orders-1', 'orders-2', 'payments-1'])
  assert.deepEqual(await listed({ transactionalIdPattern: '' }), ['NONE', 'orders-1', 'orders-2', 'payments-1'])
  assert.deepEqual(await listed({ transactionalIdPattern: 'orders-\\d' }), ['NONE', 'orders-1', 'orders-2'])
  assert.deepEqual(await listed({ transactionalIdPattern: 'orders' }), ['NONE'], 'the whole id has to match')
  assert.deepEqual(await listed({ transactionalIdPattern: 'orders(' }), ['INVALID_REGULAR_EXPRESSION'])
  assert.deepEqual(await listed({ states: ['Empty'] }), ['NONE', 'orders-1', 'orders-2', 'payments-1'])
  const { unknownStateFilters, transactions } = await run(coordinator.list({ ...ALL, states: ['Dead', 'Asleep'] }))
  assert.deepEqual([unknownStateFilters, transactions], [['Asleep'], []])
})

test('transactions are not listed while a partition is loading, because some would be missing', async () => {
  const { coordinator, log, run } = await setUpOpen()
  coordinator.lead(1, log.copy())
  const expected = { errorCode: ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, unknownStateFilters: [], transactions: [] }
  assert.deepEqual(await run(coordinator.list(ALL)), expected)
})

test('a long list is complete although matching it takes several turns of the event loop', async t => {
  const { coordinator, clock, run } = setUp()
  coordinator.lead(0, new MemoryLog())
  for (const transactionalId of ['a', 'b', 'c']) await run(coordinator.initProducerId(initRequest(transactionalId)))
  let now = 0
  t.mock.method(clock, 'now', () => (now += 10))
  const listed = coordinator.list(ALL).then(({ transactions }) => transactions.length)
  assert.equal(await run(listed), 3)
})
