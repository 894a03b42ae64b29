/**
 * node dist/test/src/coordinator/transaction/make-kafka-directory.js
 * Writes testdata/kafka-directory.tar.gz with Apache Kafka 4.4, for kafka-directory.test.ts.
 *
 * | transaction | state | partitions |
 * |---|---|---|
 * | committed, aborted | complete | orders-0 |
 * | open | ongoing, without a timeout | orders-0, and offset 7 of the group readers, whose committed offset is 3 |
 * | late | ongoing, and its timeout is over when the directory is opened | orders-1 |
 * | old | like `late`, written with transaction.version 0 | orders-1 |
 * | commits, aborts | prepared, because the only replica of `blocked` is on broker 2, which was killed | orders-0, blocked-0 |
 */

import assert from 'node:assert/strict'
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { ErrorCode } from '#protocol/errors.js'
import { AddPartitionsToTxn } from '#protocol/messages/add-partitions-to-txn.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DescribeTransactions } from '#protocol/messages/describe-transactions.js'
import { EndTxn } from '#protocol/messages/end-txn.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { InitProducerId } from '#protocol/messages/init-producer-id.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { Produce } from '#protocol/messages/produce.js'
import { TxnOffsetCommit } from '#protocol/messages/txn-offset-commit.js'
import { UpdateFeatures } from '#protocol/messages/update-features.js'
import { buildBatch } from '#protocol/records/build.js'
import { freePort } from '../../../harness/ports.js'
import { askAddress } from '../../../support/cluster-client.js'
import { until } from '../../../support/wait.js'

const oracle = resolve('test/compat/oracle/kafka')
const port = await freePort(3)
const MS_MAX = 120_000
const CLUSTER_ID = 'MkU3OEVBNTcwNTJENDM2Qk'
const address = `localhost:${port}`
const secondAddress = `localhost:${port + 2}`
const NO_TIMEOUT_MS = 2_147_483_647
/** Long enough to stop Kafka, and over when the directory is opened. */
const LATE_MS = 120_000
const OPTIONS = [
  'transaction.state.log.num.partitions=1',
  'offsets.topic.num.partitions=1',
  `transaction.max.timeout.ms=${NO_TIMEOUT_MS}`,
]

/** Asks again until the response is as expected. Brokers start slowly on a busy machine. */
async function askAgain<T>(ask: () => Promise<T>, isDone: (response: T) => boolean): Promise<T> {
  return until(ask, isDone, { timeoutMs: MS_MAX, pause: 100, isTemporary: () => true })
}

interface Producer {
  readonly transactionalId: string
  readonly producerId: number
  readonly producerEpoch: number
}

async function start(transactionalId: string, transactionTimeoutMs = 1000): Promise<Producer> {
  const { producerId, producerEpoch } = await askAgain(
    () => askAddress(address, InitProducerId, { transactionalId, transactionTimeoutMs }, 5),
    ({ errorCode }) => errorCode === ErrorCode.NONE,
  )
  return { transactionalId, producerId, producerEpoch }
}

/** Produce version 12 adds the partition to the transaction. */
async function write(name: string, index: number, value: string, producer?: Producer, version = 12): Promise<void> {
  const leader = name === 'blocked' ? secondAddress : address
  const records = [{ timestamp: Date.now(), key: null, value: Buffer.from(value) }]
  const identity = producer && { ...producer, baseSequence: 0, isTransactional: true }
  const topicData = [{ name, partitionData: [{ index, records: buildBatch({ records, ...identity }) }] }]
  const request = { transactionalId: producer?.transactionalId ?? null, acks: 1, timeoutMs: 10_000, topicData }
  await askAgain(
    () => askAddress(leader, Produce, request, version),
    ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode === ErrorCode.NONE,
  )
}

async function end(producer: Producer, committed: boolean, state: string): Promise<void> {
  const { errorCode } = await askAddress(address, EndTxn, { ...producer, committed }, 5)
  assert.equal(errorCode, ErrorCode.NONE)
  await untilIn(producer.transactionalId, state)
}

async function untilIn(transactionalId: string, state: string): Promise<void> {
  await askAgain(
    () => askAddress(address, DescribeTransactions, { transactionalIds: [transactionalId] }),
    ({ transactionStates }) => transactionStates[0]!.transactionState === state,
  )
}

async function setVersion(maxVersionLevel: number, upgradeType: number): Promise<void> {
  const featureUpdates = [{ feature: 'transaction.version', maxVersionLevel, upgradeType }]
  const { errorCode } = await askAddress(address, UpdateFeatures, { timeoutMs: 10_000, featureUpdates }, 1)
  assert.equal(errorCode, ErrorCode.NONE)
}

