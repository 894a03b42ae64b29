/*
 * A conditional batch is appended at one given offset or not at all. The nodes of a schema registry use it to write
 * without electing a writer. The condition is in ordinary fields of the batch:
 *
 *   producer id    FIRST_PRODUCER_ID + the offset at which the current run of conditional batches began
 *   sequence       the expected offset, relative to the start of that run
 *   leader epoch   the epoch in which the writer has read the log
 *
 * All writers that expect the same offset therefore send the same producer id and sequence, so even an Apache Kafka
 * leader appends only one of their batches. Ottla checks the expected offset and epoch directly. That check still works
 * after the producer state has expired, after a truncation, and if another producer writes in between.
 */
import * as batch from '#protocol/records/batch.js'
import { INFLATED_AT_ONCE_BYTES_MAX } from '#protocol/records/compression/compression.js'
import { readRecords } from '#protocol/records/reader.js'
import type { Millis } from '../../runtime/ports.js'
import { apiError } from '../replication-error.js'

/** Producer ids from this value on mark a batch as conditional. Real ids count from 0 and never get this high. */
const FIRST_PRODUCER_ID = 7_000_000_000_000_000
const PRODUCER_IDS = 2 ** 40
const SEQUENCE_MAX = 2 ** 30

/** The record header that says how long a writer has been retrying. Its value is milliseconds as decimal text. */
export const WAITED_HEADER = 'ottla.waited.ms'
const PRECEDENCE_MS_MIN: Millis = 20
const PRECEDENCE_MS_MAX: Millis = 2000

export function isConditional(producerId: number): boolean {
  return producerId >= FIRST_PRODUCER_ID && producerId < FIRST_PRODUCER_ID + PRODUCER_IDS
}

/** Encodes the expected `offset` in producer fields. `lastProducerId` is the producer id of the preceding batch. */
export function encodeCondition(offset: number, lastProducerId: number) {
  const sequence = FIRST_PRODUCER_ID + offset - lastProducerId
  const baseSequence = isConditional(lastProducerId) && sequence > 0 && sequence < SEQUENCE_MAX ? sequence : 0
  return { producerId: FIRST_PRODUCER_ID + offset - baseSequence, producerEpoch: 0, baseSequence }
}

export class ConditionalAppends {
  /**
   * The longest retry time reported by any writer that was rejected since the last append. The next batch is accepted
   * only if its writer has been retrying for at least as long, so that a fast writer cannot starve a slow one.
   */
  #precedenceMs: Millis = 0

  /** Throws ApiError unless the validated batch may be appended at `endOffset`. */
  admit(buffer: Buffer, at: number, endOffset: number, leaderEpoch: number): void {
    if (batch.partitionLeaderEpoch(buffer, at) !== leaderEpoch) throw apiError('NOT_LEADER_OR_FOLLOWER')
    const expected = batch.producerId(buffer, at) - FIRST_PRODUCER_ID + batch.baseSequence(buffer, at)
    const waitedMs = readWaitedMs(buffer, at)
    if (expected === endOffset && waitedMs >= this.#precedenceMs) {
      this.#precedenceMs = 0
      return
    }
    if (waitedMs >= PRECEDENCE_MS_MIN) this.#precedenceMs = Math.max(this.#precedenceMs, waitedMs)
    throw apiError('OUT_OF_ORDER_SEQUENCE_NUMBER')
  }
}

function readWaitedMs(buffer: Buffer, at: number): Millis {
  const [first] = readRecords(buffer, at, INFLATED_AT_ONCE_BYTES_MAX)
  const value = first?.headers.find(({ key }) => key === WAITED_HEADER)?.value
  return Math.min(Number(Buffer.from(value ?? []).toString()) || 0, PRECEDENCE_MS_MAX)
}
