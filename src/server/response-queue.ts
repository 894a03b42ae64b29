import { emptyList } from '../base/lists.js'
import type { DeferredOrder, Response, Responses } from '../request/raw-handler.js'
import type { BufferPool } from '../runtime/buffer-pool.js'
import type { MemoryBudget } from '../runtime/memory-budget.js'
import type { Connection, FileRange } from '../runtime/ports.js'

const NO_BYTES = Buffer.alloc(0)
const NO_CHUNKS: readonly Uint8Array[] = []

/** The size of the buffer that small responses share. */
const OUT_BYTES = 16 * 1024

/** Settled slots are removed from the start of the array once there are this many of them. */
const SLOTS_COMPACTED = 256

/** The socket operations used to send responses. A response is never split across writes. */
export type ResponseOutput = Pick<Connection, 'write' | 'bytesWaiting' | 'takesFiles' | 'writeFiles'>

export interface ResponseQueueEvents {
  /** Called when there are responses to send. The connection must then call `flush` at the end of the turn. */
  onReady(): void
  /** Called when a response is complete or has been sent, so that waiting requests may start. */
  onRoom(): void
}

/** Counts the pipelined requests of all connections: every request in progress except the first of its connection. */
export interface QueuedRequests {
  count: number
}

/** Is notified when a deferred response is ready, for metrics. */
export interface ResponseObserver {
  /** Records a response of `bytes` bytes to a request that was received at `startedAt`. */
  onResponse(bytes: number, startedAt: number): void
}

/**
 * The responses of one connection, sent in the order of the requests.
 *
 * Most requests get their response while they are handled. These responses share a buffer (`reserve`, `commit`), which
 * is sent with one system call (`flush`). A request whose response comes later takes a slot (`defer`). Responses after
 * it wait in slots too, even if they are ready. From the oldest response to the newest:
 *
 *   sent | ready, not flushed    | pending, ready, ready, pending
 *        | in #out and #chunks   | in #slots
 */
export class ResponseQueue implements Responses {
  /** The buffer and position at which to write the response. Valid after `reserve`. */
  buffer: Buffer = NO_BYTES
  at = 0
  /** The number of unanswered deferred requests, in total and per DeferredOrder. */
  pending = 0
  pendingSerial = 0
  pendingLookups = 0
  pendingCommits = 0
  pendingAlone = 0
  pendingChained = 0
  keptBytes = 0
  /** The current request's metrics observer and start time. `defer` saves both until the response is ready. */
  observer: ResponseObserver | null = null
  startedAt = 0
  /** The total size of all responses so far, in bytes. */
  totalBytes = 0
  /** An observer called with the response bytes before each socket write. They are valid only during the call. */
  onWrite: ((chunks: readonly Uint8Array[]) => void) | null = null

  #transport: ResponseOutput
  readonly #pool: BufferPool
  readonly #budget: MemoryBudget
  readonly #queued: QueuedRequests
  readonly #events: ResponseQueueEvents
  #closed = false

  /** The buffer shared by small responses, and the number of unflushed bytes in it. */
  #out: Buffer | null = null
  #outEnd = 0
  #chunks: Uint8Array[] = []
  #releases: (() => void)[] = []
  #readyBytes = 0
  #holds = 0

  readonly #slots: Slot[] = []
  #head = 0
  #blockedBytes = 0

  constructor(
    transport: Connection,
    pool: BufferPool,
    budget: MemoryBudget,
    queued: QueuedRequests,
    events: ResponseQueueEvents,
  ) {
    this.#transport = transport
    this.#pool = pool
    this.#budget = budget
    this.#queued = queued
    this.#events = events
  }

  /** Writes to `output` instead of the transport from now on. */
  redirect(output: ResponseOutput): void {
    this.#transport = output
  }

  /** The number of response bytes not yet handed to the operating system. */
  get unsentBytes(): number {
    return this.#readyBytes + this.#blockedBytes + this.#transport.bytesWaiting
  }

