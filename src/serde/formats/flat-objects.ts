/**
 * The lines of an import mostly have the same names in the same order. One regular expression checks and splits such
 * a line several times faster than `JsonReader`. It matches only a subset of valid JSON: an object with these names,
 * whose values are literals, numbers without an exponent, or strings without escapes. Callers pass every other text to
 * `JsonReader`, which also words all errors.
 */
import { type Json, JsonNumber, NUMBER_LENGTH_MAX } from './json-text.js'

/** More or longer names would take too long to compile. */
const NAMES_MAX = 100
const NAMES_LENGTH_MAX = 4096
/** A text of this length is far below the budget of `parseJson`. */
const TEXT_LENGTH_MAX = 65_536
const CHARACTERS = '[^"\\\\\\0-\\x1f]*'
const BARE = '-?(?:0|[1-9]\\d*)(?:\\.\\d+)?|null|true|false'

/** Returns a pattern that matches exactly this text. */
export function literalPattern(text: string): string {
  return text.replace(/\W/g, character => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

/** Returns the pattern of an object with these distinct names. It matches nothing if there are too many. */
function objectPattern(names: readonly string[], patternOf: (name: string) => string): RegExp {
  if (names.length > NAMES_MAX || names.join('').length > NAMES_LENGTH_MAX) return /^(?!)/
  // Python puts a space after each colon and comma.
  const members = names.map(name => `${literalPattern(JSON.stringify(name))}: ?(?:${patternOf(name)})`)
  return new RegExp(`^\\{${members.join(', ?')}\\}$`)
}

/** Returns a pattern whose groups are the JSON texts of the `wanted` members, in the order of `names`. */
export function memberPattern(names: readonly string[], wanted: readonly string[]): RegExp {
  return objectPattern(names, name => `(${wanted.includes(name) ? '' : '?:'}"${CHARACTERS}"|${BARE})`)
}

/** Returns a function that parses the values of such an object as `parseJson` would, or returns undefined. */
export function flatParser(names: readonly string[]): (text: string) => Json[] | undefined {
  const pattern = objectPattern(names, () => `"(${CHARACTERS})"|(${BARE})`)
  return text => {
    const match = text.length <= TEXT_LENGTH_MAX ? pattern.exec(text) : null
    if (match === null) return undefined
    const values = new Array<Json>(names.length)
    for (let at = 0; at < values.length; at++) {
      const bare = match[2 * at + 2]
      if (bare === undefined) values[at] = match[2 * at + 1]!
      else if (bare.charCodeAt(0) > 0x39) values[at] = bare === 'null' ? null : bare === 'true'
      else if (bare.length <= NUMBER_LENGTH_MAX) values[at] = new JsonNumber(bare)
      else return undefined
    }
    return values
  }
}
