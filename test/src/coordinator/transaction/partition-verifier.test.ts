import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode, type ErrorName, errorName } from '#protocol/errors.js'
import type { AddPartitionsToTxnRequest, AddPartitionsToTxnResponse } from '#protocol/messages/add-partitions-to-txn.js'
import {
  createPartitionVerifier,
  errorForOldClients,
  type PartitionVerifierOptions,
} from '#src/coordinator/transaction/partition-verifier.js'
import { PeerError } from '#src/peers/peer.js'
import { UnsupportedVersionError } from '#src/peers/versioned-peer.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { VirtualClock } from '../../../support/virtual-clock.js'

type Transactions = AddPartitionsToTxnRequest['transactions']

interface Call {
  readonly nodeId: number
  readonly minVersion: number
  readonly transactions: Transactions
  readonly respond: (response: AddPartitionsToTxnResponse) => void
  readonly fail: (error: Error) => void
}

const PRODUCER = { producerId: 7, producerEpoch: 3 }
const PARTITIONS = [
  { topic: 'a', partition: 0 },
  { topic: 'b', partition: 2 },
  { topic: 'a', partition: 1 },
]

/** Broker 1 verifies. The last character of a transactional id is the broker that coordinates it; 0 for none. */
function setting(local: Partial<PartitionVerifierOptions['coordinator']> = {}) {
  const clock = new VirtualClock()
  const calls: Call[] = []
  const logger = keepingLogger()
  const unexpected = () => Promise.reject(new Error('the coordinator is on another broker'))
  const verifier = createPartitionVerifier({
    coordinator: {
      partitionOf: transactionalId => Number(transactionalId.at(-1)),
      addPartitions: unexpected,
      verifyPartitions: unexpected,
      ...local,
    },
    nodeId: 1,
    leaderOf: partition => (partition === 0 ? -1 : partition),
    clients: {
      call: (nodeId, _api, minVersion, request) =>
        new Promise((resolve, reject) => {
          const { transactions } = request as unknown as { transactions: Transactions }
          const respond = resolve as unknown as Call['respond']
          calls.push({ nodeId, minVersion, transactions, respond, fail: reject })
        }),
    },
    clock,
    logger,
    timeoutMs: 30_000,
  })
  /** Verifies partitions, and returns a function that returns the names of the errors when they are there. */
  const verify = (transactionalId: string, adds = false, partitions = PARTITIONS) => {
    let names: ErrorName[] | null = null
    verifier.verify(transactionalId, PRODUCER, partitions, adds).then(codes => {
      names = codes.map(errorName)
    })
    return async () => {
      await clock.settle()
      return names
    }
  }
  return { clock, calls, verifier, verify, logger }
}

/** A response in which every partition has this error. */
function responseTo(transactions: Transactions, code: ErrorCode = ErrorCode.NONE): AddPartitionsToTxnResponse {
  return {
    throttleTimeMs: 0,
    errorCode: 0,
    resultsByTopicV3AndBelow: [],
    resultsByTransaction: transactions.map(({ transactionalId, topics }) => ({
      transactionalId,
      topicResults: topics.map(({ name, partitions }) => ({
        name,
        resultsByPartition: partitions.map(partitionIndex => ({ partitionIndex, partitionErrorCode: code })),
      })),
    })),
  }
}

const all = (name: ErrorName): ErrorName[] => PARTITIONS.map(() => name)

test('the coordinator of this broker is called directly', async () => {
  const asked: unknown[] = []
  const { calls, verify } = setting({
    verifyPartitions: request => {
      asked.push(request)
      const results = [
        { partitionIndex: 1, errorCode: ErrorCode.TRANSACTION_ABORTABLE },
        { partitionIndex: 0, errorCode: ErrorCode.NONE },
      ]
      return Promise.resolve([
        { name: 'a', partitions: results },
        { name: 'b', partitions: [{ partitionIndex: 2, errorCode: ErrorCode.PRODUCER_FENCED }] },
      ])
    },
    addPartitions: request => {
      asked.push(request)
      return Promise.resolve(ErrorCode.CONCURRENT_TRANSACTIONS)
    },
  })
  assert.deepEqual(await verify('t1')(), ['NONE', 'INVALID_PRODUCER_EPOCH', 'TRANSACTION_ABORTABLE'])
  assert.deepEqual(await verify('t1', true)(), all('CONCURRENT_TRANSACTIONS'))
  const topics = [
    { name: 'a', partitions: [0, 1] },
    { name: 'b', partitions: [2] },
  ]
  const request = { transactionalId: 't1', ...PRODUCER, topics }
  assert.deepEqual(asked, [request, { ...request, transactionVersion: 2 }])
  assert.equal(calls.length, 0)
})

