import type { Clock } from '../../runtime/ports.js'
import type { Partition } from '../partition/partition.js'
import type { ReplicationConfig } from '../replication-config.js'
import { ReplicationQuota } from '../replication-quota.js'
import type { FetchPartition } from './fetch-partition.js'

export interface LeaderThrottleParts {
  readonly nodeId: number
  readonly clock: Clock
  readonly config: ReplicationConfig
}

/**
 * Throttles the leader's traffic for the partitions in `leader.replication.throttled.replicas`. Bytes sent to any
 * follower count against the quota, but only followers outside the ISR are throttled.
 */
export class LeaderThrottle {
  readonly #parts: LeaderThrottleParts
  readonly #quota: ReplicationQuota

  constructor(parts: LeaderThrottleParts) {
    this.#parts = parts
    const { config } = parts
    this.#quota = new ReplicationQuota({
      bytesPerSecondMax: () => config.leaderBytesPerSecondMax,
      windowCount: config.quotaWindowCount,
      windowMs: config.quotaWindowMs,
    })
  }

  isThrottled(partition: Partition, followerId: number): boolean {
    if (!this.#hasThrottle(partition) || !partition.isLeader) return false
    return !partition.isExemptFromThrottle(followerId) && this.#quota.isExceeded(this.#parts.clock.now())
  }

  /** Charges the bytes sent to a follower to the replication quota. */
  record(results: readonly FetchPartition[]): void {
    for (const { topic, index, bytes } of results) {
      const partition = bytes > 0 ? topic?.hosted[index] : undefined
      if (partition !== undefined && this.#hasThrottle(partition)) this.#quota.record(bytes, this.#parts.clock.now())
    }
  }

  #hasThrottle({ config, index }: Partition): boolean {
    return config.leaderThrottledReplicas?.has(index, this.#parts.nodeId) === true
  }
}
