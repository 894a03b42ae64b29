/**
 * The `sticky` assignor of streams groups. A task stays with a member that has its state, up to an even quota. Other
 * tasks go to the process with the least load. No process gets two copies of a task.
 */
import {
  type Assignment,
  NO_ASSIGNMENT,
  sameAssignment,
  type TaskGroup,
  type TaskMember,
  type TaskSet,
  type Work,
} from './assignor.js'
import { hashedByMemberId, orderedMembers } from './input-order.js'
import { HashTable, STRINGS } from './java/hash-table.js'
import { LoadQueue } from './java/load-queue.js'

type Role = 'active' | 'standby'

/** One process of a Kafka Streams application. Each of its threads is a member of the group. */
interface Instance {
  readonly threads: Thread[]
  taskCount: number
  /** Tasks per thread. */
  load: number
  queue: LoadQueue<Thread> | undefined
}

interface Thread extends Record<Role, Task[]> {
  readonly memberId: string
  readonly member: TaskMember
  readonly instance: Instance
  /** The number of tasks that are assigned to this thread. */
  load: number
}

/** A member that has a local copy of a task's state stores. */
interface StateHolder {
  readonly thread: Thread
  readonly standby: boolean
  readonly offset: number
}

interface Task {
  readonly subtopologyId: string
  readonly partition: number
  /** The position among all tasks, by subtopology and then by partition. */
  readonly rank: number
  readonly stateful: boolean
  earlierActive: Thread | undefined
  /** The members that have state of this task: standbys first, then by descending offset. */
  readonly stateHolders: StateHolder[]
  /** The processes that run this task, as active or standby, in the new target assignment. */
  readonly instances: Instance[]
}

/**
 * The most tasks that one member should get: tasks divided by members, rounded up. When a member reaches the limit, the
 * limit is computed again for the remaining members and tasks.
 */
class Quota {
  #tasks: number
  #members: number

  constructor(tasks: number, members: number) {
    this.#tasks = tasks
    this.#members = members
  }

  get limit(): number {
    return this.#members === 0 ? 0 : Math.ceil(this.#tasks / this.#members)
  }

  noteLoad(load: number): void {
    if (load !== this.limit) return
    this.#tasks -= load
    this.#members--
  }
}

/** The task limit per thread, for each role. The standby limit applies to active and standby tasks together. */
type Quotas = Readonly<Record<Role, Quota>>

export function* assignStickyTasks(group: TaskGroup): Work<ReadonlyMap<string, TaskSet>> {
  if (group.members.length === 0) return new Map()
  const { threads, instances } = yield* createThreads(yield* orderedMembers(group))
  const tasks = yield* createTasks(group, threads)
  const stateful = tasks.filter(task => task.stateful)
  const quotas = {
    active: new Quota(tasks.length, threads.length),
    standby: new Quota(tasks.length + stateful.length * group.standbyReplicas, threads.length),
  }
  yield* assignActive(tasks, instances, quotas)
  if (group.standbyReplicas > 0) yield* assignStandbys(stateful, instances, quotas, group.standbyReplicas + 1)
  const targets = new Map<string, TaskSet>()
  for (const thread of threads) {
    targets.set(thread.memberId, buildTarget(thread))
    yield 2 + 2 * thread.load
  }
  return targets
}

function* createThreads(members: readonly TaskMember[]): Work<{ threads: Thread[]; instances: Instance[] }> {
  const instances = new Map<string, Instance>()
  const processIds = new HashTable(STRINGS, members.length)
  const threads: Thread[] = []
  for (const member of members) {
    const instance = instances.get(member.processId) ?? { threads: [], taskCount: 0, load: 0, queue: undefined }
    instances.set(member.processId, instance)
    processIds.addFirst(member.processId)
    const thread: Thread = { memberId: member.memberId, member, instance, load: 0, active: [], standby: [] }
    instance.threads.push(thread)
    threads.push(thread)
    yield 2
  }
  return { threads, instances: processIds.keys().map(id => instances.get(id)!) }
}

function* createTasks(group: TaskGroup, threads: readonly Thread[]): Work<Task[]> {
  const tasks: Task[] = []
  const bySubtopology = new Map<string, Task[]>()
  for (const { id, taskCount, stateful } of [...group.subtopologies].sort((a, b) => STRINGS.compare(a.id, b.id))) {
    const start = tasks.length
    for (let partition = 0; partition < taskCount; partition++) {
      const rank = start + partition
      tasks.push({
        subtopologyId: id,
        partition,
        rank,
        stateful,
        earlierActive: undefined,
        stateHolders: [],
        instances: [],
      })
      yield 1
    }
    bySubtopology.set(id, tasks.slice(start))
  }
  for (const thread of threads) yield* noteState(thread, bySubtopology)
  for (const { stateHolders } of tasks) {
    if (stateHolders.length <= 1) continue
    stateHolders.sort((a, b) => Number(b.standby) - Number(a.standby) || b.offset - a.offset)
    yield stateHolders.length
  }
  return tasks
}

