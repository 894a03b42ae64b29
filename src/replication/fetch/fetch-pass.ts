import { ErrorCode } from '#protocol/errors.js'
import { ColdRead, type DirectoryIo } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { Partition } from '../partition/partition.js'
import { apiError, isExpectedError } from '../replication-error.js'
import type { FetchPartition } from './fetch-partition.js'
import {
  type FetchParameters,
  isConsumer,
  isEmptyEnd,
  locateRecords,
  readErrorCode,
  readOffsets,
  requireReader,
} from './fetch-reading.js'
import type { FetchLoad, RecordLoad } from './record-load.js'
import type { RecordLoads } from './record-loads.js'

/** One pass locates the records of at most this many partitions on the event loop, and the rest in the background. */
const LOCATES_MAX = 2000
const HISTORY_LOCATES = 10
/** The smallest size of a background read, even for a log that is smaller. */
const LOAD_BYTES_MIN = 16 * 1024

/**
 * One pass over the partitions of a fetch. It computes the result of each partition without waiting for a disk. If the
 * records are not in the page cache, the pass starts a load (a background read), whose records a later pass picks up.
 *
 * Pending loads reserve no room in the response, so a stalled directory cannot displace the records of healthy
 * directories. Instead, each directory loads at most as much as would still fit into the response.
 */
export class FetchPass {
  /** The unfinished background reads that this fetch needs. */
  readonly pending: FetchLoad[] = []
  /** The size of all records found so far. `loadedBytes` of them are in the buffers of background reads. */
  bytes = 0
  loadedBytes = 0
  /** The bytes of remote records found so far. The next field is the most that pending remote reads can add. */
  remoteBytes = 0
  #expectedRemoteBytes = 0
  readonly #loads: RecordLoads
  readonly #parameters: FetchParameters
  readonly #bytesMax: number
  readonly #onUnexpected: (error: unknown) => void
  #room: number
  #locates = 0
  /** For each log directory, the estimated bytes that are being loaded for a later response. */
  #expected: Map<DirectoryIo, number> | null = null

  /** `bytesMax` limits the response size, but the first batch may exceed it. `onUnexpected` reports bugs. */
  constructor(
    loads: RecordLoads,
    parameters: FetchParameters,
    bytesMax: number,
    onUnexpected: (error: unknown) => void,
  ) {
    this.#loads = loads
    this.#parameters = parameters
    this.#bytesMax = bytesMax
    this.#room = bytesMax
    this.#onUnexpected = onUnexpected
  }

  /** By how much the records that are not in memory yet exceed the size limit. Only a first batch can do that. */
  get overflowBytes(): number {
    return this.bytes - this.loadedBytes - this.remoteBytes - this.#bytesMax
  }

