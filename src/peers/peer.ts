import { ProtocolError } from '#protocol/errors.js'
import { decodeResponse, encodeRequest, FRAME_SIZE_BYTES } from '#protocol/frame.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import type { Clock, Connection, ConnectionHandler, Millis, Network, Timer } from '../runtime/ports.js'
import { frameBuffer } from './spare-frames.js'

/** The largest response that is accepted from a peer. */
const RESPONSE_BYTES_MAX = 256 * 1024 * 1024
/** If a frame lacks this much, the socket reads straight into it, which saves a copy. */
const DIRECT_BYTES_MIN = 256 * 1024

/** The peer could not be reached, closed the connection, or sent no valid response in time. */
export class PeerError extends Error {
  override readonly name = 'PeerError'
}

export interface PeerOptions {
  /** Called if the peer closes the connection in order, and not with a reset. */
  readonly onEnd?: () => void
  readonly host: string
  readonly port: number
  readonly clientId: string
  readonly connectTimeoutMs: Millis
  /** How long to wait for a response before closing the connection. */
  readonly requestTimeoutMs: Millis
}

interface Waiting {
  readonly api: Api
  readonly version: number
  readonly deadline: Millis
  readonly resolve: (response: unknown) => void
  readonly reject: (error: Error) => void
}

/**
 * A client connection to another node. Requests are pipelined, and responses must arrive in the same order. Any failure
 * closes the connection and rejects all requests in progress.
 */
export class Peer {
  /** The number of reads from the socket so far. */
  reads = 0
  readonly #connection: Connection
  readonly #clock: Clock
  readonly #options: PeerOptions
  readonly #waiting = new Map<number, Waiting>()
  readonly #handler: ConnectionHandler
  #correlationId = 0
  #timer: Timer | null = null
  #closed: Error | null = null
  /** The bytes of an incomplete frame received so far, including its size prefix. */
  #partial: Buffer | null = null
  #partialBytes = 0
  /** The unfilled rest of `#partial`, if it was offered for the next read. */
  #direct: Buffer | null = null

