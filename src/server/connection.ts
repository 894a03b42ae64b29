import { bufferGuard } from '#protocol/buffer-guard.js'
import type { ListenerKind } from '#protocol/schema.js'
import { FrameSizeReader } from '../base/frame-size.js'
import type { Login } from '../request/login.js'
import type { RequestOrder } from '../request/raw-handler.js'
import type { ClientConnection } from '../request/request-context.js'
import type { BufferPool } from '../runtime/buffer-pool.js'
import type { MemoryBudget } from '../runtime/memory-budget.js'
import type { Clock, Connection, ConnectionHandler, Millis, Timer } from '../runtime/ports.js'
import type { BufferWaiter, RequestBuffers } from '../runtime/request-buffers.js'
import type { Turn } from '../runtime/turn.js'
import type { Throttle } from '../security/quota/throttle.js'
import { anonymousSession, type Session } from '../security/session.js'
import { ConnectionActivity } from './connection-activity.js'
import { HeldInput, PartialFrame } from './connection-input.js'
import type { Gate } from './gate.js'
import { otherProtocol } from './other-protocol.js'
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
  /** A cheap, approximate current time. It is the time of the next idle check, so it may be a few seconds ahead. */
  readonly coarseNow: Millis
  connections(): Iterable<ServerConnection>
  /** Schedules `connection.responses.flush` for the end of the turn. */
  flushLater(connection: ServerConnection): void
  /** Schedules `connection.resume` for the end of the turn. */
  resumeLater(connection: ServerConnection): void
  /**
   * Frees a request's buffer after its records have been written. `requestBytes` is the amount reserved in `buffers`,
   * or 0 for a small request, whose buffer was charged to `budget` instead.
   */
  releaseAfterWrites(frame: Buffer, requestBytes: number): void
  /**
   * Called before a connection is closed because of invalid input. `protocol` names the protocol that the client speaks
   * by mistake, such as HTTP, or is null.
   */
  onRefused(connection: ServerConnection, why: string, protocol: string | null): void
  onClosed(connection: ServerConnection, error: Error | null): void
}

/** Receives the complete request frames of all connections. */
export interface FrameHandler {
  /** Returns the ordering rule that decides when a request of this API may start. */
  orderOf(kind: ListenerKind, apiKey: number): RequestOrder
  /** Handles the request in `buffer[start, end)`. The bytes stay valid until the staged batches have been written. */
  onFrame(connection: ServerConnection, buffer: Buffer, start: number, end: number): void
}

/** After a request of this size, another large one is likely. The next read is kept small to minimize copying. */
const LARGE_FRAME_BYTES = 256 * 1024
export const PEEK_BYTES = 8 * 1024
/**
 * No more writes start behind one that has waited this long. If it times out, they all do, and a producer without
 * idempotence sends them all again.
 */
const PIPELINED_MS_MAX: Millis = 1000
/** The most Produce requests of a connection that wait for their append. Idempotent producers send five at most. */
const CHAINED_MAX = 8
/** The most lookups of a connection that run together. A log directory loads no more files at once. */
const LOOKUPS_MAX = 32
/**
 * The size of the read buffer for clients that produce small batches to many partitions. Their main cost is one disk
 * write per partition, and requests that are read together share those writes. That outweighs the extra copying.
 */
export const WIDE_BYTES = 1024 * 1024

