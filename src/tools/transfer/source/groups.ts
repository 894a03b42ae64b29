/** Reads the groups of a cluster and their offsets from the coordinators. */
import { ErrorCode, errorName } from '#protocol/errors.js'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { allFinished, mapConcurrently } from '../../../base/concurrency.js'
import { batches, groupBy } from '../../../base/lists.js'
import { OFFSETS_TOPIC } from '../../../controller/internal-topics.js'
import { buildOffsetFetch, fetchOffsets, groupOffsets, outcomesOf } from '../../../kafka-client/admin/group-offsets.js'
import { isToolGroup } from '../../../kafka-client/admin/tool-groups.js'
import type { Client } from '../../../kafka-client/client.js'
import { checked, Failure, hasCode, isTemporary, refusal } from '../../../kafka-client/failure.js'
import { leaderless, nameOf } from '../../../kafka-client/partitions.js'
import { savedOffsetsOf } from '../group-offsets.js'
import type { Report } from '../report.js'
import type { GroupName, SavedGroup, SavedOffset } from '../saved.js'

const GROUPS_PER_REQUEST = 200

type Groups = Map<string, SavedGroup>

/**
 * Adds the groups of all coordinators to `groups`. Rejects with a temporary error if some may be missing, and with
 * `requireStable` also if an unfinished transaction has committed offsets.
 */
export async function askCoordinatorsOnce(client: Client, groups: Groups, report: Report, requireStable = false) {
  const before = await findCoordinators(client)
  await allFinished(before.brokers.map(broker => readFrom(client, broker, groups, report, requireStable)))
  // Retry if a coordinator has moved meanwhile, because its groups may be missing from all lists.
  const { leaders } = await findCoordinators(client)
  if (leaders.includes(-1)) throw leaderless({ topic: OFFSETS_TOPIC, partition: leaders.indexOf(-1) })
  if (String(leaders) !== String(before.leaders)) throw refusal({ errorCode: ErrorCode.NOT_COORDINATOR }, 'groups')
}

async function findCoordinators(client: Client) {
  const { brokers, topics } = await client.metadata([OFFSETS_TOPIC])
  const partitions = (topics[0]?.partitions ?? []).toSorted((a, b) => a.partitionIndex - b.partitionIndex)
  return { brokers: brokers.map(({ nodeId }) => nodeId), leaders: partitions.map(({ leaderId }) => leaderId) }
}

async function readFrom(client: Client, broker: number, groups: Groups, report: Report, requireStable: boolean) {
  const response = await client.toBroker(broker, ListGroups, { statesFilter: [], typesFilter: [] })
  const listed = checked(response, `the groups of broker ${broker}`)
    .groups.filter(({ groupId }) => !isToolGroup(groupId))
    .map(({ groupId, groupType }) => ({ id: groupId, type: groupType.toLowerCase() || 'classic' }))
  const readCommitted = async (some: typeof listed): Promise<void> => {
    const request = { ...buildOffsetFetch(some.map(({ id }) => id)), requireStable }
    const response = await client.toBroker(broker, OffsetFetch, request)
    // Before version 8, a request has only one group.
    if (response.groups.length === 0 && some.length > 1) {
      return void (await mapConcurrently(some, group => readCommitted([group])))
    }
    for (const group of some) {
      const found = response.groups.find(({ groupId }) => groupId === group.id) ?? response
      await addGroup(groups, report, group, () => checkedOffsetsOf(group, found))
    }
  }
  const byKind = groupBy(listed, ({ type }) => type === 'share')
  await mapConcurrently(byKind.get(true) ?? [], group => askForGroup(client, group, groups, report))
  for (const some of batches(byKind.get(false) ?? [], GROUPS_PER_REQUEST)) await readCommitted(some)
}

/**
 * Fetches one group's offsets from its coordinator. The response shows whether a group is deleted or only hidden by
 * ACLs, which ListGroups does not.
 *
 * A share group's start offset may lag behind the records that the group has acknowledged. If the group's lag in a
 * partition is 0, it has finished all records. We then use the end offset in `earlierEnds`, which was read beforehand.
 * If the lag shows that the group has finished no record after its start offset, `deliveries` is empty.
 */
export function askForGroup(
  client: Client,
  group: GroupName,
  groups: Groups,
  report: Report,
  earlierEnds: ReadonlyMap<string, number> = new Map(),
) {
  return addGroup(groups, report, group, async () => {
    if (group.type !== 'share') return checkedOffsetsOf(group, await fetchOffsets(client, group.id))
    const offsets = await groupOffsets(client, group.id, 'share').read()
    return offsets.map(({ lag, ...position }) => {
      const end = earlierEnds.get(nameOf(position))
      const offset = Math.max(position.offset, lag === 0 ? (end ?? -1) : -1)
      const isExact = offset + (lag ?? 0) >= (end ?? Infinity)
      return { ...position, offset, leaderEpoch: -1, metadata: '', ...(isExact && { deliveries: [] }) }
    })
  })
}

/** Adds a group with the offsets that `read` returns, or reports why it is left out. */
async function addGroup(
  groups: Groups,
  report: Report,
  { id, type }: GroupName,
  read: () => SavedOffset[] | Promise<SavedOffset[]>,
): Promise<void> {
  try {
    groups.set(id, { id, type, options: {}, offsets: await read() })
  } catch (error) {
    if (!(error instanceof Failure) || error.code === ErrorCode.NONE || isTemporary(error)) throw error
    if (hasCode(error, ErrorCode.GROUP_ID_NOT_FOUND)) return
    report.problem('group-not-copied', `Group '${id}' is left out: ${errorName(error.code)}.`, { group: id })
  }
}

function checkedOffsetsOf({ id }: GroupName, found: Awaited<ReturnType<typeof fetchOffsets>>): SavedOffset[] {
  for (const outcome of outcomesOf(found)) checked(outcome, `group '${id}'`)
  return savedOffsetsOf(found)
}
