/** Converts peers' wire requests to raft machine calls, and the results back to wire responses. */

import { ErrorCode, errorName } from '#protocol/errors.js'
import type { AddRaftVoterRequest, AddRaftVoterResponse } from '#protocol/messages/add-raft-voter.js'
import type { BeginQuorumEpochRequest, BeginQuorumEpochResponse } from '#protocol/messages/begin-quorum-epoch.js'
import type { DescribeQuorumRequest, DescribeQuorumResponse } from '#protocol/messages/describe-quorum.js'
import type { EndQuorumEpochRequest, EndQuorumEpochResponse } from '#protocol/messages/end-quorum-epoch.js'
import type { FetchRequest, FetchResponse } from '#protocol/messages/fetch.js'
import type { FetchSnapshotRequest, FetchSnapshotResponse } from '#protocol/messages/fetch-snapshot.js'
import type { RemoveRaftVoterRequest, RemoveRaftVoterResponse } from '#protocol/messages/remove-raft-voter.js'
import type { UpdateRaftVoterRequest, UpdateRaftVoterResponse } from '#protocol/messages/update-raft-voter.js'
import type { VoteRequest, VoteResponse } from '#protocol/messages/vote.js'
import type { Tagged } from '#protocol/ottla/private-tag.js'
import { METADATA_TOPIC, METADATA_TOPIC_ID } from '../../metadata/metadata-log.js'
import { addressOn, replicaKey } from '../../metadata/voters.js'
import type { HistoryGuard } from '../history/history-guard.js'
import type {
  ChangeVoterResult,
  DescribeQuorumResult,
  FetchResult,
  InboundCall,
  OutboundResult,
  QuorumHint,
  QuorumReplica,
} from '../machine/raft-calls.js'

/** A result of the machine, with the records or snapshot bytes that belong to it. */
export interface ResultWithBytes {
  readonly response: OutboundResult
  readonly bytes: Buffer
}

/** Passes a request to the machine and resolves with the result. */
export type Ask = (call: InboundCall) => Promise<ResultWithBytes>

export interface RequestSource {
  /** The listener that received the request. Endpoints in the response belong to the same listener. */
  readonly listenerName: string
  readonly clusterId: string
  readonly guard: HistoryGuard
}

const unhosted = 'This server does not host this topic-partition.'
const notLeader =
  'For requests intended only for the leader, this error indicates that the broker is not the current leader. For ' +
  'requests intended for any replica, this error indicates that the broker is not a replica of the topic partition.'

type Topics<P> = readonly { readonly topicName: string; readonly partitions: readonly P[] }[]

/** Returns an error if the sender has another cluster id or a conflicting log history; otherwise null. */
function refused(request: Tagged & { readonly clusterId: string | null }, source: RequestSource): ErrorCode | null {
  if (request.clusterId !== null && request.clusterId !== source.clusterId) return ErrorCode.INCONSISTENT_CLUSTER_ID
  return source.guard.admits(request) ? null : ErrorCode.INCONSISTENT_CLUSTER_ID
}

/** Returns this node's history as tagged response fields, but only if the request has our cluster id. */
function historyFor(request: Tagged & { readonly clusterId: string | null }, source: RequestSource): Tagged {
  return request.clusterId === source.clusterId ? source.guard.responseFields(request) : {}
}

function only<P extends { readonly partitionIndex: number }>(topics: Topics<P>): P | null {
  const partition = topics[0]?.partitions[0]
  if (topics.length !== 1 || topics[0]!.topicName !== METADATA_TOPIC) return null
  return topics[0]!.partitions.length === 1 && partition?.partitionIndex === 0 ? partition : null
}

async function expect<T extends OutboundResult['api']>(
  ask: Ask,
  api: T,
  call: InboundCall,
): Promise<OutboundResult & { readonly api: T }> {
  return (await expectBytes(ask, api, call)).response
}

async function expectBytes<T extends OutboundResult['api']>(
  ask: Ask,
  api: T,
  call: InboundCall,
): Promise<{ readonly response: OutboundResult & { readonly api: T }; readonly bytes: Buffer }> {
  const { response, bytes } = await ask(call)
  if (response.api !== api) throw new Error(`the result of ${call.api} has the type ${response.api}`)
  return { response: response as OutboundResult & { readonly api: T }, bytes }
}

