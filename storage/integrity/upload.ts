import type { PartitionLog } from '../log/log.js'
import { copyOf } from '../log/segment-copy.js'
import type { SegmentUpload } from '../log/tiering-types.js'
import { examineSegment } from './examine.js'

/** Prepares an inactive segment for its upload. Rejects with LogError if it does not exist, or is damaged. */
export function prepareUpload(log: PartitionLog, baseOffset: number): Promise<SegmentUpload> {
  return copyOf(log, baseOffset, async segment => log.integrity.isEnabled && examineSegment(log, segment))
}