  /** How long the oldest request in progress had waited when the latest request started. */
  get pipelinedMs(): number {
    return this.startedAt - (this.#slots[this.#head]?.startedAt ?? this.startedAt)
  }

  /** Makes room for a response of at most `bytes`. Write it into `buffer` from `at` on, then call `commit`. */
  reserve(bytes: number): void {
    if (this.#head < this.#slots.length || bytes > OUT_BYTES || this.#closed) {
      this.buffer = Buffer.allocUnsafe(bytes)
      this.at = 0
      return
    }
    if (this.#out === null || this.#out.length - this.#outEnd < bytes) {
      this.#closeRegion()
      this.#out = this.#pool.take(OUT_BYTES)
      this.#budget.take(this.#out.length)
      this.#outEnd = 0
    }
    this.buffer = this.#out
    this.at = this.#outEnd
  }

  /** Queues the response in `buffer[at, end)`. Its bytes may still be changed until the end of the turn. */
  commit(end: number): void {
    if (this.#closed) return
    const bytes = end - this.at
    this.totalBytes += bytes
    if (this.buffer === this.#out) {
      this.#outEnd = end
      this.#readyBytes += bytes
      this.#events.onReady()
    } else {
      this.#queue([this.buffer.subarray(0, end)], bytes, undefined)
    }
  }

  /**
   * Queues a complete response. If `release` is given, the caller tracks the chunks' memory, and `release` is called
   * once they have been sent.
   */
  send(chunks: readonly Uint8Array[], release?: () => void): void {
    if (this.#closed) {
      release?.()
      return
    }
    const bytes = lengthOf(chunks)
    this.totalBytes += bytes
    this.#queue(chunks, bytes, release)
  }

  /**
   * Whether a response can go from files straight to the socket now. It cannot if the `onWrite` observer needs the
   * bytes, or if an earlier response is still queued. That one must wait, as it may acknowledge unwritten records.
   */
  takesFiles(place: Response | null): boolean {
    if (this.#closed || this.onWrite !== null || this.#readyBytes > 0) return false
    return (this.#slots[this.#head] ?? null) === place && this.#transport.takesFiles?.() === true
  }

  sendFiles(place: Response | null, parts: readonly (Uint8Array | FileRange)[], release: () => void): void {
    const bytes = lengthOf(parts)
    this.totalBytes += bytes
    this.#transport.writeFiles!(parts, () => {
      release()
      this.#events.onRoom()
    })
    if (place !== null) this.#slots[this.#head]!.onSentPast(bytes)
  }

  /** Reserves a queue slot for a deferred response. The request holds `keptBytes` of memory until it is answered. */
  defer(order: DeferredOrder, keptBytes: number): Response {
    const slot = new Slot(this, order, keptBytes, this.observer, this.startedAt)
    if (this.pending++ > 0 && !this.#closed) this.#queued.count++
    if (order === 'serial') this.pendingSerial++
    else if (order === 'lookup') this.pendingLookups++
    else if (order === 'commit') this.pendingCommits++
    else if (order === 'alone') this.pendingAlone++
    else if (order === 'chained') this.pendingChained++
    this.keptBytes += keptBytes
    this.#budget.take(keptBytes)
    this.#slots.push(slot)
    return slot
  }

  #queue(chunks: readonly Uint8Array[], bytes: number, release: (() => void) | undefined): void {
    if (release === undefined) this.#budget.take(bytes)
    if (this.#head < this.#slots.length) {
      const slot = new Slot(this, 'free', 0, null, 0)
      slot.settle(chunks, bytes, release)
      this.#slots.push(slot)
      this.#blockedBytes += bytes
      return
    }
    this.#addReady(chunks, bytes, release)
    this.#events.onReady()
  }

  #addReady(chunks: readonly Uint8Array[], bytes: number, release: (() => void) | undefined): void {
    this.#closeRegion()
    for (const chunk of chunks) this.#chunks.push(chunk)
    this.#releases.push(release ?? (() => this.#budget.give(bytes)))
    this.#readyBytes += bytes
  }

  /** Queues the small responses collected in the shared buffer, so that the next response is sent after them. */
  #closeRegion(): void {
    const out = this.#out
    if (out === null || this.#outEnd === 0) return
    this.#chunks.push(out.subarray(0, this.#outEnd))
    this.#releases.push(() => this.#releaseOut(out))
    this.#out = null
  }

  #releaseOut(out: Buffer): void {
    this.#pool.giveCharged(out, this.#budget)
  }

  /** Lets later requests start before this deferred request is answered, and releases the memory charged to it. */
  allowNext(slot: Slot): void {
    this.#free(slot)
    if (!this.#closed) this.#events.onRoom()
  }

  #free(slot: Slot): void {
    const { order, keptBytes } = slot
    slot.order = 'free'
    slot.keptBytes = 0
    if (order === 'serial') this.pendingSerial--
    else if (order === 'lookup') this.pendingLookups--
    else if (order === 'commit') this.pendingCommits--
    else if (order === 'alone') this.pendingAlone--
    else if (order === 'chained') this.pendingChained--
    this.keptBytes -= keptBytes
    this.#budget.give(keptBytes)
  }