function nodeEndpoints(hint: QuorumHint, source: RequestSource): { nodeId: number; host: string; port: number }[] {
  const address = hint.leaderId === -1 ? null : addressOn(hint.leaderEndpoints, source.listenerName)
  return address === null ? [] : [{ nodeId: hint.leaderId, host: address.host, port: address.port }]
}

function leaderPartition(hint: QuorumHint) {
  return { partitionIndex: 0, errorCode: hint.error, leaderId: hint.leaderId, leaderEpoch: hint.epoch }
}

/** The fields that the responses to Vote, BeginQuorumEpoch and EndQuorumEpoch share. */
function electionResponse<P>(partition: P, hint: QuorumHint, source: RequestSource) {
  const topics = [{ topicName: METADATA_TOPIC, partitions: [partition] }]
  return { errorCode: ErrorCode.NONE, topics, nodeEndpoints: nodeEndpoints(hint, source) }
}

export async function answerVote(ask: Ask, request: VoteRequest, source: RequestSource): Promise<VoteResponse> {
  const error = refused(request, source)
  if (error !== null) return { errorCode: error, topics: [], ...historyFor(request, source) }
  const partition = only(request.topics)
  if (partition === null) return { errorCode: ErrorCode.INVALID_REQUEST, topics: [] }
  const abstains = source.guard.abstains(request, { epoch: partition.lastOffsetEpoch, endOffset: partition.lastOffset })
  const response = await expect(ask, 'vote', {
    api: 'vote',
    voter: request.voterId < 0 ? null : replicaKey(request.voterId, partition.voterDirectoryId),
    candidate: replicaKey(partition.replicaId, partition.replicaDirectoryId),
    epoch: partition.replicaEpoch,
    lastEpoch: partition.lastOffsetEpoch,
    lastOffset: partition.lastOffset,
    // To abstain, pass the request as a pre-vote: the machine then validates it, but stores no vote.
    preVote: partition.preVote || abstains,
  })
  const result = { ...leaderPartition(response), voteGranted: response.granted && !abstains }
  return { ...electionResponse(result, response, source), ...historyFor(request, source) }
}

export async function answerBeginQuorumEpoch(
  ask: Ask,
  request: BeginQuorumEpochRequest,
  source: RequestSource,
): Promise<BeginQuorumEpochResponse> {
  const error = refused(request, source)
  if (error !== null) return { errorCode: error, topics: [], ...historyFor(request, source) }
  const partition = only(request.topics)
  if (partition === null) return { errorCode: ErrorCode.INVALID_REQUEST, topics: [] }
  const response = await expect(ask, 'beginQuorumEpoch', {
    api: 'beginQuorumEpoch',
    voter: request.voterId < 0 ? null : replicaKey(request.voterId, partition.voterDirectoryId),
    leaderId: partition.leaderId,
    epoch: partition.leaderEpoch,
    leaderEndpoints: request.leaderEndpoints,
  })
  return { ...electionResponse(leaderPartition(response), response, source), ...historyFor(request, source) }
}

export async function answerEndQuorumEpoch(
  ask: Ask,
  request: EndQuorumEpochRequest,
  source: RequestSource,
): Promise<EndQuorumEpochResponse> {
  const error = refused(request, source)
  if (error !== null) return { errorCode: error, topics: [], ...historyFor(request, source) }
  const partition = only(request.topics)
  if (partition === null) return { errorCode: ErrorCode.INVALID_REQUEST, topics: [] }
  const candidates = partition.preferredCandidates.map(one => replicaKey(one.candidateId, one.candidateDirectoryId))
  const response = await expect(ask, 'endQuorumEpoch', {
    api: 'endQuorumEpoch',
    leaderId: partition.leaderId,
    epoch: partition.leaderEpoch,
    preferredCandidates: candidates.length > 0 ? candidates : partition.preferredSuccessors.map(id => replicaKey(id)),
    leaderEndpoints: request.leaderEndpoints,
  })
  return { ...electionResponse(leaderPartition(response), response, source), ...historyFor(request, source) }
}

