import { javaHash } from '../../base/java-order.js'
import { entryOf } from '../../base/lists.js'
import type { MetadataImage } from '../../metadata/image.js'
import type { Address } from '../../runtime/host-addresses.js'
import { OnceLog } from '../../runtime/once-log.js'
import type { Partition } from '../partition/partition.js'
import { ignoreLogError } from '../replication-error.js'
import { Fetcher, type FetcherParts } from './fetcher.js'
import { FollowerPartition } from './follower-partition.js'

export interface FetcherManagerParts extends FetcherParts {
  /** `inter.broker.listener.name`. */
  readonly interBrokerListener: string
}

interface FetcherAssignment {
  readonly replica: FollowerPartition
  leaderId: number
  leaderEpoch: number
  /** The fetcher that serves the replica; null while the leader's address is unknown. */
  fetcher: Fetcher | null
}

/** Distributes the partitions of a leader over its fetchers as Kafka does. */
export function fetcherNumber(topic: string, partition: number, count: number): number {
  const hash = (Math.imul(31, javaHash(topic)) + partition) | 0
  return (hash === -0x8000_0000 ? 0 : Math.abs(hash)) % count
}

/**
 * Assigns this broker's follower replicas to fetchers, with up to `num.replica.fetchers` fetchers per leader. A fetcher
 * is created on demand, and closed when its last replica is removed.
 */
export class FetcherManager {
  readonly #parts: FetcherManagerParts
  readonly #missingListeners: OnceLog
  readonly #places = new Map<Partition, FetcherAssignment>()
  readonly #fetchers = new Map<string, Fetcher>()
  #fetcherCount: number

  constructor(parts: FetcherManagerParts) {
    this.#parts = parts
    this.#missingListeners = new OnceLog(parts.clock, (fields, message) => parts.logger.warn(fields, message))
    this.#fetcherCount = parts.config.replicaFetchers
  }

  /** The number of committed records that a follower lacks; -1 if unknown. */
  lagOf(partition: Partition): number {
    const place = this.#places.get(partition)
    return place?.fetcher?.lagOf(place.replica) ?? -1
  }

  /** Whether this follower has stopped fetching after an error. It normally resumes only in the next leader epoch. */
  hasFailed(partition: Partition): boolean {
    const place = this.#places.get(partition)
    return place?.fetcher?.hasFailed(place.replica) === true
  }

  /** All fetchers, for tests and metrics. */
  fetchers(): IterableIterator<Fetcher> {
    return this.#fetchers.values()
  }

  /**
   * Redirects replicas to their current leader after a leader or epoch change. A replica stops fetching if it has
   * become the leader or has no leader.
   */
  update(partitions: readonly Partition[], image: MetadataImage): void {
    // Load the leader epochs now if disk I/O runs on the event loop ('inline' mode); otherwise the fetcher loads them
    // in the background. Errors can be ignored here, because they take the log directory offline.
    for (const partition of partitions) {
      if (isFollower(partition) && partition.log.io.mode === 'inline')
        ignoreLogError(() => void partition.log.latestEpoch)
    }

    const leaving = new Map<Fetcher, FollowerPartition[]>()
    const joining = new Map<Fetcher, FetcherAssignment[]>()

    for (const partition of partitions) {
      const before = this.#places.get(partition)
      if (!isFollower(partition)) {
        this.#places.delete(partition)
        if (before?.fetcher != null) entryOf(leaving, before.fetcher, () => []).push(before.replica)
        continue
      }

      const { leaderId, leaderEpoch } = partition
      if (before?.fetcher != null && before.leaderId === leaderId && before.leaderEpoch === leaderEpoch) continue
      const replica = before?.replica ?? new FollowerPartition(partition, this.#parts.nodeId)
      const fetcher = this.#fetcherFor(partition, image)
      if (before?.fetcher != null && before.fetcher !== fetcher)
        entryOf(leaving, before.fetcher, () => []).push(replica)
      const place = { replica, leaderId, leaderEpoch, fetcher }
      this.#places.set(partition, place)
      if (fetcher !== null) entryOf(joining, fetcher, () => []).push(place)
    }

    for (const [fetcher, replicas] of leaving) fetcher.run({ type: 'unfollow', replicas })
    for (const [fetcher, places] of joining) {
      const replicas = places.map(({ replica }) => replica)
      fetcher.run({ type: 'follow', replicas, epochs: places.map(({ leaderEpoch }) => leaderEpoch) })
    }

    this.#closeIdle()
  }

  /** Updates the addresses of the leaders, and starts the followers whose leader had no known address. */
  brokersChanged(image: MetadataImage): void {
    for (const fetcher of this.#fetchers.values()) {
      const endpoint = this.#endpointOf(fetcher.leaderId, image)
      if (endpoint !== null) fetcher.moveTo(endpoint)
    }
    const unassigned = [...this.#places].filter(([, place]) => place.fetcher === null).map(([partition]) => partition)
    if (unassigned.length > 0) this.update(unassigned, image)
  }

  /** Moves all replicas to new fetchers if `num.replica.fetchers` changed. */
  optionsChanged(image: MetadataImage): void {
    const { replicaFetchers } = this.#parts.config
    if (replicaFetchers === this.#fetcherCount) return
    this.#fetcherCount = replicaFetchers
    const partitions = [...this.#places.keys()]
    this.close()
    this.update(partitions, image)
  }

  stop(partition: Partition): void {
    const place = this.#places.get(partition)
    if (place === undefined) return
    this.#places.delete(partition)
    place.fetcher?.run({ type: 'unfollow', replicas: [place.replica] })
    this.#closeIdle()
  }

  /** Makes the fetcher reread a replica's offsets, after its log start offset or its log directory has changed. */
  touch(partition: Partition): void {
    const place = this.#places.get(partition)
    place?.fetcher?.run({ type: 'touch', replica: place.replica })
  }

  close(): void {
    for (const fetcher of this.#fetchers.values()) fetcher.close()
    this.#fetchers.clear()
    this.#places.clear()
  }

  #closeIdle(): void {
    for (const [key, fetcher] of this.#fetchers) {
      if (fetcher.size > 0) continue
      fetcher.close()
      this.#fetchers.delete(key)
    }
  }

  #fetcherFor({ topic, index, leaderId }: Partition, image: MetadataImage): Fetcher | null {
    const endpoint = this.#endpointOf(leaderId, image)
    if (endpoint === null) {
      if (image.cluster.broker(leaderId) !== undefined) {
        const problem = `it advertises no listener ${this.#parts.interBrokerListener} (inter.broker.listener.name)`
        this.#missingListeners.warn({ leader: leaderId }, `cannot fetch from broker ${leaderId}: ${problem}`)
      }
      return null
    }
    const number = fetcherNumber(topic.name, index, this.#fetcherCount)
    const key = `${leaderId}:${number}`
    let fetcher = this.#fetchers.get(key)
    if (fetcher === undefined) this.#fetchers.set(key, (fetcher = new Fetcher(leaderId, number, endpoint, this.#parts)))
    return fetcher
  }

  #endpointOf(brokerId: number, image: MetadataImage): Address | null {
    const { interBrokerListener } = this.#parts
    return image.cluster.broker(brokerId)?.endpoints.find(({ name }) => name === interBrokerListener) ?? null
  }
}

function isFollower({ isLeader, isRemoved, isOffline, leaderId }: Partition): boolean {
  return !isLeader && !isRemoved && !isOffline && leaderId >= 0
}
