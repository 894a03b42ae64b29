/** Pure functions that compute the next metadata of a transactional id, one for each kind of change. */
import { strict as assert } from 'node:assert'
import { ErrorCode } from '#protocol/errors.js'
import type { Millis } from '../../runtime/ports.js'
import { NO_PARTITIONS, type PartitionSet } from './partition-set.js'
import type { TransactionMetadata } from './records.js'
import type { InitializeCommand } from './transaction-commands.js'
import { isActive, type TransactionState, transition } from './transitions.js'

const EPOCH_MAX = 32_767
/** The highest epoch given to a producer. It leaves room for one more bump, to fence that producer. */
export const CLIENT_EPOCH_MAX = EPOCH_MAX - 1

/** The first transaction version in which every transaction bumps the producer epoch. */
const EPOCH_PER_TRANSACTION_VERSION = 2

export function hasEpochPerTransaction(transactionVersion: number): boolean {
  return transactionVersion >= EPOCH_PER_TRANSACTION_VERSION
}

/** The initial metadata of a transactional id that is not in the log yet. */
export function unknownMetadata(producerId: number): TransactionMetadata {
  return {
    state: 'Empty',
    producerId,
    previousProducerId: -1,
    nextProducerId: -1,
    producerEpoch: -1,
    lastProducerEpoch: -1,
    timeoutMs: 0,
    partitions: NO_PARTITIONS,
    startMs: -1,
    lastUpdateMs: -1,
    clientTransactionVersion: 0,
  }
}

/**
 * Returns the metadata after InitProducerId: a bumped epoch, or a new producer id if the epochs are exhausted. Returns
 * null if a new id is needed but the command has none, and PRODUCER_FENCED if another producer has taken over.
 */
export function initialized(
  before: TransactionMetadata,
  { timeoutMs, expected, newProducerId }: InitializeCommand,
  wallTimeMs: Millis,
): TransactionMetadata | ErrorCode | null {
  const { producerId, producerEpoch, lastProducerEpoch } = before
  const idle = { state: 'Empty', partitions: NO_PARTITIONS, startMs: -1, lastUpdateMs: wallTimeMs } as const
  const next = { ...before, ...idle, previousProducerId: producerId, timeoutMs }
  const isCurrent = expected === null || expected.producerEpoch === producerEpoch || producerEpoch === -1
  const last = expected === null ? -1 : producerEpoch
  if (isCurrent && producerEpoch >= CLIENT_EPOCH_MAX) {
    if (newProducerId === null) return null
    return { ...next, producerId: newProducerId, producerEpoch: 0, lastProducerEpoch: last }
  }
  if (isCurrent) return { ...next, producerEpoch: producerEpoch + 1, lastProducerEpoch: last }
  // A request with the previous epoch is a retry after a lost response, so accept it. Any other epoch is fenced.
  return expected.producerEpoch === lastProducerEpoch ? next : ErrorCode.PRODUCER_FENCED
}

/** The metadata after partitions are added to the transaction. */
export function ongoing(
  before: TransactionMetadata,
  partitions: PartitionSet,
  clientTransactionVersion: number,
  wallTimeMs: Millis,
): TransactionMetadata {
  return {
    ...before,
    state: 'Ongoing',
    previousProducerId: before.producerId,
    partitions,
    startMs: isActive(before.state) ? before.startMs : wallTimeMs,
    lastUpdateMs: wallTimeMs,
    clientTransactionVersion,
  }
}

/**
 * Returns the metadata for PrepareCommit or PrepareAbort. Its producer epoch is the one for the markers. Returns null
 * if the producer's epochs are exhausted (transaction version 2) and `newProducerId` is missing.
 */
export function decided(
  before: TransactionMetadata,
  state: TransactionState,
  transactionVersion: number,
  newProducerId: number | null,
  wallTimeMs: Millis,
): TransactionMetadata | null {
  const { producerId, producerEpoch } = before
  const next = {
    ...before,
    state,
    previousProducerId: producerId,
    nextProducerId: -1,
    // Transaction version 2 can abort a transaction that has not begun. Its start time is then the current time.
    startMs: isActive(before.state) ? before.startMs : wallTimeMs,
    lastUpdateMs: wallTimeMs,
    clientTransactionVersion: 0,
  }
  if (!hasEpochPerTransaction(transactionVersion)) return next
  const isExhausted = producerEpoch >= CLIENT_EPOCH_MAX
  if (isExhausted && newProducerId === null) return null
  return {
    ...next,
    nextProducerId: isExhausted ? newProducerId! : -1,
    producerEpoch: Math.min(producerEpoch + 1, EPOCH_MAX),
    lastProducerEpoch: producerEpoch,
    clientTransactionVersion: transactionVersion,
  }
}

/**
 * The metadata after the coordinator aborts a transaction itself. The epoch increases in all transaction versions, to
 * fence the producer.
 */
export function fenced(
  before: TransactionMetadata,
  transactionVersion: number,
  newProducerId: number | null,
  wallTimeMs: Millis,
): TransactionMetadata | null {
  const next = decided(before, 'PrepareAbort', transactionVersion, newProducerId, wallTimeMs)
  if (next === null || hasEpochPerTransaction(transactionVersion)) return next
  return { ...next, producerEpoch: Math.min(before.producerEpoch + 1, EPOCH_MAX), lastProducerEpoch: -1 }
}

/** The metadata after all partitions have the marker. */
export function completed(before: TransactionMetadata, wallTimeMs: Millis): TransactionMetadata {
  const state = transition(before.state, 'written')
  assert(typeof state === 'string', 'only a decided transaction can be complete')
  const { producerId, nextProducerId, producerEpoch } = before
  return {
    ...before,
    state,
    producerId: nextProducerId === -1 ? producerId : nextProducerId,
    previousProducerId: producerId,
    nextProducerId: -1,
    producerEpoch: nextProducerId === -1 ? producerEpoch : 0,
    partitions: NO_PARTITIONS,
    lastUpdateMs: wallTimeMs,
  }
}
