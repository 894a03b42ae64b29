import { ApiError, ErrorCode } from '#protocol/errors.js'

/** The code of an error of the protocol. Throws all others. */
export function codeOf(error: unknown): ErrorCode {
  if (error instanceof ApiError) return error.code
  throw error
}

/** The error code for clients when a shard fails or cannot write, or when a transaction cannot be verified. */
export function coordinatorError(code: ErrorCode): ErrorCode {
  switch (code) {
    // The transaction coordinator did not respond. After this error, clients retry without looking for the coordinator.
    case ErrorCode.NETWORK_EXCEPTION:
      return ErrorCode.COORDINATOR_LOAD_IN_PROGRESS
    case ErrorCode.UNKNOWN_TOPIC_OR_PARTITION:
    case ErrorCode.NOT_ENOUGH_REPLICAS:
    case ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case ErrorCode.REQUEST_TIMED_OUT:
      return ErrorCode.COORDINATOR_NOT_AVAILABLE
    case ErrorCode.NOT_LEADER_OR_FOLLOWER:
    case ErrorCode.KAFKA_STORAGE_ERROR:
      return ErrorCode.NOT_COORDINATOR
    case ErrorCode.MESSAGE_TOO_LARGE:
    case ErrorCode.RECORD_LIST_TOO_LARGE:
      return ErrorCode.UNKNOWN_SERVER_ERROR
    default:
      return code
  }
}

/** The message for a response. As in Kafka, it is null if it says no more than the code. */
export function clientMessageOf({ code, message }: ApiError): string | null {
  return code === ErrorCode.UNKNOWN_SERVER_ERROR || message === new ApiError(code).message ? null : message
}
