import * as batch from './batch.js'
import { InvalidRecordError, type RecordError } from './error.js'
import { addLongs, type Long, toInt64 } from './long.js'
import { type RecordCursor, readRecord } from './record.js'

/** The topic configs that are checked for each record. A subset of `AppendPolicy`. */
interface RecordPolicy {
  readonly timestampType: batch.TimestampType
  readonly timestampBeforeMaxMs: number
  readonly timestampAfterMaxMs: number
  readonly isCompacted: boolean
}

interface RecordContext {
  readonly topicPartition: string
  readonly nowMs: number
  readonly machineAheadMs?: number
}

/** The fields of a record that are checked. A length of -1 means a null key or value. */
interface CheckedRecord {
  readonly timestampDelta: Long
  readonly offsetDelta: number
  readonly keyLength: number
  readonly valueLength: number
}

/** The maximum number of invalid records listed in a response, per batch. The rest are only counted. */
const RECORD_ERRORS_MAX = 10_000
/** How many invalid records are named in the error message. */
const SHOWN_ERRORS_MAX = 3

function long(value: number): bigint {
  return toInt64(Math.round(value))
}

/** Formats the allowed timestamp range exactly as Kafka does, including its 64-bit overflow. */
function formatBounds(policy: RecordPolicy, nowMs: number): string {
  const from = BigInt.asIntN(64, long(nowMs) - long(policy.timestampBeforeMaxMs))
  const to = BigInt.asIntN(64, long(nowMs) + long(policy.timestampAfterMaxMs))
  return `[${from}, ${to}]`
}

function isTimely(policy: RecordPolicy, timestamp: number, nowMs: number): boolean {
  return timestamp >= nowMs - policy.timestampBeforeMaxMs && timestamp <= nowMs + policy.timestampAfterMaxMs
}

/** Collects an error for each record in a batch that violates the topic's configs. */
export class RecordErrors {
  readonly #policy: RecordPolicy
  readonly #context: RecordContext
  readonly #errors: RecordError[] = []
  #total = 0
  #hasTimestampError = false
  readonly #baseOffset: number
  readonly #baseTimestamp: Long
  /** The batch's log append time; null if the batch uses CreateTime. */
  readonly #logAppendTime: number | null

  constructor(buffer: Uint8Array, position: number, policy: RecordPolicy, context: RecordContext) {
    this.#policy = policy
    this.#context = context
    this.#baseOffset = batch.baseOffset(buffer, position)
    this.#baseTimestamp = batch.exactBaseTimestamp(buffer, position)
    this.#logAppendTime = batch.isLogAppendTime(buffer, position) ? batch.maxTimestamp(buffer, position) : null
  }

  /** Checks one record, which must be well formed. */
  check(record: CheckedRecord, batchIndex: number): void {
    const isNamed = this.#errors.length < RECORD_ERRORS_MAX
    const message = this.#problemOf(record, isNamed)
    if (message === null) return
    this.#total++
    if (isNamed) this.#errors.push({ batchIndex, message })
  }

  /** Throws INVALID_TIMESTAMP if a record has an unacceptable timestamp, INVALID_RECORD for other problems. */
  throwIfAny(): void {
    if (this.#total === 0) return
    if (this.#hasTimestampError) {
      const text = 'One or more records have been rejected due to invalid timestamp'
      throw new InvalidRecordError('INVALID_TIMESTAMP', text, this.#errors)
    }
    const shown = this.#errors
      .slice(0, SHOWN_ERRORS_MAX)
      .map(({ batchIndex, message }) => `RecordError(batchIndex=${batchIndex}, message='${message}')`)
    const text =
      `One or more records have been rejected due to ${this.#total} record errors in total, ` +
      `and only showing the first three errors at most: [${shown.join(', ')}]`
    throw new InvalidRecordError('INVALID_RECORD', text, this.#errors)
  }

  /**
   * Returns the record's error message, or null if it is valid. `isNamed` is false if the error will only be counted,
   * not reported. The message may then be left empty.
   */
  #problemOf(record: CheckedRecord, isNamed: boolean): string | null {
    const { timestampType, isCompacted } = this.#policy
    const { topicPartition, nowMs, machineAheadMs = 0 } = this.#context
    if (isCompacted && record.keyLength < 0) {
      return `Compacted topic cannot accept message without key in topic partition ${topicPartition}`
    }
    const timestamp = this.#logAppendTime ?? addLongs(this.#baseTimestamp, record.timestampDelta)
    const offset = this.#baseOffset + record.offsetDelta
    if (timestampType === 'CreateTime' && timestamp !== batch.NO_TIMESTAMP) {
      const timeMs = Number(timestamp)
      if (isTimely(this.#policy, timeMs, nowMs) || isTimely(this.#policy, timeMs, nowMs + machineAheadMs)) return null
      this.#hasTimestampError = true
      if (!isNamed) return ''
      return (
        `Timestamp ${timestamp} of message with offset ${offset} is out of range. ` +
        `The timestamp should be within ${formatBounds(this.#policy, nowMs)}`
      )
    }
    if (this.#logAppendTime === null) return null
    this.#hasTimestampError = true
    if (!isNamed) return ''
    const [key, value] = [Math.max(0, record.keyLength), Math.max(0, record.valueLength)]
    const text = `DefaultRecord(offset=${offset}, timestamp=${timestamp}, key=${key} bytes, value=${value} bytes)`
    return `Invalid timestamp type in message ${text}. Producer should not set timestamp type to LogAppendTime.`
  }
}

/**
 * Checks each record of the batch at `position` against the topic's configs. If any are invalid, throws an error that
 * lists them. The cursor must be at the first record.
 */
export function refuseRecords(
  cursor: RecordCursor,
  buffer: Uint8Array,
  position: number,
  policy: RecordPolicy,
  context: RecordContext,
): void {
  const errors = new RecordErrors(buffer, position, policy, context)
  const count = batch.recordsCount(buffer, position)
  for (let index = 0; index < count; index++) {
    readRecord(cursor)
    errors.check(cursor, index)
  }
  errors.throwIfAny()
}
