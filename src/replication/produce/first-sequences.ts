import * as batch from '#protocol/records/batch.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import type { PartitionLog } from '#storage/log/log.js'
import { apiError } from '../replication-error.js'

/** How many exceptions a broker remembers. Beyond that, it forgets the oldest. */
const REMEMBERED_MAX = 10_000

/**
 * Checks the sequence of the first batch that a partition ever gets (KAFKA-15591).
 *
 * A log accepts any sequence from a producer that it does not know, because the producer's state may have expired. In a
 * new partition that loses records: batch 0 is refused because the broker is not the leader yet, batch 1 is appended,
 * and each retry of batch 0 is then out of order. So an empty partition requires sequence 0.
 *
 * Many clients cannot recover from that refusal: librdkafka reports a fatal error, and kafkajs and aiokafka fail each
 * send. So a later sequence is accepted if it overtakes nothing, because the batch before it will not be sent again.
 * That batch was either written to a deleted partition of this name, or refused for good.
 */
export class FirstSequences {
  /** Producers with lower ids may begin with any sequence. The test controls set this when they discard records. */
  exemptIdsBelow = 0
  /** All producer ids that existed when this broker started are lower. */
  idsAtStart = 0
  /**
   * The next sequence of each producer in a partition, oldest first. A key that is only a partition's name stands for
   * all producers from before the start.
   */
  readonly #next = new Map<string, number>()

  /** Remembers the producers of a partition whose topic is being deleted. Reads nothing from the disk. */
  noteDeletion(partition: string, log: PartitionLog): void {
    if (log.state.areProducersLoaded) {
      for (const { producerId, producerEpoch, lastSequence } of log.activeProducers().slice(-REMEMBERED_MAX)) {
        this.#remember(keyOf(partition, producerId, producerEpoch), batch.incrementSequence(lastSequence, 1))
      }
    } else if (log.logEndOffset > 0) {
      // Nobody has written since the start, so the producers are old ones, with sequences that we do not know.
      this.#remember(partition, Infinity)
    }
  }

  /** Lets the producer of a batch that an empty partition has refused go on with its next batch, unless it retries. */
  noteRefusal(partition: string, buffer: Uint8Array, at: number, error: unknown): void {
    if (!(error instanceof InvalidRecordError) || !batch.hasProducerId(buffer, at)) return
    // Clients send a corrupt batch again, and Java's producer sends the halves of one that is too large.
    const isSplit = error.kind === 'MESSAGE_TOO_LARGE' && batch.recordsCount(buffer, at) > 1
    if (error.kind === 'CORRUPT_MESSAGE' || isSplit || !this.#mayBeFirst(partition, buffer, at)) return
    const key = keyOf(partition, batch.producerId(buffer, at), batch.producerEpoch(buffer, at))
    this.#remember(key, batch.incrementSequence(batch.lastSequence(buffer, at), 1))
  }

  /** Throws ApiError unless the validated batch may be the first one of the partition. */
  admit(partition: string, buffer: Uint8Array, at: number): void {
    if (!batch.hasProducerId(buffer, at) || this.#mayBeFirst(partition, buffer, at)) return
    const [producerId, sequence] = [batch.producerId(buffer, at), batch.baseSequence(buffer, at)]
    const text = `Out of order sequence number for producer ${producerId}: ${sequence} (incoming)`
    throw apiError('OUT_OF_ORDER_SEQUENCE_NUMBER', `${text}, 0 (expected, because ${partition} has never had a record)`)
  }

  #mayBeFirst(partition: string, buffer: Uint8Array, at: number): boolean {
    const producerId = batch.producerId(buffer, at)
    if (producerId < this.exemptIdsBelow) return true
    const own = this.#next.get(keyOf(partition, producerId, batch.producerEpoch(buffer, at)))
    const next = own ?? (producerId < this.idsAtStart ? this.#next.get(partition) : undefined) ?? 0
    // A lower sequence is the retry of a batch whose response was lost.
    return batch.baseSequence(buffer, at) <= next
  }

  #remember(key: string, nextSequence: number): void {
    this.#next.delete(key)
    this.#next.set(key, nextSequence)
    if (this.#next.size > REMEMBERED_MAX) this.#next.delete(this.#next.keys().next().value!)
  }
}

function keyOf(partition: string, producerId: number, producerEpoch: number): string {
  return `${partition} ${producerId} ${producerEpoch}`
}
