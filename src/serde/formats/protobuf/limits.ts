/** Limits that keep one schema or payload from blocking the node. */
import { FormatError } from '../format.js'

/** The most tokens in a schema together with its references. A field has about five tokens. */
export const TOKENS_MAX = 150_000
/** The deepest nesting of messages in a file, and of values in an option. protoc has the same limit. */
export const NESTING_MAX = 32
/** The maximum length of a name, including its package and its enclosing messages. */
export const NAME_LENGTH_MAX = 512
export const DESCRIPTOR_BYTES_MAX = 2 * 1024 * 1024
export const TEXT_LENGTH_MAX = 16 * 1024 * 1024
/** The deepest nesting of messages in a payload. Google's libraries have the same limit. */
export const PAYLOAD_NESTING_MAX = 100
/** The most values in a payload. Omitted fields count, too: they take memory, and JSON shows their defaults. */
export const PAYLOAD_VALUES_MAX = 500_000
/** An error lists at most this many names of fields, messages or enum values. */
export const LISTED_NAMES_MAX = 30

/** Counts work, and throws when it exceeds the limit. */
export type Spend = (amount: number) => void

export function budget(limit: number, subject: string, unit: string): Spend {
  let left = limit
  return amount => {
    left -= amount
    if (left < 0) throw new FormatError(`${subject} has more than ${limit} ${unit}`)
  }
}

export function checkNesting(depth: number, limit = NESTING_MAX): void {
  if (depth > limit) throw new FormatError(`Nested more than ${limit} levels deep`)
}

/** Runs `action`, and converts the various errors of the Protobuf library to FormatError. */
export function withFormatErrors<T>(context: string, action: () => T): T {
  try {
    return action()
  } catch (cause) {
    if (cause instanceof FormatError) throw cause
    throw new FormatError(`${context}: ${(cause as Error).message.slice(0, 1000)}`, { cause })
  }
}
