/**
 * The Fetch, ListOffsets and Produce requests shared by all clients. Each function sends one request to one leader,
 * without retries, and returns one result per partition in input order. It rejects only if there is no response. The
 * caller handles per-partition errors.
 *
 * Fetch and Produce requests set both the topic name and the topic id, because the API version decides which is sent.
 */

import { ErrorCode } from '#protocol/errors.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { Produce } from '#protocol/messages/produce.js'
import { LAST_EPOCH_TAG } from '#protocol/ottla/last-epoch-tag.js'
import type { Tagged } from '#protocol/ottla/private-tag.js'
import { batchPositions } from '#protocol/records/batch.js'
import { readControlMarker } from '#protocol/records/control.js'
import { describeBatch } from '#protocol/records/reader.js'
import { entryOf } from '../base/lists.js'
import type { ApiOutcome } from './failure.js'
import { byTopic, type TopicPartition } from './partitions.js'
import type { PartitionWithLeader, Transport } from './transport.js'

/** The timestamps with which ListOffsets asks for the end and the start of a log. */
export const LATEST = -1
export const EARLIEST = -2
/** The ListOffsets timestamps for the first local offset and the last offset in the object store. */
export const EARLIEST_LOCAL = -4
export const LATEST_TIERED = -5

const CONSUMER = -1
/** The replica id that makes followers answer too, with their log end offset instead of the high watermark. */
const DEBUGGING_CONSUMER = -2
const UNKNOWN = -1
const ALL_REPLICAS = -1
/** The timeout in ListOffsets requests. Only brokers with tiered storage use it. */
const LOOKUP_MS_MAX = 30_000
/** The error for a requested partition that is missing from the response. */
const LEFT_OUT: ApiOutcome = { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR, errorMessage: 'The response lacks it' }

type AbortedTransaction = { readonly producerId: number; readonly firstOffset: number }
export type LeaderTransport = Pick<Transport, 'toLeader'>

export interface ListedOffset extends ApiOutcome, Tagged {
  /** The offset that was found, or -1 if all records are older than the timestamp. */
  readonly offset: number
  /** The timestamp of the record at `offset`, if the lookup was by time. */
  readonly timestamp?: number
  readonly leaderEpoch?: number
}

/** Asks a leader for offsets. With `isCommitted`, the end of a partition is its last stable offset. */
export function listFromLeader(
  transport: LeaderTransport,
  partitions: readonly PartitionWithLeader[],
  timestamp: number,
  isCommitted = false,
): Promise<ListedOffset[]> {
  return list(transport, partitions, timestamp, isCommitted, CONSUMER)
}

/** Asks a leader for offsets in its whole log, also above the high watermark. */
export function listWithUnreplicated(
  transport: LeaderTransport,
  partitions: readonly PartitionWithLeader[],
  timestamp: number,
): Promise<ListedOffset[]> {
  return list(transport, partitions, timestamp, false, DEBUGGING_CONSUMER)
}

/** Asks a node for the offsets of its own replicas, whether they are leaders or followers. */
export function listFromReplica(
  transport: LeaderTransport,
  node: number,
  partitions: readonly TopicPartition[],
  timestamp: number,
): Promise<ListedOffset[]> {
  const hosted = partitions.map(({ topic, partition }) => ({ topic, partition, leader: node }))
  return listWithUnreplicated(transport, hosted, timestamp)
}

async function list(
  transport: LeaderTransport,
  partitions: readonly PartitionWithLeader[],
  timestamp: number,
  isCommitted: boolean,
  replicaId: number,
): Promise<ListedOffset[]> {
  const { topics } = await transport.toLeader(partitions, ListOffsets, {
    replicaId,
    ...(replicaId === DEBUGGING_CONSUMER ? LAST_EPOCH_TAG.request : {}),
    isolationLevel: Number(isCommitted),
    timeoutMs: LOOKUP_MS_MAX,
    topics: byTopic(partitions, ({ partition, leaderEpoch = UNKNOWN }) => ({
      partitionIndex: partition,
      currentLeaderEpoch: leaderEpoch,
      timestamp,
    })),
  })
  const results = new PartitionResults<ListedOffset>()
  for (const { name, partitions: listed } of topics) {
    for (const result of listed) results.set(name, result.partitionIndex, result)
  }
  return partitions.map(partition => results.get(partition) ?? { ...LEFT_OUT, offset: UNKNOWN })
}

export interface FetchPosition extends PartitionWithLeader {
  readonly topicId: string
  readonly offset: number
  /** The leader epoch of the record before `offset`. The leader uses it to detect log divergence. */
  readonly lastFetchedEpoch?: number
}

export interface FetchLimits {
  /** Whether to fetch as read_committed. Only then does the response list aborted transactions. */
  readonly isCommitted: boolean
  readonly waitMs: number
  /** The most bytes to fetch per partition. The first batch of a response may exceed it. */
  readonly partitionBytes: number
  readonly responseBytes?: number
}

export interface LeaderFetch extends ApiOutcome {
  /** The record batches. The last batch may be truncated. */
  readonly records: Uint8Array
  readonly abortedTransactions: readonly AbortedTransaction[] | null
  readonly highWatermark: number
  readonly lastStableOffset: number
  /** Whether the leader reports that its log has diverged from the records fetched so far. */
  readonly hasDiverged: boolean
}

