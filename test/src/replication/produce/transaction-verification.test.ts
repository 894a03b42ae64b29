import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode, type ErrorName, errorName } from '#protocol/errors.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import type { PartitionVerifier, VerifiedPartition } from '#src/coordinator/transaction/partition-verifier.js'
import {
  type BrokerSettingOptions,
  batchOf,
  produceRequest,
  produceTo,
  settingWithTopic,
} from '../../handlers/replica-support.js'

const PRODUCER = { producerId: 7, producerEpoch: 0, isTransactional: true }
const TRANSACTIONAL = { transactionalId: 'tx' }
const VERSION_1 = 11
const VERSION_2 = 12

interface Call {
  readonly transactionalId: string
  readonly producer: { readonly producerId: number; readonly producerEpoch: number }
  readonly partitions: readonly VerifiedPartition[]
  readonly adds: boolean
  readonly answer: (...codes: ErrorName[]) => void
}

/** A broker with the topic `t`. The test answers for the coordinator. */
async function setting(options: BrokerSettingOptions = {}) {
  const calls: Call[] = []
  const verifier: PartitionVerifier = {
    verify: (transactionalId, producer, partitions, adds) =>
      new Promise(resolve => {
        const answer = (...names: ErrorName[]) => resolve(partitions.map((_, i) => ErrorCode[names[i] ?? names[0]!]))
        calls.push({ transactionalId, producer, partitions, adds, answer })
      }),
  }
  const rest = await settingWithTopic(3, {}, { verifier, ...options })
  const { client, clock, broker } = rest
  const receive = async (version = VERSION_1) => {
    await clock.settle()
    const frame = client.receive(Produce, version)
    return frame.responses[0]!.partitionResponses.map(each => errorName(each.errorCode))
  }
  const partition = broker.replicas.partitionOf('t', 0)
  const end = (type: 'COMMIT' | 'ABORT', producerEpoch = 0, transactionVersion = 0) => {
    const { producerId } = PRODUCER
    const timestamp = clock.wallTime()
    const marker = buildEndTransactionMarker({ type, producerId, producerEpoch, coordinatorEpoch: 0, timestamp })
    partition.appender.appendFromCoordinator(marker, timestamp, transactionVersion)
  }
  return { ...rest, calls, receive, partition, end }
}

/** A request with one batch for each partition; null for one without a transaction. */
function requestFor(sequences: readonly (number | null)[], options: { acks?: number } = {}) {
  const partitionData = sequences.map((baseSequence, index) => ({
    index,
    records: baseSequence === null ? batchOf(['plain']) : batchOf(['a'], { ...PRODUCER, baseSequence }),
  }))
  const request = produceRequest(null, { ...TRANSACTIONAL, ...options })
  return { ...request, topicData: [{ ...request.topicData[0]!, partitionData }] }
}

test('the first batch of a transaction waits for its coordinator, the next ones do not', async () => {
  const { client, calls, receive, partition, dial } = await setting()
  client.send(Produce, VERSION_1, requestFor([0, null, 0]))
  client.send(Produce, VERSION_1, requestFor([1]))
  assert.equal(client.receiveFrame(), null)
  assert.equal(produceTo(dial(), batchOf(['other'])).baseOffset, 0, 'other producers do not wait')
  assert.equal(calls.length, 1)
  const { answer, ...asked } = calls[0]!
  assert.deepEqual(asked, {
    transactionalId: 'tx',
    producer: { producerId: 7, producerEpoch: 0 },
    partitions: [
      { topic: 't', partition: 0 },
      { topic: 't', partition: 2 },
    ],
    adds: false,
  })
  answer('NONE')
  assert.deepEqual(await receive(), ['NONE', 'NONE', 'NONE'])
  assert.deepEqual(await receive(), ['NONE'])
  assert.equal(calls.length, 1)
  assert.deepEqual([partition.log.logEndOffset, partition.lastStableOffset], [3, 1])
})

test('since version 12 the coordinator adds the partitions', async () => {
  const { client, calls, receive } = await setting()
  client.send(Produce, VERSION_2, requestFor([0]))
  assert.equal(calls[0]!.adds, true)
  calls[0]!.answer('NONE')
  assert.deepEqual(await receive(VERSION_2), ['NONE'])
})

test('partitions that are not part of the transaction are rejected, and the others are written', async () => {
  const { client, calls, clock, broker } = await setting()
  client.send(Produce, VERSION_1, requestFor([0, null, 0]))
  calls[0]!.answer('NONE', 'TRANSACTION_ABORTABLE')
  await clock.settle()
  const results = client.receive(Produce, VERSION_1).responses[0]!.partitionResponses
  assert.deepEqual(
    results.map(each => [errorName(each.errorCode), each.baseOffset, each.logStartOffset, each.errorMessage]),
    [
      ['NONE', 0, 0, null],
      ['NONE', 0, 0, null],
      ['TRANSACTION_ABORTABLE', -1, -1, null],
    ],
  )
  const ends = [0, 1, 2].map(index => broker.replicas.partitionOf('t', index).log.logEndOffset)
  assert.deepEqual(ends, [1, 1, 0])
})

