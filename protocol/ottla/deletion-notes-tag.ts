/**
 * A private tagged field of a partition in a Fetch response, in which the leader says which records it has deleted on
 * purpose. Kafka's followers ignore the field. The leader sends it only in these cases:
 *
 * - the leader's log start offset is higher than the follower's;
 * - the follower fetches from the start of a log with deleted records, as it does after it has begun its log anew;
 * - the leader's log may have a gap after the fetch offset;
 * - compaction may have removed records at or after the fetch offset.
 */

import { ProtocolError } from '../errors.js'
import type { Reader } from '../reader.js'
import { writeInt64 } from '../records/batch.js'
import { writeUnsignedVarint } from '../writer.js'

export const DELETION_NOTES_TAG = 30_000
const VALUE_BYTES = 40
/** The size of the field with its tag and length. */
export const DELETION_NOTES_BYTES = 4 + VALUE_BYTES

/**
 * Offsets that tell where the leader has deleted or compacted records. The fields are documented in the class
 * IntegrityRecord, where `thinnedBelow` is `mayBeThinnedBelow`.
 */
export interface DeletionNotes {
  readonly deletedBelow: number
  readonly purgedBelow: number
  readonly cleanedBelow: number
  readonly gapsEnd: number
  readonly thinnedBelow: number
}

export function writeDeletionNotes(target: Buffer, at: number, notes: DeletionNotes): number {
  at = writeUnsignedVarint(target, at, DELETION_NOTES_TAG)
  target[at] = VALUE_BYTES
  writeInt64(target, at + 1, notes.deletedBelow)
  writeInt64(target, at + 9, notes.purgedBelow)
  writeInt64(target, at + 17, notes.cleanedBelow)
  writeInt64(target, at + 25, notes.gapsEnd)
  writeInt64(target, at + 33, notes.thinnedBelow)
  return at + 1 + VALUE_BYTES
}

/** Throws ProtocolError for a short field. A follower that ignored it could keep deleted records. */
export function readDeletionNotes(reader: Reader, size: number): DeletionNotes {
  if (size < VALUE_BYTES) throw new ProtocolError('the leader is too old for a rolling upgrade: stop and upgrade it')
  const notes = {
    deletedBelow: reader.int64(),
    purgedBelow: reader.int64(),
    cleanedBelow: reader.int64(),
    gapsEnd: reader.int64(),
    thinnedBelow: reader.int64(),
  }
  reader.take(size - VALUE_BYTES)
  return notes
}