/** Answers a Fetch of the metadata partition, which must be the only partition in the request. */
export async function answerFetch(
  ask: Ask,
  request: FetchRequest,
  apiVersion: number,
  source: RequestSource,
): Promise<FetchResponse> {
  const error = refused(request, source)
  if (error !== null) return { errorCode: error, responses: [], ...historyFor(request, source) }

  const topic = request.topics[0]
  const partition = topic?.partitions[0]
  const isAbout =
    request.topics.length === 1 &&
    topic!.partitions.length === 1 &&
    partition!.partition === 0 &&
    (apiVersion >= 13 ? topic!.topicId === METADATA_TOPIC_ID : topic!.topic === METADATA_TOPIC)
  if (!isAbout) return { errorCode: ErrorCode.INVALID_REQUEST, responses: [] }

  const replicaId = apiVersion >= 15 ? request.replicaState.replicaId : request.replicaId
  const { response, bytes } = await expectBytes(ask, 'fetch', {
    api: 'fetch',
    replica: source.guard.hasReusedEpoch(request)
      ? replicaKey(-1)
      : replicaKey(replicaId, partition!.replicaDirectoryId),
    epoch: partition!.currentLeaderEpoch,
    fetchOffset: partition!.fetchOffset,
    lastFetchedEpoch: partition!.lastFetchedEpoch,
    highWatermark: partition!.highWatermark,
    waitMsMax: request.maxWaitMs,
    bytesMax: request.maxBytes,
  })
  return { ...fetchResponse(response, bytes, source), ...historyFor(request, source) }
}

function fetchResponse(response: FetchResult, bytes: Buffer, source: RequestSource): FetchResponse {
  const partition = {
    partitionIndex: 0,
    errorCode: response.error,
    highWatermark: response.highWatermark,
    logStartOffset: response.logStartOffset,
    currentLeader: { leaderId: response.leaderId, leaderEpoch: response.epoch },
    abortedTransactions: [],
    records: bytes,
    ...(response.diverging === null ? {} : { divergingEpoch: { ...response.diverging } }),
    ...(response.snapshotId === null ? {} : { snapshotId: { ...response.snapshotId } }),
  }
  return {
    errorCode: ErrorCode.NONE,
    responses: [{ topic: METADATA_TOPIC, topicId: METADATA_TOPIC_ID, partitions: [partition] }],
    nodeEndpoints: nodeEndpoints(response, source),
  }
}

export async function answerFetchSnapshot(
  ask: Ask,
  request: FetchSnapshotRequest,
  source: RequestSource,
): Promise<FetchSnapshotResponse> {
  const error = refused(request, source)
  if (error !== null) return { errorCode: error, topics: [], ...historyFor(request, source) }

  const topic = request.topics[0]
  const partition = topic?.partitions[0]
  if (request.topics.length !== 1 || topic!.partitions.length !== 1) {
    return { errorCode: ErrorCode.INVALID_REQUEST, topics: [] }
  }
  if (topic!.name !== METADATA_TOPIC || partition!.partition !== 0) {
    const errorCode = ErrorCode.UNKNOWN_TOPIC_OR_PARTITION
    const nothing = { size: 0, position: 0, unalignedRecords: Buffer.alloc(0), snapshotId: { endOffset: 0, epoch: 0 } }
    return {
      errorCode: ErrorCode.NONE,
      topics: [{ name: topic!.name, partitions: [{ index: partition!.partition, errorCode, ...nothing }] }],
    }
  }

  const { response, bytes } = await expectBytes(ask, 'fetchSnapshot', {
    api: 'fetchSnapshot',
    replica: replicaKey(request.replicaId, partition!.replicaDirectoryId),
    epoch: partition!.currentLeaderEpoch,
    id: partition!.snapshotId,
    position: partition!.position,
    bytesMax: request.maxBytes,
  })

  const isGood = response.error === ErrorCode.NONE
  const result = {
    index: 0,
    errorCode: response.error,
    snapshotId: isGood ? { ...response.id } : { endOffset: 0, epoch: 0 },
    currentLeader: { leaderId: response.leaderId, leaderEpoch: response.epoch },
    size: isGood ? response.size : 0,
    position: isGood ? response.position : 0,
    unalignedRecords: bytes,
  }
  return {
    errorCode: ErrorCode.NONE,
    topics: [{ name: METADATA_TOPIC, partitions: [result] }],
    nodeEndpoints: nodeEndpoints(response, source),
  }
}

function otherCluster(clusterId: string | null, source: RequestSource): { errorCode: number; errorMessage: string } {
  const errorMessage = `The given id "${clusterId}" doesn't match the cluster id "${source.clusterId}"`
  return { errorCode: ErrorCode.INCONSISTENT_CLUSTER_ID, errorMessage }
}

function changeResponse(response: ChangeVoterResult): { errorCode: number; errorMessage: string } {
  return { errorCode: response.error, errorMessage: response.message ?? plainText(response.error) }
}

function plainText(error: ErrorCode): string {
  return error === ErrorCode.NOT_LEADER_OR_FOLLOWER ? notLeader : errorName(error)
}

