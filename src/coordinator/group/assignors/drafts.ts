/**
 * The target assignments of a group while an assignor edits them. Members are identified by their index.
 *
 * The order of a target depends on the history of Kafka's hash tables: one for its topics, and one for the partitions
 * of each topic. The edits are only recorded, and `finish` replays them member by member. If the tables of all members
 * were alive together, the garbage collector would take most of the time.
 */

import { uuidHash } from '../../../base/java-order.js'
import {
  type Assignment,
  type AssignorMember,
  countSteps,
  type GroupAssignment,
  inBatches,
  sameAssignment,
  type Work,
} from './assignor.js'
import { type HashedTopic, storedPartitions, storedTopicIds, TOPICS } from './input-order.js'
import { copiedSet, DEFAULT_CAPACITY, HashTable, INTEGERS } from './java/hash-table.js'

/** The fields of an edit. `NEXT` is the position of the same member's next edit, or `NONE`. */
const TOPIC = 0
const PARTITION = 1
const OPERATION = 2
const NEXT = 3
const EDIT_LENGTH = 4
/** No edit is stored at this position. */
const NONE = 0

/** The operations that remove something. Any other operation adds a partition, and is the `capacity` of `add`. */
const REMOVE = -1
const REMOVE_KEEPING_TOPIC = -2
const REMOVE_TOPIC = -3

interface EditedTopic extends HashedTopic {
  readonly index: number
  /** The partitions in the target that is being built. Undefined if that target lacks the topic. */
  partitions: HashTable<number> | undefined
}

export class TargetDrafts {
  readonly members: readonly AssignorMember[]
  readonly #topics: EditedTopic[] = []
  readonly #topicsById = new Map<string, EditedTopic>()
  #edits = new Int32Array(16 * EDIT_LENGTH)
  #end = EDIT_LENGTH
  /** The positions of each member's first and last edit. */
  readonly #first: Int32Array
  readonly #last: Int32Array
  /** The latest set that begins with each partition. Many topics are divided alike, so targets can share their sets. */
  readonly #sets = new Map<number, { readonly partitions: readonly number[]; readonly set: ReadonlySet<number> }>()

  constructor(members: readonly AssignorMember[]) {
    this.members = members
    this.#first = new Int32Array(members.length)
    this.#last = new Int32Array(members.length)
  }

  /** Adds a partition. `capacity` is the initial size of a new topic's partition set. */
  add(member: number, topicId: string, partition: number, capacity = DEFAULT_CAPACITY): void {
    this.#record(member, topicId, partition, capacity)
  }

  /** Removes a partition. Also removes its topic if no other partition of the topic is left. */
  remove(member: number, topicId: string, partition: number): void {
    this.#record(member, topicId, partition, REMOVE)
  }

  removeKeepingTopic(member: number, topicId: string, partition: number): void {
    this.#record(member, topicId, partition, REMOVE_KEEPING_TOPIC)
  }

  removeTopic(member: number, topicId: string): void {
    this.#record(member, topicId, 0, REMOVE_TOPIC)
  }

  *finish(): Work<GroupAssignment> {
    const targets = new Map<string, Assignment>()
    yield* inBatches(this.members, ({ memberId, assignment }, member) => {
      const target = this.#first[member] === NONE ? assignment : this.#replay(assignment, this.#first[member]!)
      targets.set(memberId, sameAssignment(target, assignment) ? assignment : target)
      return target === assignment ? 1 : 2 * countSteps(target)
    })
    return targets
  }

  #record(member: number, topicId: string, partition: number, operation: number): void {
    const at = this.#end
    this.#end += EDIT_LENGTH
    if (at === this.#edits.length) {
      const larger = new Int32Array(2 * at)
      larger.set(this.#edits)
      this.#edits = larger
    }
    const edits = this.#edits
    edits[at + TOPIC] = this.#topicOf(topicId).index
    edits[at + PARTITION] = partition
    edits[at + OPERATION] = operation
    if (this.#first[member] === NONE) this.#first[member] = at
    else edits[this.#last[member]! + NEXT] = at
    this.#last[member] = at
  }

  /** Applies the edits of one member to a copy of its earlier target. */
  #replay(earlier: Assignment, first: number): Assignment {
    const topics = new HashTable<EditedTopic>(TOPICS, earlier.size)
    for (const id of storedTopicIds(earlier)) {
      const topic = this.#topicOf(id)
      const stored = earlier.get(id)!
      topic.partitions = copiedSet(INTEGERS, storedPartitions(stored), stored.size)
      topics.add(topic)
    }

    const edits = this.#edits
    for (let at = first; at !== NONE; at = edits[at + NEXT]!) {
      const topic = this.#topics[edits[at + TOPIC]!]!
      const operation = edits[at + OPERATION]!
      if (operation >= 0) {
        if (topic.partitions === undefined) topics.addFirst(topic)
        else topics.growIfFull()
        topic.partitions ??= new HashTable(INTEGERS, operation)
        topic.partitions.add(edits[at + PARTITION]!)
        continue
      }
      if (operation !== REMOVE_TOPIC) topic.partitions!.delete(edits[at + PARTITION]!)
      if (operation === REMOVE_TOPIC || (operation === REMOVE && topic.partitions!.size === 0)) {
        topics.delete(topic)
        topic.partitions = undefined
      }
    }

    const target = new Map<string, ReadonlySet<number>>()
    for (const topic of topics.keys()) {
      target.set(topic.id, this.#setOf(topic.partitions!.keys()))
      topic.partitions = undefined
    }
    return target
  }

  #topicOf(id: string): EditedTopic {
    let topic = this.#topicsById.get(id)
    if (topic === undefined) {
      topic = { id, hash: uuidHash(id), index: this.#topics.length, partitions: undefined }
      this.#topics.push(topic)
      this.#topicsById.set(id, topic)
    }
    return topic
  }

  #setOf(partitions: readonly number[]): ReadonlySet<number> {
    const latest = this.#sets.get(partitions[0]!)
    if (latest?.partitions.length === partitions.length && latest.partitions.every((one, at) => one === partitions[at]))
      return latest.set
    const set = new Set(partitions)
    this.#sets.set(partitions[0]!, { partitions, set })
    return set
  }
}
