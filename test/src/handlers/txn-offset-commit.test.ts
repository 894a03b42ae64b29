import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiError, ErrorCode, errorName } from '#protocol/errors.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { TxnOffsetCommit } from '#protocol/messages/txn-offset-commit.js'
import { createShardLog } from '#src/broker/coordinators/partition-shard-log.js'
import type { PartitionVerifier } from '#src/coordinator/transaction/partition-verifier.js'
import { offsetFetch } from '#src/handlers/offset-fetch.js'
import { txnOffsetCommit } from '#src/handlers/txn-offset-commit.js'
import type { ProducerToVerify } from '#src/replication/partition/leader-appender.js'
import { inlineIo } from '#storage/directory-io.js'
import { LogError } from '#storage/log-error.js'
import { VerificationGuard } from '#storage/producers/verification-guards.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { GroupWorld, OTHER_ID, TOPIC_ID } from './group-support.js'
import { replicaSetting } from './replica-support.js'

const ALL_VERSIONS = [0, 1, 2, 3, 4, 5, 6]

function partitions(...indexes: number[]) {
  return indexes.map(partitionIndex => ({ partitionIndex, committedOffset: 5, committedMetadata: 'm' }))
}

/** A transaction coordinator and the leader of the group's partition, which note what they are asked. */
class Transactions {
  readonly asked: unknown[] = []
  readonly begun: ProducerToVerify[] = []
  /** The transaction coordinator's result for the partition. */
  result: ErrorCode = ErrorCode.NONE
  /** What happens before the transaction coordinator responds. */
  onAsked: (() => Promise<void>) | null = null
  /** The partition has batches of the transaction already. */
  isOpen = false
  /** What the leader of the partition throws. */
  failure: Error | null = null

  readonly partitionVerifier: PartitionVerifier = {
    verify: async (...request) => {
      this.asked.push(request)
      await this.onAsked?.()
      return [this.result]
    },
  }

  readonly replicas = {
    wallTime: () => 1000,
    partitionOf: (topic: string, _partition: number) => {
      assert.equal(topic, '__consumer_offsets')
      return {
        log: { prepare: () => null, io: inlineIo(new SimDisk()) },
        requireLeader: () => {},
        appender: {
          beginVerification: (producer: ProducerToVerify, nowMs: number) => {
            if (this.failure !== null) throw this.failure
            this.begun.push(producer)
            const request = { producerId: 7, producerEpoch: 2, baseSequence: -1, addsPartition: false, leaderEpoch: 0 }
            return this.isOpen ? null : new VerificationGuard({ ...request, nowMs })
          },
        },
      }
    },
  }
}

const REQUEST = { transactionalId: 'tx', groupId: 'g', producerId: 7, producerEpoch: 2 }

/** Sends a commit of t-0, t-9 and u-1, and returns the error code of each partition. */
async function commit(
  world: GroupWorld,
  transactions: Transactions,
  version: number,
  request: object = {},
): Promise<string> {
  const topics = [
    { name: 't', topicId: TOPIC_ID, partitions: partitions(0, 9) },
    { name: 'u', topicId: OTHER_ID, partitions: partitions(1) },
  ]
  const all = { ...REQUEST, topics, ...request }
  const answer = await world.ask(TxnOffsetCommit, txnOffsetCommit, version, all, transactions)
  const names: Record<string, string> = { [TOPIC_ID]: 't', [OTHER_ID]: 'u' }
  return answer.topics
    .flatMap(({ name, topicId, partitions }) =>
      partitions.map(
        each => `${version < 6 ? name : names[topicId]}-${each.partitionIndex} ${errorName(each.errorCode)}`,
      ),
    )
    .join(', ')
}

test('offsets are stored after the transaction is verified; unknown partitions fail alone', async () => {
  for (const version of ALL_VERSIONS) {
    const world = new GroupWorld()
    const transactions = new Transactions()
    assert.equal(
      await commit(world, transactions, version),
      't-9 UNKNOWN_TOPIC_OR_PARTITION, t-0 NONE, u-1 NONE',
      `version ${version}`,
    )
    const partition = { topic: '__consumer_offsets', partition: world.groups.partitionOf('g') }
    const producer = { producerId: 7, producerEpoch: 2 }
    assert.deepEqual(transactions.asked, [['tx', producer, [partition], version >= 5]])
    assert.deepEqual(transactions.begun, [{ ...producer, addsPartition: version >= 5 }])
    const fetched = await world.ask(OffsetFetch, offsetFetch, 7, {
      groupId: 'g',
      topics: [{ name: 't', partitionIndexes: [0] }],
      requireStable: true,
    })
    assert.equal(fetched.topics[0]!.partitions[0]!.errorCode, ErrorCode.UNSTABLE_OFFSET_COMMIT)
  }
})

test('an open transaction of the partition needs no verification', async () => {
  const transactions = new Transactions()
  transactions.isOpen = true
  assert.match(await commit(new GroupWorld(), transactions, 4), /t-0 NONE/)
  assert.deepEqual(transactions.asked, [])
})

