import type { LimitedTask, Limiter } from '#storage/queue/limiter.js'
import { sum } from '../../../base/lists.js'
import { type BufferPool, pooledBytes } from '../../../runtime/buffer-pool.js'
import type { Clock, Millis } from '../../../runtime/ports.js'
import type { LogObject } from '../objects/log-object.js'
import type { RemoteSegment } from '../remote-segment.js'
import type { ReadCounts, ReaderMemory } from './reader-parts.js'

/** A remote segment whose manifest was read. */
export interface OpenSegment {
  readonly segment: RemoteSegment
  readonly log: LogObject
}

/** The bytes `[start, end)` of a segment, which are read with one call. The chunks of a segment do not overlap. */
export class Chunk implements LimitedTask {
  readonly of: OpenSegment
  readonly start: number
  readonly end: number
  /** The memory of its buffer. */
  readonly cost: number
  /** The number of readers that need it. It is evicted only if there is none. */
  pins = 0
  state: 'planned' | 'reading' | 'ready' | 'gone' = 'planned'
  buffer: Buffer | null = null
  unpinnedAt: Millis = 0
  /** Resolves with the error of the read, or with null. */
  readonly ended: Promise<unknown>
  readonly run: () => Promise<void>

  constructor(of: OpenSegment, start: number, end: number, read: (chunk: Chunk) => Promise<unknown>) {
    this.of = of
    this.start = start
    this.end = end
    this.cost = pooledBytes(end - start)
    let settle!: (error: unknown) => void
    this.ended = new Promise(resolve => {
      settle = resolve
    })
    this.run = () => read(this).then(settle)
  }
}

/** Parts of chunks that a response sends without copying them. */
export interface Loan {
  readonly slices: readonly Buffer[]
  release(): void
}

/** Clients may read their responses slowly, so only this share of the cache is lent to them. */
const LENT_SHARE = 1 / 8
/** Beyond this share, idle chunks give their buffers to new ones, because allocating causes full collections. */
const IDLE_SHARE = 1 / 4

/** A reader that waits for memory. */
export interface ChunkWaiter {
  /** Pins its chunks and returns true if there is room for them. */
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
 * Parts of remote segments in memory. Readers pin the chunks that they have yet to use, and nothing evicts those. So
 * too many readers wait for memory in turn instead of evicting each other's chunks. Chunks without pins stay for other
 * readers until their memory is needed.
 *
 * `pinnedBytes <= bytes <= bytesMax`, unless a single read is larger than the whole cache.
 */
export class ChunkCache {
  readonly bytesMax: number
  /** Readers wait only while they have no pins, so they cannot block each other. */
  readonly waiters = new Set<ChunkWaiter>()
  readonly #parts: ChunkCacheParts
  /** By the id of the segment, ascending. */
  readonly #chunks = new Map<string, Chunk[]>()
  /** The ready chunks without pins, the least recently used first. */
  readonly #idle = new Set<Chunk>()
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

  /** The memory that cannot be freed now, including that of reads that nobody needs any more. */
  get pinnedBytes(): number {
    return this.#bytes - this.#idleBytes
  }

