import type { DirectoryIo } from '#storage/directory-io.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { Channel } from '../../request/raw-handler.js'
import type { Parkable, ParkingPlace } from '../../runtime/parked.js'
import type { Clock, Millis } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import type { RoomLine } from './room-line.js'

/** How often a waiting request rechecks its partitions. A disk operation that takes this long counts as stalled. */
const CHECK_MS: Millis = 1000

/**
 * The minimum time that a request waits for its log directories. Clients without acks=all may send a timeout of 0,
 * because Kafka applies the timeout only to replication.
 */
export const DIRECTORY_TIMEOUT_MS_MIN: Millis = 1000

export interface DirectoryWaitParts {
  readonly clock: Clock
  readonly parking: ParkingPlace
}

/**
 * Returns a promise if an append must wait for the log's state or for room in the write queue, otherwise null. With a
 * `line`, the append waits for its turn there. Otherwise it is woken as soon as the queue has room.
 */
export function prepareAppend(log: PartitionLog, line?: RoomLine, bytes = 0, hasWaited = false): Promise<void> | null {
  const { io } = log
  if (log.failure !== null) return null
  return log.prepare() ?? (io.isFull ? (line?.join(io, bytes, hasWaited) ?? io.whenRoom()) : null)
}

/**
 * The batches of one Produce request that wait for their log directories. The wait ends when all of the request's logs
 * in one directory are ready, or when one of its partitions loses its leader or directory.
 *
 * Waiting requests hold memory that all connections share. If memory is short, a request for a stalled directory fails
 * before its timeout, to make room for requests to healthy directories.
 */
export class DirectoryWait implements Parkable {
  /** The positions of the batches in the request, in ascending order. */
  readonly positions: number[] = []
  /** The partitions whose state could not be loaded. */
  readonly failures = new Map<Partition, Error>()
  deadline: Millis = 0
  parkedAt = -1
  readonly #options: DirectoryWaitParts
  readonly #channel: Channel
  readonly #logs = new Map<Partition, PartitionLog>()
  /** How many logs of each directory are not ready. */
  readonly #left = new Map<DirectoryIo, number>()
  #isReady = false
  #timeoutAt: Millis = 0
  #resolve: ((isInTime: boolean) => void) | null = null
  readonly #wake = (): void => {
    this.#isReady = true
    this.#end(true)
  }

  constructor(options: DirectoryWaitParts, channel: Channel) {
    this.#options = options
    this.#channel = channel
  }

  has(partition: Partition): boolean {
    return this.#logs.has(partition)
  }

  /** Adds a partition, with the promise that resolves when its log can take an append. */
  add(partition: Partition, preparing: Promise<void>): void {
    const { io } = partition.log
    this.#logs.set(partition, partition.log)
    this.#left.set(io, (this.#left.get(io) ?? 0) + 1)
    const onSettled = (): void => {
      const left = this.#left.get(io)! - 1
      this.#left.set(io, left)
      if (left === 0) this.#wake()
    }
    preparing.then(onSettled, error => {
      this.failures.set(partition, error)
      onSettled()
    })
  }

  /** Resolves with true when the batches should be tried again, and with false if the request gives up. */
  until(timeoutAt: Millis): Promise<boolean> {
    this.#timeoutAt = timeoutAt
    if (this.#options.clock.now() >= timeoutAt) return Promise.resolve(false)
    if (this.#isReady || this.#hasChanged()) return Promise.resolve(true)
    return new Promise(resolve => {
      this.#resolve = resolve
      for (const partition of this.#logs.keys()) partition.waiting.lossListeners.add(this.#wake)
      this.#park()
    })
  }

  onDeadline(): void {
    const now = this.#options.clock.now()
    if (now >= this.#timeoutAt || (this.#channel.isMemoryShort === true && this.#isStalled(now))) this.#end(false)
    else if (this.#hasChanged()) this.#end(true)
    else this.#park()
  }

  #park(): void {
    const { clock, parking } = this.#options
    this.deadline = Math.min(this.#timeoutAt, clock.now() + CHECK_MS)
    if (!parking.park(this)) this.#end(false)
  }

  #hasChanged(): boolean {
    for (const [partition, log] of this.#logs) {
      if (!partition.isLeader || partition.isOffline || partition.log !== log) return true
    }
    return false
  }

  #isStalled(now: Millis): boolean {
    return [...this.#left.keys()].some(({ load }) => Math.min(load.writingSince, load.readingSince) <= now - CHECK_MS)
  }

  #end(isInTime: boolean): void {
    if (this.#resolve === null) return
    this.#options.parking.leave(this)
    for (const partition of this.#logs.keys()) partition.waiting.lossListeners.delete(this.#wake)
    this.#resolve(isInTime)
    this.#resolve = null
  }
}
