/** Spreads a set of partitions evenly over members of a share group. Members are identified by their index. */

import { entryOf } from '../../../base/lists.js'
import type { Work } from './assignor.js'
import type { TargetDraft } from './draft.js'
import { storedPartitions } from './input-order.js'
import { buildTable, capacityFor, HashTable, INTEGERS, type KeyType, STRINGS } from './java/hash-table.js'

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
  /** The members that keep this partition from their earlier target. */
  holders: HashTable<number> | undefined
}

const PARTITIONS: KeyType<Partition> = {
  hash: ({ topic, index }) => (topic.baseHash + index) | 0,
  compare: (a, b) => STRINGS.compare(a.topic.id, b.topic.id),
}

export class SharedPool {
  readonly #drafts: readonly TargetDraft[]
  readonly #membersPerPartition: number
  readonly #topics = new Map<PoolTopic, Map<number, Partition>>()
  readonly #partitions: HashTable<Partition>
  readonly #holders: HashTable<number>
  readonly #held = new Map<number, Partition[]>()
  /** How many partitions each member is below its quota. Negative if it has too many. */
  readonly #missing = new Map<number, number>()

  constructor(topics: readonly PoolTopic[], subscribers: readonly number[], drafts: readonly TargetDraft[]) {
    const partitionCount = topics.reduce((sum, topic) => sum + topic.partitions.length, 0)
    this.#drafts = drafts
    this.#membersPerPartition = partitionCount === 0 ? 0 : Math.ceil(subscribers.length / partitionCount)
    this.#partitions = new HashTable(PARTITIONS, capacityFor(partitionCount + 1))
    this.#holders = new HashTable(INTEGERS, capacityFor(subscribers.length + 1))
    for (const topic of topics) this.#topics.set(topic, new Map())
    // Do not simplify this calculation: the quotas must have the same rounding errors as Kafka's.
    const average = (this.#membersPerPartition * partitionCount) / subscribers.length
    subscribers.forEach((member, position) => {
      this.#missing.set(member, Math.ceil(average * (position + 1)) - Math.ceil(average * position))
    })
  }

  /** Lets a member keep its previously assigned partitions of `topic`. `balance` takes away any excess later. */
  *keep(member: number, topic: PoolTopic): Work<void> {
    const earlier = this.#drafts[member]!.member.assignment.get(topic.id)!
    const held = entryOf(this.#held, member, (): Partition[] => [])
    this.#addMissing(member, -earlier.size)
    for (const index of storedPartitions(earlier)) {
      const partition = this.#include(topic, index)
      partition.holders ??= new HashTable(INTEGERS)
      partition.holders.add(member)
      this.#holders.addFirst(member)
      held.push(partition)
      yield 3
    }
  }

  *balance(): Work<void> {
    yield this.#missing.size / 2
    for (const member of this.#holders.keys()) {
      const excess = -this.#missing.get(member)!
      if (excess <= 0) continue
      const held = buildTable(PARTITIONS, this.#held.get(member)!).keys()
      for (const partition of held.slice(0, excess)) {
        this.#revoke(member, partition)
        yield 1
      }
      yield 3 * held.length
    }
    for (const partition of this.#partitions.keys()) {
      const excess = partition.holders!.size - this.#membersPerPartition
      if (excess > 0) for (const member of partition.holders!.keys().slice(0, excess)) this.#revoke(member, partition)
      yield excess > 0 ? 2 * excess : 0.25
    }
    for (const topic of this.#topics.keys()) {
      for (const index of topic.partitions) {
        this.#include(topic, index)
        yield 1
      }
    }
    yield* this.#deal()
  }

  /** Assigns partitions round-robin to the members below their quota, until a whole round assigns nothing. */
  *#deal(): Work<void> {
    let round = [...this.#missing.keys()].filter(member => this.#missing.get(member)! > 0)
    let position = 0
    let dealt = false
    for (const { topic, index, holders } of this.#partitions.keys()) {
      let vacancies = this.#membersPerPartition - (holders?.size ?? 0)
      while (vacancies > 0) {
        if (position === round.length) {
          round = round.filter(member => this.#missing.get(member)! > 0)
          if (!dealt || round.length === 0) return
          position = 0
          dealt = false
        }
        const member = round[position++]!
        if (holders?.has(member)) continue
        // The member may already have got this partition in an earlier round. Kafka still decrements `vacancies` then.
        if (this.#drafts[member]!.add(topic.id, index)) this.#addMissing(member, -1)
        vacancies--
        dealt = true
        yield 3
      }
    }
  }

  #include(topic: PoolTopic, index: number): Partition {
    const partition = entryOf(this.#topics.get(topic)!, index, () => ({ topic, index, holders: undefined }))
    this.#partitions.addFirst(partition)
    return partition
  }

  #revoke(member: number, { topic, index, holders }: Partition): void {
    holders!.delete(member)
    this.#drafts[member]!.removeKeepingTopic(topic.id, index)
    this.#addMissing(member, 1)
  }

  #addMissing(member: number, count: number): void {
    this.#missing.set(member, (this.#missing.get(member) ?? 0) + count)
  }
}
