import type { LimitedTask, Limiter } from '#storage/queue/limiter.js'
import { bisect, sum } from '../../base/lists.js'
import type { Loan } from '../../replication/partition/remote-log.js'
import { type BufferPool, pooledBytes } from '../../runtime/buffer-pool.js'
import type { Clock, Millis } from '../../runtime/ports.js'
import type { LogObject } from '../objects/log-object.js'
import type { RemoteSegment } from '../remote-segment.js'
import type { ReadCounts, ReaderMemory } from './reader-parts.js'

/** A remote segment whose manifest was read. */
export interface OpenSegment {
  readonly segment: RemoteSegment
  readonly log: LogObject
}

/** The bytes `[start, end)` of a segment, read with one request to the store. Chunks of a segment do not overlap. */
export class CachedChunk implements LimitedTask {
  readonly of: OpenSegment
  readonly start: number
  readonly end: number
  /** The allocated size of the chunk's buffer, in bytes. */
  readonly cost: number
  /** The number of readers that use the chunk. Only a chunk without pins can be evicted. */
  pins = 0
  state: 'planned' | 'reading' | 'ready' | 'gone' = 'planned'
  buffer: Buffer | null = null
  unpinnedAt: Millis = 0
  /** Resolves when the read ends: with its error, or with null on success. */
  readonly ended: Promise<unknown>
  readonly run: () => Promise<void>

  constructor(of: OpenSegment, start: number, end: number, read: (chunk: CachedChunk) => Promise<unknown>) {
    this.of = of
    this.start = start
    this.end = end
    this.cost = pooledBytes(end - start)
    const { promise, resolve } = Promise.withResolvers<unknown>()
    this.ended = promise
    this.run = () => read(this).then(resolve)
  }
}

/** The fraction of the cache that responses may reference directly. It is small because clients may read slowly. */
const LENT_SHARE = 1 / 8
/** Once idle chunks fill this fraction of the cache, their buffers are recycled, to reduce garbage collection. */
const IDLE_SHARE = 1 / 4

export interface ChunkWaiter {
  /** Tries to pin the reader's chunks. Returns false if there is still no room. */
  tryAgain(): boolean
}

export interface ChunkCacheParts {
  readonly slots: Limiter
  readonly clock: Clock
  readonly pool: BufferPool
  readonly budget: ReaderMemory
  readonly counts: ReadCounts
  readonly signal: AbortSignal
  readonly bytesMax: number
}

/**
 * Caches chunks of remote segments in memory. Readers pin the chunks that they still need, and pinned chunks are never
 * evicted. When memory runs out, readers queue for it instead of evicting each other's chunks. Unpinned chunks stay
 * cached until their memory is needed.
 *
 * `pinnedBytes <= bytes <= bytesMax`, unless a single read is larger than the whole cache.
 */
export class ChunkCache {
  readonly bytesMax: number
  /** The readers that wait for memory. A waiting reader holds no pins, so readers cannot deadlock. */
  readonly waiters = new Set<ChunkWaiter>()
  readonly #parts: ChunkCacheParts
  /** The chunks of each segment, by segment id, sorted by position. */
  readonly #chunks = new Map<string, CachedChunk[]>()
  /** The ready chunks without pins, the least recently used first. */
  readonly #idle = new Set<CachedChunk>()
  #bytes = 0
  #idleBytes = 0
  #lentBytes = 0
  #isAdmitting = false

  constructor(parts: ChunkCacheParts) {
    this.#parts = parts
    this.bytesMax = parts.bytesMax
  }

  get bytes(): number {
    return this.#bytes
  }

  /** The memory that cannot be freed now: pinned chunks, and chunks that are still being read. */
  get pinnedBytes(): number {
    return this.#bytes - this.#idleBytes
  }

