import { closestName } from '../config/closest-name.js'
import { printable } from '../runtime/text.js'

export type Path = readonly (string | number)[]

/** Messages show at most this many characters of a user's text. */
const SHOWN_LENGTH_MAX = 250
const LISTED_MAX = 20

/** A value's location in arguments or a file. A failed check throws a TypeError with the location, not the value. */
export class Place {
  readonly #path: Path
  readonly #locate: ((path: Path) => string) | null

  /** `locate` maps a path to its position in the source file, as 'file:line:column'. */
  constructor(path: Path, locate: ((path: Path) => string) | null = null) {
    this.#path = path
    this.#locate = locate
  }

  at(step: string | number): Place {
    return new Place([...this.#path, step], this.#locate)
  }

  /** Like `at`, but error messages omit the key's name and show only its position in the file. */
  unnamed(step: string): Place {
    const locate = this.#locate
    return new Place(this.#path, locate && (path => locate([...path, step])))
  }

  /** Prefixes a message with the place, as in 'seed.yaml:3:5: topics.orders: '. */
  describe(message: string): string {
    const steps = this.#path.map(step => (typeof step === 'number' ? `[${step}]` : `.${shown(step)}`))
    const parts = [this.#locate?.(this.#path), steps.join('').replace(/^\./, ''), message]
    return printable(parts.filter(Boolean).join(': '))
  }

  error(message: string): TypeError {
    return new TypeError(this.describe(message))
  }

  entries(value: unknown, example: string): [string, unknown][] {
    if (kindOf(value) !== 'Object') throw this.error(`expected an object such as ${example}`)
    return Object.entries(value as object)
  }

  /** Checks that the value is an object whose properties are all in `names`. */
  fields<Name extends string>(value: unknown, names: readonly Name[]): { readonly [N in Name]?: unknown } {
    if (kindOf(value) !== 'Object') throw this.error(`expected an object with ${names.join(', ') || 'no properties'}`)
    const unknown = Object.keys(value as object).find(name => !names.includes(name as Name))
    if (unknown === undefined) return value as object
    throw this.at(unknown).error(`unknown name${suggestion(unknown, names) || `; allowed: ${listed(names)}`}`)
  }

  list(value: unknown): unknown[] {
    if (!Array.isArray(value)) throw this.error('expected a list')
    // The copy turns the holes of a sparse array into undefined.
    return [...value]
  }

  text(value: unknown): string {
    if (typeof value !== 'string' || value === '') throw this.error('expected text that is not empty')
    return value
  }

  /** Checks that the value is an integer in the range. Returns null for undefined. */
  integer(given: unknown, min: number, max = Infinity): number | null {
    const value = this.#unquoted(given)
    if (value === undefined) return null
    if (typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max) return value
    throw this.error(`expected an integer ${max === Infinity ? `of at least ${min}` : `from ${min} to ${max}`}`)
  }

  /** Checks that the value is a boolean. Returns false for undefined. */
  flag(given: unknown = false): boolean {
    const value = this.#unquoted(given)
    if (typeof value !== 'boolean') throw this.error('expected true or false')
    return value
  }

  /** In a file, an integer or a boolean may be in quotes, as templates write them. */
  #unquoted(value: unknown): unknown {
    const isQuoted = this.#locate !== null && typeof value === 'string' && /^(true|false|0|-?[1-9]\d*)$/.test(value)
    return isQuoted ? JSON.parse(value) : value
  }
}

/** Returns the type of a value, such as 'Object' or 'Map'. Unlike `instanceof`, it works across Jest's sandbox. */
export function kindOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice(8, -1)
}

/** Returns '; did you mean ...?' with the most similar of `names`, or '' if none is similar. */
export function suggestion(name: string, names: Iterable<string>): string {
  const closest = closestName(name.slice(0, SHOWN_LENGTH_MAX), names)
  return closest === null ? '' : `; did you mean ${shown(closest)}?`
}

export function shown(text: string): string {
  return printable(text.length > SHOWN_LENGTH_MAX ? `${text.slice(0, SHOWN_LENGTH_MAX)}...` : text)
}

/** Joins items for a message. A long list is cut, and ends with 'and N more'. */
export function listed(items: readonly string[], separator = ', '): string {
  const rest = items.length > LISTED_MAX ? [`and ${items.length - LISTED_MAX} more`] : []
  return [...items.slice(0, LISTED_MAX).map(shown), ...rest].join(separator) || 'none'
}
