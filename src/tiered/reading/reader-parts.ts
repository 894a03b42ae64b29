import type { RunBatchJob } from '#protocol/records/jobs.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import type { ObjectStore } from '../../object-store/object-store.js'
import type { BufferPool } from '../../runtime/buffer-pool.js'
import type { MemoryBudget } from '../../runtime/memory-budget.js'
import type { Clock, Logger, Millis } from '../../runtime/ports.js'
import type { Catalog } from '../remote-segment.js'
import type { Tier } from '../tier.js'
import type { SegmentFiles } from './segment-files.js'

export type ReaderMemory = Pick<MemoryBudget, 'bytesMax' | 'isShort' | 'take' | 'give'>

export interface RemoteReaderParts {
  readonly store: ObjectStore
  readonly catalog: Catalog
  readonly count: Tier['count']
  readonly config: () => BrokerConfig
  readonly clock: Clock
  readonly logger: Logger
  readonly pool: BufferPool
  /** The broker's memory budget for requests and responses. The remote caches use at most a quarter of it. */
  readonly budget: ReaderMemory
  readonly runJob: RunBatchJob
}

/** Counters for remote reads, accumulated since the broker started. */
export class ReadCounts {
  /** Cache hits and misses for record reads. A read is a hit only if all of its bytes were in memory. */
  chunkHits = 0
  chunkMisses = 0
  /** Cache hits and misses for manifests and indexes. */
  indexHits = 0
  indexMisses = 0
  /** The bytes of records that were read from the store, after decompression. */
  storeBytes = 0
  /** How often the fetch quota has held back records, and the total throttle time. */
  throttles = 0
  throttleMs: Millis = 0
  /** Reads that were refused because the queue had reached `remote.log.reader.max.pending.tasks`. */
  refusals = 0
  /** The number of ListOffsets lookups that have timed out. */
  expiredLookups = 0
}

/** The services that all remote reads of a broker share. */
export interface ReadTools {
  readonly catalog: Catalog
  readonly files: SegmentFiles
  readonly runJob: RunBatchJob
  /** Call this at each step of a loop over segments. Now and then it returns a promise, to yield to the event loop. */
  readonly pace: (steps: number) => Promise<void> | null
}
