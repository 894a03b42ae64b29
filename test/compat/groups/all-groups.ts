import assert from 'node:assert/strict'
import type { MemberKind } from './clients.js'
import type { PartContext } from './part.js'
import { type GroupType, shareFromEarliest, untilStable } from './requests.js'

/** One group of each type, and one with members of two protocols. */
export const GROUPS: readonly { id: string; type: GroupType; members: readonly [MemberKind, MemberKind] }[] = [
  { id: 'classic-group', type: 'classic', members: ['eager', 'eager'] },
  { id: 'consumer-group', type: 'consumer', members: ['regex', 'consumer'] },
  { id: 'migrating-group', type: 'consumer', members: ['consumer', 'eager'] },
  { id: 'share-group', type: 'share', members: ['share', 'share'] },
  { id: 'streams-group', type: 'streams', members: ['streams', 'streams'] },
]

/** Starts the members of all groups, and waits until they read. */
export async function startGroups(context: PartContext): Promise<void> {
  for (const { id, type, members } of GROUPS) {
    if (type === 'share') await shareFromEarliest(context.cluster, id)
    context.clients.join(id, members[0])
    // Kafka 4.4 can respond with UNKNOWN_SERVER_ERROR if it converts a classic group during its first rebalance.
    if (type === 'consumer' && members[1] === 'eager') await untilStable(context.cluster, id, type, 1)
    context.clients.join(id, members[1])
  }
  await settledMembers(context)
}

/** Replaces the second member of each group, so that the current coordinator writes members and assignments. */
export async function replaceMembers(context: PartContext): Promise<void> {
  const { clients } = context
  await Promise.all(GROUPS.map(({ id }) => clients.stop(clients.members(id)[1]!.name)))
  for (const { id, members } of GROUPS) clients.join(id, members[1])
  await settledMembers(context)
}

/** Checks that the same members go on reading after `change`. */
export async function membersContinue(context: PartContext, change: () => Promise<void>): Promise<void> {
  const before = await memberIds(context)
  await change()
  assert.deepEqual(await settledMembers(context), before)
}

async function settledMembers(context: PartContext): Promise<string[][]> {
  await context.clients.untilAllRead()
  return memberIds(context)
}

function memberIds({ cluster }: PartContext): Promise<string[][]> {
  return Promise.all(GROUPS.map(({ id, type, members }) => untilStable(cluster, id, type, members.length)))
}
