/** How long a large consumer group takes to form, and to replace a member. */

import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { Fetch } from '#protocol/messages/fetch.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import type { Peer } from '#src/peers/peer.js'
import { assignedMembers, groupOf, type NamedTopic } from '../../compat/assignors/cases.js'
import type { Running } from '../brokers.js'
import { awaitMembers, closeAll, isStable, Member, startEvenly } from './member.js'
import { check, connect, connectToCoordinator } from './requests.js'

/** Longer than the assignment interval, so that the joins do not delay the next assignment. */
const SETTLE_MS = 1100
/** Longer than the time for which `group.fast.rebalance.enable` keeps its shortest intervals after a change. */
const FAST_SETTLE_MS = 2500
const DEFAULT_INTERVAL_MS = 5000

async function newMembers(broker: Running, groupId: string, topic: NamedTopic): Promise<Member[]> {
  const peers = await connectToCoordinator(broker, groupId, topic.partitionCount)
  return peers.map(peer => new Member(peer, { type: 'consumer', groupId, topic }))
}

/** Members join, send heartbeats without a pause and leave, so that the broker compiles all that code. */
export async function warmUp(broker: Running, topic: NamedTopic, seconds: number): Promise<void> {
  for (let round = 0, end = performance.now() + 1000 * seconds; performance.now() < end; round++) {
    const members = await newMembers(broker, `warm-${round}`, topic)
    for (const member of members) member.intervalMsMax = 0
    startEvenly(members, 0)
    await awaitMembers('stable group', () => isStable(members))
    await Promise.all(members.map(member => consume(member, member.peer, member.partitions[0]!)))
    await sleep(1000)
    await closeAll(members)
  }
}

export async function joinAndLeave(broker: Running, topic: NamedTopic, groupId: string, leaves: boolean) {
  const members = await newMembers(broker, groupId, topic)
  const start = performance.now()
  startEvenly(members, 0)
  await awaitMembers('stable group', () => isStable(members))
  const joinMs = performance.now() - start
  const leaveMs = leaves ? await replace(broker, members.shift()!, members) : Number.NaN
  await closeAll(members)
  return { joinMs, leaveMs }
}

/**
 * The next owner learns of its partition with a heartbeat, so a leave at a random time would measure mostly chance. The
 * member leaves halfway between two heartbeats of the next owner, which is the median case.
 */
async function replace(broker: Running, leaving: Member, others: readonly Member[]): Promise<number> {
  const partition = leaving.partitions[0]!
  const owner = () => others.find(member => member.partitions.includes(partition))
  const expected = nextOwner(others, partition)
  const fetcher = await connect(broker)
  await sleep(expected.intervalMs < DEFAULT_INTERVAL_MS ? FAST_SETTLE_MS : SETTLE_MS)
  const settled = performance.now()
  const halfway = () => expected.respondedAtMs + expected.intervalMs / 2
  await awaitMembers('heartbeat', () => halfway() >= settled)
  await sleep(Math.max(0, halfway() - performance.now()))
  const start = performance.now()
  await leaving.leave()
  await awaitMembers('new owner', () => owner() !== undefined)
  await consume(owner()!, fetcher, partition)
  const tookMs = performance.now() - start
  for (const peer of [fetcher, leaving.peer]) peer.close()
  return tookMs
}

function nextOwner(members: readonly Member[], partition: number): Member {
  const { topic } = members[0]!.subscription
  const topicNames = new Set([topic.name])
  const now = members.map(({ memberId, partitions }) => ({
    memberId,
    topicNames,
    assignment: new Map([[topic.id, new Set(partitions)]]),
  }))
  const next = assignedMembers({ assignor: 'uniform', group: groupOf([topic], now, true) })
  return members[next.findIndex(({ assignment }) => assignment.get(topic.id)!.has(partition))]!
}

/** Asks for the committed offset and reads the first record. */
async function consume({ peer, subscription }: Member, fetcher: Peer, partition: number): Promise<void> {
  const { groupId, topic } = subscription
  check(
    'OffsetFetch',
    await peer.send(OffsetFetch, 7, { groupId, topics: [{ name: topic.name, partitionIndexes: [partition] }] }),
  )
  const topics = [{ topicId: topic.id, partitions: [{ partition, fetchOffset: 0, partitionMaxBytes: 1 << 20 }] }]
  const { responses } = await fetcher.send(Fetch, 13, { maxWaitMs: 500, minBytes: 1, topics })
  assert.ok(check('Fetch', responses[0]!.partitions[0]!).records?.length, 'the fetch returns a record')
}
