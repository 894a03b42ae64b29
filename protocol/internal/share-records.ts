/** Records of `__share_group_state` (KIP-932). */
import { array, int8, int16, int32, int64, message, recordKey, string, struct, uuid } from '../schema.js'

/** The whole state of a share partition. */
export const ShareSnapshotValue = message({
  name: 'ShareSnapshotValue',
  key: 0,
  versions: '0',
  flexible: '0+',
  fields: {
    snapshotEpoch: int32,
    stateEpoch: int32,
    leaderEpoch: int32,
    startOffset: int64,
    deliveryCompleteCount: int32.tagged(0).default(-1),
    createTimestamp: int64,
    writeTimestamp: int64,
    stateBatches: array(struct({ firstOffset: int64, lastOffset: int64, deliveryState: int8, deliveryCount: int16 })),
  },
})
export const ShareSnapshotKey = recordKey(ShareSnapshotValue, { groupId: string, topicId: uuid, partition: int32 })

/** An incremental update to a share partition's state. */
export const ShareUpdateValue = message({
  name: 'ShareUpdateValue',
  key: 1,
  versions: '0',
  flexible: '0+',
  fields: {
    snapshotEpoch: int32,
    leaderEpoch: int32,
    startOffset: int64,
    deliveryCompleteCount: int32.tagged(0).default(-1),
    stateBatches: array(struct({ firstOffset: int64, lastOffset: int64, deliveryState: int8, deliveryCount: int16 })),
  },
})
export const ShareUpdateKey = recordKey(ShareUpdateValue, { groupId: string, topicId: uuid, partition: int32 })