export async function answerAddVoter(
  ask: Ask,
  request: AddRaftVoterRequest,
  source: RequestSource,
): Promise<AddRaftVoterResponse> {
  if (refused(request, source) !== null) return otherCluster(request.clusterId, source)
  const response = await expect(ask, 'addVoter', {
    api: 'addVoter',
    voter: replicaKey(request.voterId, request.voterDirectoryId),
    endpoints: request.listeners,
    ackWhenCommitted: request.ackWhenCommitted,
    timeoutMs: request.timeoutMs,
  })
  return changeResponse(response as ChangeVoterResult)
}

export async function answerRemoveVoter(
  ask: Ask,
  request: RemoveRaftVoterRequest,
  source: RequestSource,
): Promise<RemoveRaftVoterResponse> {
  if (refused(request, source) !== null) return otherCluster(request.clusterId, source)
  const voter = replicaKey(request.voterId, request.voterDirectoryId)
  return changeResponse((await expect(ask, 'removeVoter', { api: 'removeVoter', voter })) as ChangeVoterResult)
}

export async function answerUpdateVoter(
  ask: Ask,
  request: UpdateRaftVoterRequest,
  source: RequestSource,
): Promise<UpdateRaftVoterResponse> {
  const error = refused(request, source)
  if (error !== null) return { errorCode: error }
  const response = await expect(ask, 'updateVoter', {
    api: 'updateVoter',
    epoch: request.currentLeaderEpoch,
    voter: replicaKey(request.voterId, request.voterDirectoryId),
    endpoints: request.listeners,
    minKRaftVersion: request.kRaftVersionFeature.minSupportedVersion,
    maxKRaftVersion: request.kRaftVersionFeature.maxSupportedVersion,
  })
  const address = addressOn(response.leaderEndpoints, source.listenerName)
  const { leaderId, epoch: leaderEpoch } = response
  const currentLeader = { leaderId, leaderEpoch, host: address?.host ?? '', port: address?.port ?? 0 }
  return { errorCode: response.error, currentLeader }
}

/** Answers DescribeQuorum. `wallTimeOf` converts a `Clock.now()` time to milliseconds since 1970. */
export async function answerDescribeQuorum(
  ask: Ask,
  request: DescribeQuorumRequest,
  wallTimeOf: (time: number) => number,
): Promise<DescribeQuorumResponse> {
  const head = { errorCode: ErrorCode.NONE, errorMessage: '' }
  if (only(request.topics) === null) {
    return { ...head, topics: describeError(request, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, unhosted), nodes: [] }
  }
  const response = await expect(ask, 'describeQuorum', { api: 'describeQuorum' })
  if (response.error !== ErrorCode.NONE) {
    return { ...head, topics: describeError(request, response.error, plainText(response.error)), nodes: [] }
  }
  return {
    ...head,
    topics: [{ topicName: METADATA_TOPIC, partitions: [describePartition(response, wallTimeOf)] }],
    nodes: response.nodes.map(node => ({
      nodeId: node.id,
      listeners: node.endpoints.map(({ name, host, port }) => ({ name, host, port })),
    })),
  }
}

function describePartition(response: DescribeQuorumResult, wallTimeOf: (time: number) => number) {
  const show = (replica: QuorumReplica) => ({
    replicaId: replica.key.id,
    replicaDirectoryId: replica.key.directoryId,
    logEndOffset: replica.endOffset,
    lastFetchTimestamp: replica.lastFetchTime < 0 ? -1 : wallTimeOf(replica.lastFetchTime),
    lastCaughtUpTimestamp: replica.lastCaughtUpTime < 0 ? -1 : wallTimeOf(replica.lastCaughtUpTime),
  })
  return {
    partitionIndex: 0,
    errorCode: ErrorCode.NONE,
    errorMessage: '',
    leaderId: response.leaderId,
    leaderEpoch: response.epoch,
    highWatermark: response.highWatermark,
    currentVoters: response.voters.map(show),
    observers: response.observers.map(show),
  }
}

function describeError(request: DescribeQuorumRequest, errorCode: ErrorCode, errorMessage: string) {
  return request.topics.map(({ topicName, partitions }) => ({
    topicName,
    partitions: partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      errorCode,
      errorMessage,
      leaderId: 0,
      leaderEpoch: 0,
      highWatermark: 0,
      currentVoters: [],
      observers: [],
    })),
  }))
}
