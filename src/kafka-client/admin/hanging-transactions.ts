/*
 * A transaction hangs in a partition if it is open there, and no coordinator is going to write its marker.
 *
 * A coordinator adds a partition to a transaction before the first write, and drops it only after the marker. So the
 * order of three checks proves that a transaction hangs, whatever its age:
 *
 *   1. The leader has it open from some offset on.
 *   2. No coordinator has an open transaction of its producer with that partition.
 *   3. The leader still has it open from the same offset on, so it did not end between the first two checks.
 *
 * The second check needs the complete lists of all coordinators, which `listFromCoordinators` ensures.
 */

import { ErrorCode } from '#protocol/errors.js'
import { DescribeProducers } from '#protocol/messages/describe-producers.js'
import { DescribeTransactions } from '#protocol/messages/describe-transactions.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { WriteTxnMarkers } from '#protocol/messages/write-txn-markers.js'
import { isForeignProducerId } from '#protocol/records/foreign-producers.js'
import { allFinished } from '../../base/concurrency.js'
import { batches, unique } from '../../base/lists.js'
import { COPY_WRITER_OPTION } from '../../config/copy-writer.js'
import { TRANSACTION_TOPIC } from '../../controller/internal-topics.js'
import { AclResourceType } from '../../metadata/acl/acl-codes.js'
import { pause } from '../../runtime/node/real-time.js'
import type { Client, ClusterMetadata } from '../client.js'
import { checked, Failure, fallback, refusal } from '../failure.js'
import { byTopic, inOrder, nameOf, type TopicPartition, toLeaders } from '../partitions.js'
import { findAcls } from './acls.js'
import { topicValues } from './configs.js'
import { type FoundTransaction, transactionsOn } from './transactions.js'

/** A transaction as the leader of one partition knows it. */
export interface PartitionTransaction extends TopicPartition {
  readonly leader: number
  readonly startOffset: number
  readonly producerId: number
  readonly producerEpoch: number
  /** The coordinator epoch of the producer's last marker in the partition, or -1 without a marker. */
  readonly coordinatorEpoch: number
  /** The timestamp of the producer's last record, usually by the producer's clock. */
  readonly lastTimestamp: number
}

export interface JudgedTransaction extends PartitionTransaction {
  /** The producer's transaction as its coordinator describes it, or null if no coordinator knows it. */
  readonly known: FoundTransaction | null
  readonly isHanging: boolean
}

const PARTITIONS_PER_REQUEST = 500
/** The pause before rechecking a hanging transaction, since a new coordinator may briefly list nothing. */
const RECHECK_PAUSE_MS = 500
/** A dummy transactional id, used to test whether the user has Describe permission on all ids. */
const UNUSED_ID = '\u0001 any transactional id'

export async function openTransactions(client: Client, partitions: readonly TopicPartition[]) {
  const found = await toLeaders(client, partitions, async led => {
    const open: PartitionTransaction[] = []
    for (const batch of batches(led, PARTITIONS_PER_REQUEST)) {
      const named = byTopic(batch, ({ partition }) => partition)
      const topics = named.map(({ name, partitions }) => ({ name, partitionIndexes: partitions }))
      for (const { name, partitions } of (await client.toLeader(batch, DescribeProducers, { topics })).topics) {
        for (const result of partitions) {
          const place = { topic: name, partition: result.partitionIndex, leader: led[0]!.leader! }
          for (const producer of checked(result, nameOf(place)).activeProducers) {
            const { currentTxnStartOffset: startOffset, lastSequence: _, ...rest } = producer
            if (startOffset >= 0) open.push({ ...place, startOffset, ...rest })
          }
        }
      }
    }
    return open
  })
  return inOrder(found.sort((left, right) => left.startOffset - right.startOffset))
}

/** Determines which open transactions are hanging. Omits transactions that end during the check. */
export async function judge(client: Client, open: readonly PartitionTransaction[]): Promise<JudgedTransaction[]> {
  const first = await checkWithCoordinators(client, open)
  const suspects = first.filter(({ isHanging }) => isHanging)
  if (suspects.length === 0) return first
  await pause(RECHECK_PAUSE_MS)
  const second = await checkWithCoordinators(client, suspects)
  if (second.some(({ known }) => known === null)) await expectAllIdsVisible(client)
  return [...first.filter(({ isHanging }) => !isHanging), ...second]
}

export async function findHanging(client: Client, partitions: readonly TopicPartition[]): Promise<JudgedTransaction[]> {
  const open = await withoutCopied(client, await openTransactions(client, partitions))
  return (await judge(client, open)).filter(({ isHanging }) => isHanging)
}

/**
 * Leaves out the transactions that a mirror or a restore is copying. No coordinator of this cluster knows them, but the
 * copy writer ends them. A foreign producer's transaction is kept only if its topic is known to be a copy no longer.
 */
export async function withoutCopied(client: Client, open: readonly PartitionTransaction[]) {
  const foreign = open.filter(({ producerId }) => isForeignProducerId(producerId))
  const topics = unique(foreign.map(({ topic }) => topic)).map(name => ({ name }))
  // Every topic has a cleanup.policy, so that option shows whether the user may read the options.
  const options = await topicValues(client, topics, [COPY_WRITER_OPTION, 'cleanup.policy'])
  const isReleased = (topic: string) =>
    options.get(topic)?.has('cleanup.policy') && !options.get(topic)!.get(COPY_WRITER_OPTION)
  return open.filter(({ producerId, topic }) => !isForeignProducerId(producerId) || isReleased(topic))
}

