import { ErrorCode } from '#protocol/errors.js'
import type { ShareFetchRequest } from '#protocol/messages/share-fetch.js'
import { REFERENCE_BYTES_MIN } from '#protocol/writer.js'
import { ColdRead } from '#storage/directory-io.js'
import type { ReadLocation } from '#storage/log/log-types.js'
import { shortRead } from '#storage/log/reading/reader.js'
import { LATE, within } from '../base/waits.js'
import { readErrorCode } from '../replication/fetch/fetch-reading.js'
import { isExpectedError } from '../replication/replication-error.js'
import type { Channel } from '../request/raw-handler.js'
import type { Parkable } from '../runtime/parked.js'
import type { Millis } from '../runtime/ports.js'
import { accessCode, type Requester } from './acknowledgements.js'
import { type AcquiredRange, type Demand, lastWantedOffset, skipGap } from './partition/acquire.js'
import { sizeOf } from './partition/in-flight.js'
import type { SharePartition, ShareWaiter } from './partition/share-partition.js'
import type { DeliveryConfig } from './share-config.js'
import type { ShareLeaderOptions } from './share-leader.js'
import type { SharePartitions } from './share-partitions.js'
import {
  isRemote,
  loadAvailable,
  locateAvailable,
  markAborted,
  parseBatches,
  type ReadBatch,
  sliceAcquired,
  trimToDemand,
} from './share-reading.js'
import type { ShareSessionPartition } from './share-sessions.js'

export const AcquireMode = { BATCH_OPTIMIZED: 0, RECORD_LIMIT: 1 } as const

/** The response size that is always allowed, even under memory pressure. */
const RESPONSE_BYTES_MIN = 64 * 1024
/** How long a fetch waits for one partition's disk read before it moves on to the other partitions. */
const READ_WAIT_MS_MAX: Millis = 500

export interface FetchedPartition {
  readonly asked: ShareSessionPartition
  share: SharePartition | null
  errorCode: ErrorCode
  /** True if this fetch tried to acquire records from the partition, even if it found none. */
  isTried: boolean
  records: Buffer | null
  acquired: readonly AcquiredRange[]
}

/** The fetching half of a ShareFetch request: waits for records, reads them and acquires them. */
export class ShareFetchOperation implements ShareWaiter, Parkable {
  readonly config: DeliveryConfig
  readonly partitions: FetchedPartition[] = []
  /** Size of the acquired batches. */
  bytes = 0
  deadline: Millis = 0
  parkedAt = -1

  readonly #options: ShareLeaderOptions
  readonly #requester: Requester
  readonly #request: ShareFetchRequest
  readonly #channel: Channel
  readonly #done: () => void
  readonly #sessionEpoch: number
  readonly #buffers: Buffer[] = []
  /** The partitions that this broker leads, in the order in which they are served. */
  #led: FetchedPartition[] = []
  #bytesMax = 0
  #recordsLeft: number
  #hasWaited = false
  #stopWatching: (() => void) | null = null

  constructor(
    options: ShareLeaderOptions,
    requester: Requester,
    request: ShareFetchRequest,
    channel: Channel,
    done: () => void,
  ) {
    this.config = requester.config
    this.#options = options
    this.#requester = requester
    this.#request = request
    this.#channel = channel
    this.#done = done
    this.#sessionEpoch = requester.session.epoch
    this.#recordsLeft = request.maxRecords
  }

  /** Whether the member has disconnected, or has sent a newer request on another connection. */
  get isAbandoned(): boolean {
    return this.#channel.closed || this.#requester.session.epoch !== this.#sessionEpoch
  }

  start(shares: SharePartitions): void {
    const { replicas, clock, config } = this.#options
    const { maxBytes, maxWaitMs } = this.#request
    this.#bytesMax = Math.min(
      maxBytes,
      config().get('fetch.max.bytes'),
      this.#channel.throttle?.fetchBytesMax ?? maxBytes,
    )
    this.#open(shares)
    if (this.#led.length === 0 || maxWaitMs <= 0 || replicas.parking.isFull || this.#isReady()) {
      this.#collect()
      return
    }
    this.#hasWaited = true
    this.deadline = clock.now() + replicas.fetchHandler.consumerWaitMs(maxWaitMs)
    replicas.parking.park(this)
    for (const { share } of this.#led) share!.waiters.add(this)
    this.#stopWatching = this.#channel.onceLeft(() => this.onDeadline())
  }

