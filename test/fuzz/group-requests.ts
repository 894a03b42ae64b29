import { AlterShareGroupOffsets } from '#protocol/messages/alter-share-group-offsets.js'
import { ConsumerGroupDescribe } from '#protocol/messages/consumer-group-describe.js'
import { ConsumerGroupHeartbeat } from '#protocol/messages/consumer-group-heartbeat.js'
import { DeleteGroups } from '#protocol/messages/delete-groups.js'
import { DeleteShareGroupOffsets } from '#protocol/messages/delete-share-group-offsets.js'
import { DeleteShareGroupState } from '#protocol/messages/delete-share-group-state.js'
import { DescribeShareGroupOffsets } from '#protocol/messages/describe-share-group-offsets.js'
import { GetTelemetrySubscriptions } from '#protocol/messages/get-telemetry-subscriptions.js'
import { InitializeShareGroupState } from '#protocol/messages/initialize-share-group-state.js'
import { LeaveGroup } from '#protocol/messages/leave-group.js'
import { OffsetCommit } from '#protocol/messages/offset-commit.js'
import { PushTelemetry } from '#protocol/messages/push-telemetry.js'
import { ReadShareGroupState } from '#protocol/messages/read-share-group-state.js'
import { ReadShareGroupStateSummary } from '#protocol/messages/read-share-group-state-summary.js'
import { ShareAcknowledge } from '#protocol/messages/share-acknowledge.js'
import { ShareFetch } from '#protocol/messages/share-fetch.js'
import { ShareGroupDescribe } from '#protocol/messages/share-group-describe.js'
import { ShareGroupHeartbeat } from '#protocol/messages/share-group-heartbeat.js'
import { StreamsGroupDescribe } from '#protocol/messages/streams-group-describe.js'
import { StreamsGroupHeartbeat } from '#protocol/messages/streams-group-heartbeat.js'
import { WriteShareGroupState } from '#protocol/messages/write-share-group-state.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import type { SeededRandom } from '../support/random.js'

export interface Scene {
  readonly random: SeededRandom
  /** A topic with one partition and some records. */
  readonly topicName: string
  readonly topicId: string
  readonly groupId: string
  readonly memberId: string
  /** Sends a request, perhaps with wrong values. */
  ask<Q extends Fields, R extends Fields>(api: Api<Q, R>, request: Encodable<Q>): Promise<DecodedFields<R>>
}

/** Valid sequences of requests. Each uses the epochs and offsets from earlier responses. */
export const CONVERSATIONS: Readonly<Record<string, (scene: Scene) => Promise<void>>> = {
  consumer,
  share,
  shareState,
  streams,
  telemetry,
}

async function consumer(scene: Scene): Promise<void> {
  const { ask, random, groupId, memberId, topicName } = scene
  const member = { groupId, memberId, instanceId: random.pick([null, null, 'static']) }
  const full = {
    ...member,
    rackId: 'rack',
    rebalanceTimeoutMs: 1000,
    subscribedTopicNames: [topicName],
    subscribedTopicRegex: random.pick([null, `${topicName}.*`]),
    serverAssignor: random.pick(['uniform', 'range']),
  }
  const { memberEpoch, assignment } = await ask(ConsumerGroupHeartbeat, {
    ...full,
    memberEpoch: 0,
    topicPartitions: [],
  })
  await ask(ConsumerGroupHeartbeat, { ...full, memberEpoch, topicPartitions: assignment?.topicPartitions ?? [] })
  await commit(scene, memberEpoch)
  await ask(ConsumerGroupDescribe, { groupIds: [groupId], includeAuthorizedOperations: true })
  if (random.below(4) === 0) await ask(LeaveGroup, { groupId, members: [{ memberId }] })
  else await ask(ConsumerGroupHeartbeat, { ...member, memberEpoch: random.pick([-1, -2]) })
  await ask(DeleteGroups, { groupsNames: [groupId] })
}

async function commit({ ask, groupId, memberId, topicName, topicId }: Scene, epoch: number): Promise<void> {
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }]
  const topics = [{ name: topicName, topicId, partitions }]
  await ask(OffsetCommit, { groupId, memberId, generationIdOrMemberEpoch: epoch, topics })
}

