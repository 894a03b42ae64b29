/** The records of `__share_group_state`, in Kafka's format. */
import { messageCodec } from '#protocol/codec.js'
import { ProtocolError } from '#protocol/errors.js'
import {
  ShareSnapshotKey,
  ShareSnapshotValue,
  ShareUpdateKey,
  ShareUpdateValue,
} from '#protocol/internal/share-records.js'
import { prefixedBytes, readerOf } from '../record-codec.js'
import type { ShardRecord } from '../shard-machine.js'
import type { ShareKey, StateBatch } from './share-state.js'

/** A change since the last snapshot. */
export interface ShareUpdate {
  readonly snapshotEpoch: number
  /** The new leader epoch. In this field and in `startOffset`, -1 means no change. */
  readonly leaderEpoch: number
  readonly startOffset: number
  readonly deliveryCompleteCount: number
  readonly stateBatches: readonly StateBatch[]
}

/** The whole state of a share partition. */
export interface ShareSnapshot extends ShareUpdate {
  readonly stateEpoch: number
  readonly createTimestamp: number
  /** When the snapshot was written. An idle state is rewritten with a new time, so that old records can be deleted. */
  readonly writeTimestamp: number
}

export type ShareRecord = ShardRecord & { readonly shareKey: ShareKey } & (
    | { readonly type: 'snapshot'; readonly snapshot: ShareSnapshot | null }
    | { readonly type: 'update'; readonly update: ShareUpdate }
  )

/** Builds a snapshot record. A null snapshot gives a tombstone, which deletes the share partition's state. */
export function snapshotRecord(shareKey: ShareKey, snapshot: ShareSnapshot | null): ShareRecord {
  const key = prefixedBytes(ShareSnapshotKey, 0, ShareSnapshotKey.key, shareKey)
  const value = snapshot === null ? null : prefixedBytes(ShareSnapshotValue, 0, 0, snapshot)
  return { key, value, shareKey, type: 'snapshot', snapshot }
}

export function updateRecord(shareKey: ShareKey, update: ShareUpdate): ShareRecord {
  const key = prefixedBytes(ShareUpdateKey, 0, ShareUpdateKey.key, shareKey)
  return { key, value: prefixedBytes(ShareUpdateValue, 0, 0, update), shareKey, type: 'update', update }
}

const STATE_BATCH_BYTES = 20
/** An upper bound for the bytes of a one-record batch, apart from the group id and the state batches. */
const FIXED_BYTES = 160

/** An upper bound for the size of a record batch with one snapshot or update. */
export function storedBytes({ groupId }: ShareKey, stateBatches: number): number {
  return FIXED_BYTES + 3 * groupId.length + STATE_BATCH_BYTES * stateBatches
}

/** Reads a record. Returns null for an unknown type or version. Throws ProtocolError for an invalid record. */
export function decodeShareRecord(key: Uint8Array | null, value: Uint8Array | null): ShareRecord | null {
  if (key === null) throw new ProtocolError('the key is null')
  const keyReader = readerOf(key)
  const type = keyReader.int16()
  if (type !== ShareSnapshotKey.key && type !== ShareUpdateKey.key) return null
  // The keys of snapshots and updates have the same fields, so one codec reads both.
  const shareKey = messageCodec(ShareSnapshotKey, 0).read(keyReader)
  const reader = value === null ? null : readerOf(value)
  if (reader !== null && reader.int16() !== 0) return null
  if (type === ShareSnapshotKey.key) {
    const snapshot = reader === null ? null : messageCodec(ShareSnapshotValue, 0).read(reader)
    return { key, value, shareKey, type: 'snapshot', snapshot }
  }
  if (reader === null) throw new ProtocolError('an update has no value')
  return { key, value, shareKey, type: 'update', update: messageCodec(ShareUpdateValue, 0).read(reader) }
}
