import { PeerError } from '../../peers/peer.js'
import type { Channel, Response, Responses } from '../../request/raw-handler.js'
import { OWN_PROCESS } from '../../request/request-context.js'
import { OWN_SESSION } from '../../security/session.js'

/** A stand-in connection for one request that a node sends to itself. */
export class OwnChannel implements Channel, Responses, Response {
  readonly id = OWN_PROCESS
  readonly listenerName: string
  readonly session = OWN_SESSION
  readonly throttle = null
  readonly responses = this
  readonly at = 0
  buffer = Buffer.alloc(0)
  closed = false
  /** The response. Rejects with PeerError if the channel is closed first. */
  readonly frame: Promise<Buffer>
  readonly #onClose = new Set<() => void>()
  #resolve: (frame: Promise<Buffer>) => void = () => {}
  #reject: (error: Error) => void = () => {}

  constructor(listenerName: string) {
    this.listenerName = listenerName
    this.frame = new Promise((resolve, reject) => {
      this.#resolve = resolve
      this.#reject = reject
    })
  }

  get isClosed(): boolean {
    return this.closed
  }

  onceClosed(forget: () => void): () => void {
    this.#onClose.add(forget)
    return () => this.#onClose.delete(forget)
  }

  onceLeft(forget: () => void): () => void {
    return this.onceClosed(forget)
  }

  refuse(why: string): void {
    if (this.closed) return
    this.closed = true
    this.#reject(new PeerError(why))
    for (const forget of this.#onClose) forget()
  }

  reserve(bytes: number): void {
    this.buffer = Buffer.allocUnsafe(bytes)
  }

  commit(end: number): void {
    this.send([this.buffer.subarray(0, end)])
  }

  defer(): Response {
    return this
  }

  /**
   * Resolves `frame` with a copy of the response. The copy is made in a microtask, because log writes are flushed after
   * the handler returns, and a failed write still changes the response bytes.
   */
  send(chunks: readonly Uint8Array[], release?: () => void): void {
    this.#resolve(
      Promise.resolve().then(() => {
        const frame = Buffer.concat(chunks)
        release?.()
        return frame
      }),
    )
  }

  sendNothing(): void {
    this.refuse('the request has no response')
  }
}