async function createTopics(): Promise<void> {
  const topics = [
    { name: 'orders', assignments: [0, 1].map(partitionIndex => ({ partitionIndex, brokerIds: [1] })) },
    { name: 'blocked', assignments: [{ partitionIndex: 0, brokerIds: [2] }] },
  ].map(topic => ({ ...topic, numPartitions: -1, replicationFactor: -1, configs: [] }))
  const created = await askAddress(address, CreateTopics, { topics, timeoutMs: 10_000, validateOnly: false })
  assert.deepEqual(
    created.topics.map(({ errorCode }) => errorCode),
    [ErrorCode.NONE, ErrorCode.NONE],
  )
}

async function writeContents(second: ChildProcess): Promise<void> {
  await setVersion(0, 2)
  const old = await start('old', LATE_MS)
  const added = await askAddress(
    address,
    AddPartitionsToTxn,
    {
      v3AndBelowTransactionalId: old.transactionalId,
      v3AndBelowProducerId: old.producerId,
      v3AndBelowProducerEpoch: old.producerEpoch,
      v3AndBelowTopics: [{ name: 'orders', partitions: [1] }],
    },
    3,
  )
  assert.equal(added.resultsByTopicV3AndBelow[0]!.resultsByPartition[0]!.partitionErrorCode, ErrorCode.NONE)
  await write('orders', 1, 'old', old, 11)
  await setVersion(2, 1)
  for (const id of ['committed', 'aborted']) {
    const producer = await start(id)
    await write('orders', 0, id, producer)
    await end(producer, id === 'committed', id === 'committed' ? 'CompleteCommit' : 'CompleteAbort')
  }
  const offsets = (committedOffset: number) => [
    { name: 'orders', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] },
  ]
  const group = { groupId: 'readers', memberId: '' }
  const simple = await askAddress(address, OffsetCommit, { ...group, topics: offsets(3) }, 9)
  assert.equal(simple.topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE)
  const prepared: Producer[] = []
  for (const id of ['commits', 'aborts']) {
    const producer = await start(id)
    await write('orders', 0, id, producer)
    await write('blocked', 0, id, producer)
    prepared.push(producer)
  }
  second.kill('SIGKILL')
  for (const producer of prepared) {
    const isCommit = producer.transactionalId === 'commits'
    await end(producer, isCommit, isCommit ? 'PrepareCommit' : 'PrepareAbort')
  }
  const open = await start('open', NO_TIMEOUT_MS)
  await write('orders', 0, 'open', open)
  const pending = await askAddress(address, TxnOffsetCommit, { ...group, ...open, topics: offsets(7) }, 5)
  assert.equal(pending.topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE)
  await write('orders', 0, 'after')
  await write('orders', 1, 'late', await start('late', LATE_MS))
}

/** Starts a broker without a controller. */
async function startSecond(folder: string): Promise<ChildProcess> {
  const file = join(folder, 'second.properties')
  const lines = [
    'process.roles=broker',
    'node.id=2',
    `controller.quorum.voters=1@localhost:${port + 1}`,
    `listeners=PLAINTEXT://${secondAddress}`,
    'controller.listener.names=CONTROLLER',
    'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT',
    `log.dirs=${join(folder, 'second')}`,
    ...OPTIONS,
  ]
  writeFileSync(file, `${lines.join('\n')}\n`)
  execFileSync('bash', [oracle, 'tool', 'storage', 'format', '-t', CLUSTER_ID, '-c', file])
  const second = spawn('bash', [oracle, 'java', 'kafka.Kafka', file], { stdio: 'ignore' })
  await askAgain(
    () => askAddress(address, Metadata, { topics: [], allowAutoTopicCreation: false }),
    ({ brokers }) => brokers.length === 2,
  )
  return second
}

const folder = mkdtempSync(join(tmpdir(), 'ottla-kafka-'))
const set = OPTIONS.flatMap(option => ['--set', option])
execFileSync('bash', [oracle, 'start', '--port', String(port), '--dir', folder, ...set], { stdio: 'inherit' })
let second: ChildProcess | null = null
try {
  // The internal topics are created while there is only one broker.
  for (const keyType of [0, 1]) {
    await askAgain(
      () => askAddress(address, FindCoordinator, { keyType, coordinatorKeys: ['readers'] }, 4),
      ({ coordinators }) => coordinators[0]!.errorCode === ErrorCode.NONE,
    )
  }
  second = await startSecond(folder)
  await createTopics()
  await writeContents(second)
} finally {
  second?.kill('SIGKILL')
  execFileSync('bash', [oracle, 'stop', '--dir', folder])
}
const data = join(folder, 'node-1', 'data')
const testdata = resolve('test/src/coordinator/transaction/testdata')
mkdirSync(testdata, { recursive: true })
const archive = join(testdata, 'kafka-directory.tar.gz')
execFileSync('tar', ['-czSf', archive, '--exclude', '.lock', '-C', data, '.'])
rmSync(folder, { recursive: true })
