/** The maximum number of items of a list in one log line. */
const NAMED_MAX = 10

/** Shortens a list for a log line. A long list is cut, and ends with 'and N more'. */
export function named(items: readonly string[]): readonly string[] {
  if (items.length <= NAMED_MAX) return items
  return [...items.slice(0, NAMED_MAX), `and ${items.length - NAMED_MAX} more`]
}
