/** Buffers for received bytes that a connection must keep across socket reads. */
import type { MemoryBudget } from '../runtime/memory-budget.js'
import type { ConnectionHost, ServerConnection } from './connection.js'

/**
 * The initial buffer size for a large request. The full buffer is allocated only after the client has sent this much,
 * so merely announcing a large size costs little memory.
 */
const FIRST_BYTES = 64 * 1024
/** When at least this much of a frame is missing, the next read goes straight into its buffer. */
const DIRECT_BYTES_MIN = 32 * 1024
const NO_BYTES = Buffer.alloc(0)

/** Collects a request that arrives in several reads, and accounts for the memory of its buffer. */
export class PartialFrame {
  /** The buffer of the incomplete request, or null. Its first `filled` bytes have arrived. */
  buffer: Buffer | null = null
  filled = 0
  /** The bytes reserved in RequestBuffers: 0 or the request's full size. The buffer may be allocated later. */
  requestBytes = 0
  /** True if `buffer` is a large request's full-size buffer. It is then charged to RequestBuffers, not the budget. */
  #isWhole = false
  /** The unfilled part of `buffer` if the socket is reading directly into it; otherwise null. */
  direct: Buffer | null = null
  /** The size of the largest request collected so far. Requests up to this size get their whole buffer at once. */
  #trustedBytes = FIRST_BYTES
  /** The buffer and reserved bytes of the request being handled. The buffer is null once the handler has kept it. */
  #started: Buffer | null = null
  #startedBytes = 0
  readonly #connection: ServerConnection
  readonly #host: ConnectionHost

  constructor(connection: ServerConnection, host: ConnectionHost) {
    this.#connection = connection
    this.#host = host
  }

  /** Ensures that the request buffer has room for another byte. Returns false if it must wait for memory. */
  makeRoom(size: number, coming: number): boolean {
    const frame = this.buffer
    if (frame !== null && this.filled < frame.length) return true
    const isKnownToSend = frame !== null || size <= this.#trustedBytes || coming > FIRST_BYTES
    return size > FIRST_BYTES && isKnownToSend ? this.#takeWhole(size) : this.#takeFirst(Math.min(size, FIRST_BYTES))
  }

  #takeFirst(bytes: number): boolean {
    const { pool, budget } = this.#host
    // Do not use the pool before the login. A pooled buffer can be far larger than the request, so an unauthenticated
    // client could hold more memory than its request size limit allows.
    const frame = this.#connection.gate === null ? pool.take(bytes) : Buffer.allocUnsafeSlow(bytes)
    if (!budget.tryTake(frame.length)) {
      budget.wait(this.#connection, frame.length)
      pool.give(frame)
      return false
    }
    this.buffer = frame
    this.#isWhole = false
    return true
  }

  #takeWhole(size: number): boolean {
    const { pool, budget, buffers } = this.#host
    if (this.requestBytes === 0) {
      if (!buffers.take(this.#connection, size)) return false
      this.requestBytes = size
    }
    const first = this.buffer
    const frame = pool.take(size)
    if (first !== null) {
      first.copy(frame, 0, 0, this.filled)
      pool.giveCharged(first, budget)
    }
    this.buffer = frame
    this.#isWhole = true
    return true
  }

  /** Returns the empty part of the buffer for the next read from the socket, or null if copying is cheaper. */
  offerDirect(size: number): Buffer | null {
    const frame = this.buffer!
    if (size - this.filled < DIRECT_BYTES_MIN || this.filled === frame.length) return null
    this.direct = frame.subarray(this.filled, Math.min(frame.length, size))
    return this.direct
  }

  /** Copies as much of `source[at, end)` as fits into the request buffer. Returns the new position in `source`. */
  fill(size: number, source: Buffer, at: number, end: number): number {
    const frame = this.buffer!
    const taken = Math.min(end - at, Math.min(frame.length, size) - this.filled)
    if (taken > 0) source.copy(frame, this.filled, at, at + taken)
    this.filled += taken
    return at + taken
  }

  /** Handles the complete request. Its buffer is freed at the end of the turn, unless the handler calls `keep`. */
  start(size: number): void {
    const frame = this.buffer!
    if (size > this.#trustedBytes) this.#trustedBytes = size
    this.#started = frame
    this.#startedBytes = this.requestBytes
    this.requestBytes = 0
    this.buffer = null
    this.filled = 0
    this.#host.frames.onFrame(this.#connection, frame, 0, size)
    if (this.#started !== null) this.#host.releaseAfterWrites(frame, this.#startedBytes)
    this.#started = null
  }

  /** Keeps the current request's buffer alive. Returns a function that frees it, or null if it cannot be kept. */
  keep(buffer: Buffer): (() => void) | null {
    const requestBytes = this.#startedBytes
    if (buffer !== this.#started || requestBytes === 0) return null
    this.#started = null
    return () => this.#host.releaseAfterWrites(buffer, requestBytes)
  }

  /** Drops the incomplete request and frees its memory. */
  release(): void {
    const { budget, buffers, pool } = this.#host
    if (this.buffer !== null && this.#isWhole) pool.give(this.buffer)
    else if (this.buffer !== null) pool.giveCharged(this.buffer, budget)
    if (this.requestBytes > 0) buffers.give(this.requestBytes)
    this.requestBytes = 0
    this.buffer = null
    this.direct = null
  }
}

/** Bytes that were read from the socket, but belong to requests that may not start yet. */
export class HeldInput {
  /** The buffered input, which starts at index `at`. The whole buffer is charged to the memory budget. */
  buffer: Buffer = NO_BYTES
  at = 0
  /** True while the connection is processing `buffer`. */
  isReplaying = false

  append(source: Buffer, at: number, end: number, budget: MemoryBudget): void {
    const left = this.buffer.length - this.at
    const joined = Buffer.allocUnsafe(left + end - at)
    this.buffer.copy(joined, 0, this.at)
    source.copy(joined, left, at, end)
    budget.take(joined.length - this.buffer.length)
    this.buffer = joined
    this.at = 0
  }

  release(budget: MemoryBudget): void {
    budget.give(this.buffer.length)
    this.buffer = NO_BYTES
    this.at = 0
  }
}
