import { baseOffset, isControl, producerId } from '#protocol/records/batch.js'
import type { Segment } from '../segment/segment.js'
import type { LogState } from './log-state.js'
import type { AbortedTransaction } from './log-types.js'

export type RemoteAborts = ReadonlyMap<number, AbortedTransaction>

/**
 * Returns the entries of a segment's transaction index whose first offset or last stable offset is in remote storage,
 * keyed by the offset of their ABORT marker. A rebuild of the index must keep these entries, because it cannot
 * recompute them: the local batches do not show those offsets, and the producer snapshot may be damaged.
 */
export function findRemoteAborts(state: LogState, segment: Segment): RemoteAborts {
  const entries: AbortedTransaction[] = []
  if (state.hasRemotePart && segment.hasAbortedIndex) segment.aborted.collect(0, Infinity, entries)
  const isRemote = (entry: AbortedTransaction) =>
    Math.min(entry.firstOffset, entry.lastStableOffset) < state.localStartOffset
  return new Map(entries.filter(isRemote).map(entry => [entry.lastOffset, entry]))
}

/**
 * Returns the transaction index entry for the batch at `at`, or null if the batch aborts nothing. `ended` is the
 * transaction that ended when the batch was replayed.
 */
export function abortedBy(
  buffer: Buffer,
  at: number,
  ended: (AbortedTransaction & { readonly isAborted: boolean }) | null,
  remoteAborts: RemoteAborts,
): AbortedTransaction | null {
  if (ended?.isAborted === false || !isControl(buffer, at)) return null
  const kept = remoteAborts.get(baseOffset(buffer, at))
  return kept?.producerId === producerId(buffer, at) ? kept : ended
}
