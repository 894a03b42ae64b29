import type { TLSSocket } from 'node:tls'
import { bufferGuard } from '#protocol/buffer-guard.js'
import type { ConnectionHandler } from '../ports.js'
import { readInto } from './read-into.js'
import { soon } from './real-time.js'

/** The maximum plaintext size of one TLS record. */
const RECORD_BYTES = 16 * 1024
const STAGE_BYTES = 256 * 1024

/**
 * The read buffers shared by all TLS connections of one network.
 *
 * Node.js delivers each TLS record separately, which would make the handler append and respond every 16 KiB. So one
 * connection's records are collected in a staging buffer. That buffer is flushed to the handler when it is full, when
 * another connection reads, or at the end of the event loop turn.
 */
export class TlsReadBuffers {
  /** The buffer that TLS records are decrypted into. If null, 'data' events allocate a buffer per record. */
  readonly record: Buffer | null
  readonly #stage = Buffer.allocUnsafeSlow(STAGE_BYTES)
  #stagedBytes = 0
  #owner: TlsReader | null = null
  #isScheduled = false

  constructor(sharedBuffer: boolean) {
    this.record = sharedBuffer ? Buffer.allocUnsafeSlow(RECORD_BYTES) : null
  }

  /**
   * Prepares the shared staging buffer for more data from `reader`. Flushes the buffer if it holds another reader's
   * data or is too full. Returns whether the buffer is now empty.
   */
  makeRoom(reader: TlsReader, bytes: number): boolean {
    if (this.#owner !== reader || this.#stagedBytes + bytes > STAGE_BYTES) this.flush()
    return this.#owner === null
  }

  stage(reader: TlsReader, bytes: Buffer, start: number, end: number): void {
    this.#owner = reader
    this.#stagedBytes += bytes.copy(this.#stage, this.#stagedBytes, start, end)
    if (this.#isScheduled) return
    this.#isScheduled = true
    soon(this.#onTurnEnd)
  }

  #onTurnEnd = (): void => {
    this.#isScheduled = false
    this.flush()
  }

  flush(): void {
    const owner = this.#owner
    const bytes = this.#stagedBytes
    this.#owner = null
    this.#stagedBytes = 0
    owner?.deliver(this.#stage, bytes)
    bufferGuard()?.onExpire(this.#stage, bytes)
  }
}

/** Passes the plaintext of one socket to its handler. */
export class TlsReader {
  readonly #socket: TLSSocket
  readonly #buffers: TlsReadBuffers
  #handler: ConnectionHandler | null = null
  #paused = true
  #resumes = false
  #discards = false
  /** TLS records received while paused. Even then, Node.js decrypts the rest of its last read (up to 64 KiB). */
  readonly #held: Buffer[] = []
  #onFinished: (() => void) | null = null

  constructor(socket: TLSSocket, buffers: TlsReadBuffers) {
    this.#socket = socket
    this.#buffers = buffers
    const { record } = buffers
    if (record !== null && readInto(socket, record, length => this.#onRecord(record, length))) return
    socket.on('data', (chunk: Buffer) => this.#onRecord(chunk, chunk.length))
  }

  start(handler: ConnectionHandler): void {
    this.#handler = handler
    if (this.#held.length === 0 && this.#onFinished === null) this.#paused = false
    else this.resume()
  }

  #onRecord(record: Buffer, end: number): void {
    const isFirst = this.#buffers.makeRoom(this, end)
    let at = 0
    while (at < end && !this.#discards) {
      if (this.#paused) {
        this.#held.push(Buffer.from(record.subarray(at, end)))
        this.#socket.pause()
        return
      }
      const target = isFirst ? (this.#handler!.nextBuffer?.() ?? null) : null
      if (target === null) {
        this.#buffers.stage(this, record, at, end)
        return
      }
      const length = record.copy(target, 0, at, end)
      at += length
      this.deliver(target, length)
    }
  }

  deliver(buffer: Buffer, length: number): void {
    if (this.#discards || this.#handler!.onData(buffer, 0, length) || this.#discards) return
    this.#paused = true
    this.#socket.pause()
  }

  /** Resumes reading asynchronously, so that the handler is never called reentrantly. */
  resume(): void {
    if (!this.#paused || this.#resumes || this.#handler === null) return
    this.#resumes = true
    soon(() => {
      this.#resumes = false
      this.#paused = false
      for (const record of this.#held.splice(0)) this.#onRecord(record, record.length)
      this.#buffers.flush()
      if (this.#paused) return
      this.#socket.resume()
      this.#finish()
    })
  }

  /**
   * Call this when no more input can arrive. Calls `onFinished` once the handler has taken all input and asks for more,
   * or once the input is discarded. A paused handler still has requests to process, and would drop them at a close.
   * A later call replaces `onFinished`.
   */
  finish(onFinished: () => void): void {
    this.#buffers.flush()
    this.#onFinished = onFinished
    if (!this.#paused || this.#discards) this.#finish()
  }

  #finish(): void {
    const onFinished = this.#onFinished
    this.#onFinished = null
    onFinished?.()
  }

  /** Discards all further input, but keeps reading to detect when the connection closes. */
  discard(): void {
    this.#discards = true
    this.#held.length = 0
    this.#socket.resume()
    if (this.#onFinished !== null) soon(() => this.#finish())
  }
}