test('the errors of a verification, by version', async () => {
  for (const [version, result, expected] of [
    [3, 'TRANSACTION_ABORTABLE', 'INVALID_TXN_STATE'],
    [4, 'TRANSACTION_ABORTABLE', 'TRANSACTION_ABORTABLE'],
    [5, 'CONCURRENT_TRANSACTIONS', 'CONCURRENT_TRANSACTIONS'],
    [5, 'INVALID_PRODUCER_EPOCH', 'INVALID_PRODUCER_EPOCH'],
    [1, 'NETWORK_EXCEPTION', 'COORDINATOR_NOT_AVAILABLE'],
    [2, 'NETWORK_EXCEPTION', 'COORDINATOR_LOAD_IN_PROGRESS'],
    [1, 'COORDINATOR_LOAD_IN_PROGRESS', 'COORDINATOR_NOT_AVAILABLE'],
    [2, 'COORDINATOR_LOAD_IN_PROGRESS', 'COORDINATOR_LOAD_IN_PROGRESS'],
    [4, 'NOT_COORDINATOR', 'NOT_COORDINATOR'],
  ] as const) {
    const transactions = new Transactions()
    transactions.result = ErrorCode[result]
    const world = new GroupWorld()
    assert.equal(
      await commit(world, transactions, version),
      `t-9 UNKNOWN_TOPIC_OR_PARTITION, t-0 ${expected}, u-1 ${expected}`,
      `version ${version}, ${result}`,
    )
    const { topics } = await world.ask(OffsetFetch, offsetFetch, 7, { groupId: 'g', topics: null, requireStable: true })
    assert.deepEqual(topics, [], 'nothing was stored')
  }
})

test('the errors of the leader of the partition become those of a coordinator', async () => {
  for (const [failure, expected] of [
    [new ApiError(ErrorCode.NOT_LEADER_OR_FOLLOWER), 'NOT_COORDINATOR'],
    [new ApiError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION), 'COORDINATOR_NOT_AVAILABLE'],
    [new LogError('INVALID_PRODUCER_EPOCH', 'fenced'), 'INVALID_PRODUCER_EPOCH'],
  ] as const) {
    const transactions = new Transactions()
    transactions.failure = failure
    assert.match(await commit(new GroupWorld(), transactions, 5), new RegExp(`t-0 ${expected}, u-1 ${expected}$`))
    assert.deepEqual(transactions.asked, [])
  }
})

test('groups are checked, and the error for an unknown one depends on the version', async () => {
  const unknown = { generationIdOrMemberEpoch: 3, memberId: 'm' }
  for (const [version, request, expected] of [
    [3, unknown, 'ILLEGAL_GENERATION'],
    [5, unknown, 'ILLEGAL_GENERATION'],
    [6, unknown, 'GROUP_ID_NOT_FOUND'],
    [6, { groupId: '' }, 'INVALID_GROUP_ID'],
  ] as const) {
    const answer = await commit(new GroupWorld(), new Transactions(), version, request)
    assert.match(answer, new RegExp(`t-0 ${expected}, u-1 ${expected}$`))
  }
})

test('without valid partitions, nobody is asked', async () => {
  const transactions = new Transactions()
  const topics = [{ topicId: 'cccccccccccccccccccccA', partitions: partitions(0) }]
  const answer = await new GroupWorld({}, false).ask(
    TxnOffsetCommit,
    txnOffsetCommit,
    6,
    { ...REQUEST, topics },
    transactions,
  )
  assert.equal(answer.topics[0]!.partitions[0]!.errorCode, ErrorCode.UNKNOWN_TOPIC_ID)
  assert.deepEqual(transactions.begun, [])
})

test('a marker between the verification and the append makes the commit fail, and only that', async () => {
  const { broker } = await replicaSetting()
  const world = new GroupWorld({}, false)
  const partition = world.groups.partitionOf('g')
  broker.createTopic('__consumer_offsets', 2, { replicas: [1] })
  const replica = broker.replicas.partitionOf('__consumer_offsets', partition)
  world.groups.lead(
    partition,
    createShardLog(replica, () => broker.replicas.wallTime()),
  )
  const marker = { producerId: 7, producerEpoch: 2, isCommit: false, coordinatorEpoch: 1, transactionVersion: 1 }
  const transactions = new Transactions()
  const services = { ...transactions, replicas: broker.replicas }
  const request = { ...REQUEST, topics: [{ name: 't', partitions: partitions(0) }] }
  const codeOf = async () => {
    const { topics } = await world.ask(TxnOffsetCommit, txnOffsetCommit, 4, request, services)
    return errorName(topics[0]!.partitions[0]!.errorCode)
  }
  transactions.onAsked = async () => void (await world.groups.writeMarker(partition, marker))
  assert.equal(await codeOf(), 'INVALID_TXN_STATE')
  assert.equal(replica.log.logEndOffset, 1, 'only the marker is in the log')
  transactions.onAsked = null
  assert.equal(await codeOf(), 'NONE')
  assert.equal(await codeOf(), 'NONE')
  assert.equal(transactions.asked.length, 2, 'the third commit is part of an open transaction')
  const fenced = await world.ask(TxnOffsetCommit, txnOffsetCommit, 4, { ...request, producerEpoch: 1 }, services)
  assert.equal(errorName(fenced.topics[0]!.partitions[0]!.errorCode), 'INVALID_PRODUCER_EPOCH')
  const written = world.groups.writeMarker(partition, { ...marker, isCommit: true })
  await world.clock.settle()
  assert.equal(await written, ErrorCode.NONE)
  const older = world.groups.writeMarker(partition, { ...marker, coordinatorEpoch: 0 })
  await world.clock.settle()
  assert.equal(errorName(await older), 'TRANSACTION_COORDINATOR_FENCED')
  const topics = [{ name: 't', partitionIndexes: [0] }]
  const fetched = await world.ask(OffsetFetch, offsetFetch, 7, { groupId: 'g', topics, requireStable: true })
  assert.equal(fetched.topics[0]!.partitions[0]!.committedOffset, 5)
})
