import { ErrorCode, isRetriable } from '#protocol/errors.js'
import * as batch from '#protocol/records/batch.js'
import { OnceLog } from '../../runtime/once-log.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import { apiError } from '../replication-error.js'

/** The maximum number of remembered refusals. Beyond it, the oldest one is forgotten. */
const REFUSALS_MAX = 10_000
/** How long a refusal is remembered. After the default `request.timeout.ms`, no batch is still in flight behind it. */
const REFUSAL_LIFE_MS: Millis = 30_000
/** An idempotent producer has at most this many batches of a partition in flight. */
const IN_FLIGHT_BATCHES_MAX = 5

/** The latest batch of one producer and partition that this broker has refused with a retriable error. */
interface Refusal {
  readonly baseSequence: number
  /** The number of batches with ascending sequences that were refused in a row, including this one. */
  readonly count: number
  readonly expiresAt: Millis
}

export interface FirstSequencesOptions {
  readonly config: { readonly checksFirstSequence: boolean }
  readonly clock: Clock
  readonly logger: Logger
}

/**
 * Keeps a producer's later batch from overtaking the first one that it has sent to a partition (KAFKA-15591).
 *
 * A log accepts any sequence from a producer that it does not know. That can lose records: batch 0 is refused because
 * the broker is not the leader yet, batch 1 is appended, and every retry of batch 0 is then out of order. So we also
 * refuse the batches that were in flight behind a refused one, as if this broker had become the leader a little later.
 *
 *   the producer retries batch 0          0 refused   1 refused   0 appended   1 appended
 *   the producer has given batch 0 up     0 refused   1 refused   1 appended
 *
 * A producer retries in order, so the first batch that it repeats is the earliest one that it still has. We never
 * refuse that batch, and our error is retriable. A wrong guess therefore costs one retry, and cannot fail a producer.
 */
export class FirstSequences {
  readonly #options: FirstSequencesOptions
  readonly #log: OnceLog
  /** The refusals by `keyOf`, oldest first. */
  readonly #refusals = new Map<string, Refusal>()

  constructor(options: FirstSequencesOptions) {
    this.#options = options
    this.#log = new OnceLog(options.clock, (fields, message) => options.logger.info(fields, message))
  }

  /** The number of remembered refusals. */
  get size(): number {
    return this.#refusals.size
  }

  /** Notes the error that a producer gets for `records`. `topic` is the topic's name, or its id if that is unknown. */
  noteRefusal(topic: string, index: number, records: Uint8Array, errorCode: number): void {
    if (!this.#options.config.checksFirstSequence || !willBeRetried(records, errorCode)) return
    const now = this.#options.clock.now()
    this.#forgetExpired(now)

    const key = keyOf(topic, index, records, 0)
    const baseSequence = batch.baseSequence(records, 0)
    const previous = this.#refusals.get(key)
    const count = previous !== undefined && baseSequence > previous.baseSequence ? previous.count + 1 : 1
    this.#refusals.delete(key)
    this.#refusals.set(key, { baseSequence, count, expiresAt: now + REFUSAL_LIFE_MS })
    if (this.#refusals.size > REFUSALS_MAX) this.#refusals.delete(this.#refusals.keys().next().value!)
  }

  /**
   * Throws ApiError if the batch at `at` may have been in flight behind a refused one. Call this only if the log would
   * accept the batch as the first one of its producer. The caller must pass the error to `noteRefusal`, like any other.
   */
  admit(topic: { readonly name: string; readonly id: string }, index: number, buffer: Uint8Array, at: number): void {
    this.#forgetExpired(this.#options.clock.now())
    const keyByName = keyOf(topic.name, index, buffer, at)
    const keyById = keyOf(topic.id, index, buffer, at)
    const refusal = this.#refusals.get(keyByName) ?? this.#refusals.get(keyById)
    if (refusal === undefined) return

    if (batch.baseSequence(buffer, at) > refusal.baseSequence && refusal.count < IN_FLIGHT_BATCHES_MAX) {
      this.#log.warn(
        { partition: `${topic.name}-${index}`, producerId: batch.producerId(buffer, at) },
        'asked a producer to retry a batch, so that it cannot overtake a refused one (producer.first.sequence.check.enable)',
      )
      throw apiError('NOT_LEADER_OR_FOLLOWER')
    }
    this.#refusals.delete(keyByName)
    this.#refusals.delete(keyById)
  }

  #forgetExpired(now: Millis): void {
    for (const [key, { expiresAt }] of this.#refusals) {
      if (expiresAt > now) return
      this.#refusals.delete(key)
    }
  }
}

/** Whether `records` begin with the batch of an idempotent producer that sends it again after this error. */
function willBeRetried(records: Uint8Array, errorCode: number): boolean {
  if (records.length < batch.BATCH_HEADER_BYTES || batch.magic(records, 0) !== batch.CURRENT_MAGIC) return false
  if (!batch.hasProducerId(records, 0)) return false
  // Java's producer splits a batch that is too large, and sends the parts.
  return isRetriable(errorCode) || (errorCode === ErrorCode.MESSAGE_TOO_LARGE && batch.recordsCount(records, 0) > 1)
}

function keyOf(topic: string, index: number, buffer: Uint8Array, at: number): string {
  return `${topic} ${index} ${batch.producerId(buffer, at)} ${batch.producerEpoch(buffer, at)}`
}
