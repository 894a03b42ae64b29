/** Handles the requests of transactional producers, with the rules of Kafka's TransactionCoordinator. */
import { ErrorCode } from '#protocol/errors.js'
import {
  CLIENT_EPOCH_MAX,
  completed,
  decided,
  fenced,
  hasEpochPerTransaction,
  initialized,
  ongoing,
  unknownMetadata,
} from './next-metadata.js'
import { hasPartition, NO_PARTITIONS, partitionSet, withPartitions } from './partition-set.js'
import type { TransactionMetadata } from './records.js'
import type {
  AddPartitionsCommand,
  EndCommand,
  IdentityResponse,
  InitializeCommand,
  TransactionResponses,
  VerifyCommand,
} from './transaction-commands.js'
import type { ProducerIdentity, TransactionRequest } from './transaction-coordinator.js'
import { append, decide, log, type TransactionTurn, transactionBytes } from './transaction-turn.js'
import { isPrepared, type TransactionEvent, transition } from './transitions.js'

function refused(errorCode: ErrorCode): IdentityResponse {
  return { errorCode, producerId: -1, producerEpoch: -1, decision: null }
}

/** Handles InitProducerId. Returns null if the command must be repeated with a new producer id. */
export function initialize(turn: TransactionTurn, command: InitializeCommand): IdentityResponse | null {
  const { transactionalId, expected, newProducerId } = command
  const known = turn.transactions.get(transactionalId)
  if (known === undefined && !hasRoom(turn, transactionalId, 'a new transactional id', NO_PARTITIONS)) {
    return refused(ErrorCode.COORDINATOR_NOT_AVAILABLE)
  }
  if (known === undefined && newProducerId === null) return null
  const before = known?.metadata ?? unknownMetadata(newProducerId!)
  if (isPrepared(before.state)) return refused(ErrorCode.CONCURRENT_TRANSACTIONS)
  if (expected !== null && !mayBeCurrent(before, expected)) return refused(ErrorCode.PRODUCER_FENCED)
  const state = transition(before.state, 'initialize')
  if (typeof state === 'number') return refused(state)
  if (state === 'PrepareAbort') return fence(turn, command, before)
  const next = initialized(before, command, turn.wallTimeMs)
  if (next === null) return null
  if (typeof next === 'number') return refused(next)
  if (append(turn, transactionalId, next) === null) return refused(ErrorCode.UNKNOWN_SERVER_ERROR)
  const { producerId, producerEpoch } = next
  return { errorCode: ErrorCode.NONE, producerId, producerEpoch, decision: null }
}

/** Aborts the open transaction of the previous producer. The new producer must retry after the abort is complete. */
function fence(
  turn: TransactionTurn,
  { transactionalId, newProducerId }: InitializeCommand,
  before: TransactionMetadata,
): IdentityResponse | null {
  const next = fenced(before, turn.transactionVersion(), newProducerId, turn.wallTimeMs)
  if (next === null) return null
  const decision = decide(turn, transactionalId, next)
  if (decision === null) return refused(ErrorCode.UNKNOWN_SERVER_ERROR)
  log(turn, 'info', { transactionalId }, 'aborting an open transaction: its producer starts again')
  return { ...refused(ErrorCode.CONCURRENT_TRANSACTIONS), decision }
}

/** Whether the producer id in a request belongs to this transactional id. The caller compares the epoch. */
function mayBeCurrent(before: TransactionMetadata, { producerId, producerEpoch }: ProducerIdentity): boolean {
  if (before.producerEpoch === -1 || producerId === before.producerId) return true
  // Accept the previous id if its epochs were exhausted: the producer may have missed the response with its new id.
  return producerId === before.previousProducerId && producerEpoch >= CLIENT_EPOCH_MAX
}

/** Handles AddPartitionsToTxn. */
export function add(turn: TransactionTurn, command: AddPartitionsCommand): TransactionResponses['add'] {
  const { transactionalId, topics, transactionVersion } = command
  const before = turn.transactions.get(transactionalId)?.metadata
  // While markers are being written, tell the producer to retry. Do that before checking its producer id, because
  // EndTxn may have given it a new id that becomes current only when the transaction completes.
  if (before !== undefined && isPrepared(before.state)) return { errorCode: ErrorCode.CONCURRENT_TRANSACTIONS }
  const refusal = identityError(before, command)
  if (before === undefined || refusal !== ErrorCode.NONE) return { errorCode: refusal }
  const state = transition(before.state, 'add')
  if (typeof state === 'number') return { errorCode: state }
  const partitions = withPartitions(before.partitions, topics)
  if (before.state === state && partitions === before.partitions) return { errorCode: ErrorCode.NONE }
  if (!hasRoom(turn, transactionalId, 'more partitions', partitions)) {
    return { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE }
  }
  const next = ongoing(before, partitions, transactionVersion, turn.wallTimeMs)
  const isAppended = append(turn, transactionalId, next) !== null
  return { errorCode: isAppended ? ErrorCode.NONE : ErrorCode.UNKNOWN_SERVER_ERROR }
}

