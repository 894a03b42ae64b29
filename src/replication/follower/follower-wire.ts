import { DELETION_NOTES_TAG, readDeletionNotes } from '#protocol/ottla/deletion-notes-tag.js'
import { Reader } from '#protocol/reader.js'
import { writeInt16, writeInt32, writeInt64 } from '#protocol/records/batch.js'
import { writeUnsignedVarint } from '#protocol/writer.js'
import { groupBy } from '../../base/lists.js'
import type { TopicIndex } from '../partition/topic-index.js'
import { readCount, readTaggedFields, skipEmptyTags, skipTaggedFields, writeText, writeUuid } from '../wire.js'
import type { FetchedPart, FollowerFetchResponse } from './fetcher-machine.js'
import type { FollowerFetchState } from './follower-replica.js'
import type { SessionRequest } from './follower-session.js'

/**
 * Encodes Fetch requests and decodes their responses for followers, from version 13 (topic ids). The bytes are the same
 * as with the generic codec, but this code takes a third of the time, which matters on the replication path.
 */

const FETCH_KEY = 1
const REPLICA_STATE_FROM = 15
const REPLICA_STATE_TAG = 1
/** The encoded size of the ReplicaState field: an int32, an int64 and an empty tag section. */
const REPLICA_STATE_BYTES = 13

const UUID_BYTES = 16
const VARINT_BYTES_MAX = 5
/** The encoded sizes of a partition entry and of a topic entry (excluding its partitions) in a request. */
const PARTITION_BYTES = 33
const TOPIC_BYTES = UUID_BYTES + VARINT_BYTES_MAX + 1
const FORGOTTEN_BYTES = 4
/** The maximum size of a request, excluding its topics, partitions and client id. */
const FRAME_BYTES = 96

const DIVERGING_EPOCH_TAG = 0
const NO_RECORDS = Buffer.alloc(0)

/** The parameters of every fetch. */
export interface FollowerFetchParameters {
  readonly version: number
  readonly correlationId: number
  /** The client id, which must be ASCII. */
  readonly clientId: string
  readonly replicaId: number
  readonly replicaEpoch: number
  readonly maxWaitMs: number
  readonly minBytes: number
  readonly maxBytes: number
  readonly partitionMaxBytes: number
}

/** Encodes a Fetch request, including its size. */
export function encodeFollowerFetch(terms: FollowerFetchParameters, request: SessionRequest): Buffer {
  const { version, clientId } = terms
  const { named, forgotten } = request
  const target = Buffer.allocUnsafe(
    FRAME_BYTES +
      clientId.length +
      named.length * (TOPIC_BYTES + PARTITION_BYTES) +
      forgotten.length * (TOPIC_BYTES + FORGOTTEN_BYTES),
  )

  // The request header. The frame's size, at position 0, is written last.
  writeInt16(target, 4, FETCH_KEY)
  writeInt16(target, 6, version)
  writeInt32(target, 8, terms.correlationId)
  let at = writeText(target, 12, clientId, false)
  target[at++] = 0

  if (version < REPLICA_STATE_FROM) {
    writeInt32(target, at, terms.replicaId)
    at += 4
  }
  writeInt32(target, at, terms.maxWaitMs)
  writeInt32(target, at + 4, terms.minBytes)
  writeInt32(target, at + 8, terms.maxBytes)
  target[at + 12] = 0
  writeInt32(target, at + 13, request.sessionId)
  writeInt32(target, at + 17, request.sessionEpoch)

  at = writeTopics(
    target,
    at + 21,
    named,
    state => state.replica.topicId,
    PARTITION_BYTES,
    (partition, state) => {
      writePartition(target, partition, state, terms.partitionMaxBytes)
    },
  )
  at = writeTopics(
    target,
    at,
    forgotten,
    ({ topicId }) => topicId,
    FORGOTTEN_BYTES,
    (partition, { index }) => {
      writeInt32(target, partition, index)
    },
  )

  // An empty rack id.
  target[at++] = 1
  if (version < REPLICA_STATE_FROM) target[at++] = 0
  else {
    target[at] = 1
    target[at + 1] = REPLICA_STATE_TAG
    target[at + 2] = REPLICA_STATE_BYTES
    writeInt32(target, at + 3, terms.replicaId)
    writeInt64(target, at + 7, terms.replicaEpoch)
    target[at + 15] = 0
    at += 16
  }

  writeInt32(target, 0, at - 4)
  return target.subarray(0, at)
}

