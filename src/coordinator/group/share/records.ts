import {
  ShareGroupCurrentMemberAssignmentKey,
  ShareGroupCurrentMemberAssignmentValue,
  ShareGroupMemberMetadataKey,
  ShareGroupMemberMetadataValue,
  ShareGroupMetadataKey,
  ShareGroupMetadataValue,
  ShareGroupStatePartitionMetadataKey,
  ShareGroupStatePartitionMetadataValue,
  ShareGroupTargetAssignmentMemberKey,
  ShareGroupTargetAssignmentMemberValue,
  ShareGroupTargetAssignmentMetadataKey,
  ShareGroupTargetAssignmentMetadataValue,
} from '#protocol/internal/share-group-records.js'
import { type RecordContent, RecordTable } from '../record-table.js'

/** The records of share groups in `__consumer_offsets`. */
export const shareRecords = new RecordTable('share', {
  member: [ShareGroupMemberMetadataKey, ShareGroupMemberMetadataValue],
  epoch: [ShareGroupMetadataKey, ShareGroupMetadataValue],
  targetEpoch: [ShareGroupTargetAssignmentMetadataKey, ShareGroupTargetAssignmentMetadataValue],
  target: [ShareGroupTargetAssignmentMemberKey, ShareGroupTargetAssignmentMemberValue],
  current: [ShareGroupCurrentMemberAssignmentKey, ShareGroupCurrentMemberAssignmentValue],
  partitions: [ShareGroupStatePartitionMetadataKey, ShareGroupStatePartitionMetadataValue],
})

export type ShareContent = RecordContent<typeof shareRecords>
