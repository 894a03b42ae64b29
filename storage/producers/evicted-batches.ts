import * as batch from '#protocol/records/batch.js'
import type { ProducerEntry } from './producer-entry.js'

/** By default, librdkafka retries a batch for this long, and Java's producer for two minutes. */
const RETRY_MS_MAX = 300_000
/** A result stays behind only if its request has failed meanwhile. */
const RESULTS_MAX = 1024

/** The stored batch of which a batch is a retry. */
export interface Original {
  readonly baseOffset: number
  readonly lastOffset: number
  readonly timestamp: number
}

/**
 * What a log knows of the producers that were evicted while they might still retry a batch. It is enough to tell that
 * most batches are new: a retry has the id and the timestamp of its original, and those of new producers are higher.
 * For any other batch of an unknown producer, `findOriginal` searches the log, and leaves its result here.
 */
export class EvictedBatches {
  #producerIdMax = -1
  #timestampMax = -Infinity
  #retriesEndMs = -Infinity
  readonly #results = new Map<string, Original | null>()

  add({ producerId, lastTimestamp, usedAt }: Pick<ProducerEntry, 'producerId' | 'lastTimestamp' | 'usedAt'>): void {
    this.#producerIdMax = Math.max(this.#producerIdMax, producerId)
    this.#timestampMax = Math.max(this.#timestampMax, lastTimestamp)
    this.#retriesEndMs = Math.max(this.#retriesEndMs, usedAt * 1000 + RETRY_MS_MAX)
  }

  /** Whether the batch of an unknown producer may be a retry, and was not searched for yet. */
  needsSearch(buffer: Uint8Array, at: number, nowMs: number): boolean {
    if (nowMs >= this.#retriesEndMs || batch.maxTimestamp(buffer, at) > this.#timestampMax) return false
    return batch.producerId(buffer, at) <= this.#producerIdMax && !this.#results.has(identityOf(buffer, at))
  }

  noteResult(identity: string, original: Original | null): void {
    if (this.#results.size >= RESULTS_MAX) this.#results.delete(this.#results.keys().next().value!)
    this.#results.set(identity, original)
  }

  /** Returns the original that a search has found for this batch, or null. Each result is used once. */
  takeOriginal(buffer: Uint8Array, at: number): Original | null {
    if (this.#results.size === 0) return null
    const identity = identityOf(buffer, at)
    const original = this.#results.get(identity) ?? null
    this.#results.delete(identity)
    return original
  }
}

/** Returns a text that is equal for a batch and its retries. */
export function identityOf(buffer: Uint8Array, at: number): string {
  const producer = `${batch.producerId(buffer, at)} ${batch.producerEpoch(buffer, at)}`
  return `${producer} ${batch.baseSequence(buffer, at)} ${batch.lastSequence(buffer, at)}`
}
