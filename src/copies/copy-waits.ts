import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { Partition } from '../replication/partition/partition.js'
import { DirectoryWait, prepareAppend } from '../replication/produce/directory-wait.js'
import { apiError } from '../replication/replication-error.js'
import type { Channel } from '../request/raw-handler.js'
import type { Parkable, ParkingPlace } from '../runtime/parked.js'
import type { Clock, Millis } from '../runtime/ports.js'

/** How long a request works before it yields to the event loop. */
const SLICE_MS: Millis = 5

/** The waits of one WriteCopies request. All its writes share one deadline and one slice of the event loop's time. */
export class CopyWaits {
  readonly deadline: Millis
  readonly #clock: Clock
  readonly #parking: ParkingPlace
  readonly #channel: Channel
  #sliceEnd: Millis
  #pause: Promise<void> | null = null

  constructor(clock: Clock, parking: ParkingPlace, channel: Channel, timeoutMs: Millis) {
    this.#clock = clock
    this.#parking = parking
    this.#channel = channel
    this.deadline = clock.now() + timeoutMs
    this.#sliceEnd = clock.now() + SLICE_MS
  }

  /** Returns null if a step of an append can run now. Otherwise await the result and ask again. */
  beforeStep(partition: Partition): Promise<void> | null {
    if (this.#pause !== null || this.#clock.now() > this.#sliceEnd) return (this.#pause ??= this.#yield())
    const preparing = prepareAppend(partition.log)
    return preparing && this.#forDirectory(partition, preparing)
  }

  /** Resolves when the records before `endOffset` are stored on the leader and committed. Rejects with ApiError. */
  async forCommit(partition: Partition, endOffset: number): Promise<void> {
    const { leaderEpoch } = partition
    if (!partition.durability.isStored(endOffset)) await this.#forOffset(partition, 'whenStored', endOffset)
    partition.requireLeader(leaderEpoch)
    if (endOffset > partition.highWatermark) await this.#forOffset(partition, 'whenCommitted', endOffset)
  }

  async #forOffset(partition: Partition, event: 'whenStored' | 'whenCommitted', endOffset: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<ErrorCode>()
    const waiter = { endOffset, isOver: false, onReached: () => resolve(ErrorCode.NONE), onLost: resolve }
    const timeout: Parkable = {
      deadline: this.deadline,
      parkedAt: -1,
      onDeadline: () => resolve(ErrorCode.REQUEST_TIMED_OUT),
    }
    if (this.#parking.park(timeout)) partition[event](waiter)
    else timeout.onDeadline()
    const code = await promise
    waiter.isOver = true
    this.#parking.leave(timeout)
    if (code !== ErrorCode.NONE) throw new ApiError(code)
  }

  async #yield(): Promise<void> {
    await new Promise<void>(resolve => this.#clock.soon(resolve))
    this.#sliceEnd = this.#clock.now() + SLICE_MS
    this.#pause = null
  }

  async #forDirectory(partition: Partition, preparing: Promise<void>): Promise<void> {
    const wait = new DirectoryWait({ clock: this.#clock, parking: this.#parking }, this.#channel)
    wait.add(partition, preparing)
    if (!(await wait.until(this.deadline))) throw apiError('REQUEST_TIMED_OUT', 'The log directory is too slow.')
    if (wait.failures.has(partition)) throw wait.failures.get(partition)
  }
}
