import assert from 'node:assert/strict'
import type { TestContext } from 'node:test'
import { type AssignorMember, sameAssignment } from '#src/coordinator/group/assignors/assignor.js'
import { subscribes } from '#src/coordinator/group/assignors/subscriptions.js'
import {
  assignedMembers,
  type NamedTopic,
  type PartitionCase,
  times,
  toJson,
} from '../../../../compat/assignors/cases.js'
import { casesOf, partitionHistory } from '../../../../compat/assignors/random-cases.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'

export const CASES = 300
export const ORDERS: NamedTopic = { name: 'orders', id: 'BOERYUnYz_1tQLtbPVeJHw', partitionCount: 4 }

export function randomOf(t: TestContext): SeededRandom {
  const random = new SeededRandom(testSeed())
  t.diagnostic(`SEED=${random.seed}`)
  return random
}

export function ordersMember(memberId: string, ...partitions: number[]): AssignorMember {
  const assignment = new Map(partitions.length === 0 ? [] : [[ORDERS.id, new Set(partitions)]])
  return { memberId, topicNames: new Set([ORDERS.name]), assignment }
}

export function partitionsOf({ assignment }: AssignorMember, { id } = ORDERS): number[] {
  return [...(assignment.get(id) ?? [])]
}

export function loadOf({ assignment }: AssignorMember): number {
  return [...assignment.values()].reduce((sum, partitions) => sum + partitions.size, 0)
}

export function assertEven(counts: readonly number[]): void {
  assert.ok(Math.max(...counts) - Math.min(...counts) <= 1, `uneven: ${counts}`)
}

/** Random groups and their members afterwards. Checks that the input stays as it is and that equal targets are reused. */
export function* randomResults(t: TestContext, assignor: PartitionCase['assignor'], homogeneous: boolean) {
  const random = randomOf(t)
  for (const input of casesOf(CASES, () => partitionHistory(random, assignor, homogeneous))) {
    const before = toJson(input)
    const after = assignedMembers(input)
    assert.equal(toJson(input), before)
    input.group.members.forEach(({ assignment }, index) => {
      assert.equal(after[index]!.assignment === assignment, sameAssignment(after[index]!.assignment, assignment))
    })
    yield { group: input.group, after }
  }
}

/** Each partition of a subscribed topic is with exactly one subscriber, and nothing else is assigned. */
export function assertSingleOwners(topics: readonly NamedTopic[], members: readonly AssignorMember[]): void {
  let total = 0
  for (const topic of topics) {
    const subscribers = members.filter(member => subscribes(member, topic.name))
    const owned = subscribers.flatMap(member => partitionsOf(member, topic)).sort((a, b) => a - b)
    assert.deepEqual(owned, subscribers.length === 0 ? [] : times(topic.partitionCount, Number))
    total += owned.length
  }
  assert.equal(
    members.reduce((sum, member) => sum + loadOf(member), 0),
    total,
  )
}
