import { sizeInBytes } from '#protocol/records/batch.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { ReadLocation } from '#storage/log/log-types.js'
import { isOutdated, readLocation, shortRead } from '#storage/log/reading/reader.js'
import type { AbortedTransaction } from '#storage/segment/aborted-index.js'
import { wholeBytesOf } from '#storage/segment/any-batch.js'
import type { Millis } from '../../runtime/ports.js'
import type { Reservation } from '../../runtime/request-buffers.js'
import type { Partition } from '../partition/partition.js'
import type { RemoteRead } from '../partition/remote-log.js'
import {
  dropEmptyBatches,
  endsBefore,
  type FetchParameters,
  isConsumer,
  isEmptyEnd,
  readBound,
} from './fetch-reading.js'

export type FetchLoad = RecordLoad | RemoteRead

export interface LoadWaiter {
  /** Called when the load has finished, with or without records. */
  onLoaded(load: FetchLoad): void
}

export interface LoadRequest {
  readonly partition: Partition
  readonly parameters: FetchParameters
  readonly fetchOffset: number
  /** The size limit, which the first batch may exceed. With 0, only the log's epochs and producer state are read. */
  readonly bytesMax: number
  /** Whether the records must be read into a buffer, because the fetch cannot take them from the page cache. */
  readonly mustCopy: boolean
}

/**
 * A background read of one partition, for a fetch whose data is not in the page cache. It reads the log's epochs and
 * producer state, the indexes and the records. A load outlives its request: if the fetch is answered first, the next
 * fetch of the same offset picks up the result.
 *
 * Where the system allows it, a load only prefetches the records into the page cache, and the fetch sends them like
 * any cached records. If they are evicted before that, a second load copies them, so a fetch always makes progress.
 */
export class RecordLoad {
  readonly isRemote = false
  readonly request: LoadRequest
  /** The partition's log when the load began. A directory move may have replaced it since. */
  readonly log: PartitionLog
  readonly createdAt: Millis
  /** The time at which the load was last requested or finished, whichever is later. */
  wantedAt: Millis
  readonly waiters = new Set<LoadWaiter>()
  isDone = false

  /** The buffer that holds the records, from position 0. The field `bytes` is their length. */
  buffer: Buffer | null = null
  bytes = 0
  /** The memory of `buffer` if that is huge. Any other buffer is charged to the memory budget. */
  reservation: Reservation | null = null
  /** Whether the records were brought into the page cache instead of `buffer`. */
  isPrefetched = false
  /** The reference count of `buffer`: one for the load's queue, and one for each response that is sending it. */
  owners = 1
  abortedTransactions: readonly AbortedTransaction[] = []
  /** Why the load failed; null if it did not. */
  error: unknown = null

  readonly #location: ReadLocation = readLocation()
  /** The offset up to which the fetch could read, such as the high watermark, when the records were located. */
  #bound = -1

  constructor(request: LoadRequest, now: Millis) {
    this.request = request
    this.log = request.partition.log
    this.createdAt = now
    this.wantedAt = now
  }

  /** Prefetches the records, or reads them into a buffer from `allocate`, which the caller frees. Never rejects. */
  async run(allocate: (bytes: number) => Buffer | Promise<Buffer>): Promise<void> {
    const { log } = this
    const location = this.#location
    try {
      if (!log.isHistoryLoaded) await log.readWithoutBlocking(() => log.isClosed || log.loadHistory())
      const { fetchOffset, bytesMax, mustCopy } = this.request
      if (bytesMax === 0) return
      // Prefetch before the exact search, whose reads of batch headers would each need a thread.
      const locateRoughly = () => log.isClosed || log.locateRoughly(fetchOffset, bytesMax, location)
      if (!mustCopy) await log.readWithoutBlocking(locateRoughly)
      const hasPrefetched = !mustCopy && this.#hasBytes && (await log.prefetch(location))
      if (!(await log.readWithoutBlocking(() => this.#locate()))) return
      this.isPrefetched = hasPrefetched && this.#hasBytes && (log.isCached(location) || (await log.prefetch(location)))
      if (!this.#isIntact) return
      if (!this.isPrefetched) {
        const buffer = allocate(location.length)
        this.buffer = Buffer.isBuffer(buffer) ? buffer : await buffer
        if (!this.#isIntact) return
        const read = await log.readIntoAsync(location, this.buffer, 0)
        if (read !== location.length) throw shortRead(read, location.length)
      }
      const mustCheck = !this.isPrefetched && isConsumer(this.request.parameters.replicaId)
      this.bytes = mustCheck ? log.countIntactBytes(location, this.buffer!, 0) : location.length
      if (mustCheck && this.request.parameters.skipsEmpty) this.bytes = dropEmptyBatches(this.buffer!, this.bytes)
    } catch (error) {
      // Ignore the error if the log has changed during the read. The fetch then reads the log again.
      if (this.#isIntact) this.error = error
    }
  }

  get #hasBytes(): boolean {
    return this.#isIntact && this.#location.length > 0
  }

  /** Finds the position of the records. Repeats all checks, because the log may change between two attempts. */
  #locate(): boolean {
    const { log } = this
    const { partition, parameters, fetchOffset, bytesMax } = this.request
    const location = this.#location
    this.#location.segment = null
    this.#bound = -1
    if (partition.log !== log || log.isClosed) return false
    if (fetchOffset < log.localStartOffset || fetchOffset > log.logEndOffset) return false
    const bound = readBound(partition, parameters)
    const isFound = log.locateForFetch(fetchOffset, bytesMax, bound, parameters.skipsEmpty, location)
    if (isFound && parameters.isReadCommitted) {
      this.abortedTransactions = log.abortedTransactions(fetchOffset, log.offsetBehind(location))
    }
    // Load the index pages that the fetch of a follower needs when it locates prefetched records.
    if (isFound && !isConsumer(parameters.replicaId)) endsBefore(log, location, partition.highWatermark)
    this.#bound = bound
    return isFound
  }

  /** Whether the located bytes still belong to the log. Retention, compaction or truncation may have removed them. */
  get #isIntact(): boolean {
    const { segment } = this.#location
    if (this.log.isClosed) return false
    return segment === null || (!segment.isRemoved && !isOutdated(this.#location))
  }

  /** Whether the buffer of this finished load can serve a fetch that may read up to the offset `bound`. */
  answers(bound: number): boolean {
    if (this.isPrefetched || !this.#isIntact) return false
    // The read may be empty because compaction removed all records up to `#bound`. A higher bound could find records.
    const hasRecords = this.bytes > 0 && !isEmptyEnd(this.request.parameters, this.bytes)
    return hasRecords ? bound >= this.#bound : bound === this.#bound
  }

  /** Returns how many loaded bytes fit within `limit`. The first batch and those of a consumer are never cut. */
  bytesWithin(limit: number, minOneBatch: boolean): number {
    if (this.bytes <= limit) return this.bytes
    const firstBytes = Math.min(this.bytes, sizeInBytes(this.buffer!, 0))
    if (firstBytes > limit) return minOneBatch ? firstBytes : 0
    return isConsumer(this.request.parameters.replicaId) ? wholeBytesOf(this.buffer!, limit) : limit
  }
}
