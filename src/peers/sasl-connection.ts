import { ErrorCode, errorName } from '#protocol/errors.js'
import { decodeResponse, encodeRequest, FRAME_SIZE_BYTES } from '#protocol/frame.js'
import { SaslAuthenticate } from '#protocol/messages/sasl-authenticate.js'
import { SaslHandshake } from '#protocol/messages/sasl-handshake.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { FrameCounter } from '../base/frame-counter.js'
import type { Clock, Connection, ConnectionHandler, Millis } from '../runtime/ports.js'
import type { ClientMechanism } from '../security/sasl/mechanism.js'

/** The connection logs in again after this fraction of the session's lifetime. */
const RENEWAL_SHARE = 0.75
const LOGIN_RESPONSE_BYTES_MAX = 1024 * 1024
const CLOSED = 'the peer closed the connection during authentication'

/** The peer has answered a login with an error. Other failures may be due to the network. */
export class LoginRefusedError extends Error {}

export interface SaslConnectionParts {
  readonly clientId?: string
  readonly mechanism: ClientMechanism
  readonly host?: string
  readonly clock: Clock
  /** The timeout of one login. */
  readonly timeoutMs: Millis
}

interface HeldWrite {
  readonly chunks: readonly Uint8Array[]
  readonly done: (() => void) | undefined
}

/**
 * An outgoing connection that logs in with SASL and re-authenticates before its session expires (KIP-368). To
 * re-authenticate, it holds new requests until earlier ones are answered and the login is complete. Each `write` must
 * contain exactly one request, and that request must expect a response.
 */
export class SaslConnection implements Connection {
  readonly remoteAddress: string
  readonly remotePort: number
  readonly localPort: number
  readonly #transport: Connection
  readonly #parts: SaslConnectionParts
  readonly #frames = new FrameCounter()
  #handler: ConnectionHandler | null = null
  #requests = 0
  #renewAt: Millis = Infinity
  #held: HeldWrite[] = []
  /** Aborts the running login; null if no login is running. */
  #abortLogin: ((error: Error) => void) | null = null
  #onLoginResponse: ((frame: Buffer) => void) | null = null
  #received: Buffer = Buffer.alloc(0)
  #failure: Error | null = null
  #isClosed = false

  private constructor(transport: Connection, parts: SaslConnectionParts) {
    this.#transport = transport
    this.#parts = parts
    this.remoteAddress = transport.remoteAddress
    this.remotePort = transport.remotePort
    this.localPort = transport.localPort
    transport.start({
      onData: (buffer, start, end) => this.#onData(buffer, start, end),
      nextBuffer: () => this.#handler?.nextBuffer?.() ?? null,
      onDrain: () => this.#handler?.onDrain(),
      onClose: error => this.#onClose(error),
    })
  }

