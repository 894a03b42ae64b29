import { ErrorCode } from '#protocol/errors.js'
import {
  AddPartitionsToTxn,
  type AddPartitionsToTxnRequest,
  type AddPartitionsToTxnResponse,
} from '#protocol/messages/add-partitions-to-txn.js'
import { hashMapOrder, javaHash } from '../base/java-order.js'
import { entryOf } from '../base/lists.js'
import { fencedErrorFor } from '../coordinator/coordinator-error.js'
import type { TopicPartitions } from '../coordinator/transaction/marker-order.js'
import type { TransactionCoordinator } from '../coordinator/transaction/transaction-coordinator.js'
import { isInternalTopic } from '../replication/partition/topic-index.js'
import { handler, requireCluster } from '../request/handler.js'
import type { TopicLookup } from './support/committed-partitions.js'

type Transaction = AddPartitionsToTxnRequest['transactions'][number]
type TopicResults = AddPartitionsToTxnResponse['resultsByTopicV3AndBelow']

export interface AddPartitionsToTxnServices {
  readonly topics: TopicLookup
  readonly transactions: Pick<TransactionCoordinator, 'addPartitions' | 'verifyPartitions'>
}

/** From this version on, only brokers send the request. Producers use the earlier versions. */
const FOR_BROKERS_FROM = 4
const NO_TOPICS: ReadonlySet<string> = new Set()

/**
 * AddPartitionsToTxn 0-5.
 * Behaviour: adds partitions to a transaction, all or none: if one does not exist, the others have
 *            OPERATION_NOT_ATTEMPTED. Producers cannot add partitions of internal topics. With VerifyOnly, returns
 *            whether they belong to the open transaction.
 * Needs:     WRITE on the transactional id and the topics; from version 4, CLUSTER_ACTION on the cluster instead.
 * Versions:  1 throttling, 2 PRODUCER_FENCED (KIP-588), 3 flexible, 4 several transactions, from the leaders of the
 *            partitions, 5 TRANSACTION_ABORTABLE (KIP-890).
 */
export const addPartitionsToTxn = handler(
  AddPartitionsToTxn,
  async (services: AddPartitionsToTxnServices, request, { apiVersion }, permissions) => {
    if (apiVersion >= FOR_BROKERS_FROM) {
      requireCluster(permissions, AddPartitionsToTxn, 'CLUSTER_ACTION')
      const isBatched = request.transactions.length > 1
      const results = request.transactions.map(async transaction => ({
        transactionalId: transaction.transactionalId,
        topicResults: await addOrVerify(services, transaction, apiVersion, NO_TOPICS, isBatched),
      }))
      return { errorCode: ErrorCode.NONE, resultsByTransaction: await Promise.all(results) }
    }
    const transaction: Transaction = {
      transactionalId: request.v3AndBelowTransactionalId,
      producerId: request.v3AndBelowProducerId,
      producerEpoch: request.v3AndBelowProducerEpoch,
      verifyOnly: false,
      topics: request.v3AndBelowTopics,
    }
    permissions.require('WRITE', 'TRANSACTIONAL_ID', transaction.transactionalId)
    const names = transaction.topics.map(({ name }) => name)
    const denied = new Set(names.filter(name => isInternalTopic(name) || !permissions.allows('WRITE', 'TOPIC', name)))
    return { resultsByTopicV3AndBelow: await addOrVerify(services, transaction, apiVersion, denied) }
  },
)

async function addOrVerify(
  { topics: lookup, transactions }: AddPartitionsToTxnServices,
  { topics: named, verifyOnly, ...identity }: Transaction,
  apiVersion: number,
  denied: ReadonlySet<string>,
  isBatched = false,
): Promise<TopicResults> {
  const errorOf = (name: string, partition: number): ErrorCode => {
    if (denied.has(name)) return ErrorCode.TOPIC_AUTHORIZATION_FAILED
    return lookup.hasPartition(name, partition) ? ErrorCode.NONE : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
  }

  if (named.some(({ name, partitions }) => partitions.some(partition => errorOf(name, partition) !== ErrorCode.NONE))) {
    return withErrors(
      inMapOrder(distinct(named)),
      (name, partition) => errorOf(name, partition) || ErrorCode.OPERATION_NOT_ATTEMPTED,
    )
  }

  const topics = distinct(named)
  if (verifyOnly) {
    const verified = await transactions.verifyPartitions({ ...identity, topics })
    return inMapOrder(verified).map(({ name, partitions }) => ({
      name,
      resultsByPartition: partitions.map(each => ({
        partitionIndex: each.partitionIndex,
        partitionErrorCode: each.errorCode,
      })),
    }))
  }

  const transactionVersion = apiVersion >= FOR_BROKERS_FROM ? 2 : 0
  const errorCode = await transactions.addPartitions({ ...identity, topics, transactionVersion, isBatched })
  return withErrors(named, () => fencedErrorFor(errorCode, apiVersion >= 2))
}

/** Removes duplicates, so that each topic and each partition appears once. */
function distinct(topics: readonly TopicPartitions[]): TopicPartitions[] {
  const byName = new Map<string, Set<number>>()
  for (const { name, partitions } of topics) {
    const known = entryOf(byName, name, () => new Set<number>())
    for (const partition of partitions) known.add(partition)
  }
  return [...byName].map(([name, partitions]) => ({ name, partitions: [...partitions] }))
}

/** Sorts topics as in Kafka's response, which has the iteration order of a Java HashMap. */
function inMapOrder<T extends { readonly name: string }>(topics: readonly T[]): T[] {
  return hashMapOrder(topics, ({ name }) => javaHash(name))
}

function withErrors(
  topics: readonly TopicPartitions[],
  errorOf: (name: string, partition: number) => ErrorCode,
): TopicResults {
  return topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitions.map(partitionIndex => ({
      partitionIndex,
      partitionErrorCode: errorOf(name, partitionIndex),
    })),
  }))
}
