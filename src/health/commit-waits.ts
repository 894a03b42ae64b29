import type { Partition } from '../replication/partition/partition.js'
import type { Millis } from '../runtime/ports.js'
import { TICK_MS } from '../runtime/ticker.js'

/** A follower whose last response was this large has a backlog to copy. */
const BACKLOG_BYTES = 64 * 1024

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
 * A follower is judged beside its peers. One with a backlog is blamed only while another keeps up with ease.
 * Otherwise the load is too much for the leader's link, and nobody is sick.
 */
export class CommitWaits {
  readonly #nodeId: number
  readonly #waits = new Map<Partition, Wait | null>()
  /** The followers with a backlog, and the number of ticks since each was sent its last response. */
  readonly #backlogs = new Map<number, number>()

  constructor(nodeId: number) {
    this.#nodeId = nodeId
  }

  /** Watches a partition until all its records are committed. */
  watch(partition: Partition): void {
    if (!this.#waits.has(partition)) this.#waits.set(partition, null)
  }

  onSent(followerId: number, bytes: number): void {
    if (bytes >= BACKLOG_BYTES) this.#backlogs.set(followerId, 0)
    else this.#backlogs.delete(followerId)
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
        this.#waits.delete(partition)
      } else if (wait?.leaderEpoch !== leaderEpoch || highWatermark >= wait.endOffset) {
        this.#waits.set(partition, { endOffset: log.logEndOffset, leaderEpoch, waitedMs: null })
      } else this.#count(partition, wait, longest, now, timeoutMs)
    }
    for (const [id, ticks] of this.#backlogs) this.#backlogs.set(id, ticks + 1)
    return longest
  }

  clear(): void {
    this.#waits.clear()
    this.#backlogs.clear()
  }

  #count(partition: Partition, wait: Wait, longest: Map<number, Millis>, now: Millis, timeoutMs: Millis): void {
    const leader = partition.leader!
    // A follower that has not fetched yet may still be creating the logs of a large topic.
    const awaited = [...leader.followers()].filter(
      ([id, { logEndOffset }]) => logEndOffset !== -1 && leader.waitsFor(id, wait.endOffset, now),
    )
    const behind = awaited.flatMap(([id, { logEndOffset }]) => (logEndOffset < wait.endOffset ? id : []))
    const hasGoodPeer = awaited.some(([id]) => !behind.includes(id) && (this.#backlogs.get(id) ?? 0) === 0)
    const isOverloaded = !hasGoodPeer && behind.some(id => this.#backlogs.has(id))
    wait.waitedMs ??= new Map()
    if (isOverloaded) for (const id of behind) wait.waitedMs.delete(id)

    const own = partition.durability.isStored(wait.endOffset) ? [] : [this.#nodeId]
    for (const id of isOverloaded ? own : [...own, ...behind]) {
      const waitedMs = (wait.waitedMs.get(id) ?? 0) + TICK_MS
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
