/** Inputs that both Ottla and Assign.java understand. */

import type {
  AssignorMember,
  AssignorTopic,
  ShareAssignorGroup,
  TaskGroup,
} from '#src/coordinator/group/assignors/assignor.js'
import { HashTable, INTEGERS, type KeyType, STRINGS } from '#src/coordinator/group/assignors/java/hash-table.js'
import { assignRange } from '#src/coordinator/group/assignors/range.js'
import { assignSimple } from '#src/coordinator/group/assignors/simple.js'
import { assignStickyTasks } from '#src/coordinator/group/assignors/sticky-tasks.js'
import { assignUniform } from '#src/coordinator/group/assignors/uniform.js'
import { runToEnd } from '#storage/control-flow.js'

const ASSIGNORS = { uniform: assignUniform, range: assignRange, simple: assignSimple }

export interface NamedTopic extends AssignorTopic {
  readonly name: string
}

export interface PartitionCase {
  readonly assignor: keyof typeof ASSIGNORS
  readonly group: ShareAssignorGroup & { readonly topics: readonly NamedTopic[] }
}

export interface TaskCase {
  readonly assignor: 'sticky'
  readonly group: TaskGroup
}

export interface TableCase {
  readonly capacity: number
  readonly operations: readonly (readonly ['add' | 'addFirst' | 'delete', number | string])[]
}

export type Case = PartitionCase | TaskCase | TableCase

export function times<T>(length: number, make: (index: number) => T): T[] {
  return Array.from({ length }, (_, index) => make(index))
}

/** A group in which all partitions can be assigned. */
export function groupOf(
  topics: readonly NamedTopic[],
  members: readonly AssignorMember[],
  homogeneous: boolean,
): PartitionCase['group'] {
  const byName = new Map(topics.map(topic => [topic.name, topic]))
  const assignable = new Map(topics.map(({ id, partitionCount }) => [id, new Set(times(partitionCount, Number))]))
  return { topics, members, homogeneous, assignable, topic: name => byName.get(name) }
}

/** The members after they have reached their new targets. */
export function assignedMembers({ assignor, group }: PartitionCase): AssignorMember[] {
  const targets = runToEnd(ASSIGNORS[assignor](group))
  return group.members.map(member => ({ ...member, assignment: targets.get(member.memberId)! }))
}

/** Whether a member holds a partition of an existing topic whose share state is not initialized. */
export function holdsUninitialized({ topics, members, assignable }: PartitionCase['group']): boolean {
  return topics.some(({ id }) =>
    members.some(({ assignment }) =>
      [...(assignment.get(id) ?? [])].some(partition => !assignable.get(id)?.has(partition)),
    ),
  )
}

/** Maps and sets become arrays, in their order. */
export function toJson(value: unknown): string {
  return JSON.stringify(value, (_, part) => (part instanceof Map || part instanceof Set ? [...part] : part))
}

export function tableAfter({ capacity, operations }: TableCase): HashTable<number | string> {
  const type: KeyType<number | string> = typeof operations[0]?.[1] === 'string' ? STRINGS : INTEGERS
  const table = new HashTable(type, capacity)
  for (const [operation, key] of operations) table[operation](key)
  return table
}

/** Ottla's result: the targets that are not the same object as before, or the keys of a table. */
export function resultOf(input: Case): unknown[] {
  if ('operations' in input) return tableAfter(input).keys()
  const targets =
    input.assignor === 'sticky'
      ? runToEnd(assignStickyTasks(input.group))
      : runToEnd(ASSIGNORS[input.assignor](input.group))
  const earlier = new Map(
    input.group.members.map(one => [one.memberId, 'assignment' in one ? one.assignment : one.target]),
  )
  return [...targets].filter(([memberId, target]) => target !== earlier.get(memberId))
}
