import { InvalidRecordError } from '../error.js'

/**
 * The error for data that exceeds the limit when decompressed: MESSAGE_TOO_LARGE. The Java client then splits the batch
 * and retries.
 */
export function tooLarge(codec: string, bytesMax: number): InvalidRecordError {
  return new InvalidRecordError(
    'MESSAGE_TOO_LARGE',
    `The ${codec} data inflates to more than the ${bytesMax} bytes allowed`,
  )
}
