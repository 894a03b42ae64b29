/** Rules for the offsets of groups that hold in a backup and in a restore. */
import type { SavedGroup, SavedOffset } from './manifest.js'

/** Limits a position to a log that ends at `endOffset`. New records will get the later offsets. */
export function limitOffset(saved: SavedOffset, endOffset: number): SavedOffset {
  const deliveries = saved.deliveries
    ?.filter(({ firstOffset }) => firstOffset < endOffset)
    .map(range => ({ ...range, lastOffset: Math.min(range.lastOffset, endOffset - 1) }))
  return {
    ...saved,
    ...(saved.offset > endOffset && { offset: endOffset, leaderEpoch: -1 }),
    ...(deliveries && { deliveries }),
  }
}

/** Whether a share group may have acknowledged more records than the backup knows. */
export function mayRedeliver({ type, offsets }: SavedGroup): boolean {
  return type === 'share' && offsets.some(({ deliveries }) => deliveries === undefined)
}