test('calls that arrive during a request share the next one', async () => {
  const { calls, verify, clock } = setting()
  const results = ['a2', 'b2', 'c2', 'b2', 'a3'].map((id, index) => verify(id, index === 2))
  await clock.settle()
  const ids = () => calls.map(({ nodeId, transactions }) => [nodeId, ...transactions.map(each => each.transactionalId)])
  assert.deepEqual(ids(), [
    [2, 'a2'],
    [3, 'a3'],
  ])
  calls[0]!.respond(responseTo(calls[0]!.transactions))
  assert.deepEqual(await results[0]!(), all('NONE'))
  assert.deepEqual(ids()[2], [2, 'b2', 'c2'], 'a request has each transactional id only once')
  assert.deepEqual(
    calls[2]!.transactions.map(each => each.verifyOnly),
    [true, false],
  )
  calls[2]!.respond(responseTo(calls[2]!.transactions))
  await clock.settle()
  assert.deepEqual(ids()[3], [2, 'b2'])
  assert.equal(await results[3]!(), null)
  calls[3]!.respond(responseTo(calls[3]!.transactions, ErrorCode.NOT_COORDINATOR))
  assert.deepEqual(await results[3]!(), all('NOT_COORDINATOR'))
  assert.equal(calls[0]!.minVersion, 4)
})

test('errors of a request are those of Kafka', async () => {
  const { calls, verify, clock } = setting()
  const cases: [string, (call: Call) => void, ErrorName][] = [
    [
      'a fenced producer',
      call => call.respond(responseTo(call.transactions, ErrorCode.PRODUCER_FENCED)),
      'INVALID_PRODUCER_EPOCH',
    ],
    [
      'a broker that is not authorized',
      call => call.respond({ ...responseTo([]), errorCode: 31 }),
      'INVALID_TXN_STATE',
    ],
    ['another error of the request', call => call.respond({ ...responseTo([]), errorCode: 42 }), 'INVALID_REQUEST'],
    ['a lost connection', call => call.fail(new PeerError('gone')), 'NETWORK_EXCEPTION'],
    ['a coordinator that cannot verify', call => call.fail(new UnsupportedVersionError('too old')), 'NONE'],
    ['a response without the transaction', call => call.respond(responseTo([])), 'NETWORK_EXCEPTION'],
  ]
  for (const [what, answer, expected] of cases) {
    const result = verify('t2')
    await clock.settle()
    answer(calls.at(-1)!)
    assert.deepEqual(await result(), all(expected), what)
  }
})

test('without a coordinator, and after the timeout, the producer has to try again', async () => {
  const { calls, verify, clock } = setting({ addPartitions: () => new Promise(() => {}) })
  assert.deepEqual(await verify('t0')(), all('COORDINATOR_NOT_AVAILABLE'))
  const [here, sent, queued] = [verify('t1', true), verify('t2'), verify('u2')]
  await clock.advance(29_999)
  assert.deepEqual([await here(), await sent(), await queued()], [null, null, null])
  await clock.advance(1)
  for (const result of [here, sent, queued]) assert.deepEqual(await result(), all('NETWORK_EXCEPTION'))
  calls[0]!.fail(new PeerError('it did not respond in time'))
  await clock.settle()
  assert.equal(calls.length, 1, 'a call that is over is not sent')
  const next = verify('t2')
  await clock.settle()
  calls[1]!.respond(responseTo(calls[1]!.transactions))
  assert.deepEqual(await next(), all('NONE'))
})

test('a partition that the response leaves out is not verified', async () => {
  const { calls, verify } = setting()
  const result = verify('t2')
  const [transaction] = calls[0]!.transactions
  calls[0]!.respond(responseTo([{ ...transaction!, topics: [{ name: 'a', partitions: [1] }] }]))
  assert.deepEqual(await result(), ['NETWORK_EXCEPTION', 'NETWORK_EXCEPTION', 'NONE'])
})

test('a request has at most 1,000 transactions', async () => {
  const { calls, verify, clock } = setting()
  for (let index = 0; index < 1002; index++) verify(`${index}-2`)
  for (const index of [0, 1]) {
    calls[index]!.respond(responseTo([]))
    await clock.settle()
  }
  assert.deepEqual(
    calls.map(({ transactions }) => transactions.length),
    [1, 1000, 1],
  )
})

test('at most 100,000 verifications wait, and each answer makes room for another', async () => {
  const { calls, verifier, verify } = setting()
  const answered = verify('t3')
  for (let waiting = 1; waiting < 100_000; waiting++) void verifier.verify('t2', PRODUCER, PARTITIONS, false)
  assert.deepEqual(await verify('t4')(), all('NETWORK_EXCEPTION'))
  calls[0]!.respond(responseTo(calls[0]!.transactions))
  assert.deepEqual(await answered(), all('NONE'))
  assert.equal(await verify('t4')(), null)
})

test('an unexpected error of the coordinator is logged', async () => {
  const { verify, logger } = setting({ verifyPartitions: () => Promise.reject(new Error('a bug')) })
  assert.deepEqual(await verify('t1')(), all('UNKNOWN_SERVER_ERROR'))
  assert.equal(logger.lines.filter(line => line.level === 'error').length, 1)
})

test('older clients get INVALID_TXN_STATE instead of TRANSACTION_ABORTABLE', () => {
  const codes = [ErrorCode.TRANSACTION_ABORTABLE, ErrorCode.NOT_COORDINATOR].map(errorForOldClients)
  assert.deepEqual(codes, [ErrorCode.INVALID_TXN_STATE, ErrorCode.NOT_COORDINATOR])
})

test('verifications behind a failed request fail with it, so that their producers find the new coordinator', async () => {
  const { calls, verify } = setting()
  const [, queued] = [verify('first2'), verify('second2')]
  calls[0]!.fail(new PeerError('broker 2 was demoted'))
  assert.deepEqual([await queued(), calls.length], [all('NETWORK_EXCEPTION'), 1])
})
