/**
 * Invariants of tiered storage, checked before anything is deleted. They verify the result of a decision independently
 * of the rules that produced it. A violation is a bug: the task reports it and does not delete.
 */
import { strict as assert } from 'node:assert'
import type { LocalBeginning } from '#storage/log/tiering/tiering-types.js'
import type { RemoteTarget } from '../replication/hooks.js'
import { findSharedEnd } from './metadata/lineage.js'
import type { PartitionSegments } from './metadata/partition-segments.js'
import { type Lineage, type RemoteSegment, SegmentState } from './remote-segment.js'
import { folderOf, parseKey } from './segment-objects.js'

/** Asserts that deleting `doomed` loses no record of the log: other finished segments must hold the same records. */
export function expectDispensable(
  segments: PartitionSegments,
  lineage: Lineage,
  doomed: readonly RemoteSegment[],
): void {
  const ids = new Set(doomed.map(({ id }) => id))
  for (const segment of doomed.filter(({ state }) => state === SegmentState.COPY_FINISHED)) {
    let offset = Math.max(segment.startOffset, lineage.logStartOffset)
    for (const end = findSharedEnd(segment, lineage, offset); offset <= end;) {
      const others = segments.finished.holding(offset).filter(({ id }) => !ids.has(id))
      const reached = Math.max(...others.map(other => findSharedEnd(other, lineage, offset)))
      if (reached < offset) {
        const text = `segment ${segment.id} in ${folderOf(segments.of)} is the only one with offset ${offset}`
        assert.fail(`records within retention are readable: ${text}`)
        return
      }
      offset = reached + 1
    }
  }
}

/** Asserts that all records before `startOffset` have exceeded `retention.ms`, unless `retention.bytes` is set. */
export function expectExpired(
  segments: PartitionSegments,
  lineage: Lineage,
  startOffset: number,
  { retentionMs, retentionBytes }: { readonly retentionMs: number; readonly retentionBytes: number },
  nowMs: number,
): void {
  if (retentionBytes >= 0) return
  for (const { segment, fromOffset } of segments.rangesFrom(lineage, 0)) {
    if (fromOffset >= startOffset) return
    if (retentionMs >= 0 && nowMs - segment.maxTimestampMs >= retentionMs) continue
    assert.fail(
      `records within retention are readable: offset ${fromOffset} in ${folderOf(segments.of)} has not expired`,
    )
  }
}

/** Asserts that a segment whose objects are about to be deleted has left the COPY_FINISHED state. */
export function expectDeletionStarted(segments: PartitionSegments | undefined, { id, of }: RemoteSegment): void {
  if (segments?.byId(id)?.state !== SegmentState.COPY_FINISHED) return
  assert.fail(`live objects stay: segment ${id} in ${folderOf(of)} is not marked for deletion`)
}

/** Asserts that the keys are orphans of this partition: either not in the metadata, or of a deleted topic. */
export function expectOrphans(segments: PartitionSegments, keys: readonly string[], isTopicDeleted: boolean): void {
  const folder = folderOf(segments.of)
  for (const key of keys) {
    const name = key.startsWith(folder) ? parseKey(key) : null
    if (name !== null && (isTopicDeleted || segments.byId(name.id) === undefined)) continue
    assert.fail(`live objects stay: ${key} is no orphan of ${folder}`)
  }
}

/** Asserts that a follower skips only records that are fully uploaded and that match the leader's log. */
export function expectBeginningWithin(
  segment: RemoteSegment,
  target: RemoteTarget,
  { offset }: Pick<LocalBeginning, 'offset'>,
): void {
  const isCopied = segment.state === SegmentState.COPY_FINISHED && offset <= segment.endOffset + 1
  if (isCopied && target.offset <= offset && offset <= Math.max(target.offset, target.epochEndOffset)) return
  assert.fail(`local segments wait for their copy: segment ${segment.id} does not lead up to offset ${offset}`)
}
