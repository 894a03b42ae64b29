import type { ListenerKind } from '#protocol/schema.js'
import type { Login } from '../request/login.js'
import type { RequestOrder } from '../request/raw-handler.js'
import type { ClientConnection } from '../request/request-context.js'
import type { BufferPool } from '../runtime/buffer-pool.js'
import type { MemoryBudget } from '../runtime/memory-budget.js'
import type { Clock, Connection, ConnectionHandler, Millis, Timer } from '../runtime/ports.js'
import type { Turn } from '../runtime/turn.js'
import type { Throttle } from '../security/quota/throttle.js'
import { anonymousSession, type Session } from '../security/session.js'
import type { Gate } from './gate.js'
import { otherProtocol } from './other-protocol.js'
import type { BufferWaiter, RequestBuffers } from './request-buffers.js'
import { type QueuedRequests, ResponseQueue } from './response-queue.js'

/** Limits of one connection. Sizes in bytes. */
export interface ConnectionLimits {
  /** `socket.request.max.bytes`: a larger request closes the connection. */
  readonly requestBytesMax: number
  /** The maximum number of requests in progress. */
  readonly inFlightRequestsMax: number
  /**
   * `queued.max.requests`: limits the pipelined requests of all connections together. The first request in progress on
   * each connection does not count and is always allowed.
   */
  readonly queuedRequestsMax: number
  /** The maximum memory that requests in progress may keep. */
  readonly inFlightBytesMax: number
  /** No new request starts while the client has more than this many bytes of unread responses. */
  readonly unsentBytesMax: number
}

/** What all connections of a server share. */
export interface ConnectionHost {
  readonly limits: ConnectionLimits
  readonly pool: BufferPool
  readonly budget: MemoryBudget
  readonly buffers: RequestBuffers
  readonly queued: QueuedRequests
  readonly turn: Turn
  readonly clock: Clock
  readonly frames: FrameHandler
  /** A small buffer for reads, shared by all connections. */
  readonly peekBuffer: Buffer
  /** A large buffer for reads, shared by all connections. */
  readonly wideBuffer: Buffer
  /** The time, exact to a few seconds. */
  readonly coarseNow: Millis
  /** Schedules `connection.responses.flush` for the end of the turn. */
  flushLater(connection: ServerConnection): void
  /** Schedules `connection.resume` for the end of the turn. */
  resumeLater(connection: ServerConnection): void
  /**
   * Frees a request's buffer after its records have been written. `requestBytes` is returned to `buffers`. If it is 0,
   * the buffer was charged to `budget`, which gets its length back.
   */
  releaseAfterWrites(frame: Buffer, requestBytes: number): void
  /**
   * Called before a connection is closed because of invalid input. `protocol` names the protocol that the client speaks
   * by mistake, such as HTTP, or is null.
   */
  onRefused(connection: ServerConnection, why: string, protocol: string | null): void
  onClosed(connection: ServerConnection, error: Error | null): void
}

/** Handles requests. */
export interface FrameHandler {
  /** When a request of this API may start. */
  orderOf(kind: ListenerKind, apiKey: number): RequestOrder
  /** Handles the request in `buffer[start, end)`. The bytes stay valid until the records of this turn are written. */
  onFrame(connection: ServerConnection, buffer: Buffer, start: number, end: number): void
}

/**
 * A larger request gets a buffer of only this size at first, until the client has shown that it really sends as many
 * bytes as it announces.
 */
const FIRST_BYTES = 65536
/** When at least this much of a frame is missing, the next read goes straight into its buffer. */
const DIRECT_BYTES_MIN = 32768
/** After a frame of this size, the next read is kept small, so that little of the next large frame must be copied. */
const LARGE_FRAME_BYTES = 262144
const PEEK_BYTES = 8192
/**
 * The size of the read buffer for clients that produce small batches to many partitions. Their main cost is one disk
 * write per partition, and requests that are read together share those writes. That outweighs the extra copying.
 */
const WIDE_BYTES = 1048576
/**
 * A connection makes progress when it has moved this many bytes, or as many as it holds if that is less. When memory is
 * short, connections without progress are closed.
 */
const MOVED_BYTES_MIN = 65536

const NO_BYTES = Buffer.alloc(0)

/** Makes the `peekBuffer` of a host. */
export function newPeekBuffer(): Buffer {
  return Buffer.allocUnsafeSlow(PEEK_BYTES)
}

/** Makes the `wideBuffer` of a host. */
export function newWideBuffer(): Buffer {
  return Buffer.allocUnsafeSlow(WIDE_BYTES)
}

