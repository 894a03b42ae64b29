import { mapConcurrently } from '../../../base/concurrency.js'
import { TimeoutError } from '../../../base/errors.js'
import type { GroupView } from '../../../kafka-client/admin/described-group.js'
import type { FetchOperation } from '../../../replication/fetch/fetch-operation.js'
import type { FetchPartition } from '../../../replication/fetch/fetch-partition.js'
import type { Partition } from '../../../replication/partition/partition.js'
import { now } from '../../../runtime/node/real-time.js'
import { counted } from '../../../runtime/text.js'
import type { StableGroup, StableGroupMember } from './data-types.js'
import { committedOffsets, describeGroup, listGroups, stateText, watchGroup } from './group-requests.js'
import { NotYet, type Operation } from './operation.js'

/** How long to wait for the members' first fetches. The wait is bounded because a paused member never fetches. */
const FIRST_FETCH_MS_MAX = 1000

/**
 * Waits until a group is stable and has started fetching. Stable alone is not enough: on a partition without a
 * committed offset, the member still has to look up the latest offset, and would skip any record produced before that.
 */
export async function groupStable(operation: Operation, groupId: string, members: number | null): Promise<StableGroup> {
  let stable: StableGroup | null = null
  let fetches: Pick<FirstFetches, 'areMissing'> | null = null
  try {
    return await watchGroup(operation, groupId, async group => {
      const count = group?.members.length ?? 0
      if (members === 0 && count === 0) return { members: [] }
      const unstable = (reason: string): NotYet => {
        stable = null
        fetches = null
        return new NotYet(stateText(group) + reason)
      }
      if (group?.state !== 'Stable' || count !== (members ?? count)) {
        throw unstable(members === null ? '' : `; expected ${counted(members, 'member')}`)
      }
      const unassigned = unassignedTopic(operation, group)
      if (unassigned !== undefined) throw unstable(`, but partitions of ${unassigned} are not assigned`)
      stable = { members: group.members.map(stableMember) }
      fetches ??=
        group.type === 'share'
          ? firstShareFetches(operation, groupId, group)
          : await FirstFetches.of(operation, groupId, group)
      if (fetches.areMissing()) throw new NotYet('the members do not fetch yet')
      return stable
    })
  } catch (error) {
    // Succeed despite the timeout if the group is stable and only its first fetches were missing.
    if (error instanceof TimeoutError && stable !== null) return stable
    throw error
  }
}

function stableMember({ memberId, clientId, assignment }: GroupView['members'][number]): StableGroupMember {
  const sorted = assignment.map(({ topicName, partitions }) => [topicName, partitions.toSorted((a, b) => a - b)])
  return { memberId, clientId, assignment: Object.fromEntries(sorted) }
}

/**
 * Finds a subscribed topic with unassigned partitions. The state Stable does not rule that out: consumer and share
 * groups notice new topics only at a heartbeat, and a share group with members is always Stable.
 */
function unassignedTopic({ image }: Operation, { type, members, subscribed }: GroupView): string | undefined {
  if (type !== 'consumer' && type !== 'share') return undefined
  const assigned = new Map([...subscribed].map(name => [name, new Set<number>()]))
  for (const { topicName, partitions } of members.flatMap(({ assignment }) => assignment)) {
    for (const index of partitions) assigned.get(topicName)!.add(index)
  }
  return [...subscribed].find(name => assigned.get(name)!.size < (image.topics.byName(name)?.partitions.length ?? 0))
}

/** Watches for a share group's first fetch of each partition. That fetch sets the group's start offset. */
function firstShareFetches(operation: Operation, groupId: string, group: GroupView): Pick<FirstFetches, 'areMissing'> {
  const until = now() + FIRST_FETCH_MS_MAX
  const hasStarted = ({ topic, index }: Partition) =>
    operation.nodes.some(({ parts }) =>
      parts!.broker?.shareDelivery.hasStartOffset({ groupId, topicId: topic.id, partition: index }),
    )
  return { areMissing: () => now() < until && !assignedHere(operation, group).every(hasStarted) }
}

/**
 * Watches for a group's first fetch of each partition. A Fetch request does not name its group, so this counts
 * connections instead: if a partition is assigned to three groups, it waits until three connections have fetched it.
 */
class FirstFetches {
  readonly #until = now() + FIRST_FETCH_MS_MAX
  readonly #partitions = new Map<Partition, { groups: number; readonly connections: Set<number> }>()
  readonly #earlier = new Set<FetchOperation>()

  static async of(operation: Operation, groupId: string, group: GroupView): Promise<FirstFetches> {
    const fetches = new FirstFetches()
    const offsets = await committedOffsets(operation, groupId)
    for (const partition of assignedHere(operation, group)) {
      if (offsets.get(partition.topic.name)?.has(partition.index)) continue
      fetches.#partitions.set(partition, { groups: 1, connections: new Set() })
      // Ignore fetches that are already waiting. Except in a classic group, they may predate the current assignment.
      if (group.type !== 'classic') for (const fetch of waitingFetches(partition)) fetches.#earlier.add(fetch)
    }
    if (fetches.#partitions.size === 0) return fetches
    const otherIds = (await listGroups(operation, ['Stable'])).filter(id => id !== groupId)
    // Ignore errors, because the coordinator of another group may be down.
    const others = await mapConcurrently(otherIds, id => describeGroup(operation, id).catch(() => null))
    for (const partition of others.flatMap(other => (other?.type === 'share' ? [] : assignedHere(operation, other)))) {
      const watched = fetches.#partitions.get(partition)
      if (watched !== undefined) watched.groups++
    }
    return fetches
  }

  areMissing(): boolean {
    for (const [partition, { groups, connections }] of this.#partitions) {
      for (const fetch of waitingFetches(partition)) if (!this.#earlier.has(fetch)) connections.add(fetch.channel.id)
      if (connections.size >= groups) this.#partitions.delete(partition)
    }
    return this.#partitions.size > 0 && now() < this.#until
  }
}

/** The assigned partitions whose leaders run in this process. */
function assignedHere({ nodes }: Operation, group: GroupView | null): Partition[] {
  const assigned = (group?.members ?? []).flatMap(({ assignment }) => assignment)
  return nodes.flatMap(node =>
    assigned.flatMap(({ topicName, partitions }) => {
      const hosted = node.parts!.broker?.replicas.topics.byName(topicName)?.hosted
      return partitions.flatMap(index => hosted?.[index] ?? []).filter(({ isLeader }) => isLeader)
    }),
  )
}

/** Lists the consumer fetches that are waiting on a partition. */
function waitingFetches(partition: Partition): FetchOperation[] {
  const fetches: FetchOperation[] = []
  for (let each = partition.waiting.firstFetch; each !== null; each = each.nextWaiting) {
    const { operation } = each as Partial<FetchPartition>
    if (operation && operation.parameters.replicaId < 0) fetches.push(operation)
  }
  return fetches
}