test('errors of the coordinator become errors that the version of the client can handle', async () => {
  const { client, calls, clock } = await setting({ config: { verificationRetryMsMax: 0 } })
  const unable = (name: string) =>
    `Unable to verify the partition has been added to the transaction. Underlying error: ${name}`
  const cases: [number, ErrorName, ErrorName, string | null][] = [
    [10, 'TRANSACTION_ABORTABLE', 'INVALID_TXN_STATE', 'Partition was not added to the transaction'],
    [11, 'TRANSACTION_ABORTABLE', 'TRANSACTION_ABORTABLE', null],
    [11, 'INVALID_TXN_STATE', 'INVALID_TXN_STATE', 'Partition was not added to the transaction'],
    [11, 'INVALID_PRODUCER_EPOCH', 'INVALID_PRODUCER_EPOCH', null],
    [11, 'INVALID_PRODUCER_ID_MAPPING', 'INVALID_PRODUCER_ID_MAPPING', null],
    [11, 'CONCURRENT_TRANSACTIONS', 'NOT_ENOUGH_REPLICAS', unable('CONCURRENT_TRANSACTIONS')],
    [12, 'CONCURRENT_TRANSACTIONS', 'CONCURRENT_TRANSACTIONS', null],
    [12, 'NETWORK_EXCEPTION', 'NOT_ENOUGH_REPLICAS', unable('NETWORK_EXCEPTION')],
    [9, 'COORDINATOR_LOAD_IN_PROGRESS', 'NOT_ENOUGH_REPLICAS', unable('COORDINATOR_LOAD_IN_PROGRESS')],
    [9, 'COORDINATOR_NOT_AVAILABLE', 'NOT_ENOUGH_REPLICAS', unable('COORDINATOR_NOT_AVAILABLE')],
    [9, 'NOT_COORDINATOR', 'NOT_ENOUGH_REPLICAS', unable('NOT_COORDINATOR')],
  ]
  for (const [version, error, expected, message] of cases) {
    client.send(Produce, version, requestFor([0]))
    calls.at(-1)!.answer(error)
    await clock.settle()
    const [result] = client.receive(Produce, version).responses[0]!.partitionResponses
    assert.deepEqual([errorName(result!.errorCode), result!.errorMessage], [expected, message], `${version} ${error}`)
  }
})

test('while the previous transaction is being completed, the coordinator is asked again for a short time', async () => {
  const { client, calls, clock, receive } = await setting()
  client.send(Produce, VERSION_2, requestFor([0]))
  calls[0]!.answer('CONCURRENT_TRANSACTIONS')
  await clock.advance(19)
  assert.equal(calls.length, 1)
  await clock.advance(1)
  calls[1]!.answer('NONE')
  assert.deepEqual(await receive(VERSION_2), ['NONE'])

  client.send(Produce, VERSION_2, { ...requestFor([null, 0]) })
  for (let i = 2; i < calls.length; i++) {
    calls[i]!.answer('CONCURRENT_TRANSACTIONS')
    await clock.advance(20)
  }
  assert.equal(calls.length, 8)
  assert.deepEqual(await receive(VERSION_2), ['NONE', 'CONCURRENT_TRANSACTIONS'])

  client.send(Produce, VERSION_1, requestFor([null, 0]))
  calls.at(-1)!.answer('CONCURRENT_TRANSACTIONS')
  assert.deepEqual(await receive(), ['NONE', 'NOT_ENOUGH_REPLICAS'], 'earlier versions try again themselves')
})

test('a transaction that ends during the verification gets no batch', async () => {
  const { client, calls, receive, end, partition } = await setting()
  client.send(Produce, VERSION_1, requestFor([0]))
  end('ABORT')
  calls[0]!.answer('NONE')
  assert.deepEqual(await receive(), ['INVALID_TXN_STATE'])
  assert.deepEqual([partition.log.logEndOffset, partition.lastStableOffset], [1, 1])
  // The marker of the previous transaction of version 2 does not end the next one.
  client.send(Produce, VERSION_2, requestFor([0]))
  calls[1]!.answer('NONE')
  assert.deepEqual(await receive(VERSION_2), ['NONE'])
})

test('after a new leader epoch the producer tries again', async () => {
  const { broker, client, calls, receive } = await setting()
  client.send(Produce, VERSION_1, requestFor([0]))
  broker.changePartition('t', 0, { leader: 1 })
  calls[0]!.answer('NONE')
  assert.deepEqual(await receive(), ['NOT_LEADER_OR_FOLLOWER'])
  client.send(Produce, VERSION_1, requestFor([0]))
  calls[1]!.answer('NONE')
  assert.deepEqual(await receive(), ['NONE'])
})

