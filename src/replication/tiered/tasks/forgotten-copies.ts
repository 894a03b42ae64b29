/**
 * A forgotten copy is a complete segment in the store that the metadata neither lists as finished nor has deleted. It
 * is left when `__remote_log_metadata` loses records, and may then be the only copy of its own records.
 */
import type { ObjectStore } from '../../../object-store/object-store.js'
import type { PartitionSegments } from '../metadata/partition-segments.js'
import { SegmentState } from '../remote-segment.js'
import { folderOf, isManifest, parseKey } from '../segment-objects.js'

/** Searches the store for a forgotten copy that may hold unexpired offsets in [from, to). Returns its key, or null. */
export async function findForgottenCopy(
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
      // Assume that an unlisted segment reaches into the range, because its key has no end offset.
      if (listed === undefined) return key
      const isOpen = listed.state === SegmentState.COPY_STARTED
      if (isOpen && listed.endOffset >= from && !segments.hasExpired(listed.endOffset)) return key
    }
  }
  return null
}