  /**
   * The chunks that cover `[start, end)`. The missing ones are only planned, and the last of those has at least
   * `bytesMin` bytes if there is such a gap.
   */
  plan(of: OpenSegment, start: number, end: number, bytesMin: number): Chunk[] {
    const { alignment, size } = of.log
    const known = this.#chunks.get(of.segment.id) ?? []
    const chunks: Chunk[] = []
    let index = firstEndingAfter(known, start)
    for (let at = start - (start % alignment); at < end; at = chunks.at(-1)!.end) {
      const next = known[index]
      if (next !== undefined && next.start <= at) {
        chunks.push(next)
        index++
        continue
      }
      const wanted = Math.ceil(Math.max(end, at + bytesMin) / alignment) * alignment
      chunks.push(new Chunk(of, at, Math.min(wanted, next?.start ?? size), this.#read))
    }
    return chunks
  }

  /** By how much `pinnedBytes` grows if these chunks are pinned. */
  costOf(chunks: readonly Chunk[]): number {
    let bytes = 0
    for (const chunk of chunks) if (chunk.state === 'planned' || this.#idle.has(chunk)) bytes += chunk.cost
    return bytes
  }

  /** Whether a reader may pin so much more. One that is alone may exceed the limit. */
  hasRoomFor(cost: number): boolean {
    return this.pinnedBytes <= this.#lentBytes || this.pinnedBytes + cost <= this.bytesMax
  }

  /** Keeps `[start, end)` in memory for a response. The caller has pinned it. Null if too much is lent. */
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

  /** Pins chunks that were planned in this turn, and reads the missing ones. */
  pin(chunks: readonly Chunk[], isNeeded: boolean): void {
    for (const chunk of chunks) {
      chunk.pins++
      if (this.#idle.delete(chunk)) this.#idleBytes -= chunk.cost
    }
    for (const chunk of chunks) if (chunk.state === 'planned') this.#add(chunk, isNeeded)
  }

  /** A reader waits for these pinned chunks. */
  hurry(chunks: readonly Chunk[]): void {
    for (const chunk of chunks) if (chunk.state === 'reading') this.#parts.slots.promote(chunk)
  }

  /** A read that has begun goes on, and serves a later reader. */
  unpin(chunks: Iterable<Chunk>): void {
    for (const chunk of chunks) {
      if (--chunk.pins > 0) continue
      if (chunk.state === 'ready') this.#rest(chunk)
      else if (this.#parts.slots.cancel(chunk)) this.#remove(chunk)
    }
    this.admit()
  }

  /** Gives memory to the waiting readers, in their order. */
  admit(): void {
    if (this.#isAdmitting) return
    this.#isAdmitting = true
    for (const waiter of this.waiters) {
      if (!waiter.tryAgain()) break
      this.waiters.delete(waiter)
    }
    this.#isAdmitting = false
  }

  /** Evicts the idle chunks that exceed the limit, and those that were last used before `usedSince`. */
  trim(usedSince: Millis): void {
    for (const chunk of this.#idle) {
      if (this.#bytes <= this.bytesMax && chunk.unpinnedAt >= usedSince) return
      this.#remove(chunk)
    }
  }

  #add(chunk: Chunk, isNeeded: boolean): void {
    const { id } = chunk.of.segment
    const known = this.#chunks.get(id) ?? []
    this.#chunks.set(id, known)
    known.splice(firstEndingAfter(known, chunk.start), 0, chunk)
    chunk.state = 'reading'
    if (this.#idleBytes >= this.bytesMax * IDLE_SHARE) this.#evictLike(chunk)
    this.#bytes += chunk.cost
    this.#parts.budget.take(chunk.cost)
    this.trim(-Infinity)
    // The pool keeps few large buffers, so the one that was just evicted is taken at once.
    chunk.buffer = this.#parts.pool.take(chunk.end - chunk.start)
    this.#parts.slots.add(chunk, isNeeded)
  }

  #evictLike({ cost }: Chunk): void {
    for (const chunk of this.#idle) {
      if (chunk.cost !== cost) continue
      this.#remove(chunk)
      return
    }
  }

  readonly #read = async (chunk: Chunk): Promise<unknown> => {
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

  #rest(chunk: Chunk): void {
    chunk.unpinnedAt = this.#parts.clock.now()
    this.#idle.add(chunk)
    this.#idleBytes += chunk.cost
    this.trim(this.#parts.signal.aborted ? Infinity : -Infinity)
  }

  #remove(chunk: Chunk): void {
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

function firstEndingAfter(chunks: readonly Chunk[], position: number): number {
  let low = 0
  let high = chunks.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (chunks[middle]!.end <= position) low = middle + 1
    else high = middle
  }
  return low
}
