/**
 * A forgotten copy is a fully uploaded segment that the metadata marks neither as finished nor as deleted. This happens
 * when `__remote_log_metadata` loses entries. Such a segment may hold the only copy of its records.
 */
import type { ObjectStore } from '../../object-store/object-store.js'
import type { PartitionSegments } from '../metadata/partition-segments.js'
import { SegmentState } from '../remote-segment.js'
import { folderOf, isManifest, parseKey } from '../segment-objects.js'

/** Returns the key of a stored segment that the metadata has lost and that may hold live offsets in [from, to). */
export async function findForgottenUpload(
  store: ObjectStore,
  segments: PartitionSegments,
  { from, to }: { readonly from: number; readonly to: number },
  signal: AbortSignal,
): Promise<string | null> {
  if (segments.hasExpired(to - 1)) return null
  for await (const page of store.list(folderOf(segments.of), signal)) {
    for (const { key } of page) {
      const name = isManifest(key) ? parseKey(key) : null
      if (name === null || name.startOffset >= to || segments.isAbandoned(name.id)) continue
      const listed = segments.byId(name.id)
      // The metadata does not know this segment, and its key shows only where it starts. Assume that it has the
      // records.
      if (listed === undefined) return key
      const isOpen = listed.state === SegmentState.COPY_STARTED
      if (isOpen && listed.endOffset >= from && !segments.hasExpired(listed.endOffset)) return key
    }
  }
  return null
}
