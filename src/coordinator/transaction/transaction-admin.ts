import { ErrorCode } from '#protocol/errors.js'
import { concurrentMapOrder, javaHash } from '../../base/java-order.js'
import { inSetOrder } from './partition-set.js'
import type { ListTransactionsCommand } from './transaction-commands.js'
import type { ListedTransaction, TransactionSummary } from './transaction-coordinator.js'
import type { TransactionTurn } from './transaction-turn.js'

/** Describes one transactional id for DescribeTransactions. */
export function describe(turn: TransactionTurn, transactionalId: string): TransactionSummary {
  const metadata = turn.transactions.get(transactionalId)?.metadata
  if (metadata === undefined) return notDescribed(transactionalId, ErrorCode.TRANSACTIONAL_ID_NOT_FOUND)
  return {
    transactionalId,
    errorCode: ErrorCode.NONE,
    producerId: metadata.producerId,
    producerEpoch: metadata.producerEpoch,
    transactionState: metadata.state,
    transactionTimeoutMs: metadata.timeoutMs,
    transactionStartTimeMs: metadata.startMs,
    topics: inSetOrder(metadata.partitions),
  }
}

/** Builds the DescribeTransactions entry for an error, with the same placeholder values as Kafka. */
export function notDescribed(transactionalId: string, errorCode: ErrorCode): TransactionSummary {
  const times = { transactionTimeoutMs: 0, transactionStartTimeMs: 0 }
  return { transactionalId, errorCode, producerId: 0, producerEpoch: 0, transactionState: '', ...times, topics: [] }
}

/** Lists the transactional ids of this shard that match the filters of a ListTransactions request. */
export function list(turn: TransactionTurn, command: ListTransactionsCommand): readonly ListedTransaction[] {
  const { states, producerIds, durationMs } = command
  const listed: ListedTransaction[] = []
  for (const { transactionalId, metadata } of turn.transactions.values()) {
    const { producerId, state, startMs } = metadata
    if (producerIds.size > 0 && !producerIds.has(producerId)) continue
    if (states !== null && !states.has(state)) continue
    // An id without a transaction has `startMs` -1, so it passes the duration filter, as in Kafka.
    if (durationMs >= 0 && turn.wallTimeMs - startMs <= durationMs) continue
    listed.push({ transactionalId, producerId, transactionState: state })
  }
  return concurrentMapOrder(listed, ({ transactionalId }) => javaHash(transactionalId))
}
