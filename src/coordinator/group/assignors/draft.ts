/** The target assignment of one member while an assignor edits it. The first edit copies the previous target. */

import { entryOf } from '../../../base/lists.js'
import {
  type Assignment,
  type AssignorMember,
  countSteps,
  type GroupAssignment,
  sameAssignment,
  type Work,
} from './assignor.js'
import { storedPartitions, storedTopicIds } from './input-order.js'
import { buildTable, copiedSet, HashTable, INTEGERS, UUIDS } from './java/hash-table.js'

interface Copy {
  readonly topicIds: HashTable<string>
  readonly partitions: Map<string, HashTable<number>>
}

export class TargetDraft {
  readonly member: AssignorMember
  #copy: Copy | undefined

  constructor(member: AssignorMember) {
    this.member = member
  }

  /** Adds a partition and returns whether it is new. `capacity` is the initial size of a new topic's partition set. */
  add(topicId: string, partition: number, capacity?: number): boolean {
    const copy = this.#edit()
    copy.topicIds.addFirst(topicId)
    return entryOf(copy.partitions, topicId, () => new HashTable(INTEGERS, capacity)).add(partition)
  }

  /** Removes a partition. Also removes its topic if no other partition of the topic is left. */
  remove(topicId: string, partition: number): void {
    this.removeKeepingTopic(topicId, partition)
    if (this.#edit().partitions.get(topicId)!.size === 0) this.removeTopic(topicId)
  }

  removeKeepingTopic(topicId: string, partition: number): void {
    this.#edit().partitions.get(topicId)!.delete(partition)
  }

  removeTopic(topicId: string): void {
    const copy = this.#edit()
    copy.topicIds.delete(topicId)
    copy.partitions.delete(topicId)
  }

  finish(): Assignment {
    const earlier = this.member.assignment
    if (this.#copy === undefined) return earlier
    const target = new Map<string, Set<number>>()
    for (const id of this.#copy.topicIds.keys()) target.set(id, new Set(this.#copy.partitions.get(id)!.keys()))
    return sameAssignment(target, earlier) ? earlier : target
  }

  #edit(): Copy {
    if (this.#copy !== undefined) return this.#copy
    const earlier = this.member.assignment
    const partitions = new Map<string, HashTable<number>>()
    for (const [id, stored] of earlier) partitions.set(id, copiedSet(INTEGERS, storedPartitions(stored), stored.size))
    this.#copy = { topicIds: buildTable(UUIDS, storedTopicIds(earlier), earlier.size), partitions }
    return this.#copy
  }
}

export function* finishAll(drafts: readonly TargetDraft[]): Work<GroupAssignment> {
  const targets = new Map<string, Assignment>()
  for (const draft of drafts) {
    const target = draft.finish()
    targets.set(draft.member.memberId, target)
    yield target === draft.member.assignment ? 1 : countSteps(target)
  }
  return targets
}
