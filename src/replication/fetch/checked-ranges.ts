import { checkJointly, jointCheckArea } from '#protocol/records/joint-check.js'
import type { PartitionLog } from '#storage/log/log.js'
import { LogFileRange } from '#storage/log/log-range.js'
import type { CheckedSlice, ReadLocation } from '#storage/log/log-types.js'
import type { Clock, FileRange, Millis } from '../../runtime/ports.js'
import type { FetchPartition } from './fetch-partition.js'
import { FRESH_MS } from './fresh-records.js'

/**
 * Checks a consumer's records in the page cache, so that they can be sent from there without a copy. Consumers that
 * read the same records at about the same time share one check.
 */
export class CheckedRanges {
  readonly #clock: Clock
  readonly #latest = new WeakMap<PartitionLog, CheckedRange>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Returns the whole, intact batches at a location. Returns null and throws like `PartitionLog.checkInFile`. */
  check(log: PartitionLog, location: ReadLocation): FileRange | null {
    const latest = this.#latest.get(log)
    if (latest?.answers(location) === true) return latest
    const slice = log.io.withoutWaiting(() => log.checkInFile(location))
    if (slice === null) return null
    const range = new CheckedRange(log, location, slice, this.#clock)
    this.#latest.set(log, range)
    return range
  }
}

/** The memory that a response may need while it is sent: a copy of one checked range that has left the page cache. */
export function spareBytesFor(partitions: readonly FetchPartition[]): number {
  let bytes = 0
  for (const { range } of partitions) if (range instanceof CheckedRange) bytes = Math.max(bytes, range.length)
  return bytes
}

/**
 * Batches that have passed their check, on the way from their file to a socket. A consumer may take long to read its
 * response, and the disk may return other bytes the next time. So the range is checked again if its check is older
 * than FRESH_MS, or if it has left the page cache. If that fails, `read` rejects, which closes the connection.
 */
class CheckedRange implements FileRange {
  readonly length: number
  readonly #range: LogFileRange
  /** The location that was checked. It may end with a part of a batch, which the range lacks. */
  readonly #located: Readonly<ReadLocation>
  readonly #fingerprint: number
  readonly #clock: Clock
  #checkedAt: Millis

  constructor(log: PartitionLog, location: ReadLocation, { length, fingerprint }: CheckedSlice, clock: Clock) {
    this.length = length
    this.#range = new LogFileRange(log, location, length)
    this.#located = { ...location }
    this.#fingerprint = fingerprint
    this.#clock = clock
    this.#checkedAt = clock.now()
  }

  /** Whether a check of this location would only repeat ours. */
  answers({ segment, truncations, position, length }: ReadLocation): boolean {
    const located = this.#located
    const isSameFile = segment === located.segment && truncations === located.truncations
    const isSame = isSameFile && position === located.position && length === located.length
    return isSame && segment!.damage.length === 0 && this.#isFresh
  }

  send(socket: number, from: number): number {
    return this.#isFresh || this.#checkAgain() ? this.#range.send(socket, from) : 0
  }

  readCached(from: number, length: number): Buffer | null {
    return this.#isFresh ? this.#range.readCached(from, length) : null
  }

  /** Returns all the rest, because only the whole range can be checked. */
  async read(from: number): Promise<Buffer> {
    // The read brings the bytes back into the page cache, where other responses must not trust them.
    this.#checkedAt = -Infinity
    const bytes = await this.#range.read(0, this.length)
    bytes.copy(jointCheckArea(this.length)!)
    if (checkJointly(this.length) === this.#fingerprint) return bytes.subarray(from)
    throw new Error('the records have changed on the disk since they were checked')
  }

  requireIntact(): void {
    this.#range.requireIntact()
  }

  get #isFresh(): boolean {
    return this.#clock.now() - this.#checkedAt <= FRESH_MS
  }

  #checkAgain(): boolean {
    const isCached = this.#range.readCached(0, this.length, jointCheckArea(this.length)!) !== null
    if (!isCached || checkJointly(this.length) !== this.#fingerprint) return false
    this.#checkedAt = this.#clock.now()
    return true
  }
}
