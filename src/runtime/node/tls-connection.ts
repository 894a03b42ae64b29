import type { Socket } from 'node:net'
import type { TLSSocket } from 'node:tls'
import type { Connection, ConnectionHandler } from '../ports.js'
import { soon } from './real-time.js'
import { resetSocket } from './reset-socket.js'
import { handshakeError, tlsReason } from './tls-errors.js'
import { type TlsReadBuffers, TlsReader } from './tls-reader.js'

/**
 * How many bytes are encrypted at a time. Node.js encrypts a whole write into one buffer, and keeps it until the
 * connection closes. Slicing bounds this memory, and lets the peer decrypt one slice while we encrypt the next.
 */
const SLICE_BYTES = 256 * 1024

/** `write` returns false when at least this many bytes are queued or still being written to the socket. */
const HIGH_WATER_BYTES = 64 * 1024

/** Starts TLS on a socket. Calls `onSecure` if the peer is accepted; otherwise destroys the TLS socket. */
export type Handshake = (plain: Socket, onSecure: (peerCertificate: Buffer | null) => void) => TLSSocket

/** An entry of the write queue. Only the last chunk of a write carries the `done` callback. */
interface Chunk {
  bytes: Uint8Array
  done: (() => void) | undefined
  next: Chunk | null
}

export class TlsConnection implements Connection {
  readonly remoteAddress: string
  readonly remotePort: number
  readonly localPort: number
  readonly #plain: Socket
  readonly #buffers: TlsReadBuffers
  readonly #handshake: Handshake
  #socket: TLSSocket | null = null
  /** Delivers decrypted data to the handler. Null until the peer is verified, so no unverified data gets through. */
  #reader: TlsReader | null = null
  #handler: ConnectionHandler | null = null
  #onHandshake: ((error: Error | null) => void) | null = null
  #error: Error | null = null
  /** Whether `end` or `destroy` has been called locally. */
  #ends = false
  #closed = false

  #first: Chunk | null = null
  #last: Chunk | null = null
  #bytesWaiting = 0
  /** The size of the slice that the socket is writing; -1 while it is idle. */
  #sliceBytes = -1
  readonly #sliceDones: (() => void)[] = []
  #wantsDrain = false