  #open(shares: SharePartitions): void {
    const { session, permissions } = this.#requester
    const { maxRecords, maxBytes } = this.#request
    const led: FetchedPartition[] = []
    for (const asked of session.partitions.values()) {
      asked.topic ??= this.#options.replicas.topics.byId(asked.topicId)
      const errorCode = accessCode(asked.topic, asked.index, permissions)
      const fetched: FetchedPartition = { asked, share: null, errorCode, isTried: false, records: null, acquired: [] }
      this.partitions.push(fetched)
      if (errorCode !== ErrorCode.NONE || maxRecords === 0 || maxBytes === 0) continue
      // A negative size gets UNKNOWN_SERVER_ERROR, as in Kafka.
      const share =
        maxBytes < 0 ? ErrorCode.UNKNOWN_SERVER_ERROR : shares.open(session.groupId, asked.topic!, asked.index)
      if (typeof share === 'number') fetched.errorCode = share
      else {
        fetched.share = share
        led.push(fetched)
        this.#channel.canMove ||= share.partition.canMove
      }
    }
    // Rotate the first partition with each request, so that a busy partition does not starve the others.
    const first = session.fetches++ % led.length
    this.#led = first > 0 ? led.slice(first).concat(led.slice(0, first)) : led
  }

  #isReady(): boolean {
    const { config } = this
    let missing = Math.min(this.#request.minBytes, this.#bytesMax)
    for (const fetched of this.#led) {
      const share = fetched.share!
      if (missing <= 0 && share.canAcquire(config)) return true
      if (!share.hasRecords(config)) continue
      if (missing === 1 && !share.isAtGap && !isRemote(share)) return true
      try {
        if (isRemote(share)) {
          if (loadAvailable(share, config) !== null) return true
          continue
        }
        const location = share.partition.log.io.withoutWaiting(() => locateAvailable(share, config, missing))
        if (location === null) continue
        missing -= location.length
        // A read stops at the end of its segment. If the segment is closed, waiting cannot add more records.
        if (missing <= 0 || location.segment?.baseOffset !== share.partition.log.activeBaseOffset) return true
      } catch (error) {
        // After a ColdRead, do not wait for `minBytes`: uncached records mean that the group has a backlog.
        if (!(error instanceof ColdRead)) this.#fail(fetched, error)
        return true
      }
    }
    return false
  }

  onChanged(share: SharePartition): void {
    if (this.parkedAt === -1) return
    // Keep waiting if the share partition failed to load. Otherwise the client would retry in a busy loop.
    const isLost = share.errorCode !== ErrorCode.NONE && share.inFlight !== null
    const mayHelp = this.#request.minBytes <= 0 || share.hasRecords(this.config)
    if (isLost || (mayHelp && this.#isReady())) this.onDeadline()
  }

  onDeadline(): void {
    this.#options.replicas.parking.leave(this)
    this.#stopWatching?.()
    for (const { share } of this.#led) share!.waiters.delete(this)
    this.#collect()
  }

  #collect(): void {
    const memoryBytes = Math.max(RESPONSE_BYTES_MIN, Math.floor(this.#options.budget.leftForConsumers / 2))
    this.#bytesMax = Math.min(this.#bytesMax, memoryBytes)
    for (const fetched of this.#led) {
      const { asked, share } = fetched
      // Check access again, because the topic may have been deleted or the permission revoked during the wait.
      if (this.#hasWaited) fetched.errorCode ||= accessCode(asked.topic, asked.index, this.#requester.permissions)
      fetched.errorCode ||= share!.errorCode
      fetched.isTried = fetched.errorCode === ErrorCode.NONE && share!.canAcquire(this.config)
    }
    this.#led = this.#led.filter(({ isTried }) => isTried)
    this.#readFrom(0)
  }

  #readFrom(first: number): void {
    for (let index = first; index < this.#led.length && this.#recordsLeft > 0 && !this.isAbandoned; index++) {
      const fetched = this.#led[index]!
      try {
        if (this.#readCached(fetched)) continue
      } catch (error) {
        if (!(error instanceof ColdRead)) {
          this.#fail(fetched, error)
          continue
        }
      }
      void this.#waitForRead(fetched, () => this.#readFrom(index + 1))
      return
    }
    this.#done()
  }

  /** Reads and acquires records from the page cache. Returns false or throws ColdRead if they need a disk read. */
  #readCached(fetched: FetchedPartition): boolean {
    const share = fetched.share!
    if (!share.canAcquire(this.config)) return true
    if (isRemote(share)) {
      this.#readRemote(fetched)
      return true
    }
    const { log } = share.partition
    const location = log.io.withoutWaiting(() => this.#locate(share))
    if (location === null) return true
    if (!log.isCached(location)) return false
    const buffer = this.#takeBuffer(location.length)
    try {
      const read = () =>
        this.#batchesIn(share, location, buffer, log.readInto(location, buffer, 0), share.inFlight!.fetchOffset)
      this.#acquire(fetched, buffer, log.io.withoutWaiting(read))
    } finally {
      this.#keepOrRelease(fetched, buffer)
    }
    return true
  }

  /** Acquires remote records if they are loaded. Otherwise starts their load, which wakes the waiting fetches later. */
  #readRemote(fetched: FetchedPartition): void {
    const share = fetched.share!
    const inFlight = share.inFlight!
    const load = loadAvailable(share, this.config)
    if (load === null) return
    const lastOffset = lastWantedOffset(inFlight, this.#demand, this.config)
    const { bytes, nextOffset } = load.portion(this.#partitionBytesMax, this.bytes === 0, lastOffset)
    if (bytes === 0) return
    const { fetchOffset } = load.request
    const buffer = this.#takeBuffer(bytes)
    try {
      load.copy(buffer, 0, 0, bytes)
      const batches = parseBatches(buffer, bytes, fetchOffset)
      const { firstOffset } = batches[0]!
      if (firstOffset > fetchOffset) skipGap(inFlight, { firstOffset: fetchOffset, lastOffset: firstOffset - 1 })
      const aborted = { abortedTransactions: () => load.abortedBefore(nextOffset) }
      if (this.config.isReadCommitted) markAborted(batches, buffer, aborted)
      this.#acquire(fetched, buffer, batches)
      const goesOnAt = Math.min(nextOffset, Math.max(fetchOffset, inFlight.fetchOffset))
      share.partition.remote.take(load, fetched.records?.length ?? 0, goesOnAt)
    } finally {
      this.#keepOrRelease(fetched, buffer)
    }
  }

  /**
   * Reads records from the disk in the background. Calls `proceed` when the read has finished or takes too long. Other
   * fetches skip the partition meanwhile, so a stalled directory delays only one fetch.
   */
  async #waitForRead(fetched: FetchedPartition, proceed: () => void): Promise<void> {
    const share = fetched.share!
    let isLate = false
    share.isReading = true
    const reading = this.#readCold(fetched, () => isLate).catch(error => {
      if (!isLate) this.#fail(fetched, error)
    })
    isLate = (await within(this.#options.clock, READ_WAIT_MS_MAX, reading)) === LATE
    if (isLate) {
      proceed()
      await reading
    }
    share.isReading = false
    if (!isLate) proceed()
    share.wake()
  }

  async #readCold(fetched: FetchedPartition, isLate: () => boolean): Promise<void> {
    const share = fetched.share!
    const { log } = share.partition
    const isOver = (): boolean => isLate() || !share.isOpen || share.partition.log !== log
    let fetchOffset = -1
    const location = await log.readWithoutBlocking(() => {
      const found = isOver() ? null : this.#locate(share)
      fetchOffset = share.inFlight!.fetchOffset
      return found
    })
    if (location === null) return
    // The prefetch also reads ahead into the page cache, so that the next fetches can read without a thread.
    await log.prefetch(location)
    const buffer = this.#takeBuffer(location.length)
    try {
      const length = await log.readIntoAsync(location, buffer, 0)
      const batches = await log.readWithoutBlocking(() =>
        isOver() || fetchOffset < log.localStartOffset
          ? []
          : this.#batchesIn(share, location, buffer, length, fetchOffset),
      )
      if (!isOver()) this.#acquire(fetched, buffer, batches)
    } finally {
      this.#keepOrRelease(fetched, buffer)
    }
  }

  /** Locates the bytes to read for this fetch; null if there are none. It may be called again after a ColdRead. */
  #locate(share: SharePartition): ReadLocation | null {
    const bytesMax = this.#partitionBytesMax
    const location = locateAvailable(share, this.config, bytesMax)
    share.isAtGap = location === null && share.hasUnreadRecords(this.config) && !isRemote(share)
    // Only the first batch of a response may exceed the limit.
    if (location === null || (location.length > bytesMax && this.bytes > 0)) return null
    trimToDemand(location, share, this.#demand, this.config)
    return location
  }

  get #partitionBytesMax(): number {
    return Math.min(Math.floor(this.#bytesMax / this.#led.length), this.#bytesMax - this.bytes)
  }

  get #demand(): Demand {
    return {
      memberId: this.#requester.session.memberId,
      recordsMax: this.#recordsLeft,
      batchSize: this.#request.batchSize,
      isRecordLimit: this.#request.shareAcquireMode === AcquireMode.RECORD_LIMIT,
    }
  }

  /** Returns the intact batches among the `length` bytes that were read from `location`. Throws LogError. */
  #batchesIn(
    share: SharePartition,
    location: ReadLocation,
    buffer: Buffer,
    length: number,
    fetchOffset: number,
  ): readonly ReadBatch[] {
    const { log } = share.partition
    if (length < location.length) throw shortRead(length, location.length)
    const batches = parseBatches(buffer, log.countIntactBytes(location, buffer, 0), fetchOffset)
    if (this.config.isReadCommitted) markAborted(batches, buffer, log)
    return batches
  }

  #acquire(fetched: FetchedPartition, buffer: Buffer, batches: readonly ReadBatch[]): void {
    const share = fetched.share!
    if (!share.isOpen || this.isAbandoned) return
    fetched.acquired = share.acquire(batches, this.#demand, this.config)
    if (fetched.acquired.length === 0) return
    fetched.records = sliceAcquired(buffer, batches, fetched.acquired)
    this.bytes += fetched.records.length
    for (const range of fetched.acquired) this.#recordsLeft -= sizeOf(range)
  }

  #fail(fetched: FetchedPartition, error: unknown): void {
    if (!isExpectedError(error)) this.#options.logger.error({ err: error }, 'unexpected error in ShareFetch')
    const errorCode = readErrorCode(error, fetched.share?.partition)
    // OFFSET_OUT_OF_RANGE means that the segment was deleted during the read. The next fetch continues after it.
    if (errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) fetched.errorCode = errorCode
  }

  #takeBuffer(bytes: number): Buffer {
    const buffer = bytes < REFERENCE_BYTES_MIN ? Buffer.allocUnsafe(bytes) : this.#options.pool.take(bytes)
    this.#options.budget.take(buffer.length)
    return buffer
  }

  #keepOrRelease(fetched: FetchedPartition, buffer: Buffer): void {
    if (fetched.records === null) this.#release(buffer)
    else this.#buffers.push(buffer)
  }

  #release(buffer: Buffer): void {
    this.#options.pool.giveCharged(buffer, this.#options.budget)
  }

  /** Releases the acquired records when the response is not going to contain them. */
  undo(): void {
    for (const { share, acquired } of this.#led) {
      if (acquired.length > 0) share!.undoAcquire(this.#requester.session.memberId, acquired)
    }
  }

  /** Frees the buffers of the records. Call this when the response has been sent. */
  releaseBuffers(): void {
    for (const buffer of this.#buffers.splice(0)) this.#release(buffer)
  }
}
