import { ApiError, ErrorCode } from '#protocol/errors.js'
import { entryOf } from '../../base/lists.js'
import type { ClusterImage } from '../../metadata/image.js'
import type { Random } from '../../runtime/ports.js'
import { takesReplicas } from '../cluster-view.js'

/** One rack's brokers in random order. The starting broker advances round-robin with each partition. */
interface BrokerRing {
  readonly brokers: number[]
  /** Index of the first broker for the next partition. */
  start: number
  /** How many of this ring's brokers the current partition has used. */
  taken: number
}

interface Rack {
  readonly unfenced: BrokerRing
  readonly fenced: BrokerRing
}

/**
 * Places replicas so that leaders and replicas are spread over racks and brokers (KIP-631). The starting rack, and the
 * starting broker within each rack, advance round-robin with each partition.
 *
 * With brokers 1 and 2 in one rack and 3 and 4 in another, four partitions may get [1, 3], [4, 2], [2, 4] and [3, 1].
 *
 * The first replica is always on an unfenced broker. Fenced brokers are used only if there are too few unfenced ones.
 * With N unfenced brokers, the order is reshuffled after every N partitions.
 */
export class ReplicaPlacer {
  readonly #random: Random
  readonly #racks: Rack[] = []
  #total = 0
  #unfenced = 0
  #firstRack = 0
  #placed = 0

  /**
   * Places replicas only on the brokers that `takesReplicas` allows. Brokers that are shutting down are skipped,
   * unless `usesStopping` lets them count as fenced.
   */
  constructor(cluster: ClusterImage, random: Random, { usesStopping = false } = {}) {
    this.#random = random
    const byRack = new Map<string | null, { unfenced: number[]; fenced: number[] }>()
    for (const broker of cluster.brokers.values()) {
      // A fenced broker has finished its shutdown, even if the flag is still set.
      if (broker.inControlledShutdown && !broker.fenced && !usesStopping) continue
      if (!takesReplicas(cluster, broker.id)) continue
      const rack = entryOf(byRack, broker.rack, () => ({ unfenced: [], fenced: [] }))
      const isFenced = broker.fenced || broker.inControlledShutdown
      ;(isFenced ? rack.fenced : rack.unfenced).push(broker.id)
      this.#total++
      if (!isFenced) this.#unfenced++
    }
    const names = [...byRack.keys()].sort((a, b) => (a === b ? 0 : a === null || (b !== null && a < b) ? -1 : 1))
    for (const name of names) {
      const rack = byRack.get(name)!
      this.#racks.push({ unfenced: this.#makeRing(rack.unfenced), fenced: this.#makeRing(rack.fenced) })
    }
    if (this.#racks.length > 0) this.#firstRack = random.below(this.#racks.length)
  }

  /** Assigns replicas for `count` partitions. Throws INVALID_REPLICATION_FACTOR if there are too few brokers. */
  place(count: number, replicationFactor: number): readonly (readonly number[])[] {
    if (replicationFactor <= 0) {
      refuse(`Invalid replication factor ${replicationFactor}: the replication factor must be positive.`)
    }
    if (this.#unfenced === 0) {
      refuse('All brokers are currently fenced, or have all their log directories cordoned.')
    }
    if (replicationFactor > this.#total) {
      refuse(
        `The target replication factor of ${replicationFactor} cannot be reached because only ${this.#total} ` +
          'broker(s) are registered or some brokers have all their log directories cordoned.',
      )
    }
    return Array.from({ length: count }, () => this.#placeOne(replicationFactor))
  }

  #placeOne(replicationFactor: number): readonly number[] {
    const racks = this.#racks
    const startRack = this.#firstRack
    let rack = startRack
    while (racks[rack]!.unfenced.brokers.length === 0) rack = (rack + 1) % racks.length
    const leaderRack = rack
    const replicas = [take(racks[leaderRack]!.unfenced)!]
    // The leader's rack has provided a replica already, so skip it once.
    let skip = true
    rack = startRack
    while (replicas.length < replicationFactor) {
      if (skip && rack === leaderRack) skip = false
      else {
        const broker = take(racks[rack]!.unfenced) ?? take(racks[rack]!.fenced)
        if (broker !== undefined) replicas.push(broker)
      }
      rack = (rack + 1) % racks.length
    }
    this.#next()
    return replicas
  }

  #next(): void {
    this.#placed++
    for (const { unfenced, fenced } of this.#racks) {
      shift(unfenced)
      shift(fenced)
    }
    if (this.#placed === this.#unfenced && this.#unfenced > 1) {
      this.#placed = 0
      this.#shuffle(this.#racks)
      for (const { unfenced, fenced } of this.#racks) {
        for (const ring of [unfenced, fenced]) {
          this.#shuffle(ring.brokers)
          ring.start = 0
        }
      }
    }
    this.#firstRack = (this.#firstRack + 1) % this.#racks.length
  }

  #makeRing(brokers: number[]): BrokerRing {
    brokers.sort((a, b) => a - b)
    this.#shuffle(brokers)
    return { brokers, start: 0, taken: 0 }
  }

  #shuffle<Item>(items: Item[]): void {
    for (let i = items.length - 1; i > 0; i--) {
      const j = this.#random.below(i + 1)
      const item = items[i]!
      items[i] = items[j]!
      items[j] = item
    }
  }
}

function take(ring: BrokerRing): number | undefined {
  if (ring.taken === ring.brokers.length) return undefined
  const broker = ring.brokers[(ring.start + ring.taken) % ring.brokers.length]
  ring.taken++
  return broker
}

function shift(ring: BrokerRing): void {
  ring.taken = 0
  if (ring.brokers.length > 0) ring.start = (ring.start + 1) % ring.brokers.length
}

function refuse(message: string): never {
  throw new ApiError(ErrorCode.INVALID_REPLICATION_FACTOR, message)
}