  /** Sets the result of one partition. See Kafka's Partition.fetchRecords. */
  read(asked: FetchPartition, partition: Partition, wantsRecords: boolean): void {
    asked.clearResult()
    try {
      requireReader(asked, partition, this.#parameters)
      if (!this.#hasHistory(partition.log)) this.#awaitHistory(asked, partition, wantsRecords)
      else if (readOffsets(asked, partition, this.#parameters)) {
        if (asked.fetchOffset < partition.log.localStartOffset) this.#findRemote(asked, partition, wantsRecords)
        else if (wantsRecords) this.#findRecords(asked, partition)
      }
    } catch (error) {
      if (!isExpectedError(error)) this.#onUnexpected(error)
      asked.fail(readErrorCode(error, partition))
    }
    if (!isEmptyEnd(this.#parameters, asked.bytes)) this.bytes += asked.bytes
    this.#room = Math.max(0, this.#room - asked.bytes)
  }

  #hasHistory(log: PartitionLog): boolean {
    if (log.isHistoryLoaded) return true
    // Loading the leader epochs and producer state reads several files, so it uses more of the LOCATES_MAX allowance.
    this.#locates += HISTORY_LOCATES
    return this.#locates <= LOCATES_MAX && readIfCached(log, () => loadHistory(log))
  }

  #awaitHistory(asked: FetchPartition, partition: Partition, wantsRecords: boolean): void {
    const { log } = partition
    const { fetchOffset } = asked
    const parameters = this.#parameters
    asked.isUnchecked = true
    // Do not send these offsets to a follower yet. Its log may have diverged, which cannot be checked without the
    // leader epochs, and the high watermark would then mark the wrong records as committed.
    if (isConsumer(parameters.replicaId)) {
      asked.highWatermark = partition.shownHighWatermark
      asked.logStartOffset = log.logStartOffset
    }
    if (parameters.isReadCommitted) asked.abortedTransactions = []
    if (wantsRecords && asked.maxBytes > 0 && fetchOffset >= log.localStartOffset && fetchOffset < log.logEndOffset) {
      const known = this.#loads.find(log, parameters, fetchOffset)
      if (known?.isDone === true) this.#discard(known)
      if (this.#load(asked, partition, false)) return
    }
    const load = this.#loads.start({ partition, parameters, fetchOffset: -1, bytesMax: 0, mustCopy: false })
    if (load?.isDone === true) this.#discard(load)
    else if (load !== null) this.#await(asked, load)
  }

  #limitOf(asked: FetchPartition): number {
    const limit = Math.min(asked.maxBytes, this.#room)
    // Kafka answers a negative size limit with this error, but only if there are records to read.
    if (limit < 0) throw apiError('UNKNOWN_SERVER_ERROR', `a fetch of ${limit} bytes`)
    return limit
  }

  #findRemote(asked: FetchPartition, partition: Partition, wantsRecords: boolean): void {
    const { replicaId, isReadCommitted, maxBytes, skipsEmpty } = this.#parameters
    if (!isConsumer(replicaId)) {
      // Unlike other errors, this one comes with the high watermark and the log start offset.
      asked.errorCode = ErrorCode.OFFSET_MOVED_TO_TIERED_STORAGE
      asked.lastStableOffset = -1
      return
    }

    if (!wantsRecords) return
    // Mark the partition as loading, so that new appends to the local log do not wake this fetch.
    asked.isLoading = true
    const limit = this.#limitOf(asked)
    const minOneBatch = this.bytes === 0
    if (limit === 0 && !minOneBatch) return

    const { fetchOffset, boundOffset } = asked
    const bytesMax = Math.min(asked.maxBytes, maxBytes)
    const taken = this.bytes + this.#expectedRemoteBytes
    const request = { partition, fetchOffset, boundOffset, bytesMax, isReadCommitted, skipsEmpty }
    const load = partition.remote.load(request, taken === 0 || taken < this.#bytesMax)
    if (load === null) return

    if (load.state !== 'done') {
      this.pending.push(load)
      this.#expectedRemoteBytes += load.request.bytesMax
      return
    }

    const { bytes, nextOffset } = load.portion(limit, minOneBatch)
    if (bytes === 0) {
      // The loaded records do not fit into this response, so keep them for the next fetch.
      this.#expectedRemoteBytes += load.bytes
      return
    }

    asked.remote = load
    asked.remoteNextOffset = nextOffset
    asked.bytes = bytes
    if (isReadCommitted) asked.abortedTransactions = load.abortedBefore(nextOffset)
    if (!isEmptyEnd(this.#parameters, bytes)) this.remoteBytes += bytes
  }

  #findRecords(asked: FetchPartition, partition: Partition): void {
    const { log } = partition
    const limit = this.#limitOf(asked)
    const minOneBatch = this.bytes === 0
    if (limit === 0 && !minOneBatch) return
    const load = this.#loads.find(log, this.#parameters, asked.fetchOffset)
    if (load?.isDone === false) {
      this.#await(asked, load)
      return
    }
    if (load !== undefined && load.error === null && load.answers(asked.boundOffset)) {
      this.#take(asked, load, limit, minOneBatch)
      return
    }
    if (load !== undefined) this.#discard(load)
    // Do not search again for cold records that still cannot be loaded. A catch-up has many such partitions.
    else if (asked.coldOffset === asked.fetchOffset && !this.#hasRoomToLoad(log)) return
    const locate = (): boolean => locateRecords(asked, partition, this.#parameters, limit, minOneBatch)
    if (++this.#locates > LOCATES_MAX) this.#load(asked, partition, true)
    else if (!readIfCached(log, locate)) this.#load(asked, partition, load?.isPrefetched === true)
  }

  #take(asked: FetchPartition, load: RecordLoad, limit: number, minOneBatch: boolean): void {
    asked.bytes = load.bytesWithin(limit, minOneBatch)
    if (asked.bytes === 0 && load.bytes > 0) {
      asked.abortedTransactions = null
      // The loaded records do not fit into this response, so keep them for the next fetch.
      this.#expect(load, load.bytes)
      return
    }
    asked.load = load
    if (this.#parameters.isReadCommitted) asked.abortedTransactions = load.abortedTransactions
    this.loadedBytes += asked.bytes
  }

  /** Drops a finished background read that has no buffer for this fetch. If the read has failed, throws its error. */
  #discard(load: RecordLoad): void {
    this.#loads.drop(load)
    if (load.error !== null) throw load.error
  }

  /** Starts to load the records. Returns false if the response has no room for them, or the directory is too busy. */
  #load(asked: FetchPartition, partition: Partition, mustCopy: boolean): boolean {
    const hasRoom = this.#hasRoomToLoad(partition.log)
    asked.coldOffset = hasRoom ? -1 : asked.fetchOffset
    if (!hasRoom) return false
    const load = startLoad(this.#loads, asked, partition, this.#parameters, mustCopy)
    if (load !== null) this.#await(asked, load)
    return load !== null
  }

  #hasRoomToLoad({ io }: PartitionLog): boolean {
    const taken = this.bytes + (this.#expected?.get(io) ?? 0)
    return taken === 0 || taken < this.#bytesMax
  }

  #await(asked: FetchPartition, load: RecordLoad): void {
    asked.isLoading = true
    this.pending.push(load)
    this.#expect(load, Math.min(load.request.bytesMax, estimateBytes(asked, load.request.partition)))
  }

  #expect({ log }: RecordLoad, bytes: number): void {
    this.#expected ??= new Map()
    this.#expected.set(log.io, (this.#expected.get(log.io) ?? 0) + bytes)
  }
}

/** Returns the result of `read`, or false if the data that it needs is not in the page cache. */
function readIfCached(log: PartitionLog, read: () => boolean): boolean {
  try {
    return log.io.withoutWaiting(read)
  } catch (error) {
    if (error instanceof ColdRead) return false
    throw error
  }
}

function loadHistory(log: PartitionLog): boolean {
  log.loadHistory()
  return true
}

/** Starts to load the records at the fetch offset. Returns null if too many loads wait. */
export function startLoad(
  loads: RecordLoads,
  asked: FetchPartition,
  partition: Partition,
  parameters: FetchParameters,
  mustCopy: boolean,
): RecordLoad | null {
  // Ask for no more than the size of the log. Small loads reserve little memory, so more of them can run at once.
  const available = Math.max(LOAD_BYTES_MIN, partition.log.size)
  const bytesMax = Math.max(1, Math.min(asked.maxBytes, parameters.maxBytes, loads.loadBytesMax, available))
  return loads.start({ partition, parameters, fetchOffset: asked.fetchOffset, bytesMax, mustCopy })
}

/** Estimates the bytes from the fetch offset to the end of the log, from the average size of a record. */
export function estimateBytes({ fetchOffset }: FetchPartition, { log }: Partition): number {
  const { localStartOffset, logEndOffset } = log
  return Math.ceil((log.size * Math.max(0, logEndOffset - fetchOffset)) / Math.max(1, logEndOffset - localStartOffset))
}
