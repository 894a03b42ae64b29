import * as schemas from '#protocol/internal/share-group-records.js'
import { RecordTable, type TableRecord } from '../record-table.js'

/** The records of share groups in `__consumer_offsets`. */
export const shareRecords = new RecordTable('share', {
  member: [schemas.ShareGroupMemberMetadataKey, schemas.ShareGroupMemberMetadataValue],
  epoch: [schemas.ShareGroupMetadataKey, schemas.ShareGroupMetadataValue],
  targetEpoch: [schemas.ShareGroupTargetAssignmentMetadataKey, schemas.ShareGroupTargetAssignmentMetadataValue],
  target: [schemas.ShareGroupTargetAssignmentMemberKey, schemas.ShareGroupTargetAssignmentMemberValue],
  current: [schemas.ShareGroupCurrentMemberAssignmentKey, schemas.ShareGroupCurrentMemberAssignmentValue],
  partitions: [schemas.ShareGroupStatePartitionMetadataKey, schemas.ShareGroupStatePartitionMetadataValue],
})

export type ShareContent = TableRecord<typeof shareRecords>
