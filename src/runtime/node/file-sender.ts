import type net from 'node:net'
import type { LinuxCalls } from '#storage/system/node-linux-calls.js'
import type { FileRange } from '../ports.js'

/**
 * sendfile cannot notify us when a full socket has room again. So we pass this many bytes to `socket.write`, and
 * continue in its callback.
 */
const WAKING_BYTES = 16 * 1024
/** Bytes that have left the page cache are read off the event loop in pieces of this size. */
const COLD_BYTES = 128 * 1024

interface Write {
  readonly parts: readonly (Uint8Array | FileRange)[]
  readonly done: (() => void) | undefined
}

/**
 * Handles a socket's writes while its queue contains file ranges. The ranges go from the page cache straight to the
 * socket's file descriptor with sendfile, bypassing Node.js. Two rules make that safe:
 *
 * - The descriptor is used only while Node.js has nothing queued for it, so the bytes keep their order.
 * - The descriptor is looked up before each call, because a closed socket's number may be reused for another peer.
 *
 * If a range becomes unreadable, the connection is destroyed, because the peer has already received the range's size.
 * This applies even to the ranges of an unfinished write that were already passed to the kernel. The kernel only refers
 * to the file's pages, so a truncation may have corrupted them, and the peer must never see that write complete.
 */
export class FileSender {
  /** The number of queued bytes that were not passed to Node.js or the kernel yet. */
  bytes = 0
  readonly #socket: net.Socket
  readonly #calls: LinuxCalls
  readonly #onIdle: () => void
  readonly #writes: Write[] = []
  /** The progress of the first write: the index of its current part, and the position in that part. */
  #part = 0
  #from = 0
  /** The number of chunks passed to Node.js whose write callback is still pending. */
  #unreported = 0
  #isReading = false
  #isSending = false

  /** `onIdle` is called when all writes are done. The socket's own queue must be empty at the first `add`. */
  constructor(socket: net.Socket, calls: LinuxCalls, onIdle: () => void) {
    this.#socket = socket
    this.#calls = calls
    this.#onIdle = onIdle
  }

  get isIdle(): boolean {
    return this.#writes.length === 0
  }

  add(parts: readonly (Uint8Array | FileRange)[], done: (() => void) | undefined): void {
    for (const part of parts) this.bytes += part.length
    this.#writes.push({ parts, done })
    this.#send()
  }

  /** Drops all queued writes and calls their `done` callbacks. Call this when the socket has closed. */
  abandon(): void {
    this.bytes = 0
    this.#part = 0
    this.#from = 0
    for (const { done } of this.#writes.splice(0)) done?.()
  }

  #send(): void {
    if (this.#isSending || this.isIdle) return
    const socket = this.#socket
    this.#isSending = true
    this.#checkSentRanges()
    while (!this.isIdle && !this.#isReading && !socket.destroyed && socket.writableLength === 0) this.#step()
    this.#isSending = false
    if (this.isIdle) this.#onIdle()
  }

  #checkSentRanges(): void {
    const { parts } = this.#writes[0]!
    try {
      for (let index = 0; index <= this.#part && index < parts.length; index++) {
        const part = parts[index]!
        if (!(part instanceof Uint8Array)) part.requireIntact()
      }
    } catch (error) {
      this.#socket.destroy(error as Error)
    }
  }

  #step(): void {
    const { parts, done } = this.#writes[0]!
    const part = parts[this.#part]
    if (part === undefined) {
      this.#writes.shift()
      this.#part = 0
      done?.()
    } else if (this.#from === part.length) {
      this.#part++
      this.#from = 0
    } else if (!this.#socket.writable) {
      this.#socket.destroy()
    } else if (part instanceof Uint8Array) {
      this.#sendBytes(this.#from === 0 ? part : part.subarray(this.#from), parts[this.#part + 1] !== undefined)
    } else {
      try {
        this.#sendRange(part)
      } catch (error) {
        this.#socket.destroy(error as Error)
      }
    }
  }

  #sendBytes(bytes: Uint8Array, isFollowed: boolean): void {
    const sent = isFollowed ? this.#calls.sendMore(descriptorOf(this.#socket), bytes) : 0
    // Fall back to `socket.write` if no bytes were sent directly. It also reports any socket error.
    if (sent > 0) this.#advance(sent)
    else this.#hand(bytes)
  }

  #sendRange(range: FileRange): void {
    const sent = range.send(descriptorOf(this.#socket), this.#from)
    if (sent > 0) {
      this.#advance(sent)
      return
    }
    const left = range.length - this.#from
    const copy = range.readCached(this.#from, Math.min(left, WAKING_BYTES))
    if (copy !== null) {
      this.#hand(copy)
      return
    }
    this.#isReading = true
    range.read(this.#from, Math.min(left, COLD_BYTES)).then(
      bytes => {
        this.#isReading = false
        if (!this.#socket.destroyed) this.#checkSentRanges()
        if (this.#socket.destroyed) return
        this.#hand(bytes)
        this.#send()
      },
      error => this.#socket.destroy(error),
    )
  }

  /** Sends bytes with an ordinary `socket.write` instead of sendfile. */
  #hand(bytes: Uint8Array): void {
    this.#advance(bytes.length)
    this.#unreported++
    this.#socket.write(bytes, this.#onWritten)
  }

  readonly #onWritten = (): void => {
    if (--this.#unreported === 0) this.#send()
  }

  #advance(bytes: number): void {
    this.#from += bytes
    this.bytes -= bytes
  }
}

/** The descriptor of a socket; negative if it has none. */
export function descriptorOf(socket: net.Socket): number {
  return (socket as unknown as { _handle: { fd?: number } | null })._handle?.fd ?? -1
}