/** Fetches from one leader. Partitions that a throttled response omits get THROTTLING_QUOTA_EXCEEDED. */
export async function fetchFromLeader(
  transport: LeaderTransport,
  positions: readonly FetchPosition[],
  { isCommitted, waitMs, partitionBytes, responseBytes = partitionBytes }: FetchLimits,
): Promise<LeaderFetch[]> {
  const ids = new TopicIds(positions)
  const topics = byTopic(positions, ({ partition, offset, leaderEpoch = UNKNOWN, lastFetchedEpoch = UNKNOWN }) => ({
    partition,
    currentLeaderEpoch: leaderEpoch,
    fetchOffset: offset,
    lastFetchedEpoch,
    partitionMaxBytes: partitionBytes,
  }))
  const response = await transport.toLeader(positions, Fetch, {
    maxWaitMs: waitMs,
    minBytes: waitMs > 0 ? 1 : 0,
    maxBytes: responseBytes,
    isolationLevel: Number(isCommitted),
    topics: topics.map(({ name, partitions }) => ({ topic: name, topicId: ids.of(name), partitions })),
  })
  const results = new PartitionResults<LeaderFetch>()
  for (const { topic, topicId, partitions } of response.responses) {
    for (const one of partitions) {
      results.set(ids.topicName(topic, topicId), one.partitionIndex, {
        errorCode: one.errorCode,
        records: one.records ?? new Uint8Array(),
        abortedTransactions: one.abortedTransactions,
        highWatermark: one.highWatermark,
        lastStableOffset: one.lastStableOffset,
        hasDiverged: one.divergingEpoch.endOffset >= 0,
      })
    }
  }
  const errorCode = response.errorCode || ErrorCode.THROTTLING_QUOTA_EXCEEDED
  return positions.map(position => results.get(position) ?? nothingFetched(errorCode))
}

/** Fetches the batch that has `offset`, or the next one, without waiting. Raise `partitionBytes` to get more. */
export async function fetchOne(
  transport: LeaderTransport,
  { topic, topicId, partition, leader, leaderEpoch = UNKNOWN }: Omit<FetchPosition, 'offset'>,
  offset: number,
  partitionBytes = 1,
): Promise<LeaderFetch> {
  const position = { topic, topicId, partition, leader, leaderEpoch, offset }
  return (await fetchFromLeader(transport, [position], { isCommitted: false, waitMs: 0, partitionBytes }))[0]!
}

function nothingFetched(errorCode: number): LeaderFetch {
  const offsets = { highWatermark: UNKNOWN, lastStableOffset: UNKNOWN }
  return { errorCode, records: new Uint8Array(), abortedTransactions: null, ...offsets, hasDiverged: false }
}

export interface PartitionBatch extends PartitionWithLeader {
  readonly topicId: string
  readonly records: Buffer
}

export interface Produced extends ApiOutcome {
  readonly baseOffset: number
}

/** Writes one batch to each partition. The leader waits up to `timeoutMs` for all in-sync replicas. */
export async function produceToLeader(
  transport: LeaderTransport,
  batches: readonly PartitionBatch[],
  timeoutMs: number,
): Promise<Produced[]> {
  const ids = new TopicIds(batches)
  const topics = byTopic(batches, ({ partition, records }) => ({ index: partition, records }))
  const { responses } = await transport.toLeader(batches, Produce, {
    acks: ALL_REPLICAS,
    timeoutMs,
    topicData: topics.map(({ name, partitions }) => ({ name, topicId: ids.of(name), partitionData: partitions })),
  })
  const results = new PartitionResults<Produced>()
  for (const { name, topicId, partitionResponses } of responses) {
    for (const { index, errorCode, baseOffset, errorMessage, recordErrors } of partitionResponses) {
      const message = recordErrors[0]?.batchIndexErrorMessage ?? errorMessage
      results.set(ids.topicName(name, topicId), index, { errorCode, errorMessage: message, baseOffset })
    }
  }
  return batches.map(batch => results.get(batch) ?? { ...LEFT_OUT, baseOffset: UNKNOWN })
}

/** Maps between the topic names and topic ids of one request. */
class TopicIds {
  readonly #ids = new Map<string, string>()
  readonly #names = new Map<string, string>()

  constructor(partitions: readonly (TopicPartition & { readonly topicId: string })[]) {
    for (const { topic, topicId } of partitions) {
      this.#ids.set(topic, topicId)
      this.#names.set(topicId, topic)
    }
  }

  of(name: string): string {
    return this.#ids.get(name)!
  }

  /** The name of a topic in a response, which identifies it either by name or by id. */
  topicName(name: string, topicId: string): string {
    return name || (this.#names.get(topicId) ?? '')
  }
}

/** The results of one response. A map by `nameOf` would build and hash two strings for each partition. */
class PartitionResults<T> {
  readonly #topics = new Map<string, T[]>()

  set(topic: string, partition: number, result: T): void {
    entryOf(this.#topics, topic, (): T[] => [])[partition] = result
  }

  get({ topic, partition }: TopicPartition): T | undefined {
    return this.#topics.get(topic)?.[partition]
  }
}

/** Yields a partition's fetched batches. `isVisible` is false for control batches and aborted batches. */
export function* fetchedBatches(bytes: Uint8Array, aborted: readonly AbortedTransaction[] | null) {
  const upcoming = (aborted ?? []).toSorted((a, b) => b.firstOffset - a.firstOffset)
  const aborting = new Set<number>()
  for (const position of batchPositions(bytes)) {
    const batch = describeBatch(bytes, position)
    const { lastOffset, producerId, isControl, isTransactional } = batch
    while ((upcoming.at(-1)?.firstOffset ?? Infinity) <= lastOffset) aborting.add(upcoming.pop()!.producerId)
    yield { position, batch, isVisible: !isControl && !(isTransactional && aborting.has(producerId)) }
    if (isControl && readControlMarker(bytes, position)?.type === 'ABORT') aborting.delete(producerId)
  }
}