  /**
   * Returns the chunks that cover the bytes `[start, end)` of a segment. Each gap in the cache gets a new chunk, which
   * is not read yet. A new chunk has at least `bytesMin` bytes, unless a cached chunk or the segment's end comes first.
   */
  plan(of: OpenSegment, start: number, end: number, bytesMin: number): CachedChunk[] {
    const { alignment, size } = of.log
    const known = this.#chunks.get(of.segment.id) ?? []
    const chunks: CachedChunk[] = []
    let index = firstEndingAfter(known, start)
    for (let at = start - (start % alignment); at < end; at = chunks.at(-1)!.end) {
      const next = known[index]
      if (next !== undefined && next.start <= at) {
        chunks.push(next)
        index++
        continue
      }
      const wanted = Math.ceil(Math.max(end, at + bytesMin) / alignment) * alignment
      chunks.push(new CachedChunk(of, at, Math.min(wanted, next?.start ?? size), this.#read))
    }
    return chunks
  }

  /** Returns the number of bytes that pinning these chunks would add to `pinnedBytes`. */
  costOf(chunks: readonly CachedChunk[]): number {
    let bytes = 0
    for (const chunk of chunks) if (chunk.state === 'planned' || this.#idle.has(chunk)) bytes += chunk.cost
    return bytes
  }

  /** Whether `cost` more bytes may be pinned. A reader may exceed the limit if no other reader has pins. */
  hasRoomFor(cost: number): boolean {
    return this.pinnedBytes <= this.#lentBytes || this.pinnedBytes + cost <= this.bytesMax
  }

  /** Lends the pinned range `[start, end)` to a response. Returns null if too much of the cache is lent already. */
  lend(segment: RemoteSegment, start: number, end: number): Loan | null {
    const known = this.#chunks.get(segment.id)!
    const chunks = known.slice(firstEndingAfter(known, start), firstEndingAfter(known, end - 1) + 1)
    const cost = sum(chunks.map(chunk => chunk.cost))
    if (this.#lentBytes + cost > this.bytesMax * LENT_SHARE) return null
    this.#lentBytes += cost
    this.pin(chunks, false)
    const slices = chunks.map(chunk =>
      chunk.buffer!.subarray(Math.max(0, start - chunk.start), Math.min(end, chunk.end) - chunk.start),
    )
    const release = (): void => {
      this.#lentBytes -= cost
      this.unpin(chunks)
    }
    return { slices, release }
  }

  /** Pins chunks that `plan` has just returned, and starts to read the chunks that are not cached. */
  pin(chunks: readonly CachedChunk[], isNeeded: boolean): void {
    for (const chunk of chunks) {
      chunk.pins++
      if (this.#idle.delete(chunk)) this.#idleBytes -= chunk.cost
    }
    for (const chunk of chunks) if (chunk.state === 'planned') this.#add(chunk, isNeeded)
  }

  /** Gives the queued reads of these chunks priority over read-ahead, because a reader now waits for them. */
  hurry(chunks: readonly CachedChunk[]): void {
    for (const chunk of chunks) if (chunk.state === 'reading') this.#parts.slots.promote(chunk)
  }

  /** Unpins chunks and cancels their queued reads. A read that has already started finishes and is cached. */
  unpin(chunks: Iterable<CachedChunk>): void {
    for (const chunk of chunks) {
      if (--chunk.pins > 0) continue
      if (chunk.state === 'ready') this.#rest(chunk)
      else if (this.#parts.slots.cancel(chunk)) this.#remove(chunk)
    }
    this.admit()
  }

  /** Grants memory to the waiting readers in arrival order. */
  admit(): void {
    if (this.#isAdmitting) return
    this.#isAdmitting = true
    for (const waiter of this.waiters) {
      if (!waiter.tryAgain()) break
      this.waiters.delete(waiter)
    }
    this.#isAdmitting = false
  }

  /** Evicts idle chunks until the cache is within its limit. Also evicts chunks unused since `usedSince`. */
  trim(usedSince: Millis): void {
    for (const chunk of this.#idle) {
      if (this.#bytes <= this.bytesMax && chunk.unpinnedAt >= usedSince) return
      this.#remove(chunk)
    }
  }

  /** Evicts those of these chunks that no reader has pinned. */
  evict(chunks: readonly CachedChunk[]): void {
    for (const chunk of chunks) if (this.#idle.has(chunk)) this.#remove(chunk)
  }

  #add(chunk: CachedChunk, isNeeded: boolean): void {
    const { id } = chunk.of.segment
    const known = this.#chunks.get(id) ?? []
    this.#chunks.set(id, known)
    known.splice(firstEndingAfter(known, chunk.start), 0, chunk)
    chunk.state = 'reading'
    if (this.#idleBytes >= this.bytesMax * IDLE_SHARE) this.#evictLike(chunk)
    this.#bytes += chunk.cost
    this.#parts.budget.take(chunk.cost)
    this.trim(-Infinity)
    // Allocate right after the eviction, so that the pool can hand back the buffer that the eviction has just freed.
    chunk.buffer = this.#parts.pool.take(chunk.end - chunk.start)
    this.#parts.slots.add(chunk, isNeeded)
  }

  #evictLike({ cost }: CachedChunk): void {
    for (const chunk of this.#idle) {
      if (chunk.cost !== cost) continue
      this.#remove(chunk)
      return
    }
  }

  readonly #read = async (chunk: CachedChunk): Promise<unknown> => {
    const { signal, counts } = this.#parts
    const length = chunk.end - chunk.start
    try {
      await chunk.of.log.read(chunk.start, chunk.buffer!.subarray(0, length), signal)
      signal.throwIfAborted()
    } catch (error) {
      this.#remove(chunk)
      this.admit()
      return error
    }
    counts.storeBytes += length
    chunk.state = 'ready'
    if (chunk.pins === 0) {
      this.#rest(chunk)
      this.admit()
    }
    return null
  }

  #rest(chunk: CachedChunk): void {
    chunk.unpinnedAt = this.#parts.clock.now()
    this.#idle.add(chunk)
    this.#idleBytes += chunk.cost
    this.trim(this.#parts.signal.aborted ? Infinity : -Infinity)
  }

  #remove(chunk: CachedChunk): void {
    const { id } = chunk.of.segment
    const known = this.#chunks.get(id)!
    known.splice(firstEndingAfter(known, chunk.start), 1)
    if (known.length === 0) this.#chunks.delete(id)
    if (this.#idle.delete(chunk)) this.#idleBytes -= chunk.cost
    if (chunk.buffer !== null) this.#parts.pool.give(chunk.buffer)
    chunk.buffer = null
    chunk.state = 'gone'
    this.#bytes -= chunk.cost
    this.#parts.budget.give(chunk.cost)
  }
}

function firstEndingAfter(chunks: readonly CachedChunk[], position: number): number {
  return bisect(0, chunks.length, i => chunks[i]!.end <= position)
}