/** Writes the topics array and returns the end position. `write` encodes one partition in `bytes` bytes. */
function writeTopics<P>(
  target: Buffer,
  at: number,
  partitions: readonly P[],
  topicIdOf: (partition: P) => string,
  bytes: number,
  write: (at: number, partition: P) => void,
): number {
  const topics = byTopic(partitions, topicIdOf)
  at = writeUnsignedVarint(target, at, topics.length + 1)
  for (const members of topics) {
    at = writeUuid(target, at, topicIdOf(members[0]!))
    at = writeUnsignedVarint(target, at, members.length + 1)
    for (const each of members) {
      write(at, each)
      at += bytes
    }
    target[at++] = 0
  }
  return at
}

function byTopic<P>(partitions: readonly P[], topicIdOf: (partition: P) => string): (readonly P[])[] {
  if (partitions.length === 0) return []
  // A follower that keeps up usually names the partitions of one topic.
  const topicId = topicIdOf(partitions[0]!)
  if (partitions.every(each => topicIdOf(each) === topicId)) return [partitions]
  return [...groupBy(partitions, topicIdOf).values()]
}

function writePartition(target: Buffer, at: number, state: FollowerFetchState, maxBytes: number): void {
  writeInt32(target, at, state.replica.index)
  writeInt32(target, at + 4, state.leaderEpoch)
  writeInt64(target, at + 8, state.fetchOffset)
  writeInt32(target, at + 16, state.lastFetchedEpoch)
  writeInt64(target, at + 20, state.logStartOffset)
  writeInt32(target, at + 28, maxBytes)
  target[at + 32] = 0
}

/** Reads the correlation id of a response. Throws ProtocolError if the response is too short. */
export function readCorrelationId(buffer: Buffer, start: number, end: number): number {
  return new Reader(buffer, start, end).int32()
}

/**
 * Decodes the response in `buffer[start, end)`, which has no size field. Its records are views of the buffer. Known
 * topic ids come from `topics`, which saves creating strings. Throws ProtocolError if the response is malformed.
 */
export function decodeFollowerFetch(
  buffer: Buffer,
  start: number,
  end: number,
  topics: Pick<TopicIndex, 'byIdBytes'>,
): FollowerFetchResponse {
  const reader = new Reader(buffer, start, end)
  // Skip the correlation id.
  reader.take(4)
  skipTaggedFields(reader)
  // Skip the throttle time.
  reader.take(4)
  const errorCode = reader.int16()
  const sessionId = reader.int32()
  const parts: FollowerFetchResponse['parts'][number][] = []
  for (let left = readCount(reader, true); left > 0; left--) {
    const at = reader.take(UUID_BYTES)
    const topicId = topics.byIdBytes(buffer, at)?.id ?? buffer.base64urlSlice(at, at + UUID_BYTES)
    for (let each = readCount(reader, true); each > 0; each--) {
      const index = reader.int32()
      parts.push({ topicId, index, part: readPart(reader) })
    }
    skipTaggedFields(reader)
  }
  skipTaggedFields(reader)
  reader.finish()
  return { errorCode, sessionId, parts }
}

function readPart(reader: Reader): FetchedPart {
  const errorCode = reader.int16()
  const highWatermark = reader.int64()
  // Skip the last stable offset, which a follower calculates itself.
  reader.take(8)
  const logStartOffset = reader.int64()

  // Skip aborted transactions, which followers do not get.
  for (let left = reader.count(Math.max(0, reader.unsignedVarint() - 1)); left > 0; left--) {
    reader.take(16)
    skipTaggedFields(reader)
  }

  // Skip the preferred replica.
  reader.take(4)
  const bytes = reader.unsignedVarint() - 1
  const records = bytes < 0 ? null : bytes === 0 ? NO_RECORDS : reader.bytes(bytes)
  if (skipEmptyTags(reader)) return { errorCode, highWatermark, logStartOffset, diverging: null, records }

  let diverging: FetchedPart['diverging'] = null
  let deletionNotes: FetchedPart['deletionNotes']
  readTaggedFields(reader, (tag, size) => {
    if (tag === DELETION_NOTES_TAG) {
      deletionNotes = readDeletionNotes(reader, size)
      return
    }
    if (tag !== DIVERGING_EPOCH_TAG) {
      reader.take(size)
      return
    }
    const epoch = reader.int32()
    const endOffset = reader.int64()
    skipTaggedFields(reader)
    if (epoch >= 0 || endOffset >= 0) diverging = { epoch, endOffset }
  })

  const part = { errorCode, highWatermark, logStartOffset, diverging, records }
  return deletionNotes === undefined ? part : { ...part, deletionNotes }
}
