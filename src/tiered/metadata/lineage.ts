/*
 * If two logs have the same leader epoch at an offset, they are identical up to that offset. So a replica shares a
 * remote segment's records for as long as their epochs agree. After an unclean election, it may share few or none:
 *
 *   replica    epoch 0 .......... | epoch 2 ...............
 *   segment          [ epoch 0 ........... | epoch 1 .... ]
 *                    |-- shared --|
 */

import type { EpochEntry } from '#storage/log/epochs/epoch-history.js'
import { bisect } from '../../base/lists.js'
import type { Lineage, RemoteSegment } from '../remote-segment.js'

/** The index of the epoch that contains `offset`, or -1. If several epochs start at one offset, the last wins. */
function epochIndexAt(epochs: readonly EpochEntry[], offset: number): number {
  return bisect(0, epochs.length, i => epochs[i]![1] <= offset) - 1
}

/** The leader epoch of the record at `offset`; -1 if it is unknown. */
export function epochAt(epochs: readonly EpochEntry[], offset: number): number {
  return epochs[epochIndexAt(epochs, offset)]?.[0] ?? -1
}

export function lastEpochOf(segment: RemoteSegment): number {
  return epochAt(segment.epochs, segment.endOffset)
}

/**
 * Returns the last offset up to which a segment and a replica have the same leader epochs, starting at `fromOffset`.
 * Returns `fromOffset - 1` if they differ at once. The replica's epoch history may start later than the segment. Before
 * that start, the segment counts as matching unless its epoch is higher than the replica's first epoch.
 */
export function findSharedEnd(segment: RemoteSegment, { epochs, logEndOffset }: Lineage, fromOffset: number): number {
  const end = Math.min(segment.endOffset + 1, logEndOffset)
  let offset = fromOffset
  while (offset < end) {
    // The segment's first epoch may start after `offset`, if the uploader's log started in the middle of the segment.
    const known = Math.max(offset, segment.epochs[0]![1])
    const own = epochIndexAt(epochs, known)
    const other = epochIndexAt(segment.epochs, known)
    const [epoch] = segment.epochs[other]!
    const isShared = own === -1 ? epoch <= (epochs[0]?.[0] ?? Infinity) : epoch === epochs[own]![0]
    if (!isShared) break
    offset = Math.min(end, epochs[own + 1]?.[1] ?? end, segment.epochs[other + 1]?.[1] ?? end)
  }
  return offset - 1
}

/** Returns the epoch entries for the offsets in [from, to). An entry that starts earlier is clipped to `from`. */
export function epochsBetween(epochs: readonly EpochEntry[], from: number, to: number): EpochEntry[] {
  const within = epochs.slice(Math.max(0, epochIndexAt(epochs, from)), epochIndexAt(epochs, to - 1) + 1)
  return within.map(([epoch, offset]) => [epoch, Math.max(offset, from)])
}