/** Registers the thread as the previous owner or a state holder of its tasks. Skips tasks outside the topology. */
function* noteState(thread: Thread, tasks: ReadonlyMap<string, readonly Task[]>): Work<void> {
  const { assigned, taskOffsets } = thread.member
  for (const [id, partitions] of assigned.active) {
    for (const partition of partitions) {
      const task = tasks.get(id)?.[partition]
      if (task !== undefined) task.earlierActive = thread
    }
    yield partitions.size / 2
  }
  for (const [id, partitions] of assigned.standby) {
    for (const partition of partitions) {
      const offset = taskOffsets?.get(id)?.get(partition) ?? 0
      tasks.get(id)?.[partition]?.stateHolders.push({ thread, standby: true, offset })
    }
    yield partitions.size
  }
  for (const [id, offsets] of taskOffsets ?? []) {
    for (const [partition, offset] of offsets) {
      if (assigned.standby.get(id)?.has(partition)) continue
      tasks.get(id)?.[partition]?.stateHolders.push({ thread, standby: false, offset })
    }
    yield offsets.size
  }
}

/** Interleaves the subtopologies by sorting on partition. An overloaded member then keeps tasks of each subtopology. */
function* byPartition(tasks: readonly Task[]): Work<Task[]> {
  const buckets: Task[][] = []
  for (const task of tasks) {
    // Each subtopology has its tasks in ascending order, so the list of buckets has no holes.
    if (task.partition === buckets.length) buckets.push([task])
    else buckets[task.partition]!.push(task)
    yield 0.25
  }
  const sorted: Task[] = []
  for (const bucket of buckets) for (const task of bucket) sorted.push(task)
  return sorted
}

function* assignActive(tasks: readonly Task[], instances: readonly Instance[], quotas: Quotas): Work<void> {
  const moving: Task[] = []
  for (const task of yield* byPartition(tasks)) {
    if (!offer(task, 'active', task.earlierActive, quotas)) moving.push(task)
    yield 1
  }
  for (const task of moving) {
    offer(task, 'active', bestStateHolder(task), quotas)
    yield (1 + task.stateHolders.length) / 4
  }
  const queue = new LoadQueue(instances)
  for (const task of tasks) {
    if (task.instances.length > 0) continue
    giveToLeastLoaded(task, 'active', queue, quotas)
    yield 3
  }
}

function* assignStandbys(
  tasks: readonly Task[],
  instances: readonly Instance[],
  quotas: Quotas,
  copies: number,
): Work<void> {
  for (const task of (yield* byPartition(tasks)).reverse()) {
    while (task.instances.length < copies) {
      yield 1 + task.stateHolders.length / 4
      if (offer(task, 'standby', task.earlierActive, quotas)) continue
      if (!offer(task, 'standby', bestStateHolder(task), quotas)) break
    }
  }
  const queue = new LoadQueue(instances)
  for (const task of [...tasks].reverse()) {
    while (task.instances.length < copies && giveToLeastLoaded(task, 'standby', queue, quotas)) yield 3
  }
}

/**
 * Picks a thread that has local state for the task, skipping processes that already run it. Prefers standbys, and then
 * the most up-to-date state. A later candidate wins only if both it and its process are less loaded.
 */
function bestStateHolder(task: Task): Thread | undefined {
  let best: Thread | undefined
  for (const { thread } of task.stateHolders) {
    if (task.instances.includes(thread.instance)) continue
    if (best === undefined || (thread.load < best.load && thread.instance.load < best.instance.load)) best = thread
  }
  return best
}

/** Assigns the task to a thread unless the thread is full or its process has the task already. True on success. */
function offer(task: Task, role: Role, thread: Thread | undefined, quotas: Quotas): boolean {
  if (thread === undefined || thread.load >= quotas[role].limit || task.instances.includes(thread.instance))
    return false
  give(task, role, thread, quotas)
  thread.instance.queue = undefined
  return true
}

/** Assigns the task to the least loaded process that has no copy of it. Returns false if there is no such process. */
function giveToLeastLoaded(task: Task, role: Role, queue: LoadQueue<Instance>, quotas: Quotas): boolean {
  const skipped: Instance[] = []
  let instance = queue.take()
  for (; instance !== undefined && task.instances.includes(instance); instance = queue.take()) skipped.push(instance)
  if (instance !== undefined) {
    instance.queue ??= new LoadQueue(hashedByMemberId(instance.threads))
    const thread = instance.queue.take()!
    give(task, role, thread, quotas)
    instance.queue.add(thread)
    queue.add(instance)
  }
  while (skipped.length > 0) queue.add(skipped.pop()!)
  return instance !== undefined
}

function give(task: Task, role: Role, thread: Thread, quotas: Quotas): void {
  const { instance } = thread
  task.instances.push(instance)
  thread[role].push(task)
  thread.load++
  instance.load = ++instance.taskCount / instance.threads.length
  if (role === 'active') quotas.active.noteLoad(thread.load)
  quotas.standby.noteLoad(thread.load)
}

function buildTarget(thread: Thread): TaskSet {
  const active = groupTasks(thread.active)
  const standby = groupTasks(thread.standby)
  const { target } = thread.member
  const same =
    target?.warmup.size === 0 && sameAssignment(target.active, active) && sameAssignment(target.standby, standby)
  return same ? target : { active, standby, warmup: NO_ASSIGNMENT }
}

function groupTasks(tasks: Task[]): Assignment {
  if (tasks.length === 0) return NO_ASSIGNMENT
  const assignment = new Map<string, Set<number>>()
  for (const { subtopologyId, partition } of tasks.sort((a, b) => a.rank - b.rank)) {
    assignment.set(subtopologyId, (assignment.get(subtopologyId) ?? new Set<number>()).add(partition))
  }
  return assignment
}
