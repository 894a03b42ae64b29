import { setTimeout as pause } from 'node:timers/promises'
import { buildBatch } from '#protocol/records/build.js'
import type { SeededRandom } from '../support/random.js'
import { valueText } from './history.js'

/** A broker remembers the last five batches of a producer, so no more may be in flight. */
const IN_FLIGHT_MAX = 5

export interface Batch {
  /** The batch's number in its writer. */
  readonly index: number
  /** The number of its first record. */
  readonly from: number
  readonly count: number
  readonly bytes: Buffer
}

export interface BatchPlan {
  readonly name: string
  readonly random: SeededRandom
  readonly recordsMax: number
  /** The time between two new batches. With 0, only the responses limit the rate. */
  readonly intervalMs: number
  readonly keyOf: (number: number) => Buffer
}

/** Makes the batches of a writer whose records have the numbers 0, 1, 2 …, and keeps up to five of them in flight. */
export class NumberedBatches {
  /** The batches are idempotent if this is set before the first one. */
  producerId = -1
  /** The number of records so far. */
  sent = 0
  /** The unacknowledged batches, oldest first. */
  waiting: Batch[] = []
  readonly #plan: BatchPlan
  #batches = 0

  constructor(plan: BatchPlan) {
    this.#plan = plan
  }

  /**
   * Sends the waiting batches again, and then new ones until `isOver`. `send` must call `remove` or reject.
   * After an error, this waits for all responses, and throws the first error.
   */
  async stream(send: (batch: Batch) => Promise<void>, isOver: () => boolean): Promise<void> {
    const inFlight = new Set<Promise<unknown>>()
    let broken: Error | null = null
    const again = [...this.waiting]
    while (broken === null) {
      const batch = again.shift() ?? (isOver() ? null : this.#makeBatch())
      if (batch === null) break
      const sending: Promise<unknown> = send(batch)
        .catch(error => (broken ??= error))
        .then(() => inFlight.delete(sending))
      inFlight.add(sending)
      if (again.length > 0) continue
      if (this.#plan.intervalMs > 0) await pause(this.#plan.intervalMs)
      while (broken === null && this.#isFull()) await Promise.race(inFlight)
    }
    await Promise.all(inFlight)
    if (broken !== null) throw broken
  }

  /** Removes an acknowledged batch from the waiting ones. */
  remove(batch: Batch): void {
    this.waiting = this.waiting.filter(waiting => waiting !== batch)
  }

  #isFull(): boolean {
    const oldest = this.waiting[0]
    return oldest !== undefined && this.#batches - oldest.index >= IN_FLIGHT_MAX
  }

  #makeBatch(): Batch {
    const { name, random, recordsMax, keyOf } = this.#plan
    const [from, count, timestamp] = [this.sent, 1 + random.below(recordsMax), Date.now()]
    const records = Array.from({ length: count }, (_, i) => ({
      key: keyOf(from + i),
      value: Buffer.from(valueText(name, from + i)),
      timestamp,
    }))
    const producer = this.producerId < 0 ? {} : { producerId: this.producerId, producerEpoch: 0, baseSequence: from }
    const batch = { index: this.#batches++, from, count, bytes: buildBatch({ baseOffset: 0, records, ...producer }) }
    this.sent += count
    this.waiting.push(batch)
    return batch
  }
}