test('batches that cannot be verified are rejected before the coordinator is asked', async () => {
  const { broker, client, calls, receive, dial } = await setting()
  const batch = (producerEpoch: number, producerId = 7) =>
    batchOf(['a'], { ...PRODUCER, producerId, producerEpoch, baseSequence: 0 })
  const withoutId = produceTo(dial(), batch(0), { version: VERSION_1 })
  assert.equal(errorName(withoutId.errorCode), 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED')

  const request = requestFor([0, 0, null])
  request.topicData[0]!.partitionData[1]!.records = batch(0, 8)
  const mixed = dial().ask(Produce, VERSION_1, request).responses[0]!.partitionResponses
  for (const each of mixed) {
    assert.equal(errorName(each.errorCode), 'INVALID_PRODUCER_ID_MAPPING')
    assert.equal(each.errorMessage, 'Transactional records contained more than one producer ID')
  }

  client.send(Produce, VERSION_1, produceRequest(batch(5), TRANSACTIONAL))
  calls[0]!.answer('NONE')
  assert.deepEqual(await receive(), ['NONE'])
  const stale = produceTo(dial(), batch(4), { ...TRANSACTIONAL, version: VERSION_1 })
  assert.deepEqual([errorName(stale.errorCode), stale.logStartOffset], ['INVALID_PRODUCER_EPOCH', -1])

  broker.createTopic('elsewhere', 1, { replicas: [2] })
  for (const [topic, expected] of [
    ['elsewhere', 'NOT_LEADER_OR_FOLLOWER'],
    ['unknown', 'UNKNOWN_TOPIC_OR_PARTITION'],
  ] as const) {
    const answer = produceTo(dial(), batch(0), { ...TRANSACTIONAL, topic, version: VERSION_1 })
    assert.equal(errorName(answer.errorCode), expected)
  }
  assert.equal(calls.length, 1)
})

test('with acks=0 an error of the verification closes the connection', async () => {
  const { calls, clock, dial, partition } = await setting()
  const client = dial()
  client.send(Produce, VERSION_1, requestFor([0], { acks: 0 }))
  calls[0]!.answer('NONE')
  await clock.settle()
  assert.deepEqual([client.receiveFrame(), partition.log.logEndOffset], [null, 1])
  client.send(Produce, VERSION_1, requestFor([1, 0], { acks: 0 }))
  calls[1]!.answer('TRANSACTION_ABORTABLE')
  await clock.settle()
  assert.deepEqual([client.transport.isDestroyed, partition.log.logEndOffset], [true, 2])
})

test('with transaction.partition.verification.enable=false only version 12 asks the coordinator', async () => {
  const { client, calls, receive, end } = await setting({ config: { transactionVerification: false } })
  client.send(Produce, VERSION_1, requestFor([0]))
  assert.deepEqual(await receive(), ['NONE'])
  end('COMMIT')
  client.send(Produce, VERSION_2, requestFor([1]))
  assert.equal(calls.length, 1)
  calls[0]!.answer('NONE')
  assert.deepEqual(await receive(VERSION_2), ['NONE'])
})

test('without a transaction coordinator, transactional records are rejected', async () => {
  const { client, clock } = await settingWithTopic()
  client.send(Produce, VERSION_1, requestFor([0]))
  await clock.settle()
  const [result] = client.receive(Produce, VERSION_1).responses[0]!.partitionResponses
  assert.equal(errorName(result!.errorCode), 'INVALID_TXN_STATE')
})

test('a large batch is verified first', async () => {
  const { broker, client, calls, receive, partition } = await setting()
  broker.setConfig('t', { maxMessageBytes: 10 * 1024 * 1024 })
  const request = requestFor([null, 0])
  const values = Array<string>(24).fill('x'.repeat(1024 * 1024))
  request.topicData[0]!.partitionData[0]!.records = batchOf(values, {
    ...PRODUCER,
    baseSequence: 0,
    compression: 'gzip',
  })
  client.send(Produce, VERSION_1, request)
  assert.equal(calls[0]!.partitions.length, 2)
  calls[0]!.answer('NONE')
  assert.deepEqual(await receive(), ['NONE', 'NONE'])
  assert.equal(partition.log.logEndOffset, 24)
})

test('a sequence of an ended transaction is refused in the next one, and not taken for a duplicate', async () => {
  const { client, calls, receive, partition, end } = await setting()
  const send = (sequence: number) => {
    const asked = calls.length
    client.send(Produce, VERSION_1, requestFor([sequence]))
    calls[asked]?.answer('NONE')
    return receive()
  }
  assert.deepEqual(await send(0), ['NONE'])
  end('ABORT')
  assert.deepEqual(await send(0), ['UNKNOWN_PRODUCER_ID'])
  end('ABORT')

  assert.deepEqual(await send(1), ['NONE'])
  assert.deepEqual(await send(0), ['UNKNOWN_PRODUCER_ID'], 'also once the next transaction has a batch')
  assert.equal(partition.log.logEndOffset, 4)
})

for (const version of [VERSION_1, VERSION_2]) {
  test(`a retry within its transaction is a duplicate in version ${version}`, async () => {
    const { client, calls, receive, partition } = await setting()
    for (const sequence of [0, 1, 0, 1]) {
      client.send(Produce, version, requestFor([sequence]))
      calls[0]!.answer('NONE')
      assert.deepEqual(await receive(version), ['NONE'])
    }
    assert.equal(partition.log.logEndOffset, 2)
  })
}
