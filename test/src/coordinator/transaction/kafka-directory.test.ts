/** A directory that Apache Kafka 4.4 wrote, with transactions in every state: see make-kafka-directory.ts. */

import assert from 'node:assert/strict'
import { resolve } from 'node:path'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { DescribeTransactions } from '#protocol/messages/describe-transactions.js'
import { EndTxn } from '#protocol/messages/end-txn.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { batchPositions, isControl, producerId } from '#protocol/records/batch.js'
import { readRecords } from '#protocol/records/reader.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { startBroker } from '#src/index.js'
import { askAddress } from '../../../support/cluster-client.js'
import { unpackedFolder } from '../../../support/system/scratch-folder.js'
import { until } from '../../../support/wait.js'

const archive = resolve('test/src/coordinator/transaction/testdata/kafka-directory.tar.gz')
const options = { 'transaction.abort.timed.out.transaction.cleanup.interval.ms': '100' }
const READ_COMMITTED = 1

async function stateOf(address: string, transactionalId: string) {
  const { transactionStates } = await askAddress(address, DescribeTransactions, { transactionalIds: [transactionalId] })
  return transactionStates[0]!
}

async function untilIn(address: string, transactionalId: string, state: string): Promise<void> {
  await until(
    () => stateOf(address, transactionalId),
    ({ transactionState }) => transactionState === state,
  )
}

/** The committed offset of the group in orders-0, or its error code. */
async function offsetOf(address: string): Promise<number | string> {
  const groups = [{ groupId: 'readers', topics: [{ name: 'orders', partitionIndexes: [0] }] }]
  const fetched = await until(
    () => askAddress(address, OffsetFetch, { groups, requireStable: true }, 9),
    found => found.groups[0]!.errorCode === ErrorCode.NONE,
  )
  const { errorCode, committedOffset } = fetched.groups[0]!.topics[0]!.partitions[0]!
  return errorCode === ErrorCode.NONE ? committedOffset : `error ${errorCode}`
}

/** What a consumer with read_committed reads in a partition of `orders`. */
async function committedIn(address: string, partition: number): Promise<string[]> {
  const partitions = [{ partition, fetchOffset: 0, partitionMaxBytes: 1_048_576 }]
  const topics = [{ topic: 'orders', partitions }]
  const request = { maxWaitMs: 0, minBytes: 0, isolationLevel: READ_COMMITTED, topics, forgottenTopicsData: [] }
  const { responses } = await askAddress(address, Fetch, request, 12)
  const { errorCode, records, abortedTransactions } = responses[0]!.partitions[0]!
  assert.equal(errorCode, ErrorCode.NONE)
  const aborted = new Set((abortedTransactions ?? []).map(transaction => transaction.producerId))
  const bytes = records ?? Buffer.alloc(0)
  return [...batchPositions(bytes)]
    .filter(at => !isControl(bytes, at) && !aborted.has(producerId(bytes, at)))
    .flatMap(at => [...readRecords(bytes, at)].map(({ value }) => Buffer.from(value!).toString()))
}

/** A deleted partition needs no marker. */
async function deleteBlocked(address: string): Promise<void> {
  const topics = [{ name: 'blocked', topicId: ZERO_UUID }]
  const { responses } = await askAddress(address, DeleteTopics, { topics, timeoutMs: 10_000 })
  assert.equal(responses[0]!.errorCode, ErrorCode.NONE)
}

for (const committed of [true, false]) {
  const how = committed ? 'commits' : 'aborts'
  test(`transactions in a directory of Kafka go on: the producer ${how}`, async context => {
    await using broker = await startBroker({ dataDirectory: unpackedFolder(context, archive), options })
    const address = broker.bootstrapServers
    await until(
      () => askAddress(address, FindCoordinator, { keyType: 1, coordinatorKeys: ['open'] }, 4),
      ({ coordinators }) => coordinators[0]!.errorCode === ErrorCode.NONE,
    )
    await untilIn(address, 'open', 'Ongoing')
    for (const [id, state] of Object.entries({ committed: 'CompleteCommit', aborted: 'CompleteAbort' })) {
      assert.equal((await stateOf(address, id)).transactionState, state)
    }
    for (const id of ['late', 'old']) await untilIn(address, id, 'CompleteAbort')
    assert.deepEqual(await committedIn(address, 1), [])
    assert.equal((await stateOf(address, 'commits')).transactionState, 'PrepareCommit')
    assert.equal((await stateOf(address, 'aborts')).transactionState, 'PrepareAbort')
    assert.equal(await offsetOf(address), `error ${ErrorCode.UNSTABLE_OFFSET_COMMIT}`)

    await deleteBlocked(address)
    await untilIn(address, 'commits', 'CompleteCommit')
    await untilIn(address, 'aborts', 'CompleteAbort')
    assert.deepEqual(await committedIn(address, 0), ['committed', 'commits'])

    const open = await stateOf(address, 'open')
    const ended = await askAddress(address, EndTxn, { ...open, committed }, 5)
    assert.deepEqual([ended.errorCode, ended.producerEpoch], [ErrorCode.NONE, open.producerEpoch + 1])
    await untilIn(address, 'open', committed ? 'CompleteCommit' : 'CompleteAbort')
    assert.deepEqual(await committedIn(address, 0), ['committed', 'commits', ...(committed ? ['open'] : []), 'after'])
    assert.equal(await offsetOf(address), committed ? 7 : 3)
  })
}