/** Asks the coordinators which of the open transactions are hanging. Omits any that end in the meantime. */
async function checkWithCoordinators(
  client: Client,
  open: readonly PartitionTransaction[],
): Promise<JudgedTransaction[]> {
  if (open.length === 0) return []
  const producerIds = unique(open.map(({ producerId }) => producerId))
  const transactions = await client.retrying(() => listFromCoordinators(client, producerIds))
  const byProducer = new Map(transactions.map(one => [one.producerId, one]))
  const owned = new Set(
    transactions.flatMap(({ producerId, startedAt, partitions }) =>
      startedAt === null ? [] : partitions.map(partition => `${producerId} ${nameOf(partition)}`),
    ),
  )
  const transactionKey = (one: PartitionTransaction) => `${one.producerId} ${nameOf(one)} ${one.startOffset}`
  const before = new Set(open.map(transactionKey))
  const partitions = new Map(open.map(({ topic, partition }) => [nameOf({ topic, partition }), { topic, partition }]))
  return (await openTransactions(client, [...partitions.values()]))
    .filter(one => before.has(transactionKey(one)))
    .map(one => ({
      ...one,
      known: byProducer.get(one.producerId) ?? null,
      isHanging: !owned.has(`${one.producerId} ${nameOf(one)}`),
    }))
}

/**
 * Lists the transactions of these producers from all coordinators. A coordinator that moves meanwhile could make the
 * list incomplete, so the attempt fails if the leaders or epochs of the state topic change.
 */
async function listFromCoordinators(client: Client, producerIds: readonly number[]): Promise<FoundTransaction[]> {
  const expected = coordinatorsOf(await client.metadata([TRANSACTION_TOPIC]))
  const unavailable = (errorMessage: string) =>
    refusal({ errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE, errorMessage }, 'cannot tell which transactions hang')
  if (expected.some(({ leaderId }) => leaderId < 0))
    throw unavailable(`A partition of ${TRANSACTION_TOPIC} has no leader`)
  const expectUnchanged = async (broker: number) => {
    const request = { topics: [{ name: TRANSACTION_TOPIC }], allowAutoTopicCreation: false }
    const seen = coordinatorsOf(await client.toBroker(broker, Metadata, request))
    if (JSON.stringify(seen) !== JSON.stringify(expected)) throw unavailable('Coordinators are moving')
  }
  const lists = await allFinished(
    unique(expected.map(({ leaderId }) => leaderId)).map(async broker => {
      await expectUnchanged(broker)
      const transactions = await transactionsOn(client, broker, { producerIds })
      await expectUnchanged(broker)
      return transactions
    }),
  )
  return lists.flat()
}

function coordinatorsOf({ topics: [topic] }: ClusterMetadata) {
  if (topic!.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return []
  return checked(topic!, `topic '${TRANSACTION_TOPIC}'`)
    .partitions.map(({ partitionIndex, leaderId, leaderEpoch }) => ({ partitionIndex, leaderId, leaderEpoch }))
    .sort((left, right) => left.partitionIndex - right.partitionIndex)
}

/**
 * Rejects unless the user may describe all transactional ids. Coordinators omit ids that the user may not describe, so
 * those transactions would seem to hang. We test a dummy id and every id that appears in an ACL.
 */
async function expectAllIdsVisible(client: Client): Promise<void> {
  const filter = { resourceType: AclResourceType.TRANSACTIONAL_ID }
  const acls = await findAcls(client, filter).catch(fallback([], ErrorCode.SECURITY_DISABLED))
  // Also test each name with a suffix added, to check the other ids that a prefixed ACL covers.
  const names = acls.flatMap(({ resourceName }) => [resourceName, resourceName + UNUSED_ID])
  for (const transactionalIds of batches(unique([UNUSED_ID, ...names]), PARTITIONS_PER_REQUEST)) {
    const { transactionStates } = await client.toAny(DescribeTransactions, { transactionalIds })
    const code = ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
    if (transactionStates.every(({ errorCode }) => errorCode !== code)) continue
    const message = 'cannot tell which transactions hang: this user may not describe all transactional ids'
    throw new Failure(message, undefined, code)
  }
}

/**
 * Whether the hanging records may belong to a committed transaction whose marker was lost. The coordinator's producer
 * epoch may be one above that of the records, because each commit raises it with transaction.version 2.
 */
export function mayBeCommitted({ known, producerEpoch }: JudgedTransaction): boolean {
  return known !== null && /Commit$/.test(known.state) && known.producerEpoch - producerEpoch <= 1
}

/**
 * Whether the producer can still write with the hanging transaction's epoch. If so, our abort marker could also abort
 * its next transaction. A write with a newer epoch is safe, because the leader then rejects our marker.
 */
export function mayContinue({ known, producerEpoch }: JudgedTransaction): boolean {
  return known !== null && known.producerEpoch <= producerEpoch
}

/** Aborts a hanging transaction, without retries. `mayBeCommitted` and `mayContinue` must both be false. */
export async function writeAbortMarker(client: Client, hanging: PartitionTransaction): Promise<void> {
  const { topic, partition, producerId, producerEpoch } = hanging
  const topics = [{ name: topic, partitionIndexes: [partition] }]
  // Reuse the last coordinator epoch. A higher one would make the leader refuse the real coordinator's markers.
  const coordinatorEpoch = Math.max(hanging.coordinatorEpoch, 0)
  const markers = [{ producerId, producerEpoch, transactionResult: false, topics, coordinatorEpoch }]
  const response = await client.toLeader([hanging], WriteTxnMarkers, { markers })
  checked(response.markers[0]!.topics[0]!.partitions[0]!, nameOf(hanging))
}

export function abortCommandOf({ topic, partition, startOffset }: TopicPartition & { readonly startOffset: number }) {
  return `ottla transactions abort --topic ${topic} --partition ${partition} --start-offset ${startOffset}`
}
