/** A task is a partition number of a subtopology. A member runs it in one of three roles. */

import { ascending, entryOf } from '../../../base/lists.js'
import type { Assignment, Tasks } from '../assignors/types.js'

export const ROLES = ['active', 'standby', 'warmup'] as const
export type Role = (typeof ROLES)[number]

/** A number for each task, by subtopology id and partition. */
export type TaskNumbers = ReadonlyMap<string, ReadonlyMap<number, number>>

export interface TaskIds {
  readonly subtopologyId: string
  readonly partitions: readonly number[]
}

/** Tasks as messages and records list them. */
export interface TaskLists<Ids extends TaskIds = TaskIds> {
  readonly activeTasks: readonly Ids[]
  readonly standbyTasks: readonly Ids[]
  readonly warmupTasks: readonly Ids[]
}

export const NONE: ReadonlyMap<string, never> = new Map<string, never>()
export const NO_TASKS: Tasks = { active: NONE, standby: NONE, warmup: NONE }

export type GrowingTasks = Record<Role, Map<string, Set<number>>>

export function newTasks(): GrowingTasks {
  return { active: new Map(), standby: new Map(), warmup: new Map() }
}

export function addTask(tasks: Map<string, Set<number>>, subtopologyId: string, partition: number): void {
  entryOf(tasks, subtopologyId, () => new Set<number>()).add(partition)
}

export function hasTask(tasks: Assignment, subtopologyId: string, partition: number): boolean {
  return tasks.get(subtopologyId)?.has(partition) === true
}

type Visit<Result> = (role: Role, subtopologyId: string, partition: number) => Result

export function someTask(tasks: Tasks, test: Visit<boolean>): boolean {
  for (const role of ROLES) {
    for (const [id, partitions] of tasks[role]) {
      for (const partition of partitions) if (test(role, id, partition)) return true
    }
  }
  return false
}

export function forEachTask(tasks: Tasks, visit: Visit<void>): void {
  someTask(tasks, (role, id, partition) => {
    visit(role, id, partition)
    return false
  })
}

export function containsTasks(all: Tasks, part: Tasks): boolean {
  return !someTask(part, (role, id, partition) => !hasTask(all[role], id, partition))
}

export function sameTasks(a: Tasks, b: Tasks): boolean {
  return a === b || (containsTasks(a, b) && containsTasks(b, a))
}

function assignmentOf(list: readonly TaskIds[]): Assignment {
  if (list.length === 0) return NONE
  return new Map(list.map(({ subtopologyId, partitions }) => [subtopologyId, new Set(partitions)]))
}

export function tasksOf({ activeTasks, standbyTasks, warmupTasks }: TaskLists): Tasks {
  return { active: assignmentOf(activeTasks), standby: assignmentOf(standbyTasks), warmup: assignmentOf(warmupTasks) }
}

/** Converts tasks to the lists in messages and records, sorted by id and partition. `order` may reorder the ids. */
export function taskListsOf(tasks: Tasks, order = (ids: string[]) => ids): TaskLists {
  const listOf = (assignment: Assignment) =>
    order([...assignment.keys()].sort()).map(id => ({ subtopologyId: id, partitions: ascending(assignment.get(id)!) }))
  return { activeTasks: listOf(tasks.active), standbyTasks: listOf(tasks.standby), warmupTasks: listOf(tasks.warmup) }
}
