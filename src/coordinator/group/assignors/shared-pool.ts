/** Spreads a set of partitions evenly over members of a share group. Members are identified by their index. */

import { entryOf } from '../../../base/lists.js'
import { inBatches, type Work } from './assignor.js'
import type { TargetDrafts } from './drafts.js'
import { storedPartitions } from './input-order.js'
import { buildTable, capacityFor, HashTable, INTEGERS, type KeyType, STRINGS } from './java/hash-table.js'
import { NO_OWNER } from './ownership.js'

export interface PoolTopic {
  readonly id: string
  /** The partitions that can be assigned, in ascending order. */
  readonly partitions: readonly number[]
  /** The hash code that Kafka gives partition 0 of this topic. Partition n has `baseHash + n`. */
  readonly baseHash: number
}

interface Partition {
  readonly topic: PoolTopic
  readonly index: number
  /** The first member that has this partition in its earlier target, or `NO_OWNER`. */
  firstHolder: number
  /** The members that keep this partition. Most partitions have one at most, so `holdersOf` builds it on demand. */
  holders: HashTable<number> | undefined
}

/** What one member has of the pool. */
interface Share {
  readonly member: number
  /** How many partitions the member is below its quota. Negative if it has too many. */
  missing: number
  /** The partitions of its earlier target. */
  readonly held: Partition[]
  /** The partition that it was dealt last. */
  latest: Partition | undefined
}

const PARTITIONS: KeyType<Partition> = {
  hash: ({ topic, index }) => (topic.baseHash + index) | 0,
  compare: (a, b) => STRINGS.compare(a.topic.id, b.topic.id),
}

export class SharedPool {
  readonly #drafts: TargetDrafts
  readonly #membersPerPartition: number
  /** The partitions of each topic, by index. */
  readonly #topics = new Map<PoolTopic, (Partition | undefined)[]>()
  readonly #partitions: HashTable<Partition>
  readonly #holders: HashTable<number>
  readonly #shares = new Map<number, Share>()

  constructor(topics: readonly PoolTopic[], subscribers: readonly number[], drafts: TargetDrafts) {
    const partitionCount = topics.reduce((sum, topic) => sum + topic.partitions.length, 0)
    this.#drafts = drafts
    this.#membersPerPartition = partitionCount === 0 ? 0 : Math.ceil(subscribers.length / partitionCount)
    this.#partitions = new HashTable(PARTITIONS, capacityFor(partitionCount + 1))
    this.#holders = new HashTable(INTEGERS, capacityFor(subscribers.length + 1))
    for (const topic of topics) this.#topics.set(topic, new Array(topic.partitions.length))
    // Do not simplify this calculation: the quotas must have the same rounding errors as Kafka's.
    const average = (this.#membersPerPartition * partitionCount) / subscribers.length
    subscribers.forEach((member, position) => {
      this.#shareOf(member).missing = Math.ceil(average * (position + 1)) - Math.ceil(average * position)
    })
  }

  /**
   * Lets a member keep its previously assigned partitions of `topic`, and returns the number of steps. `balance` takes
   * away any excess later.
   */
  keep(member: number, topic: PoolTopic): number {
    const earlier = this.#drafts.members[member]!.assignment.get(topic.id)!
    const share = this.#shareOf(member)
    share.missing -= earlier.size
    for (const index of storedPartitions(earlier)) {
      const partition = this.#include(topic, index)
      if (partition.firstHolder === NO_OWNER) partition.firstHolder = member
      else holdersOf(partition).add(member)
      this.#holders.addFirst(member)
      share.held.push(partition)
    }
    return 2 * earlier.size
  }

  *balance(): Work<void> {
    yield this.#shares.size / 2
    for (const member of this.#holders.keys()) {
      const { missing, held } = this.#shareOf(member)
      if (missing >= 0) continue
      for (const partition of buildTable(PARTITIONS, held).keys().slice(0, -missing)) this.#revoke(member, partition)
      yield 2 * held.length
    }
    yield* inBatches(this.#partitions.keys(), partition => {
      const excess = countHolders(partition) - this.#membersPerPartition
      if (excess <= 0) return 0.25
      for (const member of holdersOf(partition).keys().slice(0, excess)) this.#revoke(member, partition)
      return 2 * excess
    })
    for (const topic of this.#topics.keys()) {
      yield* inBatches(topic.partitions, index => {
        this.#include(topic, index)
        return 1
      })
    }
    yield* this.#deal()
  }

  /** Assigns partitions round-robin to the members below their quota, until a whole round assigns nothing. */
  *#deal(): Work<void> {
    let round = [...this.#shares.values()].filter(share => share.missing > 0)
    let position = 0
    let dealt = false
    yield* inBatches(this.#partitions.keys(), partition => {
      let steps = 0.25
      let vacancies = this.#membersPerPartition - countHolders(partition)
      while (vacancies > 0 && round.length > 0) {
        if (position === round.length) {
          round = dealt ? round.filter(share => share.missing > 0) : []
          position = 0
          dealt = false
          continue
        }
        const share = round[position++]!
        if (partition.firstHolder !== NO_OWNER && holdersOf(partition).has(share.member)) continue
        this.#drafts.add(share.member, partition.topic.id, partition.index)
        // The member may already have got this partition in an earlier round. Kafka still decrements `vacancies` then.
        if (share.latest !== partition) share.missing--
        share.latest = partition
        vacancies--
        dealt = true
        steps += 2
      }
      return steps
    })
  }

  #include(topic: PoolTopic, index: number): Partition {
    const partitions = this.#topics.get(topic)!
    if (partitions[index] === undefined) {
      partitions[index] = { topic, index, firstHolder: NO_OWNER, holders: undefined }
      this.#partitions.addFirst(partitions[index])
    } else {
      this.#partitions.growIfFull()
    }
    return partitions[index]
  }

  #revoke(member: number, partition: Partition): void {
    holdersOf(partition).delete(member)
    this.#drafts.removeKeepingTopic(member, partition.topic.id, partition.index)
    this.#shareOf(member).missing++
  }

  #shareOf(member: number): Share {
    return entryOf(this.#shares, member, () => ({ member, missing: 0, held: [], latest: undefined }))
  }
}

function holdersOf(partition: Partition): HashTable<number> {
  return (partition.holders ??= buildTable(INTEGERS, [partition.firstHolder]))
}

function countHolders({ holders, firstHolder }: Partition): number {
  return holders?.size ?? (firstHolder === NO_OWNER ? 0 : 1)
}
