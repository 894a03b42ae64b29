import type { ApiError } from '#protocol/errors.js'
import { entryOf } from '../../base/lists.js'
import type { Parkable, ParkingPlace } from '../../runtime/parked.js'
import type { Millis } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import { apiError } from '../replication-error.js'

interface DelayedDeletion extends Parkable {
  readonly offset: number
  /** Completes the request with the low watermark, or with an error. */
  finish(result: number | ApiError): void
}

/** DeleteRecords requests that wait until the low watermark reaches their offset. */
export class DelayedDeletions {
  readonly #parking: ParkingPlace
  readonly #waiting = new Map<Partition, Set<DelayedDeletion>>()

  constructor(parking: ParkingPlace) {
    this.#parking = parking
  }

  /** Resolves with the low watermark once it is at least `offset`. Rejects with ApiError. */
  wait(partition: Partition, offset: number, deadline: Millis): Promise<number> {
    return new Promise((resolve, reject) => {
      const finish = (result: number | ApiError): void => {
        this.#parking.leave(deletion)
        const waiting = this.#waiting.get(partition)
        waiting?.delete(deletion)
        if (waiting?.size === 0) this.#waiting.delete(partition)
        if (typeof result === 'number') resolve(result)
        else reject(result)
      }
      const onDeadline = (): void => finish(apiError('REQUEST_TIMED_OUT'))
      const deletion: DelayedDeletion = { offset, deadline, parkedAt: -1, finish, onDeadline }
      if (this.#parking.park(deletion)) entryOf(this.#waiting, partition, () => new Set()).add(deletion)
      else reject(apiError('REQUEST_TIMED_OUT'))
    })
  }

  /** Completes requests after the low watermark or the leader changed, or the log directory failed. */
  onMoved(partition: Partition): void {
    const waiting = this.#waiting.get(partition)
    if (waiting === undefined) return
    const { lowWatermark, isLeader, isOffline } = partition
    for (const deletion of [...waiting]) {
      if (isOffline) deletion.finish(apiError('KAFKA_STORAGE_ERROR'))
      else if (!isLeader) deletion.finish(apiError('NOT_LEADER_OR_FOLLOWER'))
      else if (lowWatermark >= deletion.offset) deletion.finish(lowWatermark)
    }
  }

  /** Checks all waiting requests. */
  onAllMoved(): void {
    for (const partition of [...this.#waiting.keys()]) this.onMoved(partition)
  }
}
