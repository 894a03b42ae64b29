/** Random groups with a history: the targets of one case are the earlier targets of the next. */
import {
  type AssignorMember,
  type AssignorSubtopology,
  type GroupMembers,
  NO_ASSIGNMENT,
  type TaskMember,
} from '#src/coordinator/group/assignors/assignor.js'
import { assignStickyTasks } from '#src/coordinator/group/assignors/sticky-tasks.js'
import { runToEnd } from '#storage/control-flow.js'
import type { SeededRandom } from '../../support/random.js'
import {
  assignedMembers,
  groupOf,
  type NamedTopic,
  type PartitionCase,
  type TableCase,
  type TaskCase,
  times,
} from './cases.js'

const HISTORY_LENGTH = 5

/** Mostly below `usual`, and sometimes below `rare`. */
function size(random: SeededRandom, usual: number, rare: number): number {
  return random.below(random.below(20) === 0 ? rare : usual)
}

function some<T>(random: SeededRandom, items: readonly T[], share: number): T[] {
  return items.filter(() => random.next() < share)
}

/** "Aa" and "BB" have the same hash, and so have all these texts. */
function colliding(index: number): string {
  return times(10, bit => ((index >> bit) & 1 ? 'Aa' : 'BB')).join('')
}

/** Returns a source of distinct names of one style. */
function namer(random: SeededRandom): () => string {
  const style = random.pick<(index: number) => string>([
    () => random.uuid(),
    () => random.uuid(),
    String,
    index => `é-${index}`,
    colliding,
  ])
  let count = 0
  return () => style(count++)
}

/** Some members leave, and others join. */
function changeMembers<M extends { readonly memberId: string }>(
  random: SeededRandom,
  before: readonly M[],
  newMember: () => M,
): GroupMembers<M> {
  const joining = times(before.length === 0 ? 1 + size(random, 14, 130) : size(random, 3, 40), newMember)
  return {
    members: some(random, before, random.pick([1, 1, 0.9, 0.5])).concat(joining),
    joiningMemberId: random.pick([undefined, joining.at(-1)?.memberId]),
    memberCountMax: before.length,
  }
}

/** Gives partitions to any members, as the leader of a classic group may. */
function scatter(random: SeededRandom, { group, assignor }: PartitionCase): AssignorMember[] {
  const members = group.members.map(member => ({ ...member, assignment: new Map<string, Set<number>>() }))
  for (const [id, partitions] of members.length === 0 ? [] : group.assignable) {
    for (const partition of partitions) {
      for (let copies = random.pick([0, 1, 1, assignor === 'simple' ? 3 : 1]); copies > 0; copies--) {
        const { assignment } = members[random.below(1 + random.below(members.length))]!
        assignment.set(id, (assignment.get(id) ?? new Set<number>()).add(partition))
      }
    }
  }
  return members
}

export function* partitionHistory(
  random: SeededRandom,
  assignor: PartitionCase['assignor'],
  homogeneous: boolean,
): Generator<PartitionCase> {
  const names = times(1 + size(random, 5, 30), namer(random)).sort()
  const [memberId, instanceId] = [namer(random), namer(random)]
  const partitionsMax = random.pick([3, 10, 30])
  const newTopic = (name: string): NamedTopic => ({
    name,
    id: random.bytes(16).toString('base64url'),
    partitionCount: 1 + size(random, partitionsMax, partitionsMax ** 2 / names.length),
  })
  const newSubscription = () => ({
    topicNames: new Set(some(random, names, random.pick([1, 0.8, 0.4]))),
    regexTopicNames: assignor !== 'simple' && random.below(5) === 0 ? new Set(some(random, names, 0.6)) : undefined,
  })
  let topics = some(random, names, 0.95).map(newTopic)
  let common = newSubscription()
  let members: AssignorMember[] = []
  for (let step = 0; step < HISTORY_LENGTH; step++) {
    const membership = changeMembers(random, members, () => ({
      memberId: memberId(),
      instanceId: random.below(4) === 0 ? instanceId() : null,
      assignment: NO_ASSIGNMENT,
      ...newSubscription(),
    }))
    if (random.below(6) === 0) common = newSubscription()
    members = membership.members.map(member =>
      homogeneous || random.below(8) === 0 ? { ...member, ...common } : member,
    )
    const whole = groupOf(topics, members, homogeneous)
    const assignable =
      random.below(10) > 0
        ? whole.assignable
        : new Map(
            some(random, [...whole.assignable], 0.7).map(([id, all]) => [id, new Set(some(random, [...all], 0.8))]),
          )
    const input = { assignor, group: { ...membership, ...whole, assignable } }
    yield input
    members = random.below(6) === 0 ? scatter(random, input) : assignedMembers(input)
    topics = some(random, topics, 0.98).map(topic =>
      random.below(30) === 0
        ? newTopic(topic.name)
        : { ...topic, partitionCount: topic.partitionCount + size(random, 1, 12) },
    )
  }
}

