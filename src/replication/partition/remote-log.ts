/** How fetches and lookups read the records that are only in the object store. `src/tiered/reading/` implements it. */
import type { TimestampOffset } from '#storage/log/log-types.js'
import type { AbortedTransaction } from '#storage/segment/aborted-index.js'
import type { Millis } from '../../runtime/ports.js'
import type { Partition } from './partition.js'

export interface RemoteLog {
  /** `remote.fetch.max.wait.ms`. */
  readonly fetchWaitMs: Millis
  /**
   * Returns the running or finished background read for a request, starting one if needed and `mayStart` is true.
   * Returns null if none could be started or the fetch quota is exceeded. Throws a retriable error if the read has
   * failed. The log's leader epochs must already be loaded.
   */
  load(request: RemoteRequest, mayStart?: boolean): RemoteRead | null
  /** Lets a response send remote records straight from the cache. Returns null if it must copy them instead. */
  lend(read: RemoteRead, bytes: number): Loan | null
  /** Counts the remote bytes in a response towards metrics and the quota, then prefetches from `nextOffset`. */
  take(read: RemoteRead, bytes: number, nextOffset: number): void
  /** Reads the first remote batch that ends at or after `fetchOffset`; null if there is none. */
  batchAt(partition: Partition, fetchOffset: number): Promise<Buffer | null>
  /**
   * Finds the first remote record whose timestamp is at least `timestamp`. With `isLargest`, finds the one with the
   * largest timestamp instead. Times out `timeoutMs` after `startedAt`. A timeout of 0 selects
   * `remote.list.offsets.request.timeout.ms`.
   */
  search(
    partition: Partition,
    query: { readonly timestamp: number; readonly isLargest: boolean },
    limit: { readonly startedAt?: Millis; readonly timeoutMs?: Millis },
  ): Promise<TimestampOffset | null>
}

export interface RemoteRequest {
  readonly partition: Partition
  readonly fetchOffset: number
  /** Only records before this offset are read. */
  readonly boundOffset: number
  /** The size limit of the read. The first batch is read even if it is larger. */
  readonly bytesMax: number
  readonly isReadCommitted: boolean
  /** Whether to skip leading empty batches, except one that ends at `boundOffset`. */
  readonly skipsEmpty?: boolean
}

/** The first few batches of a background read: their total size, and the offset that follows them. */
export interface BatchPrefix {
  readonly bytes: number
  readonly nextOffset: number
}

/**
 * A background read of whole batches from one remote segment. It outlives its request: if the fetch is answered first,
 * the next fetch of the same offset picks up the result.
 */
export interface RemoteRead extends BatchPrefix {
  readonly isRemote: true
  readonly request: RemoteRequest
  readonly waiters: Set<{ onLoaded(read: RemoteRead): void }>
  /** A dormant read has not started. It only remembers where a reader is expected to continue. */
  readonly state: 'dormant' | 'running' | 'done'
  /** When a fetch first asked for these records. Null if they are being prefetched and no fetch has asked yet. */
  readonly askedAt: Millis | null
  /** An ApiError or LogError for the client; null if the read has not failed. */
  readonly error: unknown
  /** Selects the batches up to `lastOffset` that fit into `bytesMax`. `minOneBatch` allows a larger first batch. */
  portion(bytesMax: number, minOneBatch: boolean, lastOffset?: number): BatchPrefix
  /** The aborted transactions of the records before `offset`. */
  abortedBefore(offset: number): AbortedTransaction[]
  /** Copies `length` loaded bytes, starting at byte `from`, into `target`. Call this before `RemoteLog.take`. */
  copy(target: Buffer, at: number, from: number, length: number): void
}

/** Cached bytes that a response sends without copying them. */
export interface Loan {
  readonly slices: readonly Buffer[]
  release(): void
}
