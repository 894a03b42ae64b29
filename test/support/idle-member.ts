import { randomUUID } from 'node:crypto'
import { encodeMessage } from '#protocol/codec.js'
import { ConsumerProtocolAssignment, ConsumerProtocolSubscription } from '#protocol/consumer-protocol.js'
import { ErrorCode } from '#protocol/errors.js'
import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import { JoinGroup } from '#protocol/messages/join-group.js'
import { LeaveGroup } from '#protocol/messages/leave-group.js'
import { ShareGroupHeartbeat } from '#protocol/messages/share-group-heartbeat.js'
import { StreamsGroupHeartbeat } from '#protocol/messages/streams-group-heartbeat.js'
import { SyncGroup } from '#protocol/messages/sync-group.js'
import { findGroup } from '#src/kafka-client/admin/groups.js'
import type { Client } from '#src/kafka-client/client.js'
import type { ApiOutcome } from '#src/kafka-client/failure.js'
import { getPartitions } from '#src/kafka-client/partitions.js'
import { joining, subtopology } from './streams-topologies.js'
import { eventually } from './wait.js'

export const GROUP_TYPES = ['classic', 'consumer', 'share', 'streams'] as const

type Leave = () => Promise<unknown>

const whole = (response: ApiOutcome) => [response]

/** The only member of a group. It gets all partitions of the topic, and then sends nothing until it leaves. */
export async function joinIdle(
  client: Client,
  type: (typeof GROUP_TYPES)[number],
  groupId: string,
  topic: string,
  classicSessionMs = 300_000,
): Promise<Leave> {
  if (type === 'classic') return joinClassic(client, groupId, topic, classicSessionMs)
  const memberId = randomUUID()
  const heartbeat = (memberEpoch: number) => {
    const member = { groupId, memberId, memberEpoch, subscribedTopicNames: [topic], endpointInformationEpoch: 0 }
    const first = { ...joining([subtopology('0', [topic])]), processId: memberId, topicPartitions: [] }
    const request = memberEpoch === 0 ? { ...member, ...first } : member
    if (type === 'consumer') return client.toCoordinator(groupId, ConsumerGroupHeartbeat, request, whole)
    if (type === 'share') return client.toCoordinator(groupId, ShareGroupHeartbeat, request, whole)
    return client.toCoordinator(groupId, StreamsGroupHeartbeat, request, whole)
  }
  let epoch = 0
  await eventually(async () => {
    epoch = (await heartbeat(epoch)).memberEpoch
    if (!(await findGroup(client, groupId))?.members[0]?.partitions.length) throw new Error('nothing is assigned')
  }, 60_000)
  return () => heartbeat(-1)
}

async function joinClassic(client: Client, groupId: string, topic: string, sessionTimeoutMs: number): Promise<Leave> {
  const versioned = (body: Uint8Array) => Buffer.concat([Buffer.alloc(2), body])
  const metadata = versioned(encodeMessage(ConsumerProtocolSubscription, 0, { topics: [topic] }))
  const group = { groupId, protocolType: 'consumer', sessionTimeoutMs, rebalanceTimeoutMs: 60_000 }
  const join = (memberId: string) =>
    client.toCoordinator(groupId, JoinGroup, { ...group, memberId, protocols: [{ name: 'range', metadata }] }, one =>
      one.errorCode === ErrorCode.MEMBER_ID_REQUIRED ? [] : [one],
    )
  const { memberId, generationId } = await join((await join('')).memberId)
  const partitions = [...(await getPartitions(client, [topic])).keys()]
  const assignment = versioned(
    encodeMessage(ConsumerProtocolAssignment, 0, { assignedPartitions: [{ topic, partitions }] }),
  )
  const sync = { ...group, generationId, memberId, protocolName: 'range', assignments: [{ memberId, assignment }] }
  await client.toCoordinator(groupId, SyncGroup, sync, whole)
  return () => client.toCoordinator(groupId, LeaveGroup, { groupId, members: [{ memberId }] }, whole)
}