/** Checks that partitions are in the open transaction. A partition leader asks this before accepting a first write. */
export function verify(turn: TransactionTurn, command: VerifyCommand): TransactionResponses['verify'] {
  const before = turn.transactions.get(command.transactionalId)?.metadata
  let refusal = identityError(before, command)
  if (refusal === ErrorCode.NONE && isPrepared(before!.state)) refusal = ErrorCode.CONCURRENT_TRANSACTIONS
  return verifiedTopics(command.topics, (name, partition) => {
    if (refusal !== ErrorCode.NONE) return refusal
    return hasPartition(before!.partitions, name, partition) ? ErrorCode.NONE : ErrorCode.TRANSACTION_ABORTABLE
  })
}

/** The results of AddPartitionsToTxn, in the order that Kafka gives them. */
export function verifiedTopics(
  topics: VerifyCommand['topics'],
  errorOf: (name: string, partition: number) => ErrorCode,
): TransactionResponses['verify'] {
  return partitionSet(topics).topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(partitionIndex => ({ partitionIndex, errorCode: errorOf(name, partitionIndex) })),
  }))
}

function identityError(before: TransactionMetadata | undefined, request: TransactionRequest): ErrorCode {
  if (before?.producerId !== request.producerId) return ErrorCode.INVALID_PRODUCER_ID_MAPPING
  return before.producerEpoch === request.producerEpoch ? ErrorCode.NONE : ErrorCode.PRODUCER_FENCED
}

/** Handles EndTxn. Returns null if the command must be repeated with a new producer id. */
export function end(turn: TransactionTurn, command: EndCommand): IdentityResponse | null {
  const { transactionalId, isCommit, transactionVersion, newProducerId } = command
  const before = turn.transactions.get(transactionalId)?.metadata
  if (before === undefined) return refused(ErrorCode.INVALID_PRODUCER_ID_MAPPING)
  const returnsIdentity = hasEpochPerTransaction(transactionVersion)
  // While markers are being written, tell the producer to retry. Do that before checking its id and epoch, because it
  // may already use the ones for its next transaction.
  if (returnsIdentity && isPrepared(before.state)) return refused(ErrorCode.CONCURRENT_TRANSACTIONS)
  const event = returnsIdentity ? secondVersionEvent(before, command) : firstVersionEvent(before, command)
  if (typeof event === 'number') return refused(event)
  const state = transition(before.state, event)
  if (state === ErrorCode.NONE) return returnsIdentity ? answered(before) : refused(ErrorCode.NONE)
  if (typeof state === 'number') {
    const text = `refusing to ${isCommit ? 'commit' : 'abort'} a transaction in state ${before.state}`
    if (state === ErrorCode.INVALID_TXN_STATE) log(turn, 'info', { transactionalId }, text)
    return refused(state)
  }
  const next = decided(before, state, transactionVersion, newProducerId, turn.wallTimeMs)
  if (next === null) return null
  const decision = decide(turn, transactionalId, next)
  if (decision === null) return refused(ErrorCode.UNKNOWN_SERVER_ERROR)
  return { ...(returnsIdentity ? answered(completed(next, turn.wallTimeMs)) : refused(ErrorCode.NONE)), decision }
}

function answered({ producerId, producerEpoch }: ProducerIdentity): IdentityResponse {
  return { errorCode: ErrorCode.NONE, producerId, producerEpoch, decision: null }
}

function firstVersionEvent(before: TransactionMetadata, command: EndCommand): TransactionEvent | ErrorCode {
  const refusal = identityError(before, command)
  if (refusal !== ErrorCode.NONE) return refusal
  return command.isCommit ? 'commit' : 'abort'
}

/**
 * Decides whether an EndTxn of transaction version 2 is new, a retry or invalid. In that version every EndTxn bumps the
 * producer epoch, so a request with the previous epoch is a retry after a lost response.
 */
function secondVersionEvent(before: TransactionMetadata, command: EndCommand): TransactionEvent | ErrorCode {
  const { producerId, producerEpoch, isCommit } = command
  const wasLastEpoch =
    producerId === before.previousProducerId && producerEpoch === CLIENT_EPOCH_MAX && before.producerEpoch === 0
  if (producerId !== before.producerId && !wasLastEpoch) return ErrorCode.INVALID_PRODUCER_ID_MAPPING
  if (producerEpoch + 1 === before.producerEpoch || wasLastEpoch) {
    return isCommit ? 'recommit2' : 'reabort2'
  }
  if (producerEpoch !== before.producerEpoch) return ErrorCode.PRODUCER_FENCED
  return isCommit ? 'commit2' : 'abort2'
}

/** Whether the memory budget allows the transaction to have these partitions. Logs a warning if not. */
function hasRoom(
  turn: TransactionTurn,
  transactionalId: string,
  what: string,
  partitions: TransactionMetadata['partitions'],
): boolean {
  const before = turn.transactions.get(transactionalId)
  const bytesBefore = before === undefined ? 0 : transactionBytes(transactionalId, before.metadata.partitions)
  const bytes = transactionBytes(transactionalId, partitions) - bytesBefore
  if (bytes <= 0 || turn.account.hasRoomFor(bytes)) return true
  log(turn, 'warn', { transactionalId }, `refusing ${what}: ${turn.account.fullMessage}`)
  return false
}
