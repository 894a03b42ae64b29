import type { Channel, RawRequest } from '../../request/raw-handler.js'
import type { RequestContext } from '../../request/request-context.js'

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
  /** The size of the copied request; 0 if the request kept its own buffer. */
  readonly copiedBytes: number
  readonly #context: RequestContext
  readonly #release: (() => void) | null

  constructor(request: RawRequest) {
    const { buffer, clientIdAt, end, channel } = request
    this.#release = channel.keepBuffer?.(buffer) ?? null
    const isCopied = this.#release === null
    const shift = isCopied ? clientIdAt : 0
    this.buffer = isCopied ? Buffer.from(buffer.subarray(clientIdAt, end)) : buffer
    this.copiedBytes = isCopied ? this.buffer.length : 0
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