  /** Logs in. If that fails, closes the transport and rejects. */
  static async open(transport: Connection, parts: SaslConnectionParts): Promise<SaslConnection> {
    const connection = new SaslConnection(transport, parts)
    await connection.#logIn()
    if (connection.#failure !== null) throw connection.#failure
    return connection
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler
    if (this.#isClosed) this.#parts.clock.soon(() => handler.onClose(this.#failure))
  }

  write(chunks: readonly Uint8Array[], done?: () => void): boolean {
    const isDue = this.#renewAt !== Infinity && this.#parts.clock.now() >= this.#renewAt
    if (this.#isClosed || (!isDue && this.#held.length === 0)) return this.#send(chunks, done)
    this.#held.push({ chunks, done })
    this.#renewWhenQuiet()
    return true
  }

  get bytesWaiting(): number {
    return this.#transport.bytesWaiting
  }

  get bytesLeaving(): number {
    return this.#transport.bytesLeaving
  }

  resume(): void {
    this.#transport.resume()
  }

  end(): void {
    this.#transport.end()
  }

  discard(): void {
    this.#transport.discard?.()
  }

  destroy(): void {
    this.#transport.destroy()
  }

  #send(chunks: readonly Uint8Array[], done: (() => void) | undefined): boolean {
    this.#requests++
    return this.#transport.write(chunks, done)
  }

  #renewWhenQuiet(): void {
    if (this.#abortLogin === null && this.#failure === null && this.#frames.completed === this.#requests)
      void this.#logIn()
  }

  /** Logs in, then sends the held requests. A failure closes the connection instead of rejecting. */
  async #logIn(): Promise<void> {
    const { clock, timeoutMs } = this.#parts
    const startedAt = clock.now()
    const aborted = new Promise<never>((_, reject) => {
      this.#abortLogin = reject
    })
    const timer = clock.at(startedAt + timeoutMs, () => this.#fail(new Error('authentication timed out')))
    try {
      const lifetimeMs = await Promise.race([this.#exchange(), aborted])
      this.#renewAt = lifetimeMs > 0 ? clock.now() + lifetimeMs * RENEWAL_SHARE : Infinity
      for (const { chunks, done } of this.#held.splice(0)) this.#send(chunks, done)
    } catch (error) {
      this.#fail(error as Error)
    } finally {
      timer.cancel()
      this.#abortLogin = null
    }
  }

  /** Exchanges the SASL messages. Resolves with the lifetime of the session, or 0 if it does not expire. */
  async #exchange(): Promise<Millis> {
    const { mechanism, host } = this.#parts
    const { errorCode, mechanisms } = await this.#call(SaslHandshake, { mechanism: mechanism.name })
    if (errorCode !== ErrorCode.NONE) {
      const enabled = mechanisms.length > 0 ? mechanisms.join(', ') : 'none'
      throw new LoginRefusedError(`the listener does not accept ${mechanism.name}; its SASL mechanisms: ${enabled}`)
    }
    const login = mechanism.begin(host, mechanisms)
    let lifetimeMs = 0
    for (let authBytes = await login.step(null); authBytes !== null;) {
      const response = await this.#call(SaslAuthenticate, { authBytes })
      if (response.errorCode !== ErrorCode.NONE) {
        throw new LoginRefusedError(response.errorMessage ?? errorName(response.errorCode))
      }
      lifetimeMs = response.sessionLifetimeMs
      authBytes = await login.step(Buffer.from(response.authBytes))
    }
    return lifetimeMs
  }

  /** Sends SaslHandshake or SaslAuthenticate in version 1, which every Kafka with KRaft supports. */
  async #call<Q extends Fields, R extends Fields>(api: Api<Q, R>, request: Encodable<Q>): Promise<DecodedFields<R>> {
    if (this.#isClosed) throw new Error(CLOSED)
    const frame = await new Promise<Buffer>(resolve => {
      this.#onLoginResponse = resolve
      const { clientId = 'ottla' } = this.#parts
      this.#transport.write(encodeRequest(api, { version: 1, correlationId: 0, clientId }, request))
    })
    return decodeResponse(api, 1, frame).response
  }

  #onData(buffer: Buffer, start: number, end: number): boolean {
    if (this.#abortLogin !== null || this.#handler === null) {
      this.#onLoginData(buffer.subarray(start, end))
      return true
    }
    this.#frames.add(buffer, start, end)
    const readsOn = this.#handler.onData(buffer, start, end)
    if (this.#held.length > 0) this.#renewWhenQuiet()
    return readsOn
  }

  #onLoginData(bytes: Buffer): void {
    const received = Buffer.concat([this.#received, bytes])
    this.#received = received
    if (received.length < FRAME_SIZE_BYTES) return
    const frameBytes = FRAME_SIZE_BYTES + received.readUInt32BE(0)
    const respond = this.#onLoginResponse
    if (respond === null || frameBytes > LOGIN_RESPONSE_BYTES_MAX || received.length > frameBytes) {
      this.#fail(new Error('the authentication response is invalid; check the security protocol of the listener'))
    } else if (received.length === frameBytes) {
      this.#received = Buffer.alloc(0)
      this.#onLoginResponse = null
      respond(received.subarray(FRAME_SIZE_BYTES))
    }
  }

  #fail(error: Error): void {
    this.#failure ??= error
    this.#abortLogin?.(error)
    this.#transport.destroy()
  }

  #onClose(error: Error | null): void {
    this.#isClosed = true
    // Abort the login only if it is waiting for a response. If the peer sent a refusal just before closing, the login
    // is about to fail with that refusal, which says more than "connection closed".
    if (this.#onLoginResponse !== null) this.#abortLogin?.(error ?? new Error(CLOSED))
    for (const { done } of this.#held.splice(0)) done?.()
    this.#handler?.onClose(this.#failure ?? error)
  }
}
