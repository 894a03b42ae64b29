import { ApiError, ErrorCode, type ErrorName, errorName } from '#protocol/errors.js'

/** Returns the code of a protocol error. Any other error is thrown again. */
export function codeOf(error: unknown): ErrorCode {
  if (error instanceof ApiError) return error.code
  throw error
}

/** Translates an error of a shard, of its log or of transaction verification into the code that clients expect. */
export function coordinatorError(code: ErrorCode): ErrorCode {
  switch (code) {
    // Transaction verification got no response. Pick an error that makes the client retry without FindCoordinator.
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

/** Error messages are cut to this length to fit into a protocol string. They may quote long ids from clients. */
const MESSAGE_LENGTH_MAX = 10_000

/** The message to send for an error. As in Kafka, null for UNKNOWN_SERVER_ERROR or if it is just the error's name. */
export function clientMessageOf({ code, message }: ApiError): string | null {
  return code === ErrorCode.UNKNOWN_SERVER_ERROR || message === errorName(code)
    ? null
    : message.slice(0, MESSAGE_LENGTH_MAX)
}

const STANDARD_MESSAGES: Partial<Record<ErrorName, string>> = {
  UNKNOWN_SERVER_ERROR: 'The server experienced an unexpected error when processing the request.',
  UNKNOWN_TOPIC_OR_PARTITION: 'This server does not host this topic-partition.',
  LEADER_NOT_AVAILABLE: 'There is no leader for this topic-partition as we are in the middle of a leadership election.',
  REQUEST_TIMED_OUT: 'The request timed out.',
  NETWORK_EXCEPTION: 'The server disconnected before a response was received.',
  COORDINATOR_LOAD_IN_PROGRESS: "The coordinator is loading and hence can't process requests.",
  COORDINATOR_NOT_AVAILABLE: 'The coordinator is not available.',
  NOT_COORDINATOR: 'This is not the correct coordinator.',
  INVALID_GROUP_ID: 'The group id is invalid.',
  TOPIC_AUTHORIZATION_FAILED: 'Topic authorization failed.',
  GROUP_AUTHORIZATION_FAILED: 'Group authorization failed.',
  UNSUPPORTED_VERSION: 'The version of API is not supported.',
  NON_EMPTY_GROUP: 'The group is not empty.',
  FENCED_STATE_EPOCH: 'The coordinator rejected the request because the state epoch did not match.',
}

/** Kafka's text for an error code, for responses that always have a message. Null for NONE. */
export function standardMessage(code: ErrorCode): string | null {
  return code === ErrorCode.NONE ? null : (STANDARD_MESSAGES[errorName(code)] ?? errorName(code))
}

/** Replaces PRODUCER_FENCED by INVALID_PRODUCER_EPOCH for request versions that predate it (KIP-588). */
export function fencedErrorFor(errorCode: ErrorCode, knowsProducerFenced: boolean): ErrorCode {
  return errorCode === ErrorCode.PRODUCER_FENCED && !knowsProducerFenced ? ErrorCode.INVALID_PRODUCER_EPOCH : errorCode
}
