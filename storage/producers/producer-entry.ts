import { NO_SEQUENCE } from '#protocol/records/batch.js'

/** How many recent batches are kept per producer to detect duplicates. It matches the in-flight limit. */
const BATCHES_MAX = 5
const COLUMNS = 4
const NO_BATCHES: number[] = []
const LATER_ROWS = new Array<number>((BATCHES_MAX - 1) * COLUMNS).fill(0)

/** How a node has learned of a producer's last batch. */
export type ProducerSource =
  /** The producer has sent it to this node, which could have refused a new producer. */
  | 'client'
  /** It is new too, but comes from the leader or a coordinator, or belongs to an internal topic. */
  | 'broker'
  /** Its age is unknown, because it comes from a file or from a follower's backlog. */
  | 'stored'

/** One producer's state in a log: its producer epoch, recent batches and open transaction. */
export class ProducerEntry {
  readonly producerId: number
  epoch = -1
  coordinatorEpoch = -1
  /** The timestamp of the producer's last batch or marker, in ms. */
  lastTimestamp = -1
  /** The first offset of the open transaction, -1 if none is open. */
  transactionStart = -1
  /** When this node last saw a batch of the producer, in the seconds of `ProducerLimit.now`. */
  usedAt = 0
  source: ProducerSource = 'stored'
  /**
   * A ring buffer with four numbers per batch: last sequence, last offset, offset delta and timestamp. It has only one
   * row until the second batch, because short-lived producers are the most numerous.
   */
  #batches = NO_BATCHES
  #count = 0
  #newest = 0

  constructor(producerId: number) {
    this.producerId = producerId
  }

  /** The last sequence that the producer appended; -1 if no batch of its current epoch is known. */
  get lastSequence(): number {
    return this.#count === 0 ? NO_SEQUENCE : this.#batches[this.#newest * COLUMNS]!
  }

  get lastOffset(): number {
    return this.#count === 0 ? -1 : this.#batches[this.#newest * COLUMNS + 1]!
  }

  get lastOffsetDelta(): number {
    return this.#count === 0 ? 0 : this.#batches[this.#newest * COLUMNS + 2]!
  }

  /** Whether the producer has sent earlier batches than the remembered ones, and might still resend them. */
  get lacksRecentBatches(): boolean {
    if (this.#count === 0 || this.#count === BATCHES_MAX) return false
    const oldest = ((this.#newest - this.#count + 1 + BATCHES_MAX) % BATCHES_MAX) * COLUMNS
    return firstOf(this.#batches[oldest]!, this.#batches[oldest + 2]!) > 0
  }

  addBatch(epoch: number, lastSequence: number, lastOffset: number, offsetDelta: number, timestamp: number): void {
    this.#setEpoch(epoch)
    if (this.#batches === NO_BATCHES) this.#batches = [lastSequence, lastOffset, offsetDelta, timestamp]
    else if (this.#batches.length === COLUMNS && this.#count > 0) this.#batches = this.#batches.concat(LATER_ROWS)
    this.#newest = this.#count === 0 ? 0 : (this.#newest + 1) % BATCHES_MAX
    if (this.#count < BATCHES_MAX) this.#count++
    const row = this.#newest * COLUMNS
    this.#batches[row] = lastSequence
    this.#batches[row + 1] = lastOffset
    this.#batches[row + 2] = offsetDelta
    this.#batches[row + 3] = timestamp
    this.lastTimestamp = timestamp
  }

  endTransaction(epoch: number, coordinatorEpoch: number, timestamp: number): void {
    this.#setEpoch(epoch)
    this.coordinatorEpoch = coordinatorEpoch
    this.lastTimestamp = timestamp
    this.transactionStart = -1
  }

  /** Returns this entry as a list of numbers: its fields, followed by its recent batches, oldest first. */
  dump(): number[] {
    const numbers = [this.producerId, this.epoch, this.coordinatorEpoch, this.lastTimestamp, this.transactionStart]
    for (let back = this.#count - 1; back >= 0; back--) {
      const row = ((this.#newest - back + BATCHES_MAX) % BATCHES_MAX) * COLUMNS
      for (let column = 0; column < COLUMNS; column++) numbers.push(this.#batches[row + column]!)
    }
    return numbers
  }

  /** The reverse of `dump`. */
  static restore(numbers: readonly number[]): ProducerEntry {
    const [id, epoch, coordinatorEpoch, timestamp, transactionStart, ...rows] = numbers
    const entry = new ProducerEntry(id!)
    entry.epoch = epoch!
    for (let at = 0; at < rows.length; at += COLUMNS)
      entry.addBatch(epoch!, rows[at]!, rows[at + 1]!, rows[at + 2]!, rows[at + 3]!)
    entry.coordinatorEpoch = coordinatorEpoch!
    entry.lastTimestamp = timestamp!
    entry.transactionStart = transactionStart!
    return entry
  }

  /** Copies the recent batches from `other`, if `other` ends with the same batch and remembers more of them. */
  adoptBatches(other: ProducerEntry): void {
    if (other.epoch !== this.epoch || other.#count <= this.#count || other.lastOffset !== this.lastOffset) return
    this.#batches = other.#batches.slice()
    this.#count = other.#count
    this.#newest = other.#newest
  }

  /** Returns the ring buffer slot of the recent batch with exactly this sequence range; -1 if there is none. */
  slotOf(firstSequence: number, lastSequence: number): number {
    for (let back = 0; back < this.#count; back++) {
      const slot = (this.#newest - back + BATCHES_MAX) % BATCHES_MAX
      const last = this.#batches[slot * COLUMNS]!
      if (last === lastSequence && firstOf(last, this.#batches[slot * COLUMNS + 2]!) === firstSequence) return slot
    }
    return -1
  }

  lastOffsetAt(slot: number): number {
    return this.#batches[slot * COLUMNS + 1]!
  }

  offsetDeltaAt(slot: number): number {
    return this.#batches[slot * COLUMNS + 2]!
  }

  timestampAt(slot: number): number {
    return this.#batches[slot * COLUMNS + 3]!
  }

  /** Sets the producer epoch. A new epoch restarts the sequences, so the remembered batches are dropped. */
  #setEpoch(epoch: number): void {
    if (this.epoch === epoch) return
    this.epoch = epoch
    this.#count = 0
  }
}

/** Computes a batch's first sequence from its last sequence. Sequences wrap around after 2^31 - 1. */
function firstOf(lastSequence: number, offsetDelta: number): number {
  if (lastSequence === NO_SEQUENCE) return NO_SEQUENCE
  return lastSequence >= offsetDelta ? lastSequence - offsetDelta : lastSequence - offsetDelta + 0x8000_0000
}