  /** Accounts for the response of a deferred request, and queues it if all earlier responses are ready. */
  onSettled(slot: Slot, bytes: number): void {
    if (--this.pending > 0 && !this.#closed) this.#queued.count--
    this.#free(slot)
    if (this.#closed) {
      slot.release?.()
      return
    }
    this.totalBytes += bytes
    if (slot.release === undefined) this.#budget.take(bytes)
    this.#blockedBytes += bytes
    if (this.#slots[this.#head] === slot) this.#advance()
    this.#events.onRoom()
  }

  /** Queues finished responses for the next flush, stopping at the first request that is still pending. */
  #advance(): void {
    const slots = this.#slots
    let ready = false
    while (this.#head < slots.length && slots[this.#head]!.chunks !== null) {
      const slot = slots[this.#head++]!
      this.#blockedBytes -= slot.bytes
      if (slot.chunks!.length > 0) {
        this.#addReady(slot.chunks!, slot.bytes, slot.release)
        ready = true
      } else if (slot.release !== undefined) {
        slot.release()
      }
    }
    if (this.#head === slots.length) {
      emptyList(slots)
      this.#head = 0
    } else if (this.#head >= SLOTS_COMPACTED) {
      slots.splice(0, this.#head)
      this.#head = 0
    }
    if (ready) this.#events.onReady()
  }

  hold(): () => void {
    this.#holds++
    return () => {
      if (--this.#holds === 0 && !this.#closed) this.#events.onReady()
    }
  }

  /** Sends all ready responses with one write. */
  flush(): void {
    if (this.#readyBytes === 0 || this.#closed || this.#holds > 0) return
    this.#readyBytes = 0
    const out = this.#out
    if (this.#chunks.length === 0 && out !== null) {
      // The usual case: only small responses.
      const chunk = out.subarray(0, this.#outEnd)
      this.#out = null
      this.onWrite?.([chunk])
      this.#transport.write([chunk], () => {
        this.#releaseOut(out)
        this.#events.onRoom()
      })
      return
    }
    this.#closeRegion()
    const chunks = this.#chunks
    const releases = this.#releases
    this.#chunks = []
    this.#releases = []
    this.onWrite?.(chunks)
    this.#transport.write(chunks, () => {
      for (const release of releases) release()
      this.#events.onRoom()
    })
  }

  /** Drops all queued and future responses, and frees their memory. */
  close(): void {
    if (this.#closed) return
    if (this.pending > 1) this.#queued.count -= this.pending - 1
    this.#closeRegion()
    if (this.#out !== null) this.#releaseOut(this.#out)
    this.#out = null
    this.#closed = true
    for (const release of this.#releases) release()
    this.#releases = []
    this.#chunks = []
    this.#readyBytes = 0
    for (let i = this.#head; i < this.#slots.length; i++) {
      const slot = this.#slots[i]!
      if (slot.chunks === null) continue
      if (slot.release === undefined) this.#budget.give(slot.bytes)
      else slot.release()
    }
    this.#slots.length = 0
    this.#head = 0
    this.#blockedBytes = 0
  }

  get isClosed(): boolean {
    return this.#closed
  }
}

function lengthOf(chunks: readonly { readonly length: number }[]): number {
  let bytes = 0
  for (const chunk of chunks) bytes += chunk.length
  return bytes
}

class Slot implements Response {
  order: DeferredOrder
  keptBytes: number
  /** The bytes of the response; null while the request is in progress. */
  chunks: readonly Uint8Array[] | null = null
  bytes = 0
  release: (() => void) | undefined = undefined
  readonly #queue: ResponseQueue
  readonly #observer: ResponseObserver | null
  readonly startedAt: number

  constructor(
    queue: ResponseQueue,
    order: DeferredOrder,
    keptBytes: number,
    observer: ResponseObserver | null,
    startedAt: number,
  ) {
    this.#queue = queue
    this.order = order
    this.keptBytes = keptBytes
    this.#observer = observer
    this.startedAt = startedAt
  }

  get isClosed(): boolean {
    return this.#queue.isClosed
  }

  send(chunks: readonly Uint8Array[], release?: () => void): void {
    if (this.chunks !== null) throw new Error('a request has two responses')
    const bytes = lengthOf(chunks)
    this.settle(chunks, bytes, release)
    this.#observer?.onResponse(bytes, this.startedAt)
    this.#queue.onSettled(this, bytes)
  }

  sendNothing(): void {
    this.send(NO_CHUNKS)
  }

  allowNext(): void {
    this.#queue.allowNext(this)
  }

  /** Completes a slot whose response `sendFiles` has written directly to the connection. */
  onSentPast(bytes: number): void {
    this.settle(NO_CHUNKS, 0, undefined)
    this.#observer?.onResponse(bytes, this.startedAt)
    this.#queue.onSettled(this, 0)
  }

  settle(chunks: readonly Uint8Array[], bytes: number, release: (() => void) | undefined): void {
    this.chunks = chunks
    this.bytes = bytes
    this.release = release
  }
}
