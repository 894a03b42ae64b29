/** Input and output of the assignors. An assignor is a pure function and never changes its input. */

/** Partitions by topic id, or tasks by subtopology id. They are written to the log in their iteration order. */
export type Assignment = ReadonlyMap<string, ReadonlySet<number>>

export interface AssignorTopic {
  readonly id: string
  readonly partitionCount: number
}

export interface AssignorMember {
  readonly memberId: string
  readonly instanceId?: string | null
  /** The subscribed topic names, in their stored order. The assignor ignores topics that do not exist. */
  readonly topicNames: ReadonlySet<string>
  /** The names that the member's regular expression has resolved to. */
  readonly regexTopicNames?: ReadonlySet<string> | undefined
  /** The member's previous target assignment. */
  readonly assignment: Assignment
}

/** The members of a group, and the facts that determine their order in Kafka's hash tables. */
export interface GroupMembers<Member> {
  /** The members in the order in which they joined, including the member whose heartbeat causes the assignment. */
  readonly members: readonly Member[]
  /** The id of the member whose heartbeat causes the assignment, if the group does not store that member yet. */
  readonly joiningMemberId?: string | undefined
  /** The largest number of members that the group has stored so far. It defaults to the current number. */
  readonly memberCountMax?: number | undefined
}

export interface AssignorGroup extends GroupMembers<AssignorMember> {
  /** Whether all members subscribe to the same topics. The assignors rely on this without checking it. */
  readonly homogeneous: boolean
  topic(name: string): AssignorTopic | undefined
}

export interface ShareAssignorGroup extends AssignorGroup {
  /** The partitions whose share state is initialized. */
  readonly assignable: Assignment
}

/**
 * The new target assignment of each member, by member id, in the order in which Kafka writes the records. If a target
 * has not changed, the assignor returns the member's `assignment` object itself.
 */
export type GroupAssignment = ReadonlyMap<string, Assignment>

export interface TaskSet {
  readonly active: Assignment
  readonly standby: Assignment
  readonly warmup: Assignment
}

export interface TaskMember {
  readonly memberId: string
  readonly processId: string
  /** The tasks that the member runs now. The sticky assignor tries to keep them with this member. */
  readonly assigned: Pick<TaskSet, 'active' | 'standby'>
  /** How far the member's local state has caught up: per task, the sum of its changelog offsets. */
  readonly taskOffsets?: ReadonlyMap<string, ReadonlyMap<number, number>> | undefined
  /** The member's previous target assignment. The assignor returns this very object if the target does not change. */
  readonly target?: TaskSet | undefined
}

export interface AssignorSubtopology {
  readonly id: string
  readonly taskCount: number
  /** Whether the subtopology has changelog topics. */
  readonly stateful: boolean
}

export interface TaskGroup extends GroupMembers<TaskMember> {
  /** The subtopologies, in any order. The list is empty while the topology is not ready. */
  readonly subtopologies: readonly AssignorSubtopology[]
  readonly standbyReplicas: number
}

export const NO_ASSIGNMENT: Assignment = new Map()

/** Estimates the work of copying or comparing an assignment: one step for each topic and partition. */
export function countSteps(assignment: Assignment): number {
  let steps = 1
  for (const { size } of assignment.values()) steps += 1 + size
  return steps
}

/** Compares two assignments, ignoring order. As in Kafka, a topic without partitions differs from a missing topic. */
export function sameAssignment(a: Assignment, b: Assignment): boolean {
  if (a === b) return true
  if (a.size !== b.size) return false
  for (const [id, partitions] of a) if (!samePartitions(partitions, b.get(id))) return false
  return true
}

export function samePartitions(a: ReadonlySet<number>, b: ReadonlySet<number> | undefined): boolean {
  if (b?.size !== a.size) return false
  for (const partition of a) if (!b.has(partition)) return false
  return true
}

/**
 * A computation that can pause. It yields the number of steps that it has made since its last pause. A step is about as
 * much work as adding one partition to a target.
 */
export type Work<T> = Generator<number, T, void>

/** A `yield` costs as much as a few steps, so `inBatches` collects this many for each. */
const BATCH_STEPS = 100

/** Calls `visit` for each item. It returns the number of steps that it has made. */
export function* inBatches<T>(items: readonly T[], visit: (item: T, index: number) => number): Work<void> {
  for (let index = 0; index < items.length;) {
    let steps = 0
    for (; steps < BATCH_STEPS && index < items.length; index++) steps += visit(items[index]!, index)
    yield steps
  }
}
