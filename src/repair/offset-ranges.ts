import type { OffsetRange } from '#protocol/ottla/scrub-tag.js'

/** Appends a range to an ascending list, and merges it with the last one if they touch. Ignores an empty range. */
export function addRange(ranges: OffsetRange[], { fromOffset, toOffset }: OffsetRange): void {
  if (fromOffset >= toOffset) return
  const last = ranges.at(-1)
  if (last === undefined || fromOffset > last.toOffset || fromOffset < last.fromOffset)
    ranges.push({ fromOffset, toOffset })
  else last.toOffset = Math.max(last.toOffset, toOffset)
}

export function covers(ranges: readonly OffsetRange[], { fromOffset, toOffset }: OffsetRange): boolean {
  return ranges.some(range => range.fromOffset <= fromOffset && toOffset <= range.toOffset)
}

/** Formats ranges with their first and last offsets, as in `40-49, 100`. */
export function formatRanges(ranges: readonly OffsetRange[]): string {
  const format = ({ fromOffset, toOffset }: OffsetRange) =>
    toOffset === fromOffset + 1 ? `${fromOffset}` : `${fromOffset}-${toOffset - 1}`
  return ranges.map(format).join(', ')
}
