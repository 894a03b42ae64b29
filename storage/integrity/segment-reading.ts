import { isMissing } from '../disk.js'
import { logSuffix, offsetName } from '../file-names.js'
import type { LogState } from '../log/log-state.js'
import { LogError } from '../log-error.js'
import { type Damage, type DamageKind, wholeDamage } from '../segment/damage.js'
import type { Segment } from '../segment/segment.js'
import { BatchScan } from './batch-scan.js'

/**
 * The size of the largest page (folio) in the page cache. The kernel evicts a page only if our request to drop cached
 * bytes covers the whole page.
 */
const PAGE_BYTES_MAX = 2 * 1024 * 1024
/**
 * How many pages ahead of each read we check whether they are in the page cache. This distance must exceed the kernel's
 * read-ahead. Otherwise we would mistake pages that our own scan has loaded for pages that consumers use.
 */
const PROBED_PAGES = 16

/** What a scan accepts: an unexpected leader epoch, and perhaps also the offsets of later segments. */
type Ignored = 'nothing' | 'epochs' | 'offsets and epochs'

/** A rate limiter, called with the size of each read. It may delay the next read, or reject to stop the reading. */
export type Pace = (bytes: number) => Promise<void>

/**
 * Reads a segment as it was when this object was created, off the event loop. Each step rejects with LogError
 * OFFSET_OUT_OF_RANGE if the log has been truncated or closed since, or the segment removed. Bytes that were not in the
 * page cache before are evicted after the read, so that a scan does not displace what consumers read.
 */
export class SegmentReading {
  readonly state: LogState
  readonly segment: Segment
  readonly size: number
  readonly toOffset: number
  readonly isClosed: boolean
  /** The size and the digest that the segment should have. The digest is null if it is unknown. */
  readonly expectedSize: number
  readonly digest: number | null
  readonly name: string
  readonly #truncations: number
  readonly #folder: string
  readonly #pace: Pace | undefined
  /** By page number: true if the page was not in the page cache before this scan and its read-ahead reached it. */
  readonly #isCold = new Map<number, boolean>()

  constructor(state: LogState, segment: Segment, pace?: Pace) {
    this.state = state
    this.segment = segment
    this.size = segment.size
    this.toOffset = state.endOffsetOf(segment)
    this.isClosed = segment !== state.active
    this.expectedSize = segment.recorded?.size ?? segment.size
    this.digest = segment.digest
    this.name = offsetName(segment.baseOffset) + logSuffix
    this.#truncations = state.truncations
    this.#folder = state.place.path
    this.#pace = pace
  }

  /** Describes the whole segment as damaged, using the size and end offset that it had when this object was created. */
  wholeDamage(kind: DamageKind, reason: string): readonly Damage[] {
    return wholeDamage({ baseOffset: this.segment.baseOffset, size: this.size }, this.toOffset, kind, reason)
  }

  expectUnchanged(): void {
    const { state, segment } = this
    if (state.environment.failure !== null) throw state.environment.offlineError()
    const isSame = state.truncations === this.#truncations && state.place.path === this.#folder
    if (isSame && !state.isClosed && !segment.isRemoved) return
    throw new LogError('OFFSET_OUT_OF_RANGE', `${this.name} of ${state.name} was changed while it was checked`)
  }

  /** Runs a small read without blocking. Resolves with null if a file that it needs is damaged or missing. */
  lookUp<T>(read: () => T): Promise<T | null> {
    return this.attempt(() =>
      this.state.environment.io.read(() => {
        this.expectUnchanged()
        return read()
      }),
    )
  }

  async attempt<T>(read: () => Promise<T>): Promise<T | null> {
    try {
      const result = await read()
      this.expectUnchanged()
      return result
    } catch (error) {
      this.expectUnchanged()
      const { environment, place } = this.state
      const failure = environment.isDamage(error) ? null : environment.fail(`reading ${place.path}`, error)
      if (failure === null || (failure instanceof LogError && failure.code === 'CORRUPT_MESSAGE')) return null
      throw failure
    }
  }

  /**
   * Prepares a scan of the bytes from `position` to `endPosition`, which have no offset below `fromOffset`.
   */
  async scan(
    position: number,
    endPosition: number,
    fromOffset: number,
    ignored: Ignored = 'nothing',
  ): Promise<BatchScan> {
    const isLenient = ignored === 'offsets and epochs'
    const epochs = await this.lookUp(() => this.state.epochs)
    return new BatchScan({
      name: this.name,
      position,
      endPosition,
      fromOffset,
      toOffset: isLenient ? Number.MAX_SAFE_INTEGER : this.toOffset,
      gapsEnd: !isLenient && endPosition === this.size ? this.state.integrity.gapsEnd : Infinity,
      servesWrongEpochs: this.state.integrity.isOnlyReplica && this.size === this.expectedSize,
      read: (target, from) => this.read(target, from),
      epochOf: offset => (ignored === 'nothing' ? (epochs?.epochOf(offset) ?? -1) : -1),
    })
  }

  /** Fills `target` from `position` on. Bytes that cannot be read become zeros. */
  async read(target: Buffer, position: number): Promise<void> {
    this.expectUnchanged()
    let length = 0
    try {
      if (this.size > PAGE_BYTES_MAX) await this.#probe(position + target.length)
      length = await this.#readOrRetry(target, position)
    } catch (error) {
      this.expectUnchanged()
      // Treat a bad sector as damage, and repair it. Taking the directory offline would lose all of its replicas.
      const isLost = isMissing(error) || (error as NodeJS.ErrnoException).code === 'EIO'
      if (!isLost) throw this.state.environment.fail(`reading ${this.#folder}`, error)
    }
    target.fill(0, length)
    this.expectUnchanged()
    if (length > 0) this.#evict(position, position + length)
    await this.#pace?.(target.length)
    this.expectUnchanged()
  }

  #readOrRetry(target: Buffer, position: number): Promise<number> {
    const read = async (): Promise<number> => {
      this.expectUnchanged()
      return this.segment.file.readIntoAsync(target, 0, target.length, position)
    }
    return read().catch(read)
  }

  async #probe(position: number): Promise<void> {
    // `isCached` needs an open file. Open it by reading the last byte, which starts no read-ahead.
    if (this.#isCold.size === 0) await this.#readOrRetry(Buffer.alloc(1), this.size - 1)
    this.expectUnchanged()
    const current = Math.floor(position / PAGE_BYTES_MAX)
    for (let page = Math.max(0, current - 1); page <= current + PROBED_PAGES; page++) {
      if (this.#isCold.has(page) || page * PAGE_BYTES_MAX >= this.size) continue
      this.#isCold.set(page, this.segment.file.isCached?.(page * PAGE_BYTES_MAX, 1) === false)
    }
  }

  #evict(from: number, to: number): void {
    for (let page = Math.floor(from / PAGE_BYTES_MAX); page * PAGE_BYTES_MAX < to; page++) {
      const end = Math.min((page + 1) * PAGE_BYTES_MAX, this.size)
      if (end > to || end > this.segment.syncedSize || this.#isCold.get(page) !== true) continue
      this.segment.file.dropCached?.(page * PAGE_BYTES_MAX, end - page * PAGE_BYTES_MAX)
    }
  }
}