/** Includes offsets of tasks that do not exist. */
function randomOffsets(random: SeededRandom, subtopologies: readonly AssignorSubtopology[]): TaskMember['taskOffsets'] {
  if (random.below(2) === 0) return undefined
  const offset = () => random.pick([-2, 0, 0, 7, 2 ** 40, random.below(1000)])
  return new Map(
    some(random, subtopologies, 0.6).map(({ id, taskCount }) => [
      id,
      new Map(times(random.below(6), () => [random.below(taskCount + 2) - 1, offset()])),
    ]),
  )
}

export function* taskHistory(random: SeededRandom): Generator<TaskCase> {
  const [memberId, subtopologyId] = [namer(random), namer(random)]
  const processIds = times(1 + random.below(random.pick([3, 8, 100])), namer(random))
  const newSubtopology = () => ({
    id: subtopologyId(),
    taskCount: 1 + size(random, 12, 100),
    stateful: random.below(3) > 0,
  })
  const none = { active: NO_ASSIGNMENT, standby: NO_ASSIGNMENT }
  let subtopologies = times(1 + size(random, 4, 14), newSubtopology)
  let standbyReplicas = random.below(3)
  let members: TaskMember[] = []
  for (let step = 0; step < HISTORY_LENGTH; step++) {
    const membership = changeMembers(random, members, () => ({
      memberId: memberId(),
      processId: random.pick(processIds),
      assigned: none,
    }))
    if (membership.members.length === 0) return
    members = membership.members.map(member => ({ ...member, taskOffsets: randomOffsets(random, subtopologies) }))
    const group = { ...membership, members, subtopologies, standbyReplicas }
    yield { assignor: 'sticky', group }
    const targets = runToEnd(assignStickyTasks(group))
    members = members.map(member => {
      const target = targets.get(member.memberId)!
      return { ...member, target, assigned: random.below(8) === 0 ? member.assigned : target }
    })
    subtopologies = some(random, subtopologies, 0.97).concat(times(size(random, 1, 3), newSubtopology))
    if (random.below(8) === 0) standbyReplicas = random.below(5)
  }
}

/** The keys collide often, so that slots become trees and lists again. */
export function randomTable(random: SeededRandom): TableCase {
  const stride = random.pick([1, 16, 32, 64, 1024, -65_537])
  const keyOf = random.below(5) === 0 ? colliding : (index: number) => (index * stride) | 0
  const keyCount = 1 + random.below(150)
  const phase = (kinds: readonly TableCase['operations'][number][0][]) =>
    times(random.below(2 * keyCount), () => [random.pick(kinds), keyOf(random.below(keyCount))] as const)
  return {
    capacity: random.below(70),
    operations: [...phase(['add', 'addFirst']), ...phase(['delete']), ...phase(['add', 'addFirst', 'delete'])],
  }
}

/** The first `count` cases of as many histories as that takes. */
export function* casesOf<T>(count: number, history: () => Iterable<T>): Generator<T> {
  for (let left = count; left > 0;) for (const input of history()) if (left-- > 0) yield input
}
