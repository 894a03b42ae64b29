/** The only member of a consumer, share or streams group. It reads partition 0 of one topic on a single broker. */

import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { ErrorCode } from '#protocol/errors.js'
import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import { FindCoordinator } from '#protocol/messages/find-coordinator.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { ShareAcknowledge } from '#protocol/messages/share-acknowledge.js'
import { ShareFetch } from '#protocol/messages/share-fetch.js'
import { ShareGroupHeartbeat } from '#protocol/messages/share-group-heartbeat.js'
import { StreamsGroupHeartbeat } from '#protocol/messages/streams-group-heartbeat.js'
import { connectTo } from './cluster-client.js'
import { until } from './wait.js'

export const HEARTBEAT_TYPES = ['consumer', 'share', 'streams'] as const
const ACCEPT = 1

/** The group has the name of its type. `identity`: of a member that has joined before. */
export async function heartbeatMember(
  address: string,
  type: (typeof HEARTBEAT_TYPES)[number],
  topic: string,
  identity = { memberId: randomBytes(16).toString('base64url'), memberEpoch: 0 },
) {
  const peer = await connectTo(address)
  const member = { groupId: type, ...identity }
  await peer.send(FindCoordinator, 3, { key: type })
  const { topicId } = (await peer.send(Metadata, 12, { topics: [{ name: topic }] })).topics[0]!
  let sessionEpoch = 0
  const send = async () => {
    const request = {
      ...member,
      endpointInformationEpoch: 0,
      rebalanceTimeoutMs: 60_000,
      subscribedTopicNames: [topic],
    }
    if (type === 'streams') {
      const response = await peer.send(StreamsGroupHeartbeat, 0, {
        ...request,
        ...(member.memberEpoch === 0 ? streamsJoin(topic) : {}),
      })
      return { ...response, assigned: response.activeTasks }
    }
    const response = await (type === 'share'
      ? peer.send(ShareGroupHeartbeat, 1, request)
      : peer.send(ConsumerGroupHeartbeat, 1, { ...request, topicPartitions: [] }))
    return { ...response, assigned: response.assignment?.topicPartitions }
  }
  const heartbeat = async () => {
    const response = await send()
    if (response.errorCode === ErrorCode.NONE) member.memberEpoch = response.memberEpoch
    return response
  }
  const inSession = (
    acknowledgementBatches: { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[],
  ) => ({
    ...member,
    shareSessionEpoch: sessionEpoch++,
    topics: [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }],
  })
  /** Only share groups. */
  const acquire = async () => {
    const request = {
      ...inSession([]),
      maxWaitMs: 100,
      minBytes: 1,
      maxRecords: 500,
      batchSize: 500,
      forgottenTopicsData: [],
    }
    return (await peer.send(ShareFetch, 2, request)).responses[0]?.partitions[0]?.acquiredRecords ?? []
  }
  return {
    memberId: member.memberId,
    heartbeat,
    acquire,
    async join() {
      member.memberEpoch = 0
      await until(heartbeat, ({ assigned }) => Boolean(assigned?.length))
      if (type === 'share') await acquire()
    },
    /** Commits or acknowledges records. */
    async finish(firstOffset: number, lastOffset: number) {
      if (type === 'share') {
        await acquire()
        const { responses } = await peer.send(
          ShareAcknowledge,
          2,
          inSession([{ firstOffset, lastOffset, acknowledgeTypes: [ACCEPT] }]),
        )
        return assert.equal(responses[0]?.partitions[0]?.errorCode, ErrorCode.NONE)
      }
      const partitions = [{ partitionIndex: 0, committedOffset: lastOffset + 1, committedMetadata: '' }]
      const request = {
        ...member,
        generationIdOrMemberEpoch: member.memberEpoch,
        topics: [{ name: topic, partitions }],
      }
      assert.equal((await peer.send(OffsetCommit, 9, request)).topics[0]!.partitions[0]!.errorCode, ErrorCode.NONE)
    },
    async leave() {
      member.memberEpoch = -1
      assert.equal((await heartbeat()).errorCode, ErrorCode.NONE)
    },
    [Symbol.dispose]: () => peer.close(),
  }
}

function streamsJoin(topic: string) {
  const none = {
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
  }
  const topology = { epoch: 0, subtopologies: [{ subtopologyId: '0', sourceTopics: [topic], ...none }] }
  return { topology, processId: 'process', activeTasks: [], standbyTasks: [], warmupTasks: [], clientTags: [] }
}
