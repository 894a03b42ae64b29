/** Sets of Streams tasks. A task is one partition of a subtopology, and runs as active, standby or warm-up. */

import { ascending, entryOf } from '../../../base/lists.js'
import type { Assignment, TaskSet } from '../assignors/assignor.js'

export const ROLES = ['active', 'standby', 'warmup'] as const
export type TaskRole = (typeof ROLES)[number]

/** A number for each task, by subtopology id and partition. */
export type TaskNumbers = ReadonlyMap<string, ReadonlyMap<number, number>>

export interface TaskIds {
  readonly subtopologyId: string
  readonly partitions: readonly number[]
}

/** A set of tasks in the format of protocol messages and log records. */
export interface TaskLists<Ids extends TaskIds = TaskIds> {
  readonly activeTasks: readonly Ids[]
  readonly standbyTasks: readonly Ids[]
  readonly warmupTasks: readonly Ids[]
}

export const NONE: ReadonlyMap<string, never> = new Map<string, never>()
export const NO_TASKS: TaskSet = { active: NONE, standby: NONE, warmup: NONE }

export type GrowingTasks = Record<TaskRole, Map<string, Set<number>>>

export function newTasks(): GrowingTasks {
  return { active: new Map(), standby: new Map(), warmup: new Map() }
}

export function addTask(tasks: Map<string, Set<number>>, subtopologyId: string, partition: number): void {
  entryOf(tasks, subtopologyId, () => new Set<number>()).add(partition)
}

export function hasTask(tasks: Assignment, subtopologyId: string, partition: number): boolean {
  return tasks.get(subtopologyId)?.has(partition) === true
}

type Visit<Result> = (role: TaskRole, subtopologyId: string, partition: number) => Result

export function someTask(tasks: TaskSet, test: Visit<boolean>): boolean {
  for (const role of ROLES) {
    for (const [id, partitions] of tasks[role]) {
      for (const partition of partitions) if (test(role, id, partition)) return true
    }
  }
  return false
}

export function forEachTask(tasks: TaskSet, visit: Visit<void>): void {
  someTask(tasks, (role, id, partition) => {
    visit(role, id, partition)
    return false
  })
}

export function containsTasks(all: TaskSet, part: TaskSet): boolean {
  return !someTask(part, (role, id, partition) => !hasTask(all[role], id, partition))
}

export function sameTasks(a: TaskSet, b: TaskSet): boolean {
  return a === b || (containsTasks(a, b) && containsTasks(b, a))
}

function assignmentOf(list: readonly TaskIds[]): Assignment {
  if (list.length === 0) return NONE
  return new Map(list.map(({ subtopologyId, partitions }) => [subtopologyId, new Set(partitions)]))
}

export function readTasks({ activeTasks, standbyTasks, warmupTasks }: TaskLists): TaskSet {
  return { active: assignmentOf(activeTasks), standby: assignmentOf(standbyTasks), warmup: assignmentOf(warmupTasks) }
}

/** Converts tasks to the wire format, sorted by subtopology id and partition. `order` can change the id order. */
export function listTasks(tasks: TaskSet, order = (ids: string[]) => ids): TaskLists {
  const listOf = (assignment: Assignment) =>
    order([...assignment.keys()].sort()).map(id => ({ subtopologyId: id, partitions: ascending(assignment.get(id)!) }))
  return { activeTasks: listOf(tasks.active), standbyTasks: listOf(tasks.standby), warmupTasks: listOf(tasks.warmup) }
}
