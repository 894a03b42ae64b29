import { sizeInBytes } from '#protocol/records/batch.js'
import { type RecordSummary, summarizeBatch } from '#protocol/records/validate.js'
import type { Millis } from '../ports.js'
import { now } from './real-time.js'

/** A slot has room for a request of the clients' default maximum size. The event loop validates what does not fit. */
const SLOT_BYTES = 1024 * 1024 + 4096
const SLOT_BATCHES_MAX = 512
/**
 * A thread begins no further batch of a slot after this time. A request may inflate to gigabytes, and the jobs of other
 * clients would wait for it. The event loop validates the rest, and shares its time fairly between connections.
 */
const RUN_MS_MAX: Millis = 20
/** The numbers of a summary. The first is NaN if the batch has none. */
const SUMMARY_NUMBERS = 5
/** The numbers of a slot: how many summaries it has, how many bytes, and then the summaries. */
const SLOT_NUMBERS = 2 + SLOT_BATCHES_MAX * SUMMARY_NUMBERS

/** The states of a slot. A waiting slot has its *ticket* instead, which is positive and grows with each job. */
const FREE = 0
const RUNNING = -1
const DONE = -2
const TICKET_MAX = 2 ** 30

/** The cells before the states: the latest ticket, and whether the event loop has been told of a finished slot. */
const TICKET = 0
const IS_TOLD = 1
const STATES = 2

/**
 * The memory through which the event loop and the threads of a ValidationPool exchange work. A *slot* holds a copy of
 * the batches of one request, and then their summaries. Its state says who may touch it:
 *
 *   FREE (event loop) --put--> waiting --claim--> RUNNING (one thread) --run--> DONE (event loop) --take--> FREE
 *
 * Threads never see a receive buffer, so no failure of theirs can reach a request or a response. Bytes enter and leave
 * with `fill`, because `set` and `copy` move shared memory byte by byte.
 */
export class ValidationSlots {
  readonly memory: SharedArrayBuffer
  readonly count: number
  readonly #cells: Int32Array
  readonly #numbers: Float64Array
  readonly #bytes: Buffer
  /** A thread's own copy of a slot's bytes, for the decoders. */
  #own: Buffer | null = null

  /** Pages of `memory` that were never used take no room. */
  constructor(count: number, memory?: SharedArrayBuffer) {
    const numbersAt = 8 * (STATES + count)
    const bytesAt = numbersAt + 8 * count * SLOT_NUMBERS
    this.memory = memory ?? new SharedArrayBuffer(bytesAt + count * SLOT_BYTES)
    this.count = count
    this.#cells = new Int32Array(this.memory, 0, STATES + count)
    this.#numbers = new Float64Array(this.memory, numbersAt, count * SLOT_NUMBERS)
    this.#bytes = Buffer.from(this.memory, bytesAt)
  }

  /** Copies the batches at `positions` into a free slot, as far as they fit, and wakes a thread. */
  put(slot: number, buffer: Buffer, positions: readonly number[]): void {
    const start = slot * SLOT_BYTES
    let [count, bytes] = [0, 0]
    for (const position of positions) {
      const size = sizeInBytes(buffer, position)
      if (count === SLOT_BATCHES_MAX || bytes + size > SLOT_BYTES) break
      this.#bytes.fill(buffer.subarray(position, position + size), start + bytes, start + bytes + size)
      bytes += size
      count++
    }
    this.#numbers[slot * SLOT_NUMBERS + 1] = bytes
    // Tickets only choose the next job, so their wrap-around does no harm.
    const ticket = (this.#cells[TICKET]! % TICKET_MAX) + 1
    Atomics.store(this.#cells, STATES + slot, ticket)
    Atomics.store(this.#cells, TICKET, ticket)
    Atomics.notify(this.#cells, TICKET, 1)
  }

  /** Returns the summaries of a slot and frees it; null if it is not done. */
  take(slot: number): (RecordSummary | null)[] | null {
    if (Atomics.compareExchange(this.#cells, STATES + slot, DONE, FREE) !== DONE) return null
    const numbers = this.#numbers
    const summaries: (RecordSummary | null)[] = []
    for (let left = numbers[slot * SLOT_NUMBERS]!, at = slot * SLOT_NUMBERS + 2; left > 0; left--) {
      const summary = {
        timestampDeltaMin: numbers[at++]!,
        timestampDeltaMax: numbers[at++]!,
        indexOfMax: numbers[at++]!,
        nullKeys: numbers[at++]!,
        recordBytesMax: numbers[at++]!,
      }
      summaries.push(Number.isNaN(summary.timestampDeltaMin) ? null : summary)
    }
    return summaries
  }

  /** Makes the next thread that finishes a slot call `tell`. Call this before looking for finished slots. */
  listen(): void {
    Atomics.store(this.#cells, IS_TOLD, 0)
  }

  /** The main loop of a thread. It calls `tell` when the event loop should look for finished slots. */
  serve(tell: () => void): never {
    for (;;) {
      const ticket = Atomics.load(this.#cells, TICKET)
      const slot = this.#claim()
      if (slot < 0) Atomics.wait(this.#cells, TICKET, ticket)
      else {
        this.#run(slot)
        if (this.#isWorthTelling() && Atomics.exchange(this.#cells, IS_TOLD, 1) === 0) tell()
      }
    }
  }

  /** Waking the event loop costs time, so results gather while more jobs wait. A thread's last job always tells. */
  #isWorthTelling(): boolean {
    let surplus = 0
    for (let slot = 0; slot < this.count; slot++) {
      const state = Atomics.load(this.#cells, STATES + slot)
      if (state === DONE) surplus++
      else if (state > 0) surplus--
    }
    return surplus >= 0
  }

  /** Claims the slot that has waited longest. Returns -1 if none waits. */
  #claim(): number {
    for (;;) {
      let [oldest, lowest] = [-1, Infinity]
      for (let slot = 0; slot < this.count; slot++) {
        const state = Atomics.load(this.#cells, STATES + slot)
        if (state > 0 && state < lowest) [oldest, lowest] = [slot, state]
      }
      if (oldest < 0 || Atomics.compareExchange(this.#cells, STATES + oldest, lowest, RUNNING) === lowest) return oldest
    }
  }

  #run(slot: number): void {
    const numbers = this.#numbers
    const own = (this.#own ??= Buffer.allocUnsafeSlow(SLOT_BYTES))
    let at = slot * SLOT_NUMBERS + 1
    const bytes = numbers[at++]!
    if (bytes > 0) own.fill(this.#bytes.subarray(slot * SLOT_BYTES, slot * SLOT_BYTES + bytes), 0, bytes)
    const until = now() + RUN_MS_MAX
    let count = 0
    for (let position = 0; position < bytes; position += sizeInBytes(own, position), at += SUMMARY_NUMBERS) {
      if (count > 0 && now() > until) break
      count++
      const summary = summarizeBatch(own, position)
      const [least, greatest] = [summary?.timestampDeltaMin, summary?.timestampDeltaMax]
      // A delta beyond 2^53 is a bigint. Such a batch is left to the event loop.
      if (summary === null || typeof least !== 'number' || typeof greatest !== 'number') numbers[at] = Number.NaN
      else numbers.set([least, greatest, summary.indexOfMax, summary.nullKeys, summary.recordBytesMax], at)
    }
    numbers[slot * SLOT_NUMBERS] = count
    Atomics.store(this.#cells, STATES + slot, DONE)
  }
}