/**
 * The connection of one client. It splits the byte stream into requests, starts them in order and sends their responses
 * in order.
 *
 *   bytes ->  [size|request][size|request][size|requ       whole requests are handled in the shared receive buffer
 *             est][size|request]..                         a request that arrives in parts gets a buffer of its own
 *
 * A request may have to wait: too many are in progress, the client does not read its responses, memory is short, or a
 * serial request comes first. Then the connection stops reading. Bytes that were already read stay in `held`, the rest
 * stays in the socket.
 */
export class ServerConnection implements ConnectionHandler, BufferWaiter {
  readonly id: number
  readonly listenerName: string
  readonly listenerKind: ListenerKind
  readonly transport: Connection
  readonly responses: ResponseQueue
  session: Session
  software: ClientConnection['software'] = null
  /** The client id of the first request after the login; null before that request, and empty if it has no client id. */
  clientId: string | null = null
  /** Set until the TLS handshake and the first login are complete. */
  gate: Gate | null = null
  /** Null on listeners without SASL. */
  login: Login | null = null
  throttle: Throttle | null = null
  /** When bytes were last received or sent, by the coarse clock. */
  lastActive: Millis
  /** When the connection last made progress; see `checkProgress`. */
  lastProgress: Millis
  hasWideRequests = false
  closed = false
  isClosedByClient = false
  /** Whether the connection is in the server's lists of connections to flush and to resume at the end of the turn. */
  isFlushQueued = false
  isResumeQueued = false

  readonly #host: ConnectionHost

  /** The size of the frame that is being received; -1 between frames. */
  #frameSize = -1
  /** The size field of a frame may arrive in parts. These are its value so far and the number of its bytes received. */
  #sizeSoFar = 0
  #sizeBytes = 0
  #frame: Buffer | null = null
  #filled = 0
  /**
   * The bytes that `RequestBuffers` has granted for this frame; 0 for none. The frame may still be in its first, small
   * buffer.
   */
  #requestBytes = 0
  /** Whether the buffer has room for the whole frame and counts as `#requestBytes`. */
  #isWhole = false
  /** The view that `nextBuffer` returned. */
  #direct: Buffer | null = null
  /** The largest frame that arrived whole: frames up to this size get their whole buffer at once. */
  #trustedBytes = FIRST_BYTES
  #lastFrameBytes = 0
  /** The buffer of the request that is being handled, unless its handler has kept it, and its `#requestBytes`. */
  #started: Buffer | null = null
  #startedBytes = 0

  /** Bytes that were read and belong to requests that may not start yet. */
  #held: Buffer = NO_BYTES
  #heldAt = 0
  #paused = false
  #isResuming = false
  /** Nothing more is read. Responses to earlier requests are still sent. */
  #refused = false
  #isFollower = false
  #isSecure = false
  /** Set while a quota keeps new requests from starting. */
  #unmute: Timer | null = null
  #mutedUntil: Millis = 0
  /** Unsent bytes at the last check, and bytes received or sent since the last progress. */
  #bytesLeaving = 0
  #movedBytes = 0

  readonly #closeListeners = new Set<() => void>()

