/*
 * Two logs that have the same epoch at an offset have the same records up to it. So a remote segment belongs to a
 * replica's history as far as their epochs agree. After an unclean election, that can be a part of it, or nothing:
 *
 *   replica    epoch 0 .......... | epoch 2 ...............
 *   segment          [ epoch 0 ........... | epoch 1 .... ]
 *                    |-- shared --|
 */
import type { EpochEntry } from '#storage/log/epoch-history.js'
import type { Lineage } from '../catalog.js'
import type { RemoteSegment } from '../remote-segment.js'

/** The index of the epoch of `offset`; -1 before the first. Of epochs that start together, the last has the records. */
function epochIndexAt(epochs: readonly EpochEntry[], offset: number): number {
  let low = 0
  let high = epochs.length
  while (low < high) {
    const middle = (low + high) >>> 1
    if (epochs[middle]![1] <= offset) low = middle + 1
    else high = middle
  }
  return low - 1
}

/** -1 if it is not known. */
export function epochAt(epochs: readonly EpochEntry[], offset: number): number {
  return epochs[epochIndexAt(epochs, offset)]?.[0] ?? -1
}

export function lastEpochOf(segment: RemoteSegment): number {
  return epochAt(segment.epochs, segment.endOffset)
}

/**
 * The last offset up to which the segment has the records of this history, from `fromOffset` on; `fromOffset - 1` if
 * it has another record there. A replica that has lost its oldest epochs accepts all that are not above its first.
 */
export function sharedEndOf(segment: RemoteSegment, { epochs, logEndOffset }: Lineage, fromOffset: number): number {
  const end = Math.min(segment.endOffset + 1, logEndOffset)
  let offset = fromOffset
  while (offset < end) {
    // The epochs of a segment begin at the log start offset of its leader, which may have been within the segment.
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

/**
 * The epochs of the offsets in [from, to), as a segment record has them. The first is clipped to `from`, and starts
 * later if the log does.
 */
export function epochsBetween(epochs: readonly EpochEntry[], from: number, to: number): EpochEntry[] {
  const within = epochs.slice(Math.max(0, epochIndexAt(epochs, from)), epochIndexAt(epochs, to - 1) + 1)
  return within.map(([epoch, offset]) => [epoch, Math.max(offset, from)])
}
