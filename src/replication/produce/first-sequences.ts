import { ErrorCode } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import type { PartitionLog } from '#storage/log/log.js'
import { apiError } from '../replication-error.js'

/** The maximum number of entries in each map of FirstSequences. When a map is full, its oldest entry is dropped. */
const REMEMBERED_MAX = 10_000

/** The errors after which no client sends the batch again. */
const FINAL_ERRORS: readonly number[] = [
  ErrorCode.INVALID_RECORD,
  ErrorCode.INVALID_TIMESTAMP,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.UNSUPPORTED_COMPRESSION_TYPE,
]

/**
 * Checks the sequence number of the first batch that a partition ever gets (KAFKA-15591).
 *
 * A log accepts any sequence from a producer that it does not know, because the producer's state may have expired. In a
 * new partition, this rule can lose records. Batch 0 is refused because the broker is not the leader yet, batch 1 is
 * appended, and every retry of batch 0 is then out of order. So an empty partition requires sequence 0.
 *
 * Many clients cannot recover if their batch is refused for this reason: librdkafka reports a fatal error, and kafkajs
 * and aiokafka fail every later send. There is therefore one exception: an empty partition accepts a later sequence if
 * the preceding batch will never be sent again. That is true in two cases: the preceding batch was written to a deleted
 * partition of the same name, or it was refused with an error that clients do not retry.
 */
export class FirstSequences {
  /**
   * A producer whose id is below this value may start at any sequence. The test broker sets the value when it is reset
   * or restored from a snapshot, because that may discard the earlier records of existing producers.
   */
  exemptIdsBelow = 0
  /** An upper bound (exclusive) for the producer ids that existed when this broker started. */
  idsAtStart = 0
  readonly #config: { readonly checksFirstSequence: boolean }
  /** The sequence at which a producer may continue in an empty partition, by partition, producer id and epoch. */
  readonly #next = new Map<string, number>()
  /**
   * Maps the name of a deleted partition to a producer id. Any producer with a lower id may have written to that
   * partition. A partition has an entry only if this broker did not know its exact producers at the deletion.
   */
  readonly #idsBelow = new Map<string, number>()
  /**
   * The producers whose batch with sequence 0 was refused and will be sent again. They must start at sequence 0, even
   * if `exemptIdsBelow` or `#idsBelow` would exempt them. The map's key omits the topic name, because we cannot know
   * the name if the request has an unknown topic id.
   */
  readonly #retrying = new Map<string, true>()

  constructor(config: { readonly checksFirstSequence: boolean }) {
    this.#config = config
  }

  /**
   * Remembers the producers of a partition whose topic is being deleted. `log` is undefined if this broker has no
   * replica of the partition. This method uses only the producer state that is already in memory.
   */
  noteDeletion(partition: string, log: PartitionLog | undefined, nextProducerId: number): void {
    if (log === undefined) remember(this.#idsBelow, partition, nextProducerId)
    else if (log.state.areProducersLoaded) {
      for (const { producerId, producerEpoch, lastSequence } of log.activeProducers().slice(-REMEMBERED_MAX)) {
        remember(this.#next, keyOf(partition, producerId, producerEpoch), batch.incrementSequence(lastSequence, 1))
      }
    } else if (log.logEndOffset > 0) {
      // The producer state is not loaded, so nobody has written to this log since the broker started.
      remember(this.#idsBelow, partition, this.idsAtStart)
    }
  }

  /** Notes that the whole batch at `at` was refused. `topic` is undefined if this broker does not know the topic. */
  noteRefusal(topic: string | undefined, index: number, buffer: Uint8Array, at: number, errorCode: number): void {
    if (!batch.hasProducerId(buffer, at)) return
    // A client gives up after MESSAGE_TOO_LARGE only if the batch has a single record. If the batch has several
    // records, Java's producer splits it and sends the parts.
    const isUnsplittable = errorCode === ErrorCode.MESSAGE_TOO_LARGE && batch.recordsCount(buffer, at) === 1
    if (!isUnsplittable && !FINAL_ERRORS.includes(errorCode)) {
      if (batch.baseSequence(buffer, at) === 0) remember(this.#retrying, batchKeyOf(index, buffer, at), true)
    } else if (topic !== undefined && this.#mayBeFirst(topic, index, buffer, at)) {
      const next = batch.incrementSequence(batch.lastSequence(buffer, at), 1)
      remember(this.#next, batchKeyOf(`${topic}-${index}`, buffer, at), next)
    }
  }

  /** Throws ApiError if this validated batch must not be the first batch of the partition. */
  admit(topic: string, index: number, buffer: Uint8Array, at: number): void {
    if (!batch.hasProducerId(buffer, at) || !this.#config.checksFirstSequence) return
    if (this.#mayBeFirst(topic, index, buffer, at)) {
      if (batch.baseSequence(buffer, at) === 0) this.#retrying.delete(batchKeyOf(index, buffer, at))
      return
    }
    const text =
      `Out of order sequence number for producer ${batch.producerId(buffer, at)}: ` +
      `${batch.baseSequence(buffer, at)} (incoming), 0 (expected, because ${topic}-${index} has never had a record; ` +
      'see producer.first.sequence.check.enable)'
    throw apiError('OUT_OF_ORDER_SEQUENCE_NUMBER', text)
  }

  #mayBeFirst(topic: string, index: number, buffer: Uint8Array, at: number): boolean {
    const partition = `${topic}-${index}`
    // Accept a sequence below the expected one too: it is the retry of a batch whose response was lost.
    if (batch.baseSequence(buffer, at) <= (this.#next.get(batchKeyOf(partition, buffer, at)) ?? 0)) return true
    const idsBelow = Math.max(this.exemptIdsBelow, this.#idsBelow.get(partition) ?? 0)
    return batch.producerId(buffer, at) < idsBelow && !this.#retrying.has(batchKeyOf(index, buffer, at))
  }
}

function remember<T>(table: Map<string, T>, key: string, value: T): void {
  table.delete(key)
  table.set(key, value)
  if (table.size > REMEMBERED_MAX) table.delete(table.keys().next().value!)
}

function keyOf(partition: string | number, producerId: number, producerEpoch: number): string {
  return `${partition} ${producerId} ${producerEpoch}`
}

function batchKeyOf(partition: string | number, buffer: Uint8Array, at: number): string {
  return keyOf(partition, batch.producerId(buffer, at), batch.producerEpoch(buffer, at))
}
