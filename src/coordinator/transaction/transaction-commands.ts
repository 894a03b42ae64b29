import type { ErrorCode } from '#protocol/errors.js'
import type { MarkerOrder, TopicPartitions } from './marker-order.js'
import type {
  IdentityResult,
  ListedTransaction,
  ProducerIdentity,
  TransactionRequest,
  TransactionSummary,
} from './transaction-coordinator.js'

export type TransactionCommand =
  | InitializeCommand
  | AddPartitionsCommand
  | VerifyCommand
  | EndCommand
  | CompleteCommand
  | SweepCommand
  | { readonly type: 'describe'; readonly transactionalId: string }
  | ListTransactionsCommand

export interface InitializeCommand {
  readonly type: 'initialize'
  readonly transactionalId: string
  readonly timeoutMs: number
  /** The producer's current id and epoch, sent when it recovers from an error. */
  readonly expected: ProducerIdentity | null
  /** A spare producer id. If one is needed but this is null, the response is null and the caller retries with an id. */
  readonly newProducerId: number | null
}

export interface AddPartitionsCommand extends TransactionRequest {
  readonly type: 'add'
  readonly topics: readonly TopicPartitions[]
  readonly transactionVersion: number
}

export interface VerifyCommand extends TransactionRequest {
  readonly type: 'verify'
  readonly topics: readonly TopicPartitions[]
}

export interface EndCommand extends TransactionRequest {
  readonly type: 'end'
  readonly isCommit: boolean
  readonly transactionVersion: number
  /** The id to assign if the producer needs a new one, as in `InitializeCommand`. */
  readonly newProducerId: number | null
}

/** Marks a transaction as complete, after all its partitions have the marker. */
export interface CompleteCommand {
  readonly type: 'complete'
  readonly transactionalId: string
  readonly decisionOffset: number
}

/** Aborts transactions that have timed out, and lists all transactions whose markers must be written. */
export interface SweepCommand {
  readonly type: 'sweep'
  /** Spare producer ids. An abort bumps the producer epoch, so a producer at the maximum epoch needs a new id. */
  readonly newProducerIds: readonly number[]
}

export interface ListTransactionsCommand {
  readonly type: 'list'
  /** The states to list, or null for all. */
  readonly states: ReadonlySet<string> | null
  /** The producers to list. An empty set matches all producers. */
  readonly producerIds: ReadonlySet<number>
  /** Lists only transactions that have been running for longer than this. -1 lists all. */
  readonly durationMs: number
}

/** The decision to commit or abort a transaction whose markers must still be written. */
export interface TransactionDecision {
  /** The log offset of the decision's record. It identifies the decision, even after the shard is reloaded. */
  readonly offset: number
  readonly order: MarkerOrder
}

export interface IdentityResponse extends IdentityResult {
  /** The decision to commit or abort, if the command has ended a transaction. */
  readonly decision: TransactionDecision | null
}

export interface SweepResponse {
  readonly decisions: readonly TransactionDecision[]
  /** How many timed-out transactions could not be aborted, because each needs a new producer id first. */
  readonly producerIdsNeeded: number
}

export interface TransactionResponses {
  /** A null response means that the command must be submitted again with a new producer id. */
  readonly initialize: IdentityResponse | null
  readonly add: { readonly errorCode: ErrorCode }
  /** An error code for each partition. It is TRANSACTION_ABORTABLE if the partition is not in the transaction. */
  readonly verify: readonly VerifiedTopic[]
  readonly end: IdentityResponse | null
  readonly complete: null
  readonly sweep: SweepResponse
  readonly describe: TransactionSummary
  readonly list: readonly ListedTransaction[]
}

export interface VerifiedTopic {
  readonly name: string
  readonly partitions: readonly { readonly partitionIndex: number; readonly errorCode: ErrorCode }[]
}

export type TransactionResponse = TransactionResponses[TransactionCommand['type']]
