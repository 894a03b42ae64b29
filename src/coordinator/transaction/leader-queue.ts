import { backOffMs, doubling } from '../../base/back-off.js'
import type { Parkable, ParkingPlace } from '../../runtime/parked.js'
import type { Millis } from '../../runtime/ports.js'
import type { MarkerOrder } from './marker-order.js'

/** The most partitions in one request. The leader appends the markers of all of them at once. */
const PARTITIONS_MAX = 1000
const BACK_OFF = doubling(10, 1000)
/** Entries of finished transactions are purged from the queue only once it is at least this long. */
const SWEEP_LENGTH_MIN = 1024

/** A transaction whose markers are still being written. */
export interface OpenOrder {
  readonly order: MarkerOrder
  readonly resolve: (isWritten: boolean) => void
  /** The number of partitions that do not have the marker yet. */
  missing: number
  isOver: boolean
}

/** The markers of one transaction for the partitions that one broker leads. */
export class MarkerPart implements Parkable {
  readonly open: OpenOrder
  readonly queue: LeaderQueue
  readonly topics: { readonly name: string; readonly partitions: number[] }[] = []
  partitionCount = 0
  /** How often the leader has refused these markers. */
  retries = 0
  deadline: Millis = 0
  parkedAt = -1

  constructor(open: OpenOrder, queue: LeaderQueue) {
    this.open = open
    this.queue = queue
  }

  get isFull(): boolean {
    return this.partitionCount === PARTITIONS_MAX
  }

  /** Adds a partition. All partitions of a topic must be added consecutively. */
  add(topic: string, partition: number): void {
    const last = this.topics.at(-1)
    if (last?.name === topic) last.partitions.push(partition)
    else this.topics.push({ name: topic, partitions: [partition] })
    this.partitionCount++
  }

  onDeadline(): void {
    this.queue.resume(this)
  }
}

/** The transaction markers that wait to be sent to one broker. The queue pauses after a request gets no response. */
export class LeaderQueue implements Parkable {
  readonly nodeId: number
  /** Whether a request to the broker is in flight. */
  isBusy = false
  /** The number of requests in a row that got no response. */
  failures = 0
  deadline: Millis = 0
  parkedAt = -1
  readonly #parking: ParkingPlace
  readonly #onReady: () => void
  #ready: MarkerPart[] = []
  readonly #refused = new Set<MarkerPart>()
  #sweepAt = SWEEP_LENGTH_MIN

  /** `onReady` is called whenever the queue has markers to send. */
  constructor(nodeId: number, parking: ParkingPlace, onReady: () => void) {
    this.nodeId = nodeId
    this.#parking = parking
    this.#onReady = onReady
  }

  add(part: MarkerPart): void {
    if (this.#ready.length >= this.#sweepAt) {
      this.#ready = this.#ready.filter(({ open }) => !open.isOver)
      this.#sweepAt = Math.max(SWEEP_LENGTH_MIN, 2 * this.#ready.length)
    }
    this.#ready.push(part)
    this.#onReady()
  }

  /** Queues markers that the leader has refused. They are sent again after a pause, which grows with each retry. */
  addRefused(part: MarkerPart, now: Millis): void {
    part.deadline = now + backOffMs(BACK_OFF, part.retries - 1)
    this.#refused.add(part)
    this.#parking.park(part)
  }

  /** Makes refused markers ready to be sent again, after their pause. */
  resume(part: MarkerPart): void {
    this.#refused.delete(part)
    this.add(part)
  }

  /** Pauses the queue after the broker did not respond. The pause grows with each failure. */
  pause(now: Millis): void {
    this.failures++
    this.deadline = now + backOffMs(BACK_OFF, this.failures - 1)
    this.#parking.park(this)
  }

  /** Ends the pause early, because the broker may be reachable again. */
  endPause(): void {
    if (this.#parking.leave(this)) this.#onReady()
  }

  onDeadline(): void {
    this.#onReady()
  }

  /** Removes and returns the markers for the next request. Returns none if the queue is busy or paused. */
  takeRequest(): readonly MarkerPart[] {
    if (this.isBusy || this.parkedAt !== -1) return []
    let partitionCount = 0
    let end = 0
    for (const part of this.#ready) {
      partitionCount += part.open.isOver ? 0 : part.partitionCount
      if (partitionCount > PARTITIONS_MAX) break
      end++
    }
    return this.#ready.splice(0, end).filter(({ open }) => !open.isOver)
  }

  /** Removes and returns the queued markers that include a partition whose leader has changed. */
  takeMoved(isMoved: (part: MarkerPart) => boolean): readonly MarkerPart[] {
    const moved = this.#ready.filter(isMoved)
    if (moved.length > 0) this.#ready = this.#ready.filter(part => !isMoved(part))
    for (const part of this.#refused) {
      if (!isMoved(part)) continue
      this.#refused.delete(part)
      this.#parking.leave(part)
      moved.push(part)
    }
    return moved
  }
}
