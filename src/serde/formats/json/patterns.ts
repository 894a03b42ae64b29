/** Regular expressions in schemas. By default they run in re2js, which does not backtrack. */

import { RE2JS } from 're2js'
import { valueOr } from '#storage/control-flow.js'
import { estimateProgramSize } from '../../../base/regex-size.js'
import type { Budget } from '../budget.js'
import { FormatError } from '../format.js'

const PATTERN_LENGTH_MAX = 20_000
const PROGRAM_SIZE_MAX = 1_000_000

/** Checks the syntax without running the pattern. Java's additions to the syntax are allowed, as in Confluent. */
export function checkPattern(pattern: string, path: string): void {
  if (pattern.length > PATTERN_LENGTH_MAX)
    throw new FormatError(`${path}: the pattern has more than ${PATTERN_LENGTH_MAX} characters`)
  if (isRegExp(pattern)) return
  const withoutAdditions = pattern
    .replace(/\\Q.*?(?:\\E|$)|\\[xpP]\{\w{1,40}\}|[\u{10000}-\u{10ffff}]/gsu, '\\w')
    .replace(/\(\?(?:>|[a-zA-Z-]{1,16}:?)/g, '(')
    .replace(/([*+?}])\+/g, '$1')
  if (!isRegExp(withoutAdditions)) throw new FormatError(`${path}: invalid regular expression ${pattern}`)
}

function isRegExp(pattern: string, flags = ''): boolean {
  return valueOr(() => new RegExp(pattern, flags), null) !== null
}

/** Compiles and caches the regular expressions for one operation, such as a compatibility check. */
export class Patterns {
  /** The size of the largest compiled pattern so far. A match takes at most this many steps per character. */
  largestProgram = 0
  readonly #compiled = new Map<string, RE2JS | undefined>()
  /** The patterns that `allowBacktracking` has compiled with JavaScript's engine. */
  readonly backtracking = new Map<string, RegExp>()
  readonly #budget: Budget

  constructor(budget: Budget) {
    this.#budget = budget
  }

  /** Whether re2js can run the pattern. It cannot run lookaheads, backreferences or huge repetitions. */
  canRun(pattern: string): boolean {
    if (!this.#compiled.has(pattern)) {
      // Spend first: brief work must leave the event loop before it compiles a large pattern.
      const size = estimateProgramSize(pattern)
      if (size <= PROGRAM_SIZE_MAX) this.#budget.spend(size)
      const compiled =
        size <= PROGRAM_SIZE_MAX ? valueOr(() => RE2JS.compile(RE2JS.translateRegExp(pattern)), undefined) : undefined
      this.largestProgram = Math.max(this.largestProgram, compiled?.programSize() ?? 0)
      this.#compiled.set(pattern, compiled)
    }
    return this.#compiled.get(pattern) !== undefined
  }

  /**
   * Lets `test` run a pattern that re2js cannot run, and returns whether that is possible. Such a pattern may take
   * exponential time, so the caller must enforce a time limit.
   */
  allowBacktracking(pattern: string): boolean {
    // Without the flag `u`, JavaScript would read Java's additions, such as \A, as plain letters.
    if (isRegExp(pattern, 'u')) this.backtracking.set(pattern, new RegExp(pattern, 'u'))
    return this.backtracking.has(pattern)
  }

  /** Whether the pattern matches a part of `text`. */
  test(pattern: string, text: string): boolean {
    const backtracking = this.backtracking.get(pattern)
    if (backtracking !== undefined) return backtracking.test(text)
    if (!this.canRun(pattern))
      throw new FormatError(`The pattern ${pattern} is outside the RE2 syntax and cannot be evaluated`)
    return this.#compiled.get(pattern)!.test(text)
  }
}
