/**
 * The errors of a log, named after Kafka's error codes. Callers map the name to the code.
 *
 * `UNEXPECTED_APPEND_OFFSET` is not one of Kafka's codes. It means that a replicated batch begins below the log end
 * offset; `firstOffset` and `lastOffset` of the error are those of the batch. The follower resolves it, and no client
 * ever sees it.
 */
export type LogErrorCode =
  | 'CORRUPT_MESSAGE'
  | 'INCONSISTENT_TOPIC_ID'
  | 'INVALID_PRODUCER_EPOCH'
  | 'INVALID_RECORD'
  | 'INVALID_TXN_STATE'
  | 'KAFKA_STORAGE_ERROR'
  | 'MESSAGE_TOO_LARGE'
  | 'NOT_ENOUGH_REPLICAS'
  | 'OFFSET_OUT_OF_RANGE'
  | 'OUT_OF_ORDER_SEQUENCE_NUMBER'
  | 'RECORD_LIST_TOO_LARGE'
  | 'TRANSACTION_COORDINATOR_FENCED'
  | 'UNEXPECTED_APPEND_OFFSET'
  | 'UNKNOWN_PRODUCER_ID'
  | 'UNKNOWN_TOPIC_OR_PARTITION'

/** The error that logs and log directories throw for all expected failures. */
export class LogError extends Error {
  override readonly name = 'LogError'
  readonly code: LogErrorCode
  /** The offsets of the batch that was refused; -1 if they do not apply to the error. */
  readonly firstOffset: number
  readonly lastOffset: number

  constructor(code: LogErrorCode, message: string, options: LogErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause })
    this.code = code
    this.firstOffset = options.firstOffset ?? -1
    this.lastOffset = options.lastOffset ?? -1
  }
}

/** Whether the error is about a damaged file of the log, and not about batches that a caller has passed. */
export function isOwnDamage(error: unknown): boolean {
  return (
    error instanceof LogError && error.code === 'CORRUPT_MESSAGE' && (error.cause as { path?: string })?.path != null
  )
}

export interface LogErrorOptions {
  readonly cause?: unknown
  readonly firstOffset?: number
  readonly lastOffset?: number
}