  constructor(addresses: Connection, plain: Socket, buffers: TlsReadBuffers, handshake: Handshake) {
    this.remoteAddress = addresses.remoteAddress
    this.remotePort = addresses.remotePort
    this.localPort = addresses.localPort
    this.#plain = plain
    this.#buffers = buffers
    this.#handshake = handshake
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler
    if (this.#closed) handler.onClose(this.#error)
    else if (this.#socket === null) this.shakeHands(null)
    else this.#reader?.start(handler)
  }

  /** Starts the TLS handshake. A client calls this before `start`. */
  shakeHands(onHandshake: ((error: Error | null) => void) | null): void {
    this.#onHandshake = onHandshake
    if (this.#plain.destroyed) {
      soon(() => this.#onSocketClose())
      return
    }
    const socket = this.#handshake(this.#plain, certificate => this.#onSecure(socket, certificate))
    this.#socket = socket
    // Node.js decrypts the peer's close together with its last requests. Those must be handled before we close too.
    socket.allowHalfOpen = true
    socket.on('error', (error: Error) => {
      this.#error ??= this.#reader === null ? handshakeError(error) : new Error(tlsReason(error), { cause: error })
      socket.destroy()
    })
    socket.on('end', () => {
      if (this.#reader === null) socket.destroy()
      else this.#reader.finish(() => this.#handler?.onEnd?.() || this.end())
    })
    socket.on('close', () => this.#onSocketClose())
  }

  #onSecure(socket: TLSSocket, peerCertificate: Buffer | null): void {
    if (socket.destroyed) return
    this.#reader = new TlsReader(socket, this.#buffers)
    if (this.#handler !== null) {
      this.#reader.start(this.#handler)
      this.#handler.onSecure?.(peerCertificate)
    }
    this.#onHandshake?.(null)
    this.#writeSlice()
  }

  peerCertificate(): Buffer | null {
    return this.#socket?.getPeerCertificate()?.raw ?? null
  }

  resume(): void {
    this.#reader?.resume()
  }

  write(chunks: readonly Uint8Array[], done?: () => void): boolean {
    if (this.#ends || this.#plain.destroyed) {
      done?.()
      return false
    }
    for (let i = 0; i < chunks.length; i++) {
      const chunk: Chunk = { bytes: chunks[i]!, done: i === chunks.length - 1 ? done : undefined, next: null }
      if (this.#last === null) this.#first = chunk
      else this.#last.next = chunk
      this.#last = chunk
      this.#bytesWaiting += chunk.bytes.length
    }
    this.#writeSlice()
    if (this.#bytesWaiting < HIGH_WATER_BYTES) return true
    this.#wantsDrain = true
    return false
  }

  #writeSlice(): void {
    const socket = this.#socket
    if (this.#sliceBytes !== -1 || this.#reader === null || socket?.writable !== true) return
    if (this.#first === null) {
      if (this.#ends) socket.end()
      return
    }
    this.#sliceBytes = 0
    socket.cork()
    for (let isLast = false; !isLast;) {
      const bytes = this.#take(SLICE_BYTES - this.#sliceBytes)
      this.#sliceBytes += bytes.length
      isLast = this.#first === null || this.#sliceBytes === SLICE_BYTES
      socket.write(bytes, isLast ? this.#onWritten : undefined)
    }
    socket.uncork()
  }

  /** Dequeues up to `bytesMax` bytes from the first chunk. */
  #take(bytesMax: number): Uint8Array {
    const chunk = this.#first!
    const { bytes } = chunk
    if (bytes.length > bytesMax) {
      chunk.bytes = bytes.subarray(bytesMax)
      return bytes.subarray(0, bytesMax)
    }
    if (chunk.done !== undefined) this.#sliceDones.push(chunk.done)
    this.#first = chunk.next
    if (this.#first === null) this.#last = null
    return bytes
  }

  #onWritten = (error?: Error | null): void => {
    if (error || this.#plain.destroyed) return
    this.#bytesWaiting -= this.#sliceBytes
    this.#releaseSlice()
    this.#sliceBytes = -1
    this.#writeSlice()
    if (this.#wantsDrain && this.#bytesWaiting === 0) {
      this.#wantsDrain = false
      this.#handler?.onDrain()
    }
  }

  #releaseSlice(): void {
    for (const done of this.#sliceDones) done()
    this.#sliceDones.length = 0
  }

  get bytesWaiting(): number {
    return this.#bytesWaiting
  }

  get bytesLeaving(): number {
    if (this.#sliceBytes === -1) return this.#bytesWaiting
    // Subtract the part of the slice that is already sent. The unsent part is in the TCP handle's write queue.
    const handle = (this.#plain as unknown as { _handle: { writeQueueSize?: number } | null })._handle
    return this.#bytesWaiting - Math.max(0, this.#sliceBytes - (handle?.writeQueueSize ?? this.#sliceBytes))
  }

  end(): void {
    if (this.#reader === null) this.destroy()
    this.#ends = true
    this.#reader?.discard()
    this.#writeSlice()
  }

  discard(): void {
    resetSocket(this.#plain)
  }

  destroy(): void {
    this.#ends = true
    const socket = this.#socket ?? this.#plain
    socket.destroy()
    this.#reader?.discard()
  }

  #onSocketClose(): void {
    const hasLostOutput = this.#bytesWaiting > 0
    while (this.#first !== null) this.#take(Number.POSITIVE_INFINITY)
    this.#bytesWaiting = 0
    this.#sliceBytes = -1
    this.#releaseSlice()
    if (this.#reader !== null) {
      // After a failed write, report the close at once, because a paused handler may be waiting for `onDrain`.
      if (hasLostOutput) this.#reader.discard()
      this.#reader.finish(() => this.#onClose())
      return
    }
    // A health check opens the port and sends nothing. That is not a failed handshake.
    if (this.#plain.bytesRead === 0 && this.#onHandshake === null) this.#error = null
    else if (!this.#ends) this.#error ??= handshakeError(null)
    this.#onHandshake?.(this.#error ?? handshakeError(null))
    this.#onClose()
  }

  #onClose(): void {
    if (this.#closed) return
    this.#closed = true
    this.#handler?.onClose(this.#error)
  }
}
