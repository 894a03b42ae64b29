import * as batch from '#protocol/records/batch.js'
import { isForeignProducerId } from '#protocol/records/foreign-producers.js'

/** The highest id and the highest timestamp of the producers that were evicted early. */
export type EvictedBounds = readonly [producerIdMax: number, timestampMax: number]

/**
 * Describes the producers that a log has evicted although they may still retry a batch (see ProducerLimit). Until
 * `retriesEndMs`, the log refuses each batch that could be such a retry. Most batches cannot be one, because new
 * producers have higher ids, and new records have later timestamps.
 *
 * The end is not stored, because a clock may jump between two starts. Loaded bounds apply for a whole retry period.
 */
export class EarlyEvictions {
  #producerIdMax = -1
  #timestampMax = -1
  /** By the clock of the ProducerLimit. It is Infinity from loading the bounds until `endBy` is called. */
  #retriesEndMs = -Infinity

  add([producerId, timestamp]: EvictedBounds, retriesEndMs = Infinity): void {
    // The producer of a copied batch writes to another cluster, so it never retries here.
    if (isForeignProducerId(producerId)) return
    this.#producerIdMax = Math.max(this.#producerIdMax, producerId)
    this.#timestampMax = Math.max(this.#timestampMax, timestamp)
    this.#retriesEndMs = Math.max(this.#retriesEndMs, retriesEndMs)
  }

  endBy(retriesEndMs: number): void {
    this.#retriesEndMs = Math.min(this.#retriesEndMs, retriesEndMs)
  }

  /** Returns null if no retry can arrive any more. */
  boundsAt(nowMs: number): EvictedBounds | null {
    return nowMs < this.#retriesEndMs ? [this.#producerIdMax, this.#timestampMax] : null
  }

  /** Adds the producers of `other`, if they may still retry. */
  adopt(other: EarlyEvictions, nowMs: number): void {
    const bounds = other.boundsAt(nowMs)
    if (bounds !== null) this.add(bounds, other.#retriesEndMs)
  }

  /**
   * Whether the batch may be the retry of an evicted producer. kafkajs gives a retry a new timestamp, which is at most
   * `retryMs` later. With LogAppendTime, the stored timestamps are the broker's, so our own clock counts too.
   */
  mayBeRetry(buffer: Uint8Array, at: number, nowMs: number, retryMs: number): boolean {
    if (nowMs >= this.#retriesEndMs || batch.producerId(buffer, at) > this.#producerIdMax) return false
    return Math.min(batch.maxTimestamp(buffer, at), nowMs) <= this.#timestampMax + retryMs
  }
}
