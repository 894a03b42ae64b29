import { messageCodec } from '#protocol/codec.js'
import { OffsetCommitKey, OffsetCommitValue } from '#protocol/internal/group-records.js'
import { type BatchHeaderOptions, buildBatch } from '#protocol/records/build.js'
import { Writer } from '#protocol/writer.js'

/** Returns a batch of `__consumer_offsets` that commits an offset for t-0, or deletes it if `offset` is null. */
export function commitBatch(group: string, offset: number | null, options: BatchHeaderOptions = {}): Buffer {
  const [key, value] = [new Writer(), new Writer()]
  key.int16(OffsetCommitKey.key)
  messageCodec(OffsetCommitKey, 0).write(key, { group, topic: 't', partition: 0 })
  value.int16(3)
  messageCodec(OffsetCommitValue, 3).write(value, { offset: offset ?? 0, metadata: '', commitTimestamp: 1 })
  const records = [{ timestamp: 1, key: key.toBuffer(), value: offset === null ? null : value.toBuffer() }]
  return buildBatch({ ...options, records })
}
