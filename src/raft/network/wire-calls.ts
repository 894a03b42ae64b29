/** Sends the requests of the raft machine to a peer and converts the responses. */
import { messageCodec } from '#protocol/codec.js'
import { ErrorCode, errorName } from '#protocol/errors.js'
import { KRaftVersionRecord, VotersRecord } from '#protocol/internal/raft-records.js'
import { AddRaftVoter } from '#protocol/messages/add-raft-voter.js'
import { ApiVersions } from '#protocol/messages/api-versions.js'
import { BeginQuorumEpoch } from '#protocol/messages/begin-quorum-epoch.js'
import { EndQuorumEpoch } from '#protocol/messages/end-quorum-epoch.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { FetchSnapshot } from '#protocol/messages/fetch-snapshot.js'
import { RemoveRaftVoter } from '#protocol/messages/remove-raft-voter.js'
import { UpdateRaftVoter } from '#protocol/messages/update-raft-voter.js'
import { Vote } from '#protocol/messages/vote.js'
import { Reader } from '#protocol/reader.js'
import * as batch from '#protocol/records/batch.js'
import type { Api, DecodedFields, Encodable, Fields } from '#protocol/schema.js'
import { METADATA_TOPIC, METADATA_TOPIC_ID } from '../../metadata/metadata-log.js'
import { decodeControlRecords } from '../../metadata/snapshot-file.js'
import { type QuorumChange, type RaftEndpoint, votersFromRecord } from '../../metadata/voters.js'
import type { FetchedBatch, InboundResult, OutboundCall, QuorumHint } from '../machine/raft-calls.js'

/** Thrown if a Fetch response contains a batch that cannot be read. */
export class DamagedRecordsError extends Error {
  override readonly name = 'DamagedRecordsError'
}

/** Thrown if a response names the wrong partition or has an error. The request then counts as unanswered. */
class UnusableResponseError extends Error {
  override readonly name = 'UnusableResponseError'
}

/** The facts about this node that are needed to build requests and read responses. */
export interface WireContext {
  readonly clusterId: string
  /** The name of the controller listener. */
  readonly listenerName: string
}

/** Sends a request in the highest version that both nodes support. */
export interface RequestSender {
  /** Sends a request. Rejects with CallFailedError on failure, or if the peer does not support `minVersion`. */
  send<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    minVersion: number,
    request: Encodable<Q>,
  ): Promise<DecodedFields<R>>
}

export interface FetchedRecords {
  readonly buffer: Buffer
  /** The end of each batch in `buffer`. */
  readonly ends: readonly number[]
}

/**
 * Sends a request and returns the response. Rejects with the error of `sender`, with UnusableResponseError or with
 * DamagedRecordsError.
 */
export async function sendCall(
  sender: RequestSender,
  context: WireContext,
  call: OutboundCall,
): Promise<InboundResult> {
  const { clusterId } = context
  switch (call.api) {
    case 'vote': {
      const partition = {
        partitionIndex: 0,
        replicaEpoch: call.epoch,
        replicaId: call.candidate.id,
        replicaDirectoryId: call.candidate.directoryId,
        voterDirectoryId: call.voter?.directoryId,
        lastOffsetEpoch: call.lastEpoch,
        lastOffset: call.lastOffset,
        preVote: call.preVote,
      }
      const topics = [{ topicName: METADATA_TOPIC, partitions: [partition] }]
      const request = { clusterId, voterId: call.voter?.id ?? -1, topics }
      // Earlier versions have no pre-vote flag: the receiver would treat the request as a real vote.
      const response = await sender.send(Vote, call.preVote ? 2 : 0, request)
      const result = onlyPartition(response)
      return { api: 'vote', ...readLeaderHint(context, result, response), granted: result?.voteGranted ?? false }
    }
    case 'beginQuorumEpoch': {
      const { leaderId, epoch: leaderEpoch, voter } = call
      const partition = { partitionIndex: 0, voterDirectoryId: voter?.directoryId, leaderId, leaderEpoch }
      const topics = [{ topicName: METADATA_TOPIC, partitions: [partition] }]
      const leaderEndpoints = call.leaderEndpoints.map(plainEndpoint)
      const request = { clusterId, voterId: voter?.id ?? -1, topics, leaderEndpoints }
      const response = await sender.send(BeginQuorumEpoch, 0, request)
      return { api: 'beginQuorumEpoch', ...readLeaderHint(context, onlyPartition(response), response) }
    }
    case 'endQuorumEpoch': {
      const partition = {
        partitionIndex: 0,
        leaderId: call.leaderId,
        leaderEpoch: call.epoch,
        preferredSuccessors: call.preferredCandidates.map(candidate => candidate.id),
        preferredCandidates: call.preferredCandidates.map(candidate => ({
          candidateId: candidate.id,
          candidateDirectoryId: candidate.directoryId,
        })),
      }
      const topics = [{ topicName: METADATA_TOPIC, partitions: [partition] }]
      const request = { clusterId, topics, leaderEndpoints: call.leaderEndpoints.map(plainEndpoint) }
      const response = await sender.send(EndQuorumEpoch, 0, request)
      return { api: 'endQuorumEpoch', ...readLeaderHint(context, onlyPartition(response), response) }
    }
    case 'fetch':
      return sendFetch(sender, context, call)
    case 'fetchSnapshot':
      return sendFetchSnapshot(sender, context, call)
    case 'apiVersions': {
      const response = await sender.send(ApiVersions, 3, { clientSoftwareName: 'ottla', clientSoftwareVersion: '1' })
      const feature = response.supportedFeatures.find(supported => supported.name === 'kraft.version')
      const kraftVersions = feature === undefined ? null : { min: feature.minVersion, max: feature.maxVersion }
      return { api: 'apiVersions', error: response.errorCode as ErrorCode, kraftVersions }
    }
    default:
      return sendVoterChange(sender, context, call)
  }
}

