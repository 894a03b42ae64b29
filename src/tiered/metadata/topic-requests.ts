/** The requests to the leaders of `__remote_log_metadata`. Each function makes one attempt. */
import { ApiError, ErrorCode } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { Produce } from '#protocol/messages/produce.js'
import { buildBatch } from '#protocol/records/build.js'
import { NO_LEADER, type TopicImage } from '../../metadata/image.js'
import type { BrokerClients } from '../../peers/broker-clients.js'
import type { Millis } from '../../runtime/ports.js'

const CONSUMER = -1
const ALL_REPLICAS = -1
/** The size of one fetch, small enough that replaying it takes only a few milliseconds. */
const FETCH_BYTES = 128 * 1024

export interface MetadataPosition {
  readonly partition: number
  readonly offset: number
  /** The leader epoch of the record before `offset`; -1 if nothing has been read yet. */
  readonly lastEpoch: number
}

export interface FetchedMetadata {
  readonly errorCode: number
  readonly records: Uint8Array
  readonly highWatermark: number
  /** True if the leader's log has diverged from the records read so far. */
  readonly hasDiverged: boolean
}

type Brokers = Pick<BrokerClients, 'call'>

function leaderOf({ partitions }: TopicImage, partition: number): number {
  const { leader } = partitions[partition]!
  if (leader === NO_LEADER) throw new ApiError(ErrorCode.LEADER_NOT_AVAILABLE, `partition ${partition} has no leader`)
  return leader
}

/**
 * Lists the start or end offsets of partitions that share a leader. The result for a failed partition is an ApiError. A
 * new leader refuses end offset lookups until it knows which records are committed.
 */
export async function listOffsets(
  brokers: Brokers,
  topic: TopicImage,
  partitions: readonly number[],
  which: 'start' | 'end',
): Promise<(number | ApiError)[]> {
  const asked = partitions.map(partitionIndex => ({
    partitionIndex,
    currentLeaderEpoch: topic.partitions[partitionIndex]!.leaderEpoch,
    timestamp: which === 'end' ? -1 : -2,
  }))
  const request = { replicaId: CONSUMER, isolationLevel: 0, topics: [{ name: topic.name, partitions: asked }] }
  const { topics } = await brokers.call(leaderOf(topic, partitions[0]!), ListOffsets, 5, request)
  const results = new Map(topics[0]?.partitions.map(result => [result.partitionIndex, result]))
  return partitions.map(partition => {
    const { errorCode = ErrorCode.UNKNOWN_SERVER_ERROR, offset = -1 } = results.get(partition) ?? {}
    return errorCode === ErrorCode.NONE ? offset : new ApiError(errorCode as ErrorCode)
  })
}

/** Fetches from partitions with the same leader, without waiting for new records. Results are in request order. */
export async function fetchRecords(
  brokers: Brokers,
  topic: TopicImage,
  positions: readonly MetadataPosition[],
): Promise<FetchedMetadata[]> {
  const partitions = positions.map(({ partition, offset, lastEpoch }) => ({
    partition,
    currentLeaderEpoch: topic.partitions[partition]!.leaderEpoch,
    fetchOffset: offset,
    lastFetchedEpoch: lastEpoch,
    partitionMaxBytes: FETCH_BYTES,
  }))
  const topics = [{ topic: topic.name, topicId: topic.id, partitions }]
  const request = { maxWaitMs: 0, minBytes: 0, maxBytes: FETCH_BYTES, isolationLevel: 0, topics }
  const response = await brokers.call(leaderOf(topic, positions[0]!.partition), Fetch, 12, request)
  const results = new Map(response.responses[0]?.partitions.map(result => [result.partitionIndex, result]))
  return positions.map(({ partition }) => {
    const result = results.get(partition)
    return {
      errorCode: result?.errorCode ?? (response.errorCode || ErrorCode.THROTTLING_QUOTA_EXCEEDED),
      records: result?.records ?? new Uint8Array(),
      highWatermark: result?.highWatermark ?? -1,
      hasDiverged: (result?.divergingEpoch.endOffset ?? -1) >= 0,
    }
  })
}

export interface NewValues {
  readonly partition: number
  readonly values: readonly Buffer[]
  readonly timestamp: number
  readonly timeoutMs: Millis
}

/** Produces the values as one batch with acks=all. */
export async function produceValues(brokers: Brokers, topic: TopicImage, written: NewValues): Promise<void> {
  const { partition, values, timestamp, timeoutMs } = written
  const records = buildBatch({ records: values.map(value => ({ timestamp, key: null, value })) })
  const topicData = [{ name: topic.name, topicId: topic.id, partitionData: [{ index: partition, records }] }]
  const request = { acks: ALL_REPLICAS, timeoutMs, topicData }
  const { responses } = await brokers.call(leaderOf(topic, partition), Produce, 3, request)
  const { errorCode = ErrorCode.UNKNOWN_SERVER_ERROR } = responses[0]?.partitionResponses[0] ?? {}
  if (errorCode !== ErrorCode.NONE) throw new ApiError(errorCode as ErrorCode)
}
