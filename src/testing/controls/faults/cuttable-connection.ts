import type { Clock, Connection, ConnectionHandler } from '../../../runtime/ports.js'

/** The network link from one node to another, which a test can cut. */
export interface Link {
  isCut(): boolean
  /** Calls `proceed` when the link is healed. A function that is registered several times is called only once. */
  onceHealed(proceed: () => void): void
  readonly clock: Clock
}

/** An outgoing connection that holds back all data and close events, in both directions, while its link is cut. */
export class CuttableConnection implements Connection {
  readonly remoteAddress: string
  readonly remotePort: number
  readonly localPort: number
  readonly inner: Connection
  readonly link: Link
  /** Receives the connection's events. It is null before `start` and after the connection has closed. */
  #handler: ConnectionHandler | null = null
  #unsent: { readonly chunks: readonly Uint8Array[]; readonly done: (() => void) | undefined }[] = []
  #unsentBytes = 0
  /** Bytes that arrived during a cut. Reading pauses after the first chunk, which bounds this buffer. */
  #unread: Buffer[] = []
  #peerClosed: { readonly error: Error | null } | null = null
  #closing: 'end' | 'destroy' | null = null

  constructor(inner: Connection, link: Link) {
    this.inner = inner
    this.link = link
    this.remoteAddress = inner.remoteAddress
    this.remotePort = inner.remotePort
    this.localPort = inner.localPort
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler
    this.inner.start({
      onData: (buffer, start, end) => {
        if (!this.#holds()) return handler.onData(buffer, start, end)
        this.#unread.push(Buffer.from(buffer.subarray(start, end)))
        return false
      },
      onDrain: () => this.#handler?.onDrain(),
      onClose: error => {
        if (this.#closing !== 'destroy' && this.#holds()) this.#peerClosed = { error }
        else this.#reportClose(error)
      },
    })
  }

  write(chunks: readonly Uint8Array[], done?: () => void): boolean {
    if (this.#closing !== null) {
      done?.()
      return false
    }
    if (!this.#holds()) return this.inner.write(chunks, done)
    this.#unsent.push({ chunks, done })
    for (const chunk of chunks) this.#unsentBytes += chunk.length
    return false
  }

  get bytesWaiting(): number {
    return this.inner.bytesWaiting + this.#unsentBytes
  }

  get bytesLeaving(): number {
    return this.inner.bytesLeaving
  }

  resume(): void {
    if (this.#unread.length === 0) this.inner.resume()
  }

  end(): void {
    this.#closing ??= 'end'
    if (!this.#holds()) this.inner.end()
  }

  destroy(): void {
    this.#closing = 'destroy'
    this.#unsentBytes = 0
    for (const { done } of this.#unsent.splice(0)) done?.()
    if (this.#holds()) this.link.clock.soon(() => this.#reportClose(null))
    else this.inner.destroy()
  }

  /** Returns whether the link is cut. If it is, also schedules `#catchUp` for when the link is healed. */
  #holds(): boolean {
    if (!this.link.isCut()) return false
    this.link.onceHealed(this.#catchUp)
    return true
  }

  readonly #catchUp = (): void => {
    let isDrained = false
    this.#unsentBytes = 0
    for (const { chunks, done } of this.#unsent.splice(0)) isDrained = this.inner.write(chunks, done)
    if (this.#closing !== null) this.inner[this.#closing]()
    else if (isDrained) this.#handler?.onDrain()
    const unread = Buffer.concat(this.#unread.splice(0))
    if (unread.length > 0 && this.#closing === null && this.#handler?.onData(unread, 0, unread.length)) this.resume()
    if (this.#peerClosed !== null) this.#reportClose(this.#peerClosed.error)
  }

  #reportClose(error: Error | null): void {
    const handler = this.#handler
    this.#handler = null
    handler?.onClose(error)
  }
}
