/*
 * Reads the records that are only in the store, for consumers, share groups and lookups by time. An arrow means "uses":
 *
 *   RemoteLoad or TimeSearch -> SegmentSpans (which segment) -> SegmentFiles (manifest, indexes) -> IndexCache
 *                            -> BatchCursor -> ChunkLease -> ChunkCache -> Limiter -> the store
 */

import { setMaxListeners } from 'node:events'
import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { TimestampOffset } from '#storage/log/log-types.js'
import { Limiter } from '#storage/queue/limiter.js'
import { LATE, within } from '../../base/waits.js'
import { StoreFailure } from '../../object-store/object-store.js'
import type { Partition } from '../../replication/partition/partition.js'
import type { Loan, RemoteLog, RemoteRequest } from '../../replication/partition/remote-log.js'
import { apiError, errorCodeOf, isExpectedError } from '../../replication/replication-error.js'
import { ReplicationQuota } from '../../replication/replication-quota.js'
import { OnceLog } from '../../runtime/once-log.js'
import type { Millis, Timer } from '../../runtime/ports.js'
import { ChunkCache } from './chunk-cache.js'
import { ChunkLease } from './chunk-lease.js'
import { IndexCache } from './index-cache.js'
import { ReadCounts, type ReadTools, type RemoteReaderParts } from './reader-parts.js'
import { NO_READ_AHEAD, RemoteLoad } from './remote-load.js'
import { RemoteLoads } from './remote-loads.js'
import { SegmentFiles } from './segment-files.js'
import { SegmentSpans } from './segment-spans.js'
import { TimeSearch } from './time-search.js'

/** The shares of the broker's memory budget that the chunk cache and the index cache may use. */
const CHUNKS_SHARE = 3 / 16
const INDEXES_SHARE = 1 / 16
/** Chunks that no reader needs are freed after this time. */
const IDLE_CHUNK_MS: Millis = 30_000
const SWEEP_MS: Millis = 250
/** A loop over segments yields to the event loop after this many steps. */
const STEPS_PER_TURN = 4096
/** The read size for `batchAt`. It exceeds one batch, because the dead-letter writer often needs the next batch. */
const SINGLE_BATCH_WINDOW = { bytes: 0, readBytes: 256 * 1024 }

export class RemoteReader implements RemoteLog {
  readonly counts = new ReadCounts()
  readonly #parts: RemoteReaderParts
  readonly #closing = new AbortController()
  readonly #slots: Limiter
  readonly #indexes: IndexCache
  readonly #chunks: ChunkCache
  readonly #loads: RemoteLoads
  readonly #tools: ReadTools
  readonly #quota: ReplicationQuota
  readonly #warnings: OnceLog
  /** The leases of the `search` and `batchAt` calls in progress. */
  readonly #leases = new Set<ChunkLease>()
  #sweep: Timer | null = null

  constructor(parts: RemoteReaderParts) {
    const { config, clock, logger, pool, budget, catalog, runJob } = parts
    const { counts } = this
    const { signal } = this.#closing
    setMaxListeners(0, signal)
    this.#parts = parts

    const slotsMax = (): number => config().get('remote.log.reader.threads')
    // Use strict priority: reads that a client is waiting for go first, and read-ahead gets the remaining slots.
    const slots = (this.#slots = new Limiter(slotsMax, 'strict'))
    this.#indexes = new IndexCache({ slots, clock, budget, counts, bytesMax: () => this.#indexBytesMax })
    const bytesMax = Math.ceil(budget.bytesMax * CHUNKS_SHARE)
    this.#chunks = new ChunkCache({ slots, clock, pool, budget, counts, signal, bytesMax })

    const pace = (steps: number) => (steps % STEPS_PER_TURN > 0 ? null : new Promise<void>(done => clock.soon(done)))
    this.#tools = { catalog, runJob, pace, files: new SegmentFiles(parts, this.#indexes, signal) }
    this.#loads = new RemoteLoads({
      tools: this.#tools,
      chunks: this.#chunks,
      clock,
      counts,
      slotsMax,
      pendingMax: () => config().get('remote.log.reader.max.pending.tasks'),
      onFailure: (partition, error) => this.#report(partition, error),
    })

