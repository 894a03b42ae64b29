import { messageCodec } from '#protocol/codec.js'
import { ConsumerProtocolAssignment } from '#protocol/consumer-protocol.js'
import { ErrorCode } from '#protocol/errors.js'
import { ConsumerGroupDescribe } from '#protocol/messages/consumer-group-describe.js'
import { DescribeGroups } from '#protocol/messages/describe-groups.js'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { OffsetFetch } from '#protocol/messages/offset-fetch.js'
import { ShareGroupDescribe } from '#protocol/messages/share-group-describe.js'
import { StreamsGroupDescribe } from '#protocol/messages/streams-group-describe.js'
import { Reader } from '#protocol/reader.js'
import { checked, Failure, hasCode, type Outcome } from '../failure.js'
import { allFinished, unique } from '../lists.js'
import { counted } from '../table.js'
import type { Client } from './client.js'
import { byTopic, inOrder, type TopicPartition } from './partitions.js'

export interface Member {
  readonly id: string
  readonly clientId: string
  readonly host: string
  readonly partitions: readonly TopicPartition[]
}

export interface Group {
  readonly group: string
  readonly type: string
  readonly state: string
  readonly members: readonly Member[]
}

export interface Committed extends TopicPartition {
  readonly offset: number
}

interface DescribedMember {
  readonly memberId: string
  readonly clientId: string
  readonly clientHost: string
}

const groupsOf = (response: { readonly groups: readonly Outcome[] }) => response.groups

export function groupNames(client: Client): Promise<string[]> {
  return client.retrying(async () => {
    const { brokers } = await client.metadata([])
    const responses = await allFinished(brokers.map(({ nodeId }) => client.toBroker(nodeId, ListGroups, {})))
    return unique(responses.flatMap(response => checked(response, 'groups').groups.map(one => one.groupId))).sort()
  })
}

/** Null if the group does not exist. Each type of group has its own request. */
export async function findGroup(client: Client, group: string): Promise<Group | null> {
  const request = { groupIds: [group], includeAuthorizedOperations: false }
  const types = {
    classic: () => client.toCoordinator(group, DescribeGroups, { groups: [group] }, groupsOf),
    consumer: () => client.toCoordinator(group, ConsumerGroupDescribe, request, groupsOf),
    streams: () => client.toCoordinator(group, StreamsGroupDescribe, request, groupsOf),
    share: () => client.toCoordinator(group, ShareGroupDescribe, request, groupsOf),
  }
  for (const [type, describe] of Object.entries(types)) {
    try {
      const found = (await describe()).groups[0]!
      if (found.groupState === 'Dead') continue
      const isConsumer = 'protocolType' in found && found.protocolType === 'consumer'
      const members = found.members.map(member => {
        if ('memberAssignment' in member) return memberOf(member, isConsumer ? decoded(member.memberAssignment) : [])
        return memberOf(member, 'topicPartitions' in member.assignment ? member.assignment.topicPartitions : [])
      })
      return { group, type, state: found.groupState, members }
    } catch (error) {
      if (!hasCode(error, ErrorCode.GROUP_ID_NOT_FOUND, ErrorCode.UNSUPPORTED_VERSION)) throw error
    }
  }
  return null
}

type Assignment = readonly { readonly topicName: string; readonly partitions: readonly number[] }[]

function memberOf({ memberId, clientId, clientHost }: DescribedMember, assignment: Assignment): Member {
  const assigned = assignment.flatMap(one => one.partitions.map(partition => ({ topic: one.topicName, partition })))
  return { id: memberId, clientId, host: clientHost.replace(/^\//, ''), partitions: inOrder(assigned) }
}

function decoded(bytes: Uint8Array): Assignment {
  try {
    // All versions have the same fields after the two bytes of the version.
    const { assignedPartitions } = messageCodec(ConsumerProtocolAssignment, 0).read(new Reader(Buffer.from(bytes), 2))
    return assignedPartitions.map(({ topic, partitions }) => ({ topicName: topic, partitions }))
  } catch {
    // The bytes are empty during a rebalance, and brokers do not check what clients put there.
    return []
  }
}

export function expectNoMembers(found: Group | null): void {
  if (found === null || found.members.length === 0) return
  throw new Failure(`group '${found.group}' has ${counted(found.members.length, 'member')}; stop its consumers first`)
}

export async function committedOffsets(client: Client, group: string): Promise<Committed[]> {
  const { topics } = await client.toCoordinator(group, OffsetFetch, { groupId: group, topics: null }, response => [
    response,
    ...response.topics.flatMap(({ partitions }) => partitions),
  ])
  const all = topics.flatMap(({ name, partitions }) =>
    partitions.map(one => ({ topic: name, partition: one.partitionIndex, offset: one.committedOffset })),
  )
  return inOrder(all.filter(({ offset }) => offset >= 0))
}

/** The coordinator refuses this while the group has members. */
export async function commitOffsets(client: Client, group: string, offsets: readonly Committed[]): Promise<void> {
  const topics = byTopic(offsets, ({ partition, offset }) => ({
    partitionIndex: partition,
    committedOffset: offset,
    committedMetadata: '',
  }))
  await client.toCoordinator(group, OffsetCommit, { groupId: group, memberId: '', topics }, response =>
    response.topics.flatMap(({ partitions }) => partitions),
  )
}