  private constructor(connection: Connection, clock: Clock, options: PeerOptions) {
    this.#connection = connection
    this.#clock = clock
    this.#options = options
    this.#handler = {
      onData: (buffer, start, end) => this.#receive(buffer, start, end),
      nextBuffer: () => this.#offerRest(),
      onDrain: () => {},
      onClose: error => {
        if (error === null && this.#closed === null) options.onEnd?.()
        this.#fail(new PeerError(`${this.address} closed the connection`, { cause: error }))
      },
    }
    connection.start(this.#handler)
  }

  /** Connects. Rejects with PeerError if the peer cannot be reached in time. */
  static async connect(network: Network, clock: Clock, options: PeerOptions): Promise<Peer> {
    const { host, port, connectTimeoutMs: timeoutMs } = options
    try {
      return new Peer(await network.connect({ host, port, timeoutMs }), clock, options)
    } catch (error) {
      throw new PeerError((error as Error).message, { cause: error })
    }
  }

  get address(): string {
    return `${this.#options.host}:${this.#options.port}`
  }

  get isClosed(): boolean {
    return this.#closed !== null
  }

  get isWaiting(): boolean {
    return this.#waiting.size > 0
  }

  /** Sends a request and resolves with the response. Rejects with PeerError. */
  send<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    version: number,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>> {
    if (this.#closed !== null) return Promise.reject(this.#closed)
    const correlationId = this.#correlationId++
    const chunks = encodeRequest(api, { version, correlationId, clientId: this.#options.clientId }, request)
    return new Promise((resolve, reject) => {
      this.#waiting.set(correlationId, {
        api: api as unknown as Api,
        version,
        deadline: this.#clock.now() + this.#options.requestTimeoutMs,
        resolve: resolve as (response: unknown) => void,
        reject,
      })
      this.#connection.write(chunks)
      this.#watch()
    })
  }

  /** Sends a request that has no response (Produce with acks=0). */
  sendOnly<Q extends Fields, R extends Fields>(api: Api<Q, R>, version: number, request: Encodable<Q>): void {
    if (this.#closed !== null) throw this.#closed
    const correlationId = this.#correlationId++
    this.#connection.write(encodeRequest(api, { version, correlationId, clientId: this.#options.clientId }, request))
  }

  /** Closes the connection and rejects all requests in progress. */
  close(): void {
    this.#fail(new PeerError(`the connection to ${this.address} was closed`))
  }

  /** Like `close`, but a request that is stuck in the network is not delivered after its retry. */
  abort(why: string): void {
    if (this.isWaiting) this.#connection.discard?.()
    this.#fail(new PeerError(why))
  }

  /** Like `close`, but with a TCP reset, so that the peer does not take it for the end of this process. */
  reset(): void {
    if (this.#closed === null) this.#connection.discard?.()
    this.close()
  }

  #watch(): void {
    if (this.#timer !== null) return
    const next = this.#waiting.values().next()
    if (next.done === true) return
    this.#timer = this.#clock.at(next.value.deadline, () => {
      this.#timer = null
      const oldest = this.#waiting.values().next()
      if (oldest.done === true) return
      if (oldest.value.deadline > this.#clock.now()) return this.#watch()
      this.abort(`${this.address} did not respond to ${oldest.value.api.name} in time`)
    })
  }

  #offerRest(): Buffer | null {
    const isLarge = this.#partial !== null && this.#partial.length - this.#partialBytes >= DIRECT_BYTES_MIN
    return (this.#direct = isLarge ? this.#partial!.subarray(this.#partialBytes) : null)
  }

  #receive(buffer: Buffer, start: number, end: number): boolean {
    this.reads++
    let at = start
    while (at < end && this.#closed === null) {
      if (this.#partial === null) {
        this.#partial = Buffer.allocUnsafe(FRAME_SIZE_BYTES)
        this.#partialBytes = 0
      }
      const taken = Math.min(end - at, this.#partial.length - this.#partialBytes)
      if (buffer !== this.#direct) buffer.copy(this.#partial, this.#partialBytes, at, at + taken)
      this.#partialBytes += taken
      at += taken
      if (this.#partialBytes === this.#partial.length) this.#advance(this.#partial)
    }
    return true
  }

  /** Handles a full receive buffer, which holds either the size prefix or the whole frame. */
  #advance(partial: Buffer): void {
    if (partial.length === FRAME_SIZE_BYTES) {
      const size = partial.readInt32BE(0)
      if (size < 4 || size > RESPONSE_BYTES_MAX) {
        this.#fail(new PeerError(`${this.address} announced a response of ${size} bytes`))
        return
      }
      this.#partial = frameBuffer(FRAME_SIZE_BYTES + size)
      partial.copy(this.#partial)
      return
    }
    this.#partial = null
    this.#onResponse(partial.subarray(FRAME_SIZE_BYTES))
  }

  #onResponse(frame: Buffer): void {
    const correlationId = frame.readInt32BE(0)
    const waiting = this.#waiting.get(correlationId)
    if (waiting === undefined || this.#waiting.keys().next().value !== correlationId) {
      this.#fail(new PeerError(`${this.address} sent a response with the wrong correlation id (${correlationId})`))
      return
    }
    this.#waiting.delete(correlationId)
    try {
      waiting.resolve(decodeResponse(waiting.api, waiting.version, frame).response)
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error
      waiting.reject(new PeerError(`${this.address} sent an invalid response to ${waiting.api.name}`, { cause: error }))
      this.#fail(new PeerError(`${this.address} sent an invalid response`, { cause: error }))
    }
  }

  #fail(error: PeerError): void {
    if (this.#closed !== null) return
    this.#closed = error
    this.#timer?.cancel()
    this.#timer = null
    this.#connection.destroy()
    for (const waiting of this.#waiting.values()) waiting.reject(error)
    this.#waiting.clear()
  }
}
