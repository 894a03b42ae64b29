/** Encodes and decodes the records of `__remote_log_metadata`, and assigns them to the partitions of that topic. */
import { messageCodec } from '#protocol/codec.js'
import {
  RemoteLogSegmentMetadataRecord,
  RemoteLogSegmentMetadataSnapshotRecord,
  RemoteLogSegmentMetadataUpdateRecord,
  RemotePartitionDeleteMetadataRecord,
} from '#protocol/internal/remote-log-records.js'
import { Reader } from '#protocol/reader.js'
import { copyBytes } from '#protocol/records/reader.js'
import { Writer } from '#protocol/writer.js'
import type { EpochEntry } from '#storage/log/epochs/epoch-history.js'
import { murmur2 } from '../../base/hashes.js'
import { type RemoteSegment, SegmentState, type TieredPartitionId } from '../remote-segment.js'

const FRAME_VERSION = 1
const RECORD_VERSION = 0
const TOPIC_NAME = /^[\w.-]{1,249}$/

/** A change to the state of an existing segment. */
export type SegmentUpdate = Pick<RemoteSegment, 'of' | 'id' | 'state' | 'customMetadata' | 'brokerId' | 'eventMs'>

export type SegmentRecord =
  | { readonly type: 'segment'; readonly segment: RemoteSegment }
  | { readonly type: 'update'; readonly segment: SegmentUpdate }

/** Hashes a tiered partition to choose its `__remote_log_metadata` partition (hash modulo partition count). */
export function hashPartition({ topicId, partition }: TieredPartitionId): number {
  const id = Buffer.from(topicId, 'base64url')
  const halfAt = (at: number): number => id.readInt32BE(at) ^ id.readInt32BE(at + 4)
  const hash = [halfAt(8), halfAt(0), partition].reduce((sum, value) => (Math.imul(sum, 31) + value) | 0, 1)
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(hash)
  return murmur2(bytes) & 0x7fffffff
}

export function encodeRecord(record: SegmentRecord): Buffer {
  const { of, id, brokerId, eventMs, customMetadata, state } = record.segment
  const common = {
    remoteLogSegmentId: { topicIdPartition: { name: of.topic, id: of.topicId, partition: of.partition }, id },
    brokerId,
    eventTimestampMs: eventMs,
    customMetadata,
    remoteLogSegmentState: state,
  }
  const { key } = record.type === 'update' ? RemoteLogSegmentMetadataUpdateRecord : RemoteLogSegmentMetadataRecord
  const writer = new Writer()
  for (const number of [FRAME_VERSION, key!, RECORD_VERSION]) writer.unsignedVarint(number)
  if (record.type === 'update') {
    messageCodec(RemoteLogSegmentMetadataUpdateRecord, RECORD_VERSION).write(writer, common)
    return writer.toBuffer()
  }
  const { startOffset, endOffset, maxTimestampMs, epochs, size, isTransactionIndexEmpty } = record.segment
  messageCodec(RemoteLogSegmentMetadataRecord, RECORD_VERSION).write(writer, {
    ...common,
    startOffset,
    endOffset,
    maxTimestampMs,
    segmentLeaderEpochs: epochs.map(([leaderEpoch, offset]) => ({ leaderEpoch, offset })),
    segmentSizeInBytes: size,
    txnIndexEmpty: isTransactionIndexEmpty,
  })
  return writer.toBuffer()
}

/** Decodes a record. Returns null for the record types that no broker writes. Throws if the value is invalid. */
export function decodeRecord(value: Uint8Array): SegmentRecord | null {
  const reader = new Reader(Buffer.from(value.buffer, value.byteOffset, value.byteLength))
  const [frame, type, version] = [reader.unsignedVarint(), reader.unsignedVarint(), reader.unsignedVarint()]
  if (frame !== FRAME_VERSION || version !== RECORD_VERSION) throw new Error(`unknown version ${frame}.${version}`)
  switch (type) {
    case RemoteLogSegmentMetadataRecord.key:
      return { type: 'segment', segment: readSegment(reader) }
    case RemoteLogSegmentMetadataUpdateRecord.key:
      return { type: 'update', segment: readUpdate(reader) }
    case RemotePartitionDeleteMetadataRecord.key:
    case RemoteLogSegmentMetadataSnapshotRecord.key:
      return null
  }
  throw new Error(`unknown type ${type}`)
}

function readUpdate(reader: Reader): SegmentUpdate {
  const fields = messageCodec(RemoteLogSegmentMetadataUpdateRecord, RECORD_VERSION).read(reader)
  const state = fields.remoteLogSegmentState
  if (state <= SegmentState.COPY_STARTED || state > SegmentState.DELETE_FINISHED) throw new Error(`state ${state}`)
  return {
    of: checkPartitionId(fields.remoteLogSegmentId.topicIdPartition),
    id: fields.remoteLogSegmentId.id,
    state: state as SegmentState,
    customMetadata: copyBytes(fields.customMetadata),
    brokerId: fields.brokerId,
    eventMs: fields.eventTimestampMs,
  }
}

function readSegment(reader: Reader): RemoteSegment {
  const fields = messageCodec(RemoteLogSegmentMetadataRecord, RECORD_VERSION).read(reader)
  const { startOffset, endOffset, segmentSizeInBytes: size, remoteLogSegmentState: state } = fields
  if (state !== SegmentState.COPY_STARTED) throw new Error(`a new segment has the state ${state}`)
  if (!(startOffset >= 0 && endOffset >= startOffset && Number.isSafeInteger(endOffset) && size >= 0)) {
    throw new Error(`a segment of ${size} bytes from offset ${startOffset} to ${endOffset}`)
  }
  const epochs = fields.segmentLeaderEpochs
    .map(({ leaderEpoch, offset }): EpochEntry => [leaderEpoch, offset])
    .sort(([one], [other]) => one - other)
  if (epochs.length === 0 || epochs.some(([, offset], at) => offset < (epochs[at - 1]?.[1] ?? 0))) {
    throw new Error('the epochs of a segment are missing or out of order')
  }
  return {
    of: checkPartitionId(fields.remoteLogSegmentId.topicIdPartition),
    id: fields.remoteLogSegmentId.id,
    startOffset,
    endOffset,
    maxTimestampMs: fields.maxTimestampMs,
    size,
    epochs,
    isTransactionIndexEmpty: fields.txnIndexEmpty,
    customMetadata: copyBytes(fields.customMetadata),
    state,
    brokerId: fields.brokerId,
    eventMs: fields.eventTimestampMs,
  }
}

/** Validates the partition of a record. The topic name must be legal, because it becomes part of object keys. */
function checkPartitionId({ name, id, partition }: { name: string; id: string; partition: number }): TieredPartitionId {
  if (!TOPIC_NAME.test(name) || partition < 0) throw new Error('it names no valid partition')
  return { topic: name, topicId: id, partition }
}
