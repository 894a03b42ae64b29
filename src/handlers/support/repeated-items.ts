import { ApiError, ErrorCode } from '#protocol/errors.js'
import { entryOf } from '../../base/lists.js'

/** The most bytes that duplicate names in a request may add to its response. */
const REPEATED_BYTES_MAX = 32 * 1024 * 1024
/** The minimum size charged for a duplicate item. Even an empty item takes time to process. */
const ITEM_BYTES_MIN = 1024

/**
 * Limits the response size for a request that names the same resource, group or partition many times. As in Kafka, each
 * mention gets its own result. Without a limit, a 1 MB request could name a group 40,000 times, and get a 1 MB
 * description each time.
 */
export class RepeatedItems {
  readonly #sizes = new Map<object, number>()
  readonly #ids = new Set<string>()
  #bytes = 0

  /** Calls `add` if this id has occurred before. The first occurrence of an id is free. */
  addIfRepeated(id: string, item: object): void {
    if (this.#ids.has(id)) this.add(item)
    else this.#ids.add(id)
  }

  /** Adds a duplicate item's size to the total. Throws ApiError once the total exceeds `REPEATED_BYTES_MAX`. */
  add(item: object): void {
    this.#bytes += entryOf(this.#sizes, item, () => Math.max(ITEM_BYTES_MIN, estimateBytes(item)))
    if (this.#bytes <= REPEATED_BYTES_MAX) return
    const message = `The request repeats names that add more than ${REPEATED_BYTES_MAX} bytes to the response.`
    throw new ApiError(ErrorCode.INVALID_REQUEST, message)
  }
}

/** The approximate size of a value in the response, in bytes. */
function estimateBytes(value: unknown): number {
  if (typeof value === 'string' || value instanceof Uint8Array) return value.length + 2
  if (typeof value !== 'object' || value === null) return 4
  let size = 0
  for (const part of Object.values(value)) size += estimateBytes(part)
  return size
}
