/** Control characters, line separators, and the characters that change the direction of text. */
const UNPRINTABLE = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu
const SHORT_FORMS: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' }

/** Escapes control characters as JSON does, so that a user's text stays on one line and cannot steer a terminal. */
export function printable(text: string): string {
  return text.replace(
    UNPRINTABLE,
    character => SHORT_FORMS[character] ?? `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`,
  )
}

/** Formats node ids as 'node 1' or 'nodes 1, 2 and 3'. */
export function nodesText(ids: readonly number[]): string {
  return ids.length === 1 ? `node ${ids[0]}` : `nodes ${ids.slice(0, -1).join(', ')} and ${ids.at(-1)}`
}

/** Returns a message with a full stop at its end. */
export function sentence(text: string): string {
  return text.replace(/\.?$/, '.')
}

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`
}

/** The maximum number of items of a list in one log line. */
const NAMED_MAX = 10

/** Shortens a list for a log line. A long list is cut, and ends with 'and N more'. */
export function named(items: readonly string[]): readonly string[] {
  if (items.length <= NAMED_MAX) return items
  return [...items.slice(0, NAMED_MAX), `and ${items.length - NAMED_MAX} more`]
}

/** Joins the first few items for a message: 'a, b, c and 7 more'. */
export function abridged(items: readonly (string | number)[], shownMax = 5): string {
  const more = items.length - shownMax
  return items.slice(0, shownMax).join(', ') + (more > 0 ? ` and ${more} more` : '')
}

export function sizeText(bytes: number): string {
  const power = Math.min(Math.floor(Math.log2(Math.max(bytes, 1)) / 10), 5)
  return power === 0 ? `${bytes} B` : `${(bytes / 1024 ** power).toFixed(1)} ${'KMGTP'[power - 1]}iB`
}

/** The shortest duration that is shown in a unit, the length of the unit, and its name. */
const TIME_UNITS = [
  [72 * 3_600_000, 86_400_000, 'day'],
  [120 * 60_000, 3_600_000, 'hour'],
  [60_000, 60_000, 'minute'],
] as const

/** Formats a duration, such as '0.4 seconds', '45 minutes' or '3.5 hours'. It rounds down. */
export function durationText(ms: number): string {
  const [, unitMs, unit] = TIME_UNITS.find(([fromMs]) => ms >= fromMs) ?? [0, 1000, 'second']
  const tenths = Math.floor((ms * 10) / unitMs)
  return counted(tenths < 100 ? tenths / 10 : Math.floor(tenths / 10), unit)
}

/** Quotes a name for a shell command that the user may paste. Names of groups can contain any character. */
export function shellWord(name: string): string {
  return /^[\w.:@/+=,-]+$/.test(name) ? name : `'${name.replaceAll("'", "'\\''")}'`
}