  constructor(id: number, transport: Connection, listenerName: string, kind: ListenerKind, host: ConnectionHost) {
    this.id = id
    this.transport = transport
    this.listenerName = listenerName
    this.listenerKind = kind
    this.session = anonymousSession(transport.remoteAddress)
    this.#host = host
    this.lastActive = host.coarseNow
    this.lastProgress = host.coarseNow
    const events = { onReady: () => host.flushLater(this), onRoom: () => this.#resumeLater() }
    this.responses = new ResponseQueue(transport, host.pool, host.budget, host.queued, events)
  }

  expectRequest(): boolean {
    return this.transport.expectRequest?.() ?? false
  }

  get isFollower(): boolean {
    return this.#isFollower
  }

  expectReplication(): void {
    this.#isFollower = true
  }

  keepBuffer(buffer: Buffer): (() => void) | null {
    const requestBytes = this.#startedBytes
    if (buffer !== this.#started || requestBytes === 0) return null
    this.#started = null
    return () => this.#host.releaseAfterWrites(buffer, requestBytes)
  }

  get isMemoryShort(): boolean {
    const { budget, buffers } = this.#host
    return buffers.isShort || budget.leftForConsumers === 0
  }

  /** Throttles the client: no new request is read for `durationMs`. Requests in progress continue. */
  mute(durationMs: Millis): void {
    const { clock } = this.#host
    const until = clock.now() + durationMs
    if (this.closed || until <= this.#mutedUntil) return
    this.#mutedUntil = until
    this.#unmute?.cancel()
    this.#unmute = clock.at(until, () => {
      this.#unmute = null
      this.#resumeLater()
    })
  }

  onSecure(peerCertificate: Buffer | null): void {
    this.#isSecure = true
    this.gate?.onSecure(this, peerCertificate)
  }

  get clientPort(): number {
    return this.transport.remotePort
  }

  get clientAddress(): string {
    return this.transport.remoteAddress
  }

  /**
   * Whether the connection reads no more requests. It will be closed when earlier requests have their responses, or
   * when it has been idle for too long.
   */
  get isRefused(): boolean {
    return this.#refused
  }

  /**
   * Updates `lastActive` and `lastProgress`; called regularly. A client that reads a large response slowly is active.
   * To make progress it has to move more than a byte now and then.
   */
  checkProgress(): void {
    const { coarseNow } = this.#host
    const leaving = this.transport.bytesLeaving
    if (leaving > 0 && leaving !== this.#bytesLeaving) {
      this.lastActive = coarseNow
      this.#movedBytes += Math.abs(leaving - this.#bytesLeaving)
    }
    this.#bytesLeaving = leaving
    if (this.#movedBytes < Math.min(MOVED_BYTES_MIN, this.stalledBytes)) return
    this.#movedBytes = 0
    this.lastProgress = coarseNow
  }

  /** The memory that the client holds by being slow: a partly sent request, and responses that it has not read. */
  get stalledBytes(): number {
    const unread = this.transport.bytesWaiting
    // The request does not count while it waits for a buffer, because the client cannot send the rest until then.
    if (this.#host.buffers.isWaiting(this)) return unread
    return (this.#frame === null ? 0 : this.#frame.length) + this.#held.length + unread
  }

  /** Whether the current request holds memory of `RequestBuffers`, for which other connections may wait. */
  get holdsRequestBuffer(): boolean {
    return this.#requestBytes > 0
  }

  /** Calls `forget` once when the connection is closed. The function returned cancels this. */
  onceClosed(forget: () => void): () => void {
    if (this.closed) {
      forget()
      return () => {}
    }
    this.#closeListeners.add(forget)
    return () => {
      this.#closeListeners.delete(forget)
    }
  }

  onData(buffer: Buffer, start: number, end: number): boolean {
    if (this.closed || this.#refused) return false
    const { turn } = this.#host
    this.lastActive = this.#host.coarseNow
    this.#movedBytes += end - start
    turn.enter()
    if (this.#paused) this.#hold(buffer, start, end)
    else this.#consume(buffer, start, end)
    turn.leave()
    return !this.#paused && !this.closed
  }

  nextBuffer(): Buffer | null {
    const frame = this.#frame
    this.#direct = null
    if (this.#paused) return null
    const isWide = this.hasWideRequests && Math.max(this.#lastFrameBytes, this.#frameSize) <= WIDE_BYTES / 2
    // Do not use the wide buffer with TLS, which would then deliver its records one by one instead of in bulk.
    if (isWide && !this.#isSecure) return this.#host.wideBuffer
    if (frame === null) return this.#lastFrameBytes >= LARGE_FRAME_BYTES ? this.#host.peekBuffer : null
    if (this.#frameSize - this.#filled < DIRECT_BYTES_MIN || this.#filled === frame.length) return null
    this.#direct = frame.subarray(this.#filled, Math.min(frame.length, this.#frameSize))
    return this.#direct
  }

  onDrain(): void {
    const { turn, coarseNow } = this.#host
    this.lastActive = coarseNow
    this.#movedBytes = MOVED_BYTES_MIN
    turn.enter()
    this.#resumeLater()
    turn.leave()
  }

  onMemory(): void {
    this.#host.resumeLater(this)
    this.#host.turn.request()
  }

  onBuffer(): void {
    this.#requestBytes = this.#frameSize
    this.#movedBytes = 0
    this.lastProgress = this.#host.coarseNow
    this.#host.resumeLater(this)
    this.#host.turn.request()
  }

  onClose(error: Error | null): void {
    if (!this.closed) {
      this.isClosedByClient = true
      this.#forget()
    }
    this.#host.onClosed(this, error)
  }

  /** Closes the connection at once. Responses that were not sent are lost. */
  close(): void {
    if (this.closed) return
    this.#forget()
    this.transport.destroy()
  }

  #forget(): void {
    this.closed = true
    this.#unmute?.cancel()
    const { budget, buffers, pool } = this.#host
    budget.forget(this)
    buffers.forget(this)
    this.responses.close()
    if (this.#frame !== null) {
      pool.give(this.#frame)
      if (!this.#isWhole) budget.give(this.#frame.length)
    }
    if (this.#requestBytes > 0) buffers.give(this.#requestBytes)
    this.#requestBytes = 0
    this.#frame = null
    this.#direct = null
    budget.give(this.#held.length)
    this.#held = NO_BYTES
    for (const forget of this.#closeListeners) forget()
    this.#closeListeners.clear()
    // Wake the next waiter for memory, in case this connection was woken and will not use its turn.
    budget.pass()
  }

  /** Processes `buffer[start, end)`: the view that `nextBuffer` returned, the shared buffer, or held bytes. */
  #consume(buffer: Buffer, start: number, end: number): void {
    let at = start
    if (this.#direct !== null && buffer === this.#direct) {
      this.#filled += end - start
      at = end
      this.#direct = null
    }
    while (!this.closed && !this.#refused) {
      if (this.#frameSize === -1) {
        if (this.#unmute !== null && at < end) {
          this.#hold(buffer, at, end)
          return
        }
        at = this.#readSize(buffer, at, end)
        if (this.#frameSize === -1) return
      }
      const size = this.#frameSize
      if (this.#frame === null && end - at >= size) {
        if (!this.#mayStart(buffer, at, size)) {
          this.#hold(buffer, at, end)
          return
        }
        this.#frameSize = -1
        this.#lastFrameBytes = size
        this.#host.frames.onFrame(this, buffer, at, at + size)
        at += size
      } else if (this.#frame !== null && this.#filled === size) {
        if (!this.#mayStart(this.#frame, 0, size)) {
          this.#hold(buffer, at, end)
          return
        }
        this.#startFrame(this.#frame, size)
      } else {
        if (!this.#makeRoom(end - at)) {
          this.#hold(buffer, at, end)
          return
        }
        const frame = this.#frame!
        const taken = Math.min(end - at, Math.min(frame.length, size) - this.#filled)
        if (taken > 0) buffer.copy(frame, this.#filled, at, at + taken)
        this.#filled += taken
        at += taken
        if (at === end && this.#filled < size) return
      }
    }
  }

  /** Reads the size of a frame, which may arrive in parts. Returns the position after it. */
  #readSize(buffer: Buffer, at: number, end: number): number {
    let size: number
    if (this.#sizeBytes === 0 && end - at >= 4) {
      size = (buffer[at]! << 24) | (buffer[at + 1]! << 16) | (buffer[at + 2]! << 8) | buffer[at + 3]!
      at += 4
    } else {
      while (this.#sizeBytes < 4 && at < end) {
        this.#sizeSoFar = (this.#sizeSoFar << 8) | buffer[at++]!
        this.#sizeBytes++
      }
      if (this.#sizeBytes < 4) return at
      size = this.#sizeSoFar
      this.#sizeSoFar = 0
      this.#sizeBytes = 0
    }
    const { gate } = this
    const bytesMax = gate === null ? this.#host.limits.requestBytesMax : gate.messageBytesMax
    if (size < 0 || size > bytesMax) {
      const option = gate === null ? 'socket.request.max.bytes' : 'sasl.server.max.receive.size'
      this.#refuse(`a request of ${size} bytes was announced; ${option} is ${bytesMax}`, otherProtocol(size))
      return at
    }
    gate?.charge(this, size)
    if (!this.closed) this.#frameSize = size
    return at
  }

  /** Makes sure that the frame has a buffer with room for at least one more byte; false if it has to wait for one. */
  #makeRoom(coming: number): boolean {
    const frame = this.#frame
    if (frame !== null && this.#filled < frame.length) return true
    const size = this.#frameSize
    const isKnownToSend = frame !== null || size <= this.#trustedBytes || coming > FIRST_BYTES
    return size > FIRST_BYTES && isKnownToSend ? this.#takeWhole(size) : this.#takeFirst(Math.min(size, FIRST_BYTES))
  }

  #takeFirst(bytes: number): boolean {
    const { pool, budget } = this.#host
    // Before the login, allocate the exact size. Only that size is limited, and a pooled buffer can be far larger.
    const frame = this.gate === null ? pool.take(bytes) : Buffer.allocUnsafeSlow(bytes)
    if (!budget.tryTake(frame.length)) {
      pool.give(frame)
      budget.wait(this, frame.length)
      return false
    }
    this.#frame = frame
    this.#isWhole = false
    return true
  }

  #takeWhole(size: number): boolean {
    const { pool, budget, buffers } = this.#host
    if (this.#requestBytes === 0) {
      if (!buffers.take(this, size)) return false
      this.#requestBytes = size
    }
    const first = this.#frame
    const frame = pool.take(size)
    if (first !== null) {
      first.copy(frame, 0, 0, this.#filled)
      pool.give(first)
      budget.give(first.length)
    }
    this.#frame = frame
    this.#isWhole = true
    return true
  }

  #startFrame(frame: Buffer, size: number): void {
    if (size > this.#trustedBytes) this.#trustedBytes = size
    this.#started = frame
    this.#startedBytes = this.#requestBytes
    this.#requestBytes = 0
    this.#frame = null
    this.#filled = 0
    this.#frameSize = -1
    this.#lastFrameBytes = size
    this.#host.frames.onFrame(this, frame, 0, size)
    if (this.#started !== null) this.#host.releaseAfterWrites(frame, this.#startedBytes)
    this.#started = null
  }

  #mayStart(buffer: Buffer, at: number, size: number): boolean {
    const { limits, budget } = this.#host
    const responses = this.responses
    if (responses.unsentBytes > limits.unsentBytesMax) return false
    if (responses.pending > 0) {
      if (responses.pending >= limits.inFlightRequestsMax || responses.keptBytes >= limits.inFlightBytesMax)
        return false
      if (responses.pendingSerial > 0 || this.#host.queued.count >= limits.queuedRequestsMax) return false
      const order = this.#orderOf(buffer, at, size)
      if (order === 'serial' || (order === 'alone' && responses.pendingAlone > 0)) return false
    }
    // A request in its own large buffer never waits for memory, because handling it frees that buffer.
    if (budget.leftForConsumers > 0 || this.#requestBytes > 0) return true
    if (!this.#isFollower && this.#orderOf(buffer, at, size) === 'alone') {
      budget.waitAsConsumer(this)
      return false
    }
    if (budget.left > 0) return true
    budget.wait(this, 1)
    return false
  }

  #orderOf(buffer: Buffer, at: number, size: number): RequestOrder {
    if (size < 2) return 'serial'
    return this.#host.frames.orderOf(this.listenerKind, (buffer[at]! << 8) | buffer[at + 1]!)
  }

  /** Keeps bytes of requests that may not start yet, and stops reading. */
  #hold(buffer: Buffer, at: number, end: number): void {
    this.#paused = true
    if (this.#isResuming && buffer === this.#held) {
      this.#heldAt = at
      return
    }
    // A read was under way when reading stopped: append its bytes to those that are held.
    const left = this.#held.length - this.#heldAt
    const held = Buffer.allocUnsafe(left + end - at)
    this.#held.copy(held, 0, this.#heldAt)
    buffer.copy(held, left, at, end)
    this.#host.budget.take(held.length - this.#held.length)
    this.#held = held
    this.#heldAt = 0
    this.gate?.charge(this, end - at)
  }

  #resumeLater(): void {
    if (!this.#paused || this.closed) return
    this.#host.resumeLater(this)
    this.#host.turn.request()
  }

  /** Processes the bytes that were held back. Resumes reading from the socket once all their requests have started. */
  resume(): void {
    if (!this.#paused || this.closed) return
    if (this.#refused) {
      this.#closeIfDone()
      return
    }
    const { budget } = this.#host
    this.#paused = false
    this.#isResuming = true
    this.#consume(this.#held, this.#heldAt, this.#held.length)
    this.#isResuming = false
    if (this.closed) return
    if (!this.#paused) {
      // Drop the held bytes. Batches that are not written yet keep their own reference to that buffer.
      budget.give(this.#held.length)
      this.#held = NO_BYTES
      this.#heldAt = 0
      this.transport.resume()
    }
    budget.pass()
  }

  /**
   * Closes the connection because of what the client sent. `why` is for the log. Earlier requests get their responses
   * first, because they may have taken effect.
   */
  refuse(why: string): void {
    this.#refuse(why, null)
  }

  #refuse(why: string, protocol: string | null): void {
    if (this.closed || this.#refused) return
    this.#host.onRefused(this, why, protocol)
    this.closeAfterResponses()
  }

  /** Reads no more requests, and closes the connection when the responses to earlier ones are sent. */
  closeAfterResponses(): void {
    if (this.closed || this.#refused) return
    this.#refused = true
    this.#paused = true
    const { budget, buffers } = this.#host
    budget.forget(this)
    buffers.forget(this)
    budget.give(this.#held.length)
    this.#held = NO_BYTES
    this.#heldAt = 0
    // Wake the next waiter for memory, in case this connection was woken and will not use its turn.
    budget.pass()
    this.#closeIfDone()
  }

  #closeIfDone(): void {
    if (this.responses.pending === 0 && this.responses.unsentBytes === 0) this.close()
  }
}
