import { FrameCounter } from '../../../base/frame-counter.js'
import type { Connection, ConnectionHandler } from '../../../runtime/ports.js'

/**
 * A plaintext client connection that can be handed over to the restarted node during a reset. A node keeps no state for
 * an idle connection, so it can stay open. That avoids a reconnect, which takes librdkafka up to two seconds.
 */
export class MovableConnection implements Connection {
  readonly remoteAddress: string
  readonly remotePort: number
  readonly localPort: number
  readonly #inner: Connection
  readonly #keep: (connection: MovableConnection) => boolean
  readonly #requests = new FrameCounter()
  readonly #responses = new FrameCounter()
  /** The handler of the node that owns the connection; null during the handover to the restarted node. */
  #handler: ConnectionHandler | null = null
  #isStarted = false
  #isEnding = false
  #isClosed = false

  /** `keep` is called when a node destroys the idle connection. If it returns true, the connection stays open. */
  constructor(inner: Connection, keep: (connection: MovableConnection) => boolean) {
    this.#inner = inner
    this.#keep = keep
    this.remoteAddress = inner.remoteAddress
    this.remotePort = inner.remotePort
    this.localPort = inner.localPort
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler
    if (this.#isClosed) handler.onClose(null)
    if (this.#isStarted) return
    this.#isStarted = true
    this.#inner.start({
      onData: (buffer, start, end) => this.#onData(buffer, start, end),
      nextBuffer: () => this.#handler?.nextBuffer?.() ?? null,
      onDrain: () => this.#handler?.onDrain(),
      onEnd: () => this.#onEnd(),
      onClose: error => {
        this.#isClosed = true
        this.#handler?.onClose(error)
      },
    })
  }

  #onData(buffer: Buffer, start: number, end: number): boolean {
    this.#requests.add(buffer, start, end)
    if (this.#handler !== null) return this.#handler.onData(buffer, start, end)
    // A request has arrived during the restart. Close the connection, as it may refer to the state before the reset.
    this.destroy()
    return false
  }

  #onEnd(): boolean {
    this.#isEnding = true
    return this.#handler?.onEnd?.() ?? false
  }

  write(chunks: readonly Uint8Array[], done?: () => void): boolean {
    for (const chunk of chunks) this.#responses.add(chunk, 0, chunk.length)
    return this.#inner.write(chunks, done)
  }

  expectRequest(): void {
    this.#inner.expectRequest?.()
  }

  get bytesWaiting(): number {
    return this.#inner.bytesWaiting
  }

  get bytesLeaving(): number {
    return this.#inner.bytesLeaving
  }

  resume(): void {
    this.#inner.resume()
  }

  end(): void {
    this.#isEnding = true
    this.#inner.end()
  }

  destroy(): void {
    const isAnswered = this.#requests.begun === this.#responses.begun && this.#responses.isBetweenFrames
    const isIdle = isAnswered && this.bytesWaiting === 0 && !this.#isEnding && this.#handler !== null
    if (isIdle && this.#keep(this)) {
      // Tell the old node that the connection has closed, so that it drops its reference. The connection will point to
      // the new node, so that reference would keep the new node from being garbage-collected.
      void Promise.resolve(this.#handler).then(handler => handler?.onClose(null))
      this.#handler = null
      this.#inner.resume()
    } else {
      this.#isEnding = true
      this.#inner.destroy()
    }
  }
}
