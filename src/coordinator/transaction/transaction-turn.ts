import type { LogLevel, Millis } from '../../runtime/ports.js'
import type { ShardLog } from '../shard-log.js'
import { batchBytes, type ShardEffect } from '../shard-machine.js'
import type { StateAccount } from '../state-budget.js'
import type { PartitionSet } from './partition-set.js'
import { type TransactionMetadata, type TransactionRecord, transactionRecord } from './records.js'
import type { TransactionDecision, TransactionResponse } from './transaction-commands.js'

export type TransactionEffect = ShardEffect<TransactionResponse, TransactionRecord>

export interface TransactionParts {
  readonly config: TransactionConfig
  /** The partition of `__transaction_state`. */
  readonly partition: number
  readonly log: Pick<ShardLog, 'batchBytesMax' | 'endOffset' | 'leaderEpoch' | 'expiryLagMs'>
  /** The finalized level of the feature `transaction.version`. */
  readonly transactionVersion: () => number
  readonly account: StateAccount
}

/** A transactional id and its last record. */
export interface Transaction {
  readonly transactionalId: string
  readonly offset: number
  readonly metadata: TransactionMetadata
}

/** The context of one state machine step: the shard's state, the time, and the effects collected so far. */
export interface TransactionTurn extends TransactionParts {
  /** All transactions, ordered by the age of their last record, oldest first. */
  readonly transactions: ReadonlyMap<string, Transaction>
  /** The transactions that are open, or whose markers are being written. */
  readonly active: ReadonlyMap<string, Transaction>
  readonly wallTimeMs: Millis
  readonly effects: TransactionEffect[]
  /** The offset of the next record. */
  nextOffset: number
}

/**
 * How many bytes a transaction's record can grow when it commits or aborts. An open transaction's record must stay this
 * far below the batch size limit. Otherwise the final record might not fit, and the transaction could never end.
 */
const DECISION_BYTES_MAX = 64

/** The memory that a transactional id takes, in bytes. state-bytes.test.ts compares it with the heap. */
export function transactionBytes(transactionalId: string, { count, topics }: PartitionSet): number {
  let bytes = 300 + 2 * transactionalId.length + 8 * count
  if (count > 0) bytes += 230
  for (const { name } of topics) bytes += 125 + name.length
  return bytes
}

/** Appends the next state of a transactional id. Returns its offset, or null if the record is too large for the log. */
export function append(turn: TransactionTurn, transactionalId: string, metadata: TransactionMetadata): number | null {
  const record = transactionRecord(transactionalId, metadata, turn.transactionVersion())
  const bytes = batchBytes([record]) + (metadata.state === 'Ongoing' ? DECISION_BYTES_MAX : 0)
  if (bytes > turn.log.batchBytesMax) {
    const fields = { transactionalId, bytes, partitions: metadata.partitions.count }
    const text = 'the state of a transaction is larger than max.message.bytes of __transaction_state'
    log(turn, 'error', fields, text)
    return null
  }
  turn.effects.push({ type: 'append', records: [record], atomic: false })
  return turn.nextOffset++
}

/** Appends a PrepareCommit or PrepareAbort record, and returns the markers to send. Null if it is too large. */
export function decide(
  turn: TransactionTurn,
  transactionalId: string,
  metadata: TransactionMetadata,
): TransactionDecision | null {
  const offset = append(turn, transactionalId, metadata)
  return offset === null ? null : decisionOf(turn, { transactionalId, offset, metadata })
}

export function decisionOf(
  turn: TransactionTurn,
  { transactionalId, offset, metadata }: Transaction,
): TransactionDecision {
  const order = {
    transactionalId,
    producerId: metadata.producerId,
    producerEpoch: metadata.producerEpoch,
    isCommit: metadata.state === 'PrepareCommit',
    coordinatorPartition: turn.partition,
    coordinatorEpoch: turn.log.leaderEpoch,
    transactionVersion: metadata.clientTransactionVersion,
    topics: metadata.partitions.topics,
  }
  return { offset, order }
}

export function log(turn: TransactionTurn, level: LogLevel, fields: object, message: string): void {
  turn.effects.push({ type: 'log', level, fields, message })
}

/** The transaction options. Do not cache their values, because they can change while the broker runs. */
export interface TransactionConfig {
  /** `transaction.max.timeout.ms`. */
  readonly timeoutMsMax: Millis
  /** `transaction.abort.timed.out.transaction.cleanup.interval.ms`. */
  readonly timeoutCheckIntervalMs: Millis
  /** `transactional.id.expiration.ms`. */
  readonly idExpirationMs: Millis
  /** `transaction.remove.expired.transaction.cleanup.interval.ms`. */
  readonly idExpirationCheckIntervalMs: Millis
  /** `transaction.two.phase.commit.enable`. */
  readonly isTwoPhaseCommitEnabled: boolean
}

/** The timeout value that means "never". Transactions with two-phase commit have it. */
export const NO_TIMEOUT_MS: Millis = 2 ** 31 - 1
