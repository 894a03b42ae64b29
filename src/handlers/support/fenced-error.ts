import { ErrorCode } from '#protocol/errors.js'

/** Replaces PRODUCER_FENCED by INVALID_PRODUCER_EPOCH for request versions that predate it (KIP-588). */
export function fencedErrorFor(errorCode: ErrorCode, knowsProducerFenced: boolean): ErrorCode {
  return errorCode === ErrorCode.PRODUCER_FENCED && !knowsProducerFenced ? ErrorCode.INVALID_PRODUCER_EPOCH : errorCode
}
