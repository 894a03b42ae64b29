import * as batch from '#protocol/records/batch.js'
import type { PartitionLog } from '#storage/log/log.js'
import { apiError } from '../replication-error.js'

/** How many producers of deleted partitions a broker remembers. Beyond that, it forgets the oldest. */
const REMEMBERED_MAX = 10_000

/**
 * Checks the sequence of the first batch that a partition ever gets (KAFKA-15591).
 *
 * A log accepts any sequence from a producer that it does not know, because the producer's state may have expired. In a
 * new partition that loses records: batch 0 is refused because the broker is not the leader yet, batch 1 is appended,
 * and each retry of batch 0 is then out of order. So an empty partition requires sequence 0.
 *
 * A producer that outlives its topic continues with its next sequence, and cannot always recover from a refusal:
 * librdkafka reports a fatal error, and kafkajs fails each send. Such a batch overtakes nothing, so it is accepted if
 * this broker has seen the batch before it in the deleted partition.
 */
export class FirstSequences {
  /** Producers with lower ids may begin with any sequence. The test controls set this when they discard records. */
  exemptIdsBelow = 0
  /** The next sequence of each producer of a deleted partition, oldest first. */
  readonly #next = new Map<string, number>()

  /** Remembers the producers of a partition whose topic is being deleted. Reads nothing from the disk. */
  remember(partition: string, log: PartitionLog): void {
    if (!log.state.areProducersLoaded) return
    for (const { producerId, producerEpoch, lastSequence } of log.activeProducers().slice(-REMEMBERED_MAX)) {
      const key = keyOf(partition, producerId, producerEpoch)
      this.#next.delete(key)
      this.#next.set(key, batch.incrementSequence(lastSequence, 1))
    }
    for (const key of this.#next.keys()) {
      if (this.#next.size <= REMEMBERED_MAX) break
      this.#next.delete(key)
    }
  }

  /** Throws ApiError unless the validated batch may be the first one of the partition. */
  admit(partition: string, buffer: Uint8Array, at: number): void {
    const producerId = batch.producerId(buffer, at)
    if (!batch.hasProducerId(buffer, at) || producerId < this.exemptIdsBelow) return
    const sequence = batch.baseSequence(buffer, at)
    // A lower sequence is the retry of a batch whose response was lost when the topic was deleted.
    if (sequence <= (this.#next.get(keyOf(partition, producerId, batch.producerEpoch(buffer, at))) ?? 0)) return
    const text = `Out of order sequence number for producer ${producerId}: ${sequence} (incoming)`
    throw apiError('OUT_OF_ORDER_SEQUENCE_NUMBER', `${text}, 0 (expected, because ${partition} has never had a record)`)
  }
}

function keyOf(partition: string, producerId: number, producerEpoch: number): string {
  return `${partition} ${producerId} ${producerEpoch}`
}
