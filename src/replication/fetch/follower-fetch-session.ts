import type { Millis } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import type { FetchOperation } from './fetch-operation.js'
import type { FetchPartition } from './fetch-partition.js'

/**
 * The fetch session of a follower. It stays subscribed to its partitions between fetches, so it knows which have
 * changed. With one busy partition among thousands, a fetch reads only that one. Partitions are in one of two states:
 *
 *   unsettled  every fetch reads these: they have records or errors, or the follower is not in the ISR
 *   settled    the follower has all records and offsets and is in the ISR: skipped until the partition changes
 */
export class FollowerFetchSession {
  readonly replicaId: number
  /** The partitions to read, in order. A partition that returned records moves to the end, so that none starves. */
  readonly unsettled = new Set<FetchPartition>()
  /** The follower's fetch that is currently waiting for records, or null. */
  operation: FetchOperation | null = null
  /** Time of the follower's last fetch. */
  #fetchedAt: Millis = -Infinity

  constructor(replicaId: number) {
    this.replicaId = replicaId
  }

  onFetch(now: Millis): void {
    this.#fetchedAt = now
  }

  add(asked: FetchPartition): void {
    asked.followerSession = this
    this.unsettled.add(asked)
  }

  remove(asked: FetchPartition): void {
    asked.followerSession = null
    this.unsettled.delete(asked)
    this.attach(asked, undefined)
  }

  /** Marks a partition for reading, because the request lists it and may have a new offset for it. */
  touch(asked: FetchPartition): void {
    this.unsettled.add(asked)
  }

  /** Subscribes `asked` to the changes of `partition`, and ends its previous subscription. */
  attach(asked: FetchPartition, partition: Partition | undefined): void {
    if (asked.waitsAt === (partition ?? null)) return
    asked.waitsAt?.waiting.removeFetch(asked)
    asked.waitsAt = partition ?? null
    partition?.waiting.addFetch(asked)
  }

  /** Marks a partition for reading, because its log, its high watermark or its leader has changed. */
  onMoved(asked: FetchPartition): void {
    if (!this.unsettled.has(asked)) {
      this.unsettled.add(asked)
      // The partition was idle until now, so the follower was still caught up at its last fetch.
      asked.waitsAt?.leader?.onIdleFollower(this.replicaId, this.#fetchedAt)
    }
    this.operation?.onMoved(asked)
  }

  /** Updates a partition after a response. If the follower is up to date, later fetches skip the partition. */
  settle(asked: FetchPartition): void {
    if (this.#isSettled(asked)) this.unsettled.delete(asked)
    else if (asked.bytes > 0 && this.unsettled.size > 1) {
      this.unsettled.delete(asked)
      this.unsettled.add(asked)
    }
  }

  #isSettled(asked: FetchPartition): boolean {
    const { waitsAt: partition } = asked
    if (partition === null || partition.isOffline || partition.isRemoved || partition.leader === null) return false
    if (asked.errorCode !== 0 || asked.divergingEpoch !== -1 || asked.bytes > 0 || asked.isUnchecked) return false
    return (
      asked.fetchOffset === partition.log.logEndOffset &&
      asked.cachedHighWatermark === partition.highWatermark &&
      asked.cachedLogStartOffset === partition.log.logStartOffset &&
      partition.leader.isr.has(this.replicaId)
    )
  }
}
