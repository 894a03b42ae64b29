import * as batch from '#protocol/records/batch.js'
import type { ProducerEntry } from './producer-entry.js'

/** By default, librdkafka retries a batch for this long, and Java's producer for two minutes. */
const RETRY_MS_MAX = 300_000
/** A result stays behind only if its request has failed meanwhile. */
const RESULTS_MAX = 1024
/** Each broker gives out producer ids in ascending order, from blocks of this size. */
const IDS_PER_BLOCK = 1000
const BLOCKS_MAX = 64

/** A part of the log, from the first batch with this timestamp or a later one. */
export interface SearchRange {
  readonly timestamp: number
  readonly lastOffset: number
}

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
 *
 * kafkajs gives a retry a new timestamp. So we also keep, for the blocks of ids that had the latest evictions, the
 * highest evicted id and the part of the log that has the recent batches of those producers.
 */
export class EvictedBatches {
  #producerIdMax = -1
  #timestampMax = -Infinity
  #retriesEndMs = -Infinity
  readonly #blocks = new Map<number, SearchRange & { readonly producerIdMax: number }>()
  readonly #results = new Map<string, Original | null>()

  add({ producerId, lastTimestamp, usedAt }: Pick<ProducerEntry, 'producerId' | 'lastTimestamp' | 'usedAt'>): void {
    this.#producerIdMax = Math.max(this.#producerIdMax, producerId)
    this.#timestampMax = Math.max(this.#timestampMax, lastTimestamp)
    this.#retriesEndMs = Math.max(this.#retriesEndMs, usedAt * 1000 + RETRY_MS_MAX)
  }

  addToBlock({ producerId, timestampMin, lastOffset }: ProducerEntry): void {
    const block = Math.floor(producerId / IDS_PER_BLOCK)
    const known = this.#blocks.get(block)
    this.#blocks.delete(block)
    if (this.#blocks.size >= BLOCKS_MAX) this.#blocks.delete(this.#blocks.keys().next().value!)
    this.#blocks.set(block, {
      producerIdMax: Math.max(producerId, known?.producerIdMax ?? -1),
      timestamp: Math.min(timestampMin, known?.timestamp ?? Infinity),
      lastOffset: Math.max(lastOffset, known?.lastOffset ?? -1),
    })
  }

  /** Returns where the original of an unknown producer's batch may be: nowhere if it is new, or was searched for. */
  rangesToSearch(buffer: Uint8Array, at: number, nowMs: number): SearchRange[] {
    const [producerId, timestamp] = [batch.producerId(buffer, at), batch.maxTimestamp(buffer, at)]
    if (nowMs >= this.#retriesEndMs || producerId > this.#producerIdMax) return []
    if (this.#results.has(identityOf(buffer, at))) return []
    const ranges = timestamp > this.#timestampMax ? [] : [{ timestamp, lastOffset: Infinity }]
    const block = this.#blocks.get(Math.floor(producerId / IDS_PER_BLOCK))
    if (block === undefined || producerId > block.producerIdMax) return ranges
    return [...ranges, { timestamp: Math.max(block.timestamp, timestamp - RETRY_MS_MAX), lastOffset: block.lastOffset }]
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
