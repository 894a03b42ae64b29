import { ApiError, ErrorCode, type ErrorName } from '#protocol/errors.js'
import { InvalidRecordError } from '#protocol/records/error.js'
import { isOwnDamage, LogError } from '#storage/log-error.js'

/** Translates an error of a log, of record validation or of a handler into the error code for the client. */
export function errorCodeOf(error: unknown): ErrorCode {
  if (error instanceof ApiError) return error.code
  if (error instanceof InvalidRecordError) return ErrorCode[error.kind]
  if (error instanceof LogError)
    return (ErrorCode as Record<string, ErrorCode>)[error.code] ?? ErrorCode.UNKNOWN_SERVER_ERROR
  return ErrorCode.UNKNOWN_SERVER_ERROR
}

/** Like `errorCodeOf`. But if our files are damaged, the producer is told to retry, not that its batch is corrupt. */
export function produceErrorCodeOf(error: unknown): ErrorCode {
  return isOwnDamage(error) ? ErrorCode.KAFKA_STORAGE_ERROR : errorCodeOf(error)
}

/** Whether the error is a normal failure that is reported to the client, as opposed to a bug. */
export function isExpectedError(error: unknown): boolean {
  return error instanceof ApiError || error instanceof InvalidRecordError || error instanceof LogError
}

export function apiError(name: ErrorName, message?: string): ApiError {
  return new ApiError(ErrorCode[name], message)
}

/** Calls `run` and swallows a LogError. The log directory has already logged that error and gone offline. */
export function ignoreLogError(run: () => void): void {
  try {
    run()
  } catch (error) {
    if (!(error instanceof LogError)) throw error
  }
}
