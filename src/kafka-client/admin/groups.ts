import { ErrorCode } from '#protocol/errors.js'
import { DeleteGroups } from '#protocol/messages/delete-groups.js'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { allFinished } from '../../base/concurrency.js'
import { sortedBy } from '../../base/lists.js'
import { counted } from '../../runtime/text.js'
import type { Client } from '../client.js'
import { checked, Failure, fallback } from '../failure.js'
import { inOrder, type TopicPartition } from '../partitions.js'
import { describeAnyGroup } from './described-group.js'

export interface AssignedMember {
  readonly id: string
  readonly clientId: string
  readonly host: string
  readonly partitions: readonly TopicPartition[]
}

export interface FoundGroup {
  readonly group: string
  readonly type: string
  readonly state: string
  readonly members: readonly AssignedMember[]
}

/** Lists the groups of all brokers, sorted by name. Unlike `listGroups`, it rejects if a broker does not respond. */
export async function listAllGroups(client: Client) {
  const listed = await client.retrying(async () => {
    const { brokers } = await client.metadata([])
    const responses = await allFinished(brokers.map(({ nodeId }) => client.toBroker(nodeId, ListGroups, {})))
    return responses.flatMap(response => checked(response, 'groups').groups)
  })
  // While a coordinator moves, two brokers may list the same group.
  return sortedBy(new Map(listed.map(group => [group.groupId, group])).values(), ({ groupId }) => groupId)
}

export async function groupNames(client: Client): Promise<string[]> {
  return (await listAllGroups(client)).map(({ groupId }) => groupId)
}

/** Describes a group with its members. Returns null if it does not exist. */
export async function findGroup(client: Client, group: string): Promise<FoundGroup | null> {
  const found = await describeAnyGroup(group, (api, request, groupOf) =>
    client
      .toCoordinator(group, api, request, response => [groupOf(response)])
      .then(groupOf, fallback(null, ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION)),
  )
  if (found === null) return null
  const members = found.members.map(({ memberId, clientId, clientHost, assignment }) => {
    const assigned = assignment.flatMap(one => one.partitions.map(partition => ({ topic: one.topicName, partition })))
    return { id: memberId, clientId, host: clientHost.replace(/^\//, ''), partitions: inOrder(assigned) }
  })
  return { group, type: found.type, state: found.state, members }
}

export function expectNoMembers(found: FoundGroup | null): void {
  if (found === null || found.members.length === 0) return
  throw new Failure(`group '${found.group}' has ${counted(found.members.length, 'member')}; stop its consumers first`)
}

export async function deleteGroup(client: Client, group: string): Promise<void> {
  await client.toCoordinator(group, DeleteGroups, { groupsNames: [group] }, ({ results }) => results)
}
