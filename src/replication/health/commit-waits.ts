import type { Millis } from '../../runtime/ports.js'
import { TICK_MS } from '../../runtime/ticker.js'
import type { Partition } from '../partition/partition.js'

/** A follower that copies this fast, about 1 MB/s, is busy and not sick, however far it is behind. */
const BUSY_BYTES_PER_MS = 1000
/** The most time that a follower can save up by copying. A single larger response still gets all of its time. */
const CREDIT_MS_MAX: Millis = 2 * TICK_MS

/** Records of one partition that are not committed yet. */
interface Wait {
  /** The log end offset when the wait began. */
  readonly endOffset: number
  readonly leaderEpoch: number
  /** How long the records have waited for each replica that lacks them. */
  waitedMs: Map<number, Millis> | null
}

/**
 * Measures how long the records of this leader wait for each follower, and for its own disk.
 *
 * The time that a follower needs to copy what it was sent does not count. So a follower is not blamed for a narrow
 * link, for a burst of writes, or for catching up in other partitions.
 */
export class CommitWaits {
  readonly #nodeId: number
  readonly #waits = new Map<Partition, Wait | null>()
  /** For each follower, the time that it may still spend on the bytes that it was sent. */
  readonly #creditMs = new Map<number, Millis>()

  constructor(nodeId: number) {
    this.#nodeId = nodeId
  }

  /** Watches a partition until all its records are committed. */
  watch(partition: Partition): void {
    partition.isCommitWatched = true
    this.#waits.set(partition, null)
  }

  onSent(followerId: number, bytes: number): void {
    const savedMs = this.#creditMs.get(followerId) ?? 0
    const earnedMs = bytes / BUSY_BYTES_PER_MS
    // A follower fetches again only when it has the previous response, so a new response ends most of the old credit.
    this.#creditMs.set(followerId, Math.max(earnedMs, Math.min(savedMs + earnedMs, CREDIT_MS_MAX)))
  }

  /**
   * Counts one tick. Returns the longest wait for each broker that holds up records. After `timeoutMs`, commits stop
   * waiting for a follower that is only about to join the ISR.
   */
  tick(now: Millis, timeoutMs: Millis): ReadonlyMap<number, Millis> {
    const longest = new Map<number, Millis>()
    for (const [partition, wait] of this.#waits) {
      const { leader, leaderEpoch, highWatermark, log } = partition
      if (leader === null || leader.isAlone || partition.isOffline || highWatermark >= log.logEndOffset) {
        partition.isCommitWatched = false
        this.#waits.delete(partition)
      } else if (wait?.leaderEpoch !== leaderEpoch || highWatermark >= wait.endOffset) {
        this.#waits.set(partition, { endOffset: log.logEndOffset, leaderEpoch, waitedMs: null })
      } else this.#count(partition, wait, longest, now, timeoutMs)
    }

    for (const [id, creditMs] of this.#creditMs) {
      if (creditMs <= TICK_MS) this.#creditMs.delete(id)
      else this.#creditMs.set(id, creditMs - TICK_MS)
    }
    return longest
  }

  clear(): void {
    for (const partition of this.#waits.keys()) partition.isCommitWatched = false
    this.#waits.clear()
    this.#creditMs.clear()
  }

  #count(partition: Partition, wait: Wait, longest: Map<number, Millis>, now: Millis, timeoutMs: Millis): void {
    const leader = partition.leader!
    const lacking = partition.durability.isStored(wait.endOffset) ? [] : [this.#nodeId]
    for (const [id, { logEndOffset }] of leader.followers()) {
      // A follower that has not fetched yet may still be creating the logs of a large topic.
      const lacksRecords = logEndOffset !== -1 && logEndOffset < wait.endOffset
      if (lacksRecords && leader.waitsFor(id, wait.endOffset, now)) lacking.push(id)
    }

    wait.waitedMs ??= new Map()
    for (const id of lacking) {
      const waitedMs = (wait.waitedMs.get(id) ?? 0) + Math.max(0, TICK_MS - (this.#creditMs.get(id) ?? 0))
      wait.waitedMs.set(id, waitedMs)
      longest.set(id, Math.max(waitedMs, longest.get(id) ?? 0))
      if (waitedMs >= timeoutMs && !leader.isr.mayHave(id)) {
        wait.waitedMs.delete(id)
        leader.stopWaitingFor(id)
        partition.advanceHighWatermark()
      }
    }
  }
}
