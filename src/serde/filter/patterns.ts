import type { RE2JS } from 're2js'
import { estimateProgramSize } from '../../base/regex-size.js'
import { shownText } from './functions.js'
import { type Operand, Unknown } from './operands.js'
import type { Scope } from './scope.js'

/** Limits for all patterns of a filter together, which bound the time to compile them. */
const LENGTH_MAX = 1000
const PROGRAM_SIZE_MAX = 5000
/** Finds potentially huge character ranges in a pattern. They are slow to compile if case is ignored. */
const WIDE_RANGE = /-(?:[^\0-\u07ff]|\\x\{)/gu
const WIDE_RANGES_MAX = 6
const OPERATIONS_PER_STEP = 8

type Matcher = (operand: Operand, scope: Scope) => boolean | Unknown

/** The regular expressions of one filter. They run in re2js, which does not backtrack. */
export class FilterPatterns {
  readonly #engine: typeof RE2JS | undefined
  #length = 0
  #size = 0
  #wideRanges = 0

  /** `engine` is the regular expression library. It may be undefined if the filter has no regular expressions. */
  constructor(engine: typeof RE2JS | undefined) {
    this.#engine = engine
  }

  /** Compiles a pattern. Returns an error message if it is invalid or exceeds a limit. */
  matcher(source: string): Matcher | string {
    this.#length += source.length
    if (this.#length > LENGTH_MAX) return `the patterns have more than ${LENGTH_MAX} characters`
    if (/\(\?[a-zA-Z]*i/.test(source)) this.#wideRanges += source.match(WIDE_RANGE)?.length ?? 0
    if (this.#wideRanges > WIDE_RANGES_MAX) return 'the patterns ignore the case of too many characters'
    this.#size += estimateProgramSize(source)
    if (this.#size > PROGRAM_SIZE_MAX) return 'the patterns have too many repetitions'
    let pattern: RE2JS
    try {
      pattern = this.#engine!.compile(source)
    } catch (error) {
      return (error as Error).message
    }
    const size = pattern.programSize()
    return (operand, scope) => {
      const text = shownText(scope, operand)
      if (text instanceof Unknown) return text
      // At worst, each instruction of the program runs for each character.
      scope.spend(20 + (text.length * size) / OPERATIONS_PER_STEP)
      return pattern.test(text)
    }
  }
}
