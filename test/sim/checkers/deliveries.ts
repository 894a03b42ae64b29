import { Violation } from './history.js'

interface RecordFate {
  /** The highest delivery count that a member has seen. */
  deliveryCount: number
  /** A member has sent this acknowledgement. It may have taken effect without a response. */
  isAccepted: boolean
  isRejected: boolean
  /** When a broker first confirmed one of them. */
  confirmedAt: number
}

/**
 * One partition of a share group from the members' point of view. Time is a counter of events.
 *
 * - Acknowledged share records are not delivered again: not to a request that is sent after the confirmation.
 * - No share record is skipped: each is delivered until a member accepts or rejects it, or up to the delivery limit.
 */
export class DeliveryChecker {
  /** A disaster has lost records or their state, so nothing is promised. */
  isVoid = false
  readonly #partition: string
  readonly #deliveryLimit: number
  readonly #fates: RecordFate[] = []
  #time = 0
  /** Each fetch without a response may have used up one delivery of any record. */
  #unanswered = 0

  constructor(partition: string, deliveryLimit: number) {
    this.#partition = partition
    this.#deliveryLimit = deliveryLimit
  }

  /** Returns the time of the request. */
  willFetch(): number {
    this.#unanswered++
    return ++this.#time
  }

  fetchAnswered(): void {
    this.#unanswered--
  }

  /**
   * A member acquired a record. `sentAt` is null if the broker has been replaced as leader: it does not know what its
   * successor confirms, as in Kafka.
   */
  delivered(offset: number, deliveryCount: number, sentAt: number | null): void {
    const fate = this.#fate(offset)
    const record = `offset ${offset} of ${this.#partition}`
    fate.deliveryCount = Math.max(fate.deliveryCount, deliveryCount)
    if (sentAt !== null && sentAt > fate.confirmedAt) {
      this.#fail(`acknowledged share records are not delivered again: ${record} came with count ${deliveryCount}`)
    }
    if (deliveryCount < 1 || deliveryCount > this.#deliveryLimit) {
      this.#fail(`${record} has delivery count ${deliveryCount}, and the limit is ${this.#deliveryLimit}`)
    }
  }

  willAccept(offset: number): void {
    this.#fate(offset).isAccepted = true
  }

  willReject(offset: number): void {
    this.#fate(offset).isRejected = true
  }

  /** A broker confirmed that a record is accepted or rejected. */
  confirmed(offset: number): void {
    const fate = this.#fate(offset)
    fate.confirmedAt = Math.min(fate.confirmedAt, ++this.#time)
  }

  /** The cluster reports that the group is done with all records below `end`. */
  completed(end: number): void {
    for (let offset = 0; offset < end; offset++) {
      const { isAccepted, isRejected, deliveryCount } = this.#fate(offset)
      if (isAccepted || isRejected || deliveryCount + this.#unanswered >= this.#deliveryLimit) continue
      const text = `offset ${offset} of ${this.#partition} is done after ${deliveryCount} deliveries`
      this.#fail(`no share record is skipped: ${text}, but nobody acknowledged it`)
    }
  }

  /** The group is done with the records below `end`. Each that nobody accepted must be in the dead-letter topic. */
  expectDeadLetters(end: number, hasLetter: (offset: number) => boolean): void {
    for (let offset = 0; offset < end; offset++) {
      if (this.#fate(offset).isAccepted || hasLetter(offset)) continue
      this.#fail(`no share record is skipped: offset ${offset} of ${this.#partition} has no dead letter`)
    }
  }

  #fate(offset: number): RecordFate {
    this.#fates[offset] ??= { deliveryCount: 0, isAccepted: false, isRejected: false, confirmedAt: Infinity }
    return this.#fates[offset]
  }

  #fail(text: string): void {
    if (!this.isVoid) throw new Violation(text)
  }
}