async function sendVoterChange(
  sender: RequestSender,
  { clusterId, listenerName }: WireContext,
  call: OutboundCall & { readonly api: 'addVoter' | 'removeVoter' | 'updateVoter' },
): Promise<InboundResult> {
  const { id: voterId, directoryId: voterDirectoryId } = call.voter
  if (call.api === 'removeVoter') {
    const response = await sender.send(RemoveRaftVoter, 0, { clusterId, voterId, voterDirectoryId })
    return { api: 'removeVoter', error: response.errorCode as ErrorCode, message: response.errorMessage }
  }

  const listeners = call.endpoints.map(plainEndpoint)
  if (call.api === 'addVoter') {
    const { timeoutMs, ackWhenCommitted } = call
    const request = { clusterId, timeoutMs, voterId, voterDirectoryId, listeners, ackWhenCommitted }
    const response = await sender.send(AddRaftVoter, ackWhenCommitted ? 0 : 1, request)
    return { api: 'addVoter', error: response.errorCode as ErrorCode, message: response.errorMessage }
  }

  const kRaftVersionFeature = { minSupportedVersion: call.minKRaftVersion, maxSupportedVersion: call.maxKRaftVersion }
  const request = {
    clusterId,
    currentLeaderEpoch: call.epoch,
    voterId,
    voterDirectoryId,
    listeners,
    kRaftVersionFeature,
  }

  const response = await sender.send(UpdateRaftVoter, 0, request)
  const { leaderId, leaderEpoch: epoch, host, port } = response.currentLeader
  const leaderEndpoints = host === '' ? [] : [{ name: listenerName, host, port }]
  return { api: 'updateVoter', error: response.errorCode as ErrorCode, leaderId, epoch, leaderEndpoints }
}

async function sendFetch(
  sender: RequestSender,
  context: WireContext,
  call: OutboundCall & { readonly api: 'fetch' },
): Promise<InboundResult> {
  const partition = {
    partition: 0,
    currentLeaderEpoch: call.epoch,
    fetchOffset: call.fetchOffset,
    lastFetchedEpoch: call.lastFetchedEpoch,
    partitionMaxBytes: call.bytesMax,
    replicaDirectoryId: call.replica.directoryId,
    highWatermark: call.highWatermark,
  }

  const response = await sender.send(Fetch, 13, {
    clusterId: context.clusterId,
    replicaId: call.replica.id,
    replicaState: { replicaId: call.replica.id },
    maxWaitMs: call.waitMsMax,
    minBytes: 0,
    maxBytes: call.bytesMax,
    topics: [{ topic: METADATA_TOPIC, topicId: METADATA_TOPIC_ID, partitions: [partition] }],
    forgottenTopicsData: [],
  })

  if (response.errorCode !== ErrorCode.NONE)
    throw new UnusableResponseError(`Fetch failed with error ${response.errorCode}`)
  const result = response.responses[0]?.partitions[0]
  if (result === undefined || result.partitionIndex !== 0 || response.responses.length !== 1) {
    throw new UnusableResponseError('the Fetch response is for another partition')
  }

  const { leaderId, leaderEpoch } = result.currentLeader
  const hint = { errorCode: result.errorCode, leaderId, leaderEpoch }
  const fetched = splitBatches(result.records ?? Buffer.alloc(0))
  const { divergingEpoch, snapshotId } = result
  return {
    api: 'fetch',
    ...readLeaderHint(context, hint, response),
    highWatermark: result.highWatermark,
    logStartOffset: result.logStartOffset,
    diverging: divergingEpoch.epoch >= 0 ? divergingEpoch : null,
    snapshotId: snapshotId.epoch >= 0 || snapshotId.endOffset >= 0 ? snapshotId : null,
    batches: fetched.batches,
    handle: fetched.handle,
  }
}

