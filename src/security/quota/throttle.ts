import type { Clock, Millis } from '../../runtime/ports.js'
import type { ClientQuotas, MeteredQuota, QuotaClient } from './client-quotas.js'

/** A connection that can be muted, so that it processes no new requests for a while. */
export interface ThrottledConnection {
  mute(durationMs: Millis): void
}

/** Converts milliseconds of work per second into `request_percentage`: 1 ms is 0.1%. */
const PERCENT_PER_MS = 0.1

/**
 * Enforces a client's quotas on its connection (KIP-219). The response is sent at once and carries the throttle time.
 * The connection is then muted for that long. Every method that returns a throttle time also does the muting.
 */
export class Throttle {
  /** When the current request began. The dispatcher sets it, so that Produce need not read the clock. */
  requestAt: Millis = 0
  /** The largest Fetch response that the quota allows. */
  readonly fetchBytesMax: number
  readonly #quotas: ClientQuotas
  readonly #version: number
  /**
   * A copy of the client id. It is not a Buffer, because a small Buffer keeps a whole slab of Node's buffer pool alive.
   */
  readonly #clientId: Uint8Array
  readonly #connection: ThrottledConnection
  readonly #clock: Clock
  readonly #produce: MeteredQuota | null
  readonly #fetch: MeteredQuota | null
  readonly #work: MeteredQuota | null

  constructor(quotas: ClientQuotas, client: QuotaClient, connection: ThrottledConnection, clock: Clock) {
    this.#quotas = quotas
    this.#clientId = new Uint8Array(Buffer.from(client.clientId ?? ''))
    this.#connection = connection
    this.#clock = clock
    this.#produce = quotas.rateOf('producer_byte_rate', client)
    this.#fetch = quotas.rateOf('consumer_byte_rate', client)
    this.#work = quotas.rateOf('request_percentage', client)
    this.#version = quotas.version
    this.fetchBytesMax = this.#fetch === null ? Infinity : Math.floor(this.#fetch.meter.burst(this.#fetch.perSecond))
  }

  /** Whether this throttle can serve the next request: same quotas, and same client id at `buffer[at, at + bytes)`. */
  appliesTo(buffer: Buffer, at: number, bytes: number): boolean {
    const clientId = this.#clientId
    if (this.#version !== this.#quotas.version || clientId.length !== Math.max(bytes, 0)) return false
    for (let i = 0; i < bytes; i++) {
      if (buffer[at + i] !== clientId[i]) return false
    }
    return true
  }

  get limitsWork(): boolean {
    return this.#work !== null
  }

  /** Counts time that the event loop spent for this client. */
  recordWork(from: Millis, to: Millis): void {
    this.#work?.meter.record((to - from) * PERCENT_PER_MS, to)
  }

  /** Returns the throttle time for any request but Produce and Fetch. */
  onRequest(): Millis {
    return this.#work === null ? 0 : this.#mute(this.#workThrottleMs(this.#clock.now()))
  }

  /** Counts produced bytes and returns the throttle time. The records are accepted even if the client is throttled. */
  onProduce(bytes: number, hasResponse: boolean): Millis {
    const now = this.requestAt
    const workMs = hasResponse ? this.#workThrottleMs(now) : 0
    if (this.#produce === null) return this.#mute(workMs)
    const { meter, perSecond } = this.#produce
    meter.record(bytes, now)
    return this.#mute(Math.max(workMs, meter.throttleMs(perSecond, now)))
  }

  /** Returns the throttle time for a Fetch. If it is above 0, the bytes are not counted and must not be sent. */
  onFetch(bytes: number): Millis {
    const now = this.#clock.now()
    const workMs = this.#workThrottleMs(now)
    if (this.#fetch === null) return this.#mute(workMs)
    const { meter, perSecond } = this.#fetch
    // Unlike in Kafka, an idle client is exempt from the byte rate, so that it can fetch a batch larger than its quota.
    const throttleMs = Math.max(workMs, meter.isIdle(now) ? 0 : meter.throttleMs(perSecond, now, bytes))
    if (throttleMs === 0 && bytes > 0) meter.record(bytes, now)
    return this.#mute(throttleMs)
  }

  /**
   * The throttle time for `request_percentage`. It is at most one window, because a garbage collection can make any
   * request look expensive.
   */
  #workThrottleMs(now: Millis): Millis {
    const work = this.#work
    return work === null ? 0 : Math.min(this.#quotas.windows.lengthMs, work.meter.throttleMs(work.perSecond, now))
  }

  #mute(throttleMs: Millis): Millis {
    if (throttleMs > 0) this.#connection.mute(throttleMs)
    return throttleMs
  }
}
