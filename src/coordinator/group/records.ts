/**
 * The records of `__consumer_offsets`, in Kafka's format. A key starts with the record type (int16), and a value with
 * its schema version (int16). The encoded fields follow.
 */
import { messageCodec } from '#protocol/codec.js'
import { ProtocolError } from '#protocol/errors.js'
import {
  GroupMetadataKey,
  GroupMetadataValue,
  LegacyOffsetCommitKey,
  LegacyOffsetCommitValue,
  OffsetCommitKey,
  OffsetCommitValue,
} from '#protocol/internal/group-records.js'
import type { Reader } from '#protocol/reader.js'
import type { Long } from '#protocol/records/long.js'
import { type DecodedFields, type Encodable, type Fields, type Message, ZERO_UUID } from '#protocol/schema.js'
import { keptBytes, prefixedBytes, readerOf } from '../record-codec.js'
import type { ShardRecord } from '../shard-machine.js'
import { consumerRecords } from './consumer/records.js'
import { readValue, type TableContent } from './record-table.js'
import { shareRecords } from './share/records.js'
import { streamsRecords } from './streams/records.js'

/** An offset that a group has committed for a partition. */
export interface CommittedOffset {
  readonly offset: Long
  /** The leader epoch of the last consumed record, or -1 if the client did not send it. */
  readonly leaderEpoch: number
  readonly metadata: string
  readonly commitTimestampMs: number
  /** When the offset expires, regardless of the retention; -1 if not set. Only OffsetCommit 2 to 4 can set it. */
  readonly expireTimestampMs: number
  /** The id of the topic; zero in records written before Kafka 4.1. */
  readonly topicId: string
}

/** The replicated state of a classic group. */
export type GroupMetadata = Omit<DecodedFields<typeof GroupMetadataValue.fields>, 'unknownTaggedFields'>

/** The content of a record. A null value is a tombstone. */
export type GroupRecordContent =
  | {
      readonly type: 'offset'
      readonly groupId: string
      readonly topic: string
      readonly partition: number
      readonly value: CommittedOffset | null
    }
  | { readonly type: 'group'; readonly groupId: string; readonly value: GroupMetadata | null }
  | TableContent

export interface GroupRecord extends ShardRecord {
  readonly content: GroupRecordContent
}

/** Group records are written in the last version without tagged fields, so that older Kafka brokers can read them. */
const GROUP_METADATA_VERSION = 3
/** The version of offset records that has a topic id. */
const OFFSET_COMMIT_VERSION = 4
/** The only version of offset records that has an expiration time. */
const OFFSET_COMMIT_EXPIRING_VERSION = 1

function encodeKey<F extends Fields>(message: Message<F>, value: Encodable<F>): Buffer {
  return prefixedBytes(message, 0, message.key, value)
}

/** The record of a group, or its tombstone. */
export function groupRecord(groupId: string, value: GroupMetadata | null): GroupRecord {
  const bytes =
    value === null ? null : prefixedBytes(GroupMetadataValue, GROUP_METADATA_VERSION, GROUP_METADATA_VERSION, value)
  return {
    key: encodeKey(GroupMetadataKey, { group: groupId }),
    value: bytes,
    content: { type: 'group', groupId, value },
  }
}

/** The record of a committed offset, or its tombstone. */
export function offsetRecord(
  groupId: string,
  topic: string,
  partition: number,
  value: CommittedOffset | null,
): GroupRecord {
  const key = encodeKey(OffsetCommitKey, { group: groupId, topic, partition })
  return {
    key,
    value: value === null ? null : offsetValue(value),
    content: { type: 'offset', groupId, topic, partition, value },
  }
}

function offsetValue(value: CommittedOffset): Buffer {
  const version = value.expireTimestampMs === -1 ? OFFSET_COMMIT_VERSION : OFFSET_COMMIT_EXPIRING_VERSION
  return prefixedBytes(OffsetCommitValue, version, version, {
    offset: value.offset,
    leaderEpoch: value.leaderEpoch,
    metadata: value.metadata,
    commitTimestamp: value.commitTimestampMs,
    expireTimestamp: value.expireTimestampMs,
    topicId: value.topicId,
  })
}

/**
 * Reads a record. Returns null for an unknown type, which a later version of Kafka may have written. Throws
 * ProtocolError for an invalid record and for an unknown version of a known type.
 */
export function decodeGroupRecord(key: Uint8Array | null, value: Uint8Array | null): GroupRecord | null {
  if (key === null) throw new ProtocolError('the key is null')
  const reader = readerOf(key)
  const recordType = reader.int16()
  const content = readContent(recordType, reader, value)
  return content === null ? null : { key, value, content }
}

function readContent(recordType: number, key: Reader, value: Uint8Array | null): GroupRecordContent | null {
  switch (recordType) {
    case GroupMetadataKey.key: {
      const { group } = messageCodec(GroupMetadataKey, 0).read(key)
      return { type: 'group', groupId: group, value: value === null ? null : readGroup(value) }
    }
    case LegacyOffsetCommitKey.key:
    case OffsetCommitKey.key: {
      // Both types of keys have the same fields.
      const { group, topic, partition } = messageCodec(OffsetCommitKey, 0).read(key)
      return {
        type: 'offset',
        groupId: group,
        topic,
        partition,
        value: value === null ? null : readOffset(recordType, value),
      }
    }
    default:
      return (
        consumerRecords.read(recordType, key, value) ??
        streamsRecords.read(recordType, key, value) ??
        shareRecords.read(recordType, key, value)
      )
  }
}

function readGroup(bytes: Uint8Array): GroupMetadata {
  const { unknownTaggedFields: _, ...value } = readValue(GroupMetadataValue, bytes)
  const ids = value.members.map(({ memberId }) => memberId)
  const instances = value.members.flatMap(({ groupInstanceId }) => groupInstanceId ?? [])
  if (new Set(ids).size < ids.length || new Set(instances).size < instances.length) {
    throw new ProtocolError('GroupMetadataValue contains a member twice')
  }
  const members = value.members.map(member => ({
    ...member,
    subscription: keptBytes(member.subscription),
    assignment: keptBytes(member.assignment),
  }))
  return { ...value, members }
}

function readOffset(recordType: number, bytes: Uint8Array): CommittedOffset {
  const value =
    recordType === OffsetCommitKey.key
      ? readValue(OffsetCommitValue, bytes)
      : { ...readValue(LegacyOffsetCommitValue, bytes), leaderEpoch: -1, expireTimestamp: -1, topicId: ZERO_UUID }
  return {
    offset: value.offset,
    leaderEpoch: value.leaderEpoch,
    metadata: value.metadata,
    commitTimestampMs: value.commitTimestamp,
    expireTimestampMs: value.expireTimestamp,
    topicId: value.topicId,
  }
}
