/**
 * Problems with records, named after the error code that Kafka returns. Callers map the name to the code.
 *
 * - `CORRUPT_MESSAGE`: the bytes are damaged (checksum, impossible sizes, unknown magic);
 * - `INVALID_RECORD`: the bytes are undamaged, but not a valid batch;
 * - `INVALID_TIMESTAMP`, `MESSAGE_TOO_LARGE`, `UNSUPPORTED_COMPRESSION_TYPE`: as named;
 * - `UNKNOWN_SERVER_ERROR`: what Kafka returns for some invalid data.
 */
export type InvalidRecordKind =
  | 'CORRUPT_MESSAGE'
  | 'INVALID_RECORD'
  | 'INVALID_TIMESTAMP'
  | 'MESSAGE_TOO_LARGE'
  | 'UNSUPPORTED_COMPRESSION_TYPE'
  | 'UNKNOWN_SERVER_ERROR'

/** An invalid record: its index in the batch and the reason (ProduceResponse.RecordErrors, KIP-467). */
export interface RecordError {
  readonly batchIndex: number
  readonly message: string
}

const noRecordErrors: readonly RecordError[] = []

/** The error for all invalid record data. Like ApiError, it has no stack trace. */
export class InvalidRecordError extends Error {
  override readonly name = 'InvalidRecordError'
  readonly kind: InvalidRecordKind
  readonly recordErrors: readonly RecordError[]

  constructor(kind: InvalidRecordKind, message: string, recordErrors: readonly RecordError[] = noRecordErrors) {
    const { stackTraceLimit } = Error
    Error.stackTraceLimit = 0
    super(message)
    Error.stackTraceLimit = stackTraceLimit
    this.kind = kind
    this.recordErrors = recordErrors
  }
}

/** Thrown for a batch that is too large to decompress at once. Validate it with `checkInPieces` instead. */
export class LargeBatchError extends Error {
  override readonly name = 'LargeBatchError'

  constructor(inflatedBytesMax: number) {
    super(`The batch inflates to more than ${inflatedBytesMax} bytes`)
  }
}

/** Creates the MESSAGE_TOO_LARGE error for data that inflates too much. The Java client then splits the batch. */
export function tooLarge(codec: string, bytesMax: number): InvalidRecordError {
  return new InvalidRecordError(
    'MESSAGE_TOO_LARGE',
    `The ${codec} data inflates to more than the ${bytesMax} bytes allowed`,
  )
}

export function corrupt(codec: string, what: string): InvalidRecordError {
  return new InvalidRecordError('CORRUPT_MESSAGE', `Invalid ${codec} data: ${what}`)
}

export function invalid(message: string): InvalidRecordError {
  return new InvalidRecordError('INVALID_RECORD', message)
}