/**
 * The connection of one client. It splits the byte stream into requests, starts them in order and sends their responses
 * in order.
 *
 *   read 1    [size|request][size|request][size|requ       whole requests are handled in the shared receive buffer
 *   read 2    est][size|request]..                         a request that arrives in parts gets a buffer of its own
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
  readonly activity: ConnectionActivity
  /** The identity of the client. It is anonymous until the Gate of a secured listener replaces it. */
  session: Session
  software: ClientConnection['software'] = null
  /** The client id of the first request after the login; null before that request, and empty if it has no client id. */
  clientId: string | null = null
  /** The listener's authentication gate; null once the TLS handshake and the first login are complete. */
  gate: Gate | null = null
  /** The state of the SASL login; null on listeners without SASL. */
  login: Login | null = null
  /** The client's quotas, which the Dispatcher updates before each request; null if no quota applies. */
  throttle: Throttle | null = null
  hasWideRequests = false
  produceChain: Promise<boolean> | null = null
  canMove = false
  isDismissed = false
  hasAcksNone = false
  /** The requests that wait for a coordinator of the internal `topic`. `answer` ends one with NOT_COORDINATOR. */
  readonly redirects = new Set<{ readonly topic: string; readonly answer: () => void }>()
  /** Once this is true, no request starts and no response is sent. It never becomes false again. */
  closed = false
  isClosedByClient = false
  isReset = false
  /** Whether a flush or a resume of this connection is already scheduled for the end of the turn. */
  isFlushQueued = false
  isResumeQueued = false

  readonly #host: ConnectionHost

  /** The size of the frame that is being received; -1 between frames. */
  #frameSize = -1
  /** The size of the previous request. It determines which buffer the next socket read uses. */
  #lastFrameBytes = 0
  /** The shared receive buffer that `nextBuffer` has returned most recently. */
  #sharedTarget: Buffer | null = null
  readonly #sizeReader = new FrameSizeReader()
  /** Assembles a request that spans several socket reads. It has no buffer while `#frameSize` is -1. */
  readonly #partial: PartialFrame
  /** The unprocessed input. It is empty unless the connection is paused or is just resuming. */
  readonly #held = new HeldInput()
  /** True while the socket is not read because the next request must wait. Only `resume` clears it. */
  #paused = false
  /**
   * True while the socket is not read, so that other connections get their turn. Requests that were already read are
   * still processed.
   */
  #isYielding = false
  /** True once no more requests are accepted; `#paused` then stays true. Earlier requests still get their responses. */
  #refused = false
  /** How many responses hold memory of `RequestBuffers`. */
  #reservations = 0
  /** True once a follower has sent a Fetch on this connection. */
  #isFollower = false
  /** True once the TLS handshake has completed. */
  #isSecure = false
  /** The timer that ends quota throttling, or null. It fires at `#mutedUntil`, which never decreases. */
  #unmute: Timer | null = null
  #mutedUntil: Millis = 0
  /** A listener that has no others before it. Each waiting fetch adds one, and a Set would be slow for that. */
  #firstCloseListener: (() => void) | null = null
  readonly #closeListeners = new Set<() => void>()
  readonly #leaveListeners = new Set<() => void>()

  constructor(id: number, transport: Connection, listenerName: string, kind: ListenerKind, host: ConnectionHost) {
    this.id = id
    this.transport = transport
    this.listenerName = listenerName
    this.listenerKind = kind
    this.session = anonymousSession(transport.remoteAddress)
    this.#host = host
    this.activity = new ConnectionActivity(host.coarseNow)
    this.#partial = new PartialFrame(this, host)
    const events = { onReady: () => host.flushLater(this), onRoom: () => this.#resumeLater() }
    this.responses = new ResponseQueue(transport, host.pool, host.budget, host.queued, events)
  }

  expectRequest(): void {
    this.transport.expectRequest?.()
  }

  get isFollower(): boolean {
    return this.#isFollower
  }

  expectReplication(): void {
    this.#isFollower = true
  }

  keepBuffer(buffer: Buffer): (() => void) | null {
    return this.#partial.keep(buffer)
  }

  borrowBuffer(bytes: number): { readonly buffer: Buffer; readonly release: () => void } {
    const buffer = this.#host.pool.take(bytes)
    this.#host.budget.take(buffer.length)
    return { buffer, release: () => this.#host.releaseAfterWrites(buffer, 0) }
  }

  holdReservation(): () => void {
    this.#reservations++
    return () => void this.#reservations--
  }

  yieldReading(): (() => void) | null {
    if (this.#isYielding) return null
    this.#isYielding = true
    return () => {
      this.#isYielding = false
      if (!this.#paused && !this.closed) this.transport.resume()
    }
  }

  get hasBusySibling(): boolean {
    if (this.gate !== null) return true
    for (const other of this.#host.connections()) {
      if (other === this || other.closed || other.listenerName !== this.listenerName) continue
      const isReceiving = other.#paused || other.#frameSize !== -1
      if (other.clientId !== this.clientId || (other.responses.pending === 0 && !isReceiving)) continue
      if (other.session.principal.name === this.session.principal.name) return true
    }
    return false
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

  /** The memory that a slow client ties up with a partly sent request and unread responses. */
  get stalledBytes(): number {
    const unread = this.transport.bytesWaiting
    // Exclude a request that is waiting for a buffer, because that delay is not the client's fault.
    if (this.#host.buffers.isWaiting(this)) return unread
    return (this.#partial.buffer?.length ?? 0) + this.#held.buffer.length + unread
  }

  /** Whether a request or response holds memory of `RequestBuffers`, for which other connections may wait. */
  get holdsRequestBuffer(): boolean {
    return this.#partial.requestBytes > 0 || this.#reservations > 0
  }

  /** Registers `forget` to be called once when the connection closes. Returns a function that unregisters it. */
  onceClosed(forget: () => void): () => void {
    if (this.closed) {
      forget()
      return () => {}
    }
    if (this.#firstCloseListener === null && this.#closeListeners.size === 0) this.#firstCloseListener = forget
    else if (this.#firstCloseListener !== forget) this.#closeListeners.add(forget)
    return () => {
      if (this.#firstCloseListener === forget) this.#firstCloseListener = null
      else this.#closeListeners.delete(forget)
    }
  }

  onceLeft(forget: () => void): () => void {
    if (this.closed || this.isClosedByClient) forget()
    else this.#leaveListeners.add(forget)
    return () => this.#leaveListeners.delete(forget)
  }

  onData(buffer: Buffer, start: number, end: number): boolean {
    if (this.closed || this.#refused) return false
    const { turn } = this.#host
    this.activity.onMoved(end - start, this.#host.coarseNow)
    turn.enter()
    if (this.#paused) this.#hold(buffer, start, end)
    else this.#consume(buffer, start, end)
    turn.leave()
    if (buffer === this.#sharedTarget) bufferGuard()?.onExpire(buffer, end)
    return !this.#paused && !this.#isYielding && !this.closed
  }

  nextBuffer(): Buffer | null {
    const frame = this.#partial.buffer
    this.#partial.direct = null
    if (this.#paused) return null
    const isWide = this.hasWideRequests && Math.max(this.#lastFrameBytes, this.#frameSize) <= WIDE_BYTES / 2
    // Do not use the large read buffer with TLS, because TLS records would then arrive one by one, not in bulk.
    if (isWide && !this.#isSecure) return (this.#sharedTarget = this.#host.wideBuffer)
    if (frame !== null) return this.#partial.offerDirect(this.#frameSize)
    return this.#lastFrameBytes >= LARGE_FRAME_BYTES ? (this.#sharedTarget = this.#host.peekBuffer) : null
  }

  onDrain(): void {
    const { turn, coarseNow } = this.#host
    this.activity.onDrain(coarseNow)
    turn.enter()
    this.#resumeLater()
    turn.leave()
  }

  onMemory(): void {
    this.#host.resumeLater(this)
    this.#host.turn.request()
  }

  onBuffer(): void {
    this.#partial.requestBytes = this.#frameSize
    this.activity.onProgress(this.#host.coarseNow)
    this.onMemory()
  }

  /**
   * A client that has half-closed still reads, so its requests get their responses. A dead process looks the same, so
   * whatever waits for the client to leave learns of it now.
   */
  onEnd(): boolean {
    if (this.closed || (this.responses.pending === 0 && this.responses.unsentBytes === 0)) return false
    const { turn } = this.#host
    turn.enter()
    this.isClosedByClient = true
    this.#tellLeft()
    this.closeAfterResponses()
    turn.leave()
    return true
  }

  #tellLeft(): void {
    for (const forget of this.#leaveListeners) forget()
    this.#leaveListeners.clear()
  }

  onClose(error: Error | null): void {
    if (!this.closed) {
      this.isClosedByClient = true
      this.isReset = error !== null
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
    const { budget, buffers } = this.#host
    budget.forget(this)
    buffers.forget(this)
    this.responses.close()
    this.#partial.release()
    this.#held.release(budget)
    this.#tellLeft()
    this.#firstCloseListener?.()
    this.#firstCloseListener = null
    for (const forget of this.#closeListeners) forget()
    this.#closeListeners.clear()
    // Wake the next connection that waits for memory, in case this closing connection was the one woken.
    budget.pass()
  }

  /** Processes `buffer[start, end)`: the view that `nextBuffer` returned, the shared buffer, or held bytes. */
  #consume(buffer: Buffer, start: number, end: number): void {
    let at = start
    if (this.#partial.direct !== null && buffer === this.#partial.direct) {
      this.#partial.filled += end - start
      at = end
      this.#partial.direct = null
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
      if (this.#partial.buffer === null && end - at >= size) {
        if (!this.#mayStart(buffer, at, size)) {
          this.#hold(buffer, at, end)
          return
        }
        this.#frameSize = -1
        this.#lastFrameBytes = size
        this.#host.frames.onFrame(this, buffer, at, at + size)
        at += size
      } else if (this.#partial.buffer !== null && this.#partial.filled === size) {
        if (!this.#mayStart(this.#partial.buffer, 0, size)) {
          this.#hold(buffer, at, end)
          return
        }
        this.#frameSize = -1
        this.#lastFrameBytes = size
        this.#partial.start(size)
      } else {
        if (!this.#partial.makeRoom(size, end - at)) {
          this.#hold(buffer, at, end)
          return
        }
        at = this.#partial.fill(size, buffer, at, end)
        if (at === end && this.#partial.filled < size) return
      }
    }
  }

  /** Reads a frame's size prefix, which may span socket reads. Returns the position after the consumed bytes. */
  #readSize(buffer: Buffer, at: number, end: number): number {
    at = this.#sizeReader.read(buffer, at, end)
    const { isComplete, size } = this.#sizeReader
    if (!isComplete) return at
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

  #mayStart(buffer: Buffer, at: number, size: number): boolean {
    const { limits, budget } = this.#host
    const responses = this.responses
    if (responses.unsentBytes > limits.unsentBytesMax) return false
    if (responses.pending > 0) {
      if (responses.pending >= limits.inFlightRequestsMax || responses.keptBytes >= limits.inFlightBytesMax)
        return false
      if (responses.pendingSerial > 0 || this.#host.queued.count >= limits.queuedRequestsMax) return false
      if (responses.pendingAlone === 0 && responses.pipelinedMs > PIPELINED_MS_MAX) return false
      const order = this.#orderOf(buffer, at, size)
      if (order === 'serial' || (order === 'alone' && responses.pendingAlone > 0)) return false
      if (responses.pendingLookups !== (order === 'lookup' ? responses.pending : 0)) return false
      if (responses.pendingCommits !== (order === 'commit' ? responses.pending : 0)) return false
      if (responses.pendingLookups >= LOOKUPS_MAX) return false
      if (responses.pendingChained >= (order === 'free' ? CHAINED_MAX : 1)) return false
    }
    // A request in its own large buffer never waits for memory, because handling it frees that buffer.
    if (budget.leftForConsumers > 0 || this.#partial.requestBytes > 0) return true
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

  /** Buffers the input of requests that cannot start yet, and pauses the socket. */
  #hold(buffer: Buffer, at: number, end: number): void {
    this.#paused = true
    if (this.#held.isReplaying && buffer === this.#held.buffer) {
      this.#held.at = at
      return
    }
    this.#held.append(buffer, at, end, this.#host.budget)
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
    this.#held.isReplaying = true
    this.#consume(this.#held.buffer, this.#held.at, this.#held.buffer.length)
    this.#held.isReplaying = false
    if (this.closed) return
    if (!this.#paused) {
      // All buffered input is handled, so release it. Produced batches that are still unwritten keep the buffer alive.
      this.#held.release(budget)
      if (!this.#isYielding) this.transport.resume()
    }
    budget.pass()
  }

  /**
   * Closes the connection after invalid input, and logs `why`. Earlier requests get their responses first, because they
   * may have taken effect.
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
    this.#held.release(budget)
    // Wake the next connection that waits for memory, in case this connection was woken but no longer needs any.
    budget.pass()
    this.#closeIfDone()
  }

  #closeIfDone(): void {
    if (this.responses.pending > 0 || this.responses.unsentBytes > 0) return
    // A client that reads to the end of a TLS stream needs its closing message.
    if (this.isClosedByClient) this.transport.end()
    else this.close()
  }
}
