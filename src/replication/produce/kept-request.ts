import type { Channel, RawRequest } from '../../request/raw-handler.js'
import type { RequestContext } from '../../request/request-context.js'

/** A larger copy uses a pooled buffer. New buffers of that size would cause frequent full garbage collections. */
const BORROWED_BYTES_MIN = 12 * 1024

/**
 * Keeps a request's bytes valid across event loop turns. Takes over the request's own buffer if there is one, and
 * otherwise copies the bytes out of the shared receive buffer.
 */
export class KeptRequest implements RawRequest {
  readonly buffer: Buffer
  readonly start: number
  readonly end: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly clientIdAt: number
  readonly clientIdBytes: number
  readonly channel: Channel
  /** The memory that the caller must account for; 0 if the connection does that. */
  readonly copiedBytes: number
  readonly #context: RequestContext
  readonly #release: (() => void) | null

  constructor(request: RawRequest) {
    const { buffer, clientIdAt, end, channel } = request
    const release = channel.keepBuffer?.(buffer) ?? null
    const isCopied = release === null
    const shift = isCopied ? clientIdAt : 0
    const loan = isCopied && end - shift >= BORROWED_BYTES_MIN ? channel.borrowBuffer?.(end - shift) : undefined
    this.#release = loan?.release ?? release
    this.buffer = isCopied ? (loan?.buffer ?? Buffer.allocUnsafe(end - shift)) : buffer
    if (isCopied) buffer.copy(this.buffer, 0, shift, end)
    this.copiedBytes = this.#release === null ? this.buffer.length : 0
    this.start = request.start - shift
    this.end = end - shift
    this.apiVersion = request.apiVersion
    this.correlationId = request.correlationId
    this.clientIdAt = clientIdAt - shift
    this.clientIdBytes = request.clientIdBytes
    this.channel = channel
    this.#context = request.context()
  }

  context(): RequestContext {
    return this.#context
  }

  /** Frees the request's buffer as soon as its staged records have been written. Call this only once. */
  release(): void {
    this.#release?.()
  }
}