    this.#quota = new ReplicationQuota({
      bytesPerSecondMax: () => config().get('remote.log.manager.fetch.max.bytes.per.second'),
      windowCount: config().get('remote.log.manager.fetch.quota.window.num'),
      windowMs: 1000 * config().get('remote.log.manager.fetch.quota.window.size.seconds'),
    })
    this.#warnings = new OnceLog(clock, (fields, message) => logger.warn(fields, message))
  }

  /** The memory that the chunk cache and the index cache use together. */
  get cacheBytes(): number {
    return this.#chunks.bytes + this.#indexes.bytes
  }

  get cacheBytesMax(): number {
    return this.#chunks.bytesMax + this.#indexBytesMax
  }

  get #indexBytesMax(): number {
    const { config, budget } = this.#parts
    const wanted = config().get('remote.log.index.file.cache.total.size.bytes')
    return Math.min(wanted, Math.ceil(budget.bytesMax * INDEXES_SHARE))
  }

  /** The number of reads that wait for the store or for memory. */
  get queueSize(): number {
    return this.#loads.running + this.#leases.size
  }

  /** The number of running requests to the store, at most `remote.log.reader.threads`. */
  get activeCalls(): number {
    return this.#slots.running
  }

  get fetchWaitMs(): Millis {
    return this.#parts.config().get('remote.fetch.max.wait.ms')
  }

  load(request: RemoteRequest, mayStart = true): RemoteLoad | null {
    if (this.#isThrottled()) return null
    this.#sweepLater()
    const load = this.#loads.ask(request, mayStart)
    if (load === null || load.error === null) return load
    this.#loads.takeError(load)
    throw load.error
  }

  lend({ segment, position }: RemoteLoad, bytes: number): Loan | null {
    return segment === null ? null : this.#chunks.lend(segment, position, position + bytes)
  }

  take(load: RemoteLoad, bytes: number, nextOffset: number): void {
    const { count, clock } = this.#parts
    const topic = load.request.partition.topic.name
    count(topic, 'fetchRequests')
    count(topic, 'fetchBytes', bytes)
    this.#quota.record(bytes, clock.now())
    this.#loads.take(load, nextOffset)
  }

  #isThrottled(): boolean {
    const { config, clock } = this.#parts
    const now = clock.now()
    if (!this.#quota.isExceeded(now)) return false
    const excess = this.#quota.rate(now) / config().get('remote.log.manager.fetch.max.bytes.per.second') - 1
    const windows = Math.max(1, config().get('remote.log.manager.fetch.quota.window.num') - 1)
    const windowMs = 1000 * config().get('remote.log.manager.fetch.quota.window.size.seconds')
    this.counts.throttles++
    this.counts.throttleMs += Math.round(excess * windows * windowMs)
    return true
  }

  batchAt(partition: Partition, fetchOffset: number): Promise<Buffer | null> {
    const boundOffset = partition.log.logEndOffset
    const request = { partition, fetchOffset, boundOffset, bytesMax: 1, isReadCommitted: false }
    return this.#withLease(partition, 0, async lease => {
      const load = new RemoteLoad(request, lease, NO_READ_AHEAD, this.#parts.clock.now())
      await load.run(this.#tools, SINGLE_BATCH_WINDOW)
      if (load.bytes === 0) return null
      const batch = Buffer.allocUnsafe(load.bytes)
      load.copy(batch, 0, 0, load.bytes)
      this.#parts.count(partition.topic.name, 'fetchRequests')
      this.#parts.count(partition.topic.name, 'fetchBytes', load.bytes)
      return batch
    })
  }

  search(
    partition: Partition,
    query: { readonly timestamp: number; readonly isLargest: boolean },
    { startedAt, timeoutMs }: { readonly startedAt?: Millis; readonly timeoutMs?: Millis },
  ): Promise<TimestampOffset | null> {
    const spentMs = startedAt === undefined ? 0 : this.#parts.clock.now() - startedAt
    return this.#withLease(
      partition,
      timeoutMs ?? 0,
      async lease => {
        const search = new TimeSearch(this.#tools, await SegmentSpans.of(this.#tools.catalog, partition), lease)
        return query.isLargest ? search.largest(query.timestamp) : search.firstFrom(query.timestamp)
      },
      spentMs,
    )
  }

  async #withLease<T>(partition: Partition, timeoutMs: Millis, work: (lease: ChunkLease) => Promise<T>, spentMs = 0) {
    const { config, clock } = this.#parts
    const limitMs = timeoutMs > 0 ? timeoutMs : config().get('remote.list.offsets.request.timeout.ms')
    const leasesMax = config().get('remote.log.reader.threads') + config().get('remote.log.reader.max.pending.tasks')
    if (this.#leases.size >= leasesMax || this.#closing.signal.aborted) {
      this.counts.refusals++
      throw apiError('REPLICA_NOT_AVAILABLE', 'Too many reads wait for the remote storage')
    }
    const lease = new ChunkLease(this.#chunks, this.counts)
    this.#leases.add(lease)
    this.#sweepLater()
    try {
      const result = spentMs < limitMs ? await within(clock, limitMs - spentMs, work(lease)) : LATE
      if (result !== LATE) return result
    } catch (error) {
      lease.releaseAfter(error)
      throw this.#report(partition, error)
    } finally {
      this.#leases.delete(lease)
      lease.close()
    }
    this.counts.expiredLookups++
    throw apiError('REQUEST_TIMED_OUT', `Reading the remote records of ${partition.name} took more than ${limitMs} ms`)
  }

  /**
   * Logs a failed read and returns the error for the client. A failure of the store becomes KAFKA_STORAGE_ERROR, which
   * Java and librdkafka retry. Kafka sends UNKNOWN_SERVER_ERROR instead, which librdkafka passes to the application.
   */
  #report(partition: Partition, error: unknown): unknown {
    if (this.#closing.signal.aborted || partition.isRemoved) return apiError('NOT_LEADER_OR_FOLLOWER')
    const code = errorCodeOf(error)
    // A local segment was deleted during the read. Return a retriable error: its records may be in the store.
    if (code === ErrorCode.OFFSET_OUT_OF_RANGE) return apiError('REPLICA_NOT_AVAILABLE', (error as Error).message)
    const isRemoteFailure = error instanceof ApiError && code === ErrorCode.KAFKA_STORAGE_ERROR && !partition.isOffline
    if (isExpectedError(error) && !isRemoteFailure) return error
    // As in Kafka, a failed read also counts as a request.
    this.#parts.count(partition.topic.name, 'fetchRequests')
    this.#parts.count(partition.topic.name, 'fetchErrors')
    const fields = { topic: partition.topic.name, partition: partition.index }
    const message = `cannot read remote records: ${(error as Error).message}`
    this.#warnings.warn(error instanceof StoreFailure || isRemoteFailure ? fields : { ...fields, err: error }, message)
    return apiError('KAFKA_STORAGE_ERROR', message)
  }

  #sweepLater(): void {
    const { clock, config, budget } = this.#parts
    if (this.#sweep !== null || this.#closing.signal.aborted) return
    this.#sweep = clock.at(clock.now() + SWEEP_MS, () => {
      this.#sweep = null
      const now = clock.now()
      const ttlMs = config().get('remote.log.index.file.cache.ttl.ms')
      this.#loads.sweep(budget.isShort)
      this.#chunks.trim(budget.isShort ? Infinity : now - IDLE_CHUNK_MS)
      this.#indexes.trim(budget.isShort ? Infinity : ttlMs < 0 ? -Infinity : now - ttlMs)
      if (this.#loads.size + this.#leases.size + this.#slots.running + this.cacheBytes > 0) this.#sweepLater()
    })
  }

  /** Gives up all reads without waiting for the store. */
  close(): void {
    this.#closing.abort()
    this.#sweep?.cancel()
    this.#loads.close()
    for (const lease of this.#leases) lease.close()
    this.#chunks.trim(Infinity)
    this.#indexes.close()
  }
}
