import { InvalidRecordError } from '../error.js'

/** Creates the MESSAGE_TOO_LARGE error for data that inflates too much. The Java client then splits the batch. */
export function tooLarge(codec: string, bytesMax: number): InvalidRecordError {
  return new InvalidRecordError(
    'MESSAGE_TOO_LARGE',
    `The ${codec} data inflates to more than the ${bytesMax} bytes allowed`,
  )
}
