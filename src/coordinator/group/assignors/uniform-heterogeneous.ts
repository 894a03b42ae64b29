/**
 * The `uniform` assignor for members with different subscriptions. Free partitions go to the subscribers with the least
 * load. Then partitions move from the most to the least loaded subscribers, topic by topic, until nothing moves.
 */
import { compareUuids } from '../../../base/java-order.js'
import { groupBy } from '../../../base/lists.js'
import { inBatches, type Work } from './assignor.js'
import { capacityFor } from './java/hash-table.js'
import { NO_OWNER, type OwnedTopic, type Ownership, unownedOf } from './ownership.js'

const ROUNDS_MAX = 16

export function* balanceByTopic(ownership: Ownership): Work<void> {
  // Topics with the most partitions per subscriber come first, so that the later topics can even out the loads.
  const topics = [...ownership.topics.values()].sort(
    (a, b) =>
      b.partitionCount / b.subscribers.length - a.partitionCount / a.subscribers.length ||
      a.subscribers.length - b.subscribers.length ||
      compareUuids(a.id, b.id),
  )
  for (const topic of topics) {
    const unowned = unownedOf(topic)
    if (unowned.length === 0) continue
    const receivers = new Receivers(sortedByLoad(topic.subscribers, ownership.loads), ownership.loads)
    yield topic.subscribers.length / 8
    yield* inBatches(unowned, partition => {
      move(ownership, topic, partition, receivers.next())
      return 1
    })
  }
  const shared = topics.filter(topic => topic.subscribers.length > 1)
  let settled = 0
  for (let step = 0; step < ROUNDS_MAX * shared.length && settled < shared.length; step++) {
    settled = (yield* balance(ownership, shared[step % shared.length]!)) ? 1 : settled + 1
  }
}

/** Sorts members by ascending load. It is a stable bucket sort, because many members have the same load. */
function sortedByLoad(members: readonly number[], loads: Int32Array): number[] {
  const buckets = groupBy(members, member => loads[member]!)
  const sorted: number[] = []
  for (const load of [...buckets.keys()].sort((a, b) => a - b)) {
    for (const member of buckets.get(load)!) sorted.push(member)
  }
  return sorted
}

function move({ drafts, loads }: Ownership, topic: OwnedTopic, partition: number, receiver: number): void {
  const owner = topic.owners[partition]!
  if (owner !== NO_OWNER) {
    drafts.remove(owner, topic.id, partition)
    loads[owner]!--
  }
  drafts.add(receiver, topic.id, partition, capacityFor(Math.ceil(topic.partitionCount / topic.subscribers.length)))
  loads[receiver]!++
  topic.owners[partition] = receiver
}

/** Moves partitions of a topic from its most loaded subscribers to the least loaded. Returns whether any moved. */
function* balance(ownership: Ownership, topic: OwnedTopic): Work<boolean> {
  yield (topic.owners.length + topic.subscribers.length) / 8
  const { loads } = ownership
  const most = topic.owners.reduce((load, owner) => Math.max(load, loads[owner]!), 0)
  if (topic.subscribers.every(member => most - loads[member]! <= 1)) return false
  const owned = groupBy(topic.owners.keys(), partition => topic.owners[partition]!)
  const sorted = sortedByLoad(topic.subscribers, loads)
  const receivers = new Receivers(sorted, loads)
  const donors = new Donors(sorted, loads)
  let moved = false
  for (let donor = donors.next(); donor !== undefined; donor = donors.next()) {
    const partition = owned.get(donor)?.pop()
    if (partition === undefined) {
      donors.dropLatest()
      continue
    }
    const receiver = receivers.next()
    if (donors.level - receivers.level <= 1) break
    move(ownership, topic, partition, receiver)
    moved = true
    yield 4
  }
  return moved
}

/**
 * Picks the members that receive partitions, in passes. In each pass, every member with the lowest load (`level`) gets
 * one partition. That raises the lowest load by one, so the next pass may include more members. `Donors` does the same
 * for the most loaded members. Below, each column is a member; + receives a partition and - gives one away.
 *
 *     loads   1 1 2 3 5 6 6
 *     pass 1  + +       - -
 *     pass 2  + + +   - - -
 */
class Receivers {
  level: number
  readonly #sorted: readonly number[]
  readonly #loads: Int32Array
  #position = 0
  #end = 0

  constructor(sorted: readonly number[], loads: Int32Array) {
    this.#sorted = sorted
    this.#loads = loads
    this.level = loads[sorted[0]!]! - 1
  }

  next(): number {
    if (this.#position === this.#end) {
      this.level++
      while (this.#end < this.#sorted.length && this.#loads[this.#sorted[this.#end]!] === this.level) this.#end++
      this.#position = 0
    }
    return this.#sorted[this.#position++]!
  }
}

class Donors {
  level = 0
  readonly #sorted: number[]
  readonly #loads: Int32Array
  #start: number
  #position: number
  #end: number

  constructor(sorted: number[], loads: Int32Array) {
    this.#sorted = sorted
    this.#loads = loads
    this.#start = sorted.length
    this.#position = sorted.length
    this.#end = sorted.length
  }

  next(): number | undefined {
    if (this.#end === 0) return undefined
    if (this.#position === this.#start) {
      this.level = this.#start === this.#end ? this.#loads[this.#sorted[this.#start - 1]!]! : this.level - 1
      while (this.#start > 0 && this.#loads[this.#sorted[this.#start - 1]!] === this.level) this.#start--
      this.#position = this.#end
    }
    return this.#sorted[--this.#position]
  }

  /** Stops taking partitions from the donor that `next` has just returned. Call it when that donor has none left. */
  dropLatest(): void {
    const dropped = this.#sorted[this.#position]!
    this.#sorted[this.#position] = this.#sorted[--this.#end]!
    this.#sorted[this.#end] = dropped
  }
}