async function sendFetchSnapshot(
  sender: RequestSender,
  context: WireContext,
  call: OutboundCall & { readonly api: 'fetchSnapshot' },
): Promise<InboundResult> {
  const partition = {
    partition: 0,
    currentLeaderEpoch: call.epoch,
    snapshotId: call.id,
    position: call.position,
    replicaDirectoryId: call.replica.directoryId,
  }

  const response = await sender.send(FetchSnapshot, 0, {
    clusterId: context.clusterId,
    replicaId: call.replica.id,
    maxBytes: call.bytesMax,
    topics: [{ name: METADATA_TOPIC, partitions: [partition] }],
  })

  if (response.errorCode !== ErrorCode.NONE) {
    throw new UnusableResponseError(`FetchSnapshot failed with error ${response.errorCode}`)
  }
  const result = response.topics[0]?.partitions[0]
  if (result === undefined || result.index !== 0 || response.topics.length !== 1) {
    throw new UnusableResponseError('the FetchSnapshot response is for another partition')
  }

  const { leaderId, leaderEpoch } = result.currentLeader
  const handle = Buffer.from(result.unalignedRecords)
  return {
    api: 'fetchSnapshot',
    ...readLeaderHint(context, { errorCode: result.errorCode, leaderId, leaderEpoch }, response),
    id: result.snapshotId,
    size: result.size,
    position: result.position,
    byteCount: handle.length,
    handle,
  }
}

function plainEndpoint({ name, host, port }: RaftEndpoint): RaftEndpoint {
  return { name, host, port }
}

interface PartitionResult {
  readonly errorCode: number
  readonly leaderId: number
  readonly leaderEpoch: number
}

function onlyPartition<P extends PartitionResult & { readonly partitionIndex: number }>(response: {
  readonly errorCode: number
  readonly topics: readonly { readonly topicName: string; readonly partitions: readonly P[] }[]
}): P {
  if (response.errorCode !== ErrorCode.NONE)
    throw new UnusableResponseError(`the request failed with ${errorName(response.errorCode)}`)
  const topic = response.topics[0]
  const partition = topic?.partitions[0]
  if (partition === undefined || partition.partitionIndex !== 0 || topic?.topicName !== METADATA_TOPIC) {
    throw new UnusableResponseError('the response is for another partition')
  }
  return partition
}

function readLeaderHint(
  { listenerName: name }: WireContext,
  result: PartitionResult,
  response: {
    readonly nodeEndpoints: readonly { readonly nodeId: number; readonly host: string; readonly port: number }[]
  },
): QuorumHint {
  const leader = response.nodeEndpoints.find(node => node.nodeId === result.leaderId)
  return {
    error: result.errorCode as ErrorCode,
    epoch: result.leaderEpoch,
    leaderId: result.leaderId,
    leaderEndpoints: leader === undefined ? [] : [{ name, host: leader.host, port: leader.port }],
  }
}

/** Splits fetched records into complete batches. Throws UnusableResponseError if the data is corrupt. */
function splitBatches(records: Uint8Array): {
  readonly batches: FetchedBatch[]
  readonly handle: FetchedRecords
} {
  // Copy the records: the buffer belongs to the connection.
  const buffer = Buffer.from(records)
  const batches: FetchedBatch[] = []
  const ends: number[] = []
  try {
    for (const position of batch.batchPositions(buffer)) {
      if (batch.magic(buffer, position) !== batch.CURRENT_MAGIC || !batch.hasValidCrc(buffer, position)) {
        throw new Error(`the batch at offset ${batch.baseOffset(buffer, position)} is damaged`)
      }
      batches.push({
        baseOffset: batch.baseOffset(buffer, position),
        lastOffset: batch.lastOffset(buffer, position),
        epoch: batch.partitionLeaderEpoch(buffer, position),
        changes: decodeQuorumChanges(buffer, position),
      })
      ends.push(position + batch.sizeInBytes(buffer, position))
    }
  } catch (error) {
    throw new DamagedRecordsError(`cannot read the fetched records: ${(error as Error).message}`)
  }
  return { batches, handle: { buffer, ends } }
}

/** Voter changes and kraft.version changes in the batch at `position`; empty if it is not a control batch. */
export function decodeQuorumChanges(buffer: Buffer, position: number): QuorumChange[] {
  if (!batch.isControl(buffer, position)) return []
  const changes: QuorumChange[] = []
  for (const { type, value, offset } of decodeControlRecords(buffer, position)) {
    if (type === 'KRAFT_VERSION') {
      const { kRaftVersion: kraftVersion } = messageCodec(KRaftVersionRecord, 0).read(new Reader(value))
      changes.push({ offset, kraftVersion })
    } else if (type === 'KRAFT_VOTERS') {
      changes.push({ offset, voters: votersFromRecord(messageCodec(VotersRecord, 0).read(new Reader(value))) })
    }
  }
  return changes
}