async function share({ ask, random, groupId, memberId, topicName, topicId }: Scene): Promise<void> {
  const member = { groupId, memberId }
  const partitions = [{ partitionIndex: 0, startOffset: 0 }]
  await ask(AlterShareGroupOffsets, { groupId, topics: [{ topicName, partitions }] })
  const { memberEpoch } = await ask(ShareGroupHeartbeat, {
    ...member,
    memberEpoch: 0,
    subscribedTopicNames: [topicName],
  })
  await ask(ShareGroupHeartbeat, { ...member, memberEpoch, rackId: 'rack' })
  let acquired: readonly { readonly firstOffset: number; readonly lastOffset: number }[] = []
  const topics = () => {
    const acknowledgementBatches = acquired.map(({ firstOffset, lastOffset }) => {
      return { firstOffset, lastOffset, acknowledgeTypes: [random.below(4)] }
    })
    return [{ topicId, partitions: [{ partitionIndex: 0, acknowledgementBatches }] }]
  }
  const limits = { maxWaitMs: 5, minBytes: 1, maxBytes: 10_000, maxRecords: 3, batchSize: 2, shareAcquireMode: 0 }
  for (let shareSessionEpoch = 0; shareSessionEpoch < 3; shareSessionEpoch++) {
    const forgottenTopicsData = shareSessionEpoch === 0 ? [] : [{ topicId, partitions: [1] }]
    const request = {
      ...member,
      ...limits,
      shareSessionEpoch,
      isRenewAck: false,
      topics: topics(),
      forgottenTopicsData,
    }
    acquired = (await ask(ShareFetch, request)).responses[0]?.partitions[0]?.acquiredRecords ?? []
  }
  await ask(ShareAcknowledge, {
    ...member,
    shareSessionEpoch: random.pick([3, -1]),
    isRenewAck: false,
    topics: topics(),
  })
  await ask(ShareGroupDescribe, { groupIds: [groupId], includeAuthorizedOperations: true })
  await ask(DescribeShareGroupOffsets, { groups: [{ groupId, topics: [{ topicName, partitions: [0] }] }] })
  await ask(ShareGroupHeartbeat, { ...member, memberEpoch: -1 })
  if (random.below(2) === 0) await ask(DeleteShareGroupOffsets, { groupId, topics: [{ topicName }] })
  else await ask(DeleteGroups, { groupsNames: [groupId] })
}

async function shareState({ ask, random, groupId, topicId }: Scene): Promise<void> {
  const of = <T>(fields: T) => ({ groupId, topics: [{ topicId, partitions: [{ partition: 0, ...fields }] }] })
  await ask(InitializeShareGroupState, of({ stateEpoch: 1, startOffset: 0 }))
  for (let startOffset = 0; startOffset < 3; startOffset++) {
    const stateBatches = [random.below(10), random.below(10)].map(firstOffset => {
      return { firstOffset, lastOffset: firstOffset + 3, deliveryState: random.pick([0, 2, 4]), deliveryCount: 1 }
    })
    const state = { stateEpoch: 1, leaderEpoch: 0, startOffset, deliveryCompleteCount: 0, stateBatches }
    await ask(WriteShareGroupState, of(state))
  }
  await ask(ReadShareGroupState, of({ leaderEpoch: 0 }))
  await ask(ReadShareGroupStateSummary, of({ leaderEpoch: 0 }))
  await ask(DeleteShareGroupState, of({}))
}

async function streams(scene: Scene): Promise<void> {
  const { ask, random, groupId, memberId, topicName } = scene
  const member = { groupId, memberId, instanceId: random.pick([null, null, 'static']), endpointInformationEpoch: 0 }
  const internal = (name: string) => [{ name, partitions: 0, replicationFactor: 1, topicConfigs: [] }]
  const first = {
    subtopologyId: '0',
    sourceTopics: [topicName],
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: ['repartition'],
    repartitionSourceTopics: [],
    copartitionGroups: [],
  }
  const second = {
    ...first,
    subtopologyId: '1',
    stateChangelogTopics: internal('changelog'),
    repartitionSinkTopics: [],
    repartitionSourceTopics: internal('repartition'),
    copartitionGroups: [{ sourceTopics: [0], sourceTopicRegex: [], repartitionSourceTopics: [0] }],
  }
  const { memberEpoch, activeTasks, standbyTasks, warmupTasks } = await ask(StreamsGroupHeartbeat, {
    ...member,
    memberEpoch: 0,
    rebalanceTimeoutMs: 1000,
    topology: { epoch: 0, subtopologies: [first, second] },
    activeTasks: [],
    standbyTasks: [],
    warmupTasks: [],
    processId: memberId,
    userEndpoint: { host: 'localhost', port: 1 },
    clientTags: [{ key: 'zone', value: 'a' }],
  })
  const taskOffsets = [{ subtopologyId: '1', partition: 0, offset: 1 }]
  const tasks = { activeTasks, standbyTasks, warmupTasks, taskOffsets, taskEndOffsets: taskOffsets }
  await ask(StreamsGroupHeartbeat, { ...member, ...tasks, memberEpoch, shutdownApplication: false })
  await commit(scene, memberEpoch)
  await ask(StreamsGroupDescribe, { groupIds: [groupId], includeAuthorizedOperations: true })
  await ask(StreamsGroupHeartbeat, { ...member, memberEpoch: random.pick([-1, -2]) })
  await ask(DeleteGroups, { groupsNames: [groupId] })
}

async function telemetry({ ask, random }: Scene): Promise<void> {
  const clientInstanceId = random.uuid()
  const { subscriptionId } = await ask(GetTelemetrySubscriptions, { clientInstanceId })
  const metrics = random.bytes(random.pick([0, 40]))
  const compressionType = random.pick([0, random.below(5)])
  await ask(PushTelemetry, { clientInstanceId, subscriptionId, terminating: false, compressionType, metrics })
}
