import { allFinished } from '../../base/concurrency.js'
import { expectDeletionStarted } from '../invariants.js'
import type { SegmentRecord } from '../metadata/records.js'
import { type RemoteSegment, SegmentState } from '../remote-segment.js'
import { deleteSegment } from '../segment-objects.js'
import type { TieringContext } from './task-context.js'

/** The maximum number of segments in a deletion batch. A batch shares its writes to the metadata topic. */
export const DELETED_TOGETHER_MAX = 32

export function buildStateUpdate(
  { nodeId, clock }: TieringContext,
  segment: RemoteSegment,
  state: SegmentState,
): SegmentRecord {
  return { type: 'update', segment: { ...segment, state, brokerId: nodeId, eventMs: clock.wallTime() } }
}

/**
 * Deletes segments of one partition in three steps: writes DELETE_STARTED, deletes the objects, and writes
 * DELETE_FINISHED. After a crash at any point, the next leader can finish the deletion.
 */
export async function deleteSegments(
  context: TieringContext,
  segments: readonly RemoteSegment[],
  signal: AbortSignal,
): Promise<void> {
  const { metadata, store, deleters, count } = context
  const listed = segments.filter(({ state }) => state !== SegmentState.DELETE_STARTED)
  const { of } = segments[0]!
  const known = metadata.segmentsOf(of)

  signal.throwIfAborted()
  if (listed.length > 0)
    await metadata.write(listed.map(one => buildStateUpdate(context, one, SegmentState.DELETE_STARTED)))

  const deleted: RemoteSegment[] = []
  let hasFailed = false
  const deleteOne = async (segment: RemoteSegment): Promise<void> => {
    // Stop after the first failure. A hanging store would otherwise cost a full timeout for each remaining segment.
    if (hasFailed) return
    if (metadata.segmentsOf(of) !== known) throw new Error('the list of segments has lost records during a deletion')
    expectDeletionStarted(known, segment)
    count(segment.of.topic, 'deleteRequests')
    try {
      await deleteSegment(store, segment, signal)
      deleted.push(segment)
    } catch (error) {
      if (!signal.aborted) count(segment.of.topic, 'deleteErrors')
      hasFailed = true
      throw error
    }
  }

  try {
    await allFinished(segments.map(segment => deleters.run(() => deleteOne(segment))))
  } finally {
    if (deleted.length > 0) {
      await metadata.write(deleted.map(segment => buildStateUpdate(context, segment, SegmentState.DELETE_FINISHED)))
    }
  }
}
