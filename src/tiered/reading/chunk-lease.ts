import { StoreFailure } from '../../object-store/object-store.js'
import { apiError } from '../../replication/replication-error.js'
import type { RemoteSegment } from '../remote-segment.js'
import type { CachedChunk, ChunkCache, ChunkWaiter, OpenSegment } from './chunk-cache.js'
import { HeldBytes } from './held-bytes.js'
import type { ReadCounts } from './reader-parts.js'

/** The share of the cache that read-ahead may fill. The rest is reserved for reads that a fetch waits for. */
export const AHEAD_SHARE = 3 / 4

/** The chunks that one reader has pinned: those that it uses now, and those that were read ahead for it. */
export class ChunkLease {
  readonly #cache: ChunkCache
  readonly #counts: ReadCounts
  readonly #pinned = new Set<CachedChunk>()
  #waiter: ChunkWaiter | null = null
  #isClosed = false
  /** Rejects the pending `hold` call, in which the reader waits for its chunks. Null if it is not waiting. */
  #interrupt: (() => void) | null = null

  constructor(cache: ChunkCache, counts: ReadCounts) {
    this.#cache = cache
    this.#counts = counts
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  get isWaitingForMemory(): boolean {
    return this.#waiter !== null
  }

  /** Creates a second lease that pins this lease's chunks from `position` on. */
  forkFrom(segment: RemoteSegment | null, position: number): ChunkLease {
    const fork = new ChunkLease(this.#cache, this.#counts)
    const ahead = [...this.#pinned].filter(chunk => chunk.state !== 'gone' && !isBehind(chunk, segment, position))
    fork.#pin(ahead, false)
    return fork
  }

  /** How many bytes at or after a position are pinned. */
  bytesFrom(segment: RemoteSegment, position: number): number {
    let bytes = 0
    for (const { of, start, end } of this.#pinned) {
      bytes += end - (of.segment.id === segment.id ? Math.min(end, Math.max(start, position)) : start)
    }
    return bytes
  }

  /**
   * Loads the bytes `[start, end)` of a segment and pins them in the cache. Unpins this reader's earlier chunks. The
   * result is valid until the next `hold` or `release`. Reads from the store are padded to `readBytesMin` if possible.
   */
  hold(of: OpenSegment, start: number, end: number, readBytesMin: number): Promise<HeldBytes> {
    const cache = this.#cache
    return new Promise((resolve, reject) => {
      this.#interrupt = () => reject(givenUp())
      if (this.#isClosed) return this.#interrupt()
      this.#unpin([...this.#pinned].filter(chunk => chunk.state === 'gone' || isBehind(chunk, of.segment, start)))
      const tryAgain = (isFirst = true): boolean => {
        const chunks = cache.plan(of, start, end, readBytesMin)
        const cost = cache.costOf(chunks)
        if (cost > 0 && !(isFirst && cache.hasRoomFor(cost))) return false
        this.#waiter = null
        this.#pin(chunks, true)
        this.#whenReady(chunks).then(resolve, reject)
        return true
      }
      if (tryAgain(cache.waiters.size === 0)) return
      this.#waiter = { tryAgain }
      cache.waiters.add(this.#waiter)
      this.release()
    })
  }

  async #whenReady(chunks: readonly CachedChunk[]): Promise<HeldBytes> {
    const isHit = chunks.every(({ state }) => state === 'ready')
    this.#counts[isHit ? 'chunkHits' : 'chunkMisses']++
    if (isHit) return new HeldBytes(chunks)
    this.#cache.hurry(chunks)
    for (const { ended } of chunks) {
      const error = await ended
      if (error !== null) throw error
    }
    return new HeldBytes(chunks)
  }

  /** Begins to read `[start, end)` in chunks of `readBytes`. Returns false if there is too little spare memory. */
  holdAhead(of: OpenSegment, start: number, end: number, readBytes: number): boolean {
    const cache = this.#cache
    if (this.#isClosed || cache.waiters.size > 0) return false
    for (let at = start; at < end;) {
      const chunks = cache.plan(of, at, at + 1, readBytes)
      const cost = cache.costOf(chunks)
      if (cost > 0 && cache.pinnedBytes + cost > cache.bytesMax * AHEAD_SHARE) return false
      this.#pin(chunks, false)
      at = chunks[0]!.end
    }
    return true
  }

  release(): void {
    this.#unpin([...this.#pinned])
  }

  /** Like `release`. After damage, also evicts the chunks, so that the next attempt asks the store again. */
  releaseAfter(error: unknown): void {
    const chunks = [...this.#pinned]
    this.release()
    if (error instanceof StoreFailure && error.kind === 'damaged') this.#cache.evict(chunks)
  }

  /** Throws if the lease is closed, because the buffers of its chunks may have been reused. */
  requireOpen(): void {
    if (this.#isClosed) throw givenUp()
  }

  close(): void {
    this.#isClosed = true
    if (this.#waiter !== null) this.#cache.waiters.delete(this.#waiter)
    this.#waiter = null
    this.#interrupt?.()
    this.release()
  }

  #pin(chunks: readonly CachedChunk[], isNeeded: boolean): void {
    const added = chunks.filter(chunk => !this.#pinned.has(chunk))
    for (const chunk of added) this.#pinned.add(chunk)
    this.#cache.pin(added, isNeeded)
  }

  #unpin(chunks: readonly CachedChunk[]): void {
    for (const chunk of chunks) this.#pinned.delete(chunk)
    this.#cache.unpin(chunks)
  }
}

function isBehind({ of, end }: CachedChunk, segment: RemoteSegment | null, position: number): boolean {
  if (segment === null) return false
  return of.segment.id === segment.id ? end <= position : of.segment.startOffset < segment.startOffset
}

function givenUp(): Error {
  return apiError('REPLICA_NOT_AVAILABLE', 'The read of remote records was given up')
}
