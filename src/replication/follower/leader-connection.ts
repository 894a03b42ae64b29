import { bufferGuard } from '#protocol/buffer-guard.js'
import { FrameSizeReader } from '../../base/frame-size.js'
import type { WatchedConnection } from '../../peers/silent-connections.js'
import type { BufferPool } from '../../runtime/buffer-pool.js'
import type { MemoryBudget } from '../../runtime/memory-budget.js'
import type { Connection, ConnectionHandler } from '../../runtime/ports.js'
import type { Turn } from '../../runtime/turn.js'

const RESPONSE_BYTES_MAX = 256 * 1024 * 1024
/** If at least this much of a response is missing, the socket reads directly into its buffer. */
const DIRECT_BYTES_MIN = 16 * 1024
/** A response of at least this size counts as large. The next response is then expected to be large too. */
const LARGE_RESPONSE_BYTES = 256 * 1024
/** The size of the first read when a large response is expected. It is small because those bytes must be copied. */
const PEEK_BYTES = 8 * 1024

export interface LeaderConnectionParts {
  readonly turn: Turn
  readonly pool: BufferPool
  readonly budget: MemoryBudget
  /** Called with each response in `buffer[start, end)`, without its size prefix. Valid only during the call. */
  readonly onFrame: (buffer: Buffer, start: number, end: number) => void
  /** Called once when the connection is lost. Not called after an explicit `close`. */
  readonly onClosed: (why: string) => void
}

/**
 * A connection to a leader. Reads small responses in place, and large ones into a pooled buffer, directly from the
 * socket. So records are not copied on their way to the log.
 */
export class LeaderConnection implements ConnectionHandler, WatchedConnection {
  reads = 0
  /** True if the leader has closed the connection in an orderly way, as its machine also does for a killed process. */
  isClosedByLeader = false
  /** The number of requests that have no response yet. */
  #pending = 0
  readonly #connection: Connection
  readonly #parts: LeaderConnectionParts
  /** The buffer of an incomplete response. */
  #frame: Buffer | null = null
  #frameSize = -1
  #filled = 0
  #direct: Buffer | null = null
  #lastFrameBytes = 0
  /** Buffer for the start of a large response. */
  #peek: Buffer | null = null
  readonly #sizeReader = new FrameSizeReader()
  #isClosed = false

  constructor(connection: Connection, parts: LeaderConnectionParts) {
    this.#connection = connection
    this.#parts = parts
    connection.start(this)
  }

  get isWaiting(): boolean {
    return this.#pending > 0
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  abort(why: string): void {
    this.#connection.discard?.()
    this.#fail(why)
  }

  /** Sends one request. */
  send(chunks: readonly Uint8Array[]): void {
    this.#pending++
    this.#connection.write(chunks)
  }

  close(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#release()
    this.#connection.destroy()
  }

  nextBuffer(): Buffer | null {
    const frame = this.#frame
    this.#direct = null
    if (this.#isClosed) return null
    if (frame === null) {
      if (this.#lastFrameBytes < LARGE_RESPONSE_BYTES) return null
      return (this.#peek ??= Buffer.allocUnsafe(PEEK_BYTES))
    }
    if (this.#frameSize - this.#filled < DIRECT_BYTES_MIN) return null
    this.#direct = frame.subarray(this.#filled, this.#frameSize)
    return this.#direct
  }

  onData(buffer: Buffer, start: number, end: number): boolean {
    const { turn } = this.#parts
    this.reads++
    turn.enter()
    if (!this.#isClosed) this.#consume(buffer, start, end)
    turn.leave()
    if (buffer === this.#peek) bufferGuard()?.onExpire(buffer, end)
    return !this.#isClosed
  }

  onDrain(): void {}

  onClose(error: Error | null): void {
    this.isClosedByLeader = error === null && !this.#isClosed
    this.#fail(error === null ? 'the leader closed the connection' : error.message)
  }

  #fail(why: string): void {
    if (this.#isClosed) return
    this.close()
    this.#parts.onClosed(why)
  }

  #release(): void {
    const frame = this.#frame
    if (frame === null) return
    this.#frame = null
    this.#direct = null
    // Do not stay charged for records in a write queue, or one stalled directory would stop all requests.
    const { length } = frame
    this.#parts.pool.give(frame)
    this.#parts.budget.give(length)
  }

  #consume(buffer: Buffer, start: number, end: number): void {
    let at = start
    if (this.#direct !== null && buffer === this.#direct) {
      this.#filled += end - start
      at = end
      this.#direct = null
    }
    while (!this.#isClosed) {
      if (this.#frameSize === -1) {
        at = this.#readSize(buffer, at, end)
        if (this.#frameSize === -1) return
      }
      const size = this.#frameSize
      if (this.#frame === null && end - at >= size) {
        this.#frameSize = -1
        this.#lastFrameBytes = size
        this.#pending--
        this.#parts.onFrame(buffer, at, at + size)
        at += size
        continue
      }
      this.#frame ??= this.#makeRoom(size)
      const taken = Math.min(end - at, size - this.#filled)
      buffer.copy(this.#frame, this.#filled, at, at + taken)
      this.#filled += taken
      at += taken
      if (this.#filled < size) return
      this.#finishFrame(size)
    }
  }

  #makeRoom(size: number): Buffer {
    const { pool, budget } = this.#parts
    const frame = pool.take(size)
    // Take the buffer even if memory is short: leaders hold records in memory until followers have fetched them.
    budget.take(frame.length)
    this.#filled = 0
    return frame
  }

  #finishFrame(size: number): void {
    const frame = this.#frame!
    this.#frameSize = -1
    this.#filled = 0
    this.#lastFrameBytes = size
    this.#pending--
    this.#parts.onFrame(frame, 0, size)
    this.#release()
  }

  /** Reads the size of the next response, and returns the position after the bytes that it has read. */
  #readSize(buffer: Buffer, at: number, end: number): number {
    at = this.#sizeReader.read(buffer, at, end)
    const { isComplete, size } = this.#sizeReader
    if (!isComplete) return at
    if (size < 4 || size > RESPONSE_BYTES_MAX) this.#fail(`the leader announced a response of ${size} bytes`)
    else this.#frameSize = size
    return at
  }
}
