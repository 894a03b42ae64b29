/** The records of `__transaction_state`, in Kafka's format. */
import { messageCodec } from '#protocol/codec.js'
import { ProtocolError } from '#protocol/errors.js'
import { TransactionLogKey, TransactionLogValue } from '#protocol/internal/transaction-records.js'
import { prefixedBytes, readerOf } from '../record-codec.js'
import type { ShardRecord } from '../shard-machine.js'
import { type PartitionSet, partitionSet } from './partition-set.js'
import { TRANSACTION_STATES, type TransactionState } from './transitions.js'

/** The replicated state of a transactional id: its producer, and its current or last transaction. */
export interface TransactionMetadata {
  readonly state: TransactionState
  readonly producerId: number
  /** The producer id before this record, or -1. It differs from `producerId` if epoch overflow has forced a new id. */
  readonly previousProducerId: number
  /** The id that the producer gets after this transaction because its epochs are exhausted. Otherwise -1. */
  readonly nextProducerId: number
  readonly producerEpoch: number
  /** The producer's previous epoch, for recognizing retries. It is not in the log, so it is -1 after loading. */
  readonly lastProducerEpoch: number
  readonly timeoutMs: number
  readonly partitions: PartitionSet
  /** When the transaction began, or -1 if the producer has not begun one. */
  readonly startMs: number
  readonly lastUpdateMs: number
  /** The transaction version that the client uses, as far as the coordinator knows it. */
  readonly clientTransactionVersion: number
}

export interface TransactionRecord extends ShardRecord {
  readonly transactionalId: string
  /** The content of the value; null in a tombstone. */
  readonly metadata: TransactionMetadata | null
}

/**
 * The record of a transactional id, or its tombstone. `transactionVersion` is the finalized level of the feature
 * `transaction.version`.
 */
export function transactionRecord(
  transactionalId: string,
  metadata: TransactionMetadata | null,
  transactionVersion: number,
): TransactionRecord {
  const key = prefixedBytes(TransactionLogKey, 0, TransactionLogKey.key, { transactionalId })
  const value = metadata === null ? null : encodeValue(metadata, transactionVersion >= 1 ? 1 : 0)
  return { key, value, transactionalId, metadata }
}

function encodeValue(metadata: TransactionMetadata, version: number): Buffer {
  const { state, partitions } = metadata
  return prefixedBytes(TransactionLogValue, version, version, {
    producerId: metadata.producerId,
    previousProducerId: metadata.previousProducerId,
    nextProducerId: metadata.nextProducerId,
    producerEpoch: metadata.producerEpoch,
    transactionTimeoutMs: metadata.timeoutMs,
    transactionStatus: TRANSACTION_STATES.indexOf(state),
    transactionPartitions:
      state === 'Empty'
        ? null
        : partitions.topics.map(topic => ({ topic: topic.name, partitionIds: topic.partitions })),
    transactionLastUpdateTimestampMs: metadata.lastUpdateMs,
    transactionStartTimestampMs: metadata.startMs,
    clientTransactionVersion: metadata.clientTransactionVersion,
  })
}

/**
 * Reads a record. Returns null for an unknown type or version, which Kafka ignores too: it may be left over from a
 * later version. Throws ProtocolError for an invalid record.
 */
export function decodeTransactionRecord(key: Uint8Array | null, value: Uint8Array | null): TransactionRecord | null {
  if (key === null) throw new ProtocolError('the key is null')
  const reader = readerOf(key)
  if (reader.int16() !== TransactionLogKey.key) return null
  const { transactionalId } = messageCodec(TransactionLogKey, 0).read(reader)
  if (value === null) return { key, value, transactionalId, metadata: null }
  const metadata = decodeValue(value)
  return metadata === null ? null : { key, value, transactionalId, metadata }
}

function decodeValue(bytes: Uint8Array): TransactionMetadata | null {
  const reader = readerOf(bytes)
  const version = reader.int16()
  const { from, to } = TransactionLogValue.versions
  if (version < from || version > to) return null
  const value = messageCodec(TransactionLogValue, version).read(reader)
  const state = TRANSACTION_STATES[value.transactionStatus]
  if (state === undefined) throw new ProtocolError(`unknown transaction state ${value.transactionStatus}`)
  const topics = state === 'Empty' ? [] : (value.transactionPartitions ?? [])
  return {
    state,
    producerId: value.producerId,
    previousProducerId: value.previousProducerId,
    nextProducerId: value.nextProducerId,
    producerEpoch: value.producerEpoch,
    lastProducerEpoch: -1,
    timeoutMs: value.transactionTimeoutMs,
    partitions: partitionSet(topics.map(({ topic, partitionIds }) => ({ name: topic, partitions: partitionIds }))),
    startMs: value.transactionStartTimestampMs,
    lastUpdateMs: value.transactionLastUpdateTimestampMs,
    clientTransactionVersion: value.clientTransactionVersion,
  }
}
