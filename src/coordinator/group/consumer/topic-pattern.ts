/** Regular expressions for topic names in RE2 syntax. Matching takes linear time. The engine is loaded on first use. */

/** Tests whether a regular expression matches the whole topic name. */
export type TopicPattern = (name: string) => boolean

/** The size limit of a compiled expression. It is enough for the longest `a|b|c` list that fits into a request. */
const PROGRAM_SIZE_MAX = 40_000
const COST_MAX = 200_000
/** The cost of a Unicode class or range. These are expensive to compile, and ASCII topic names never need them. */
const UNICODE_COST = 10_000
/** The largest `{n}` count that RE2 accepts. The limit also applies to the product of nested counts. */
const REPEAT_MAX = 1000
const TOO_LARGE = 'expression too large'

/** Returns the pattern, or the reason why it is invalid. */
export async function compileTopicPattern(regex: string): Promise<TopicPattern | string> {
  if (estimateCompileCost(regex) > COST_MAX) return TOO_LARGE
  const { RE2JS, RE2JSException, RE2JSSyntaxException } = await import('re2js')
  try {
    const compiled = RE2JS.compile(regex)
    return compiled.programSize() > PROGRAM_SIZE_MAX ? TOO_LARGE : name => compiled.matches(name)
  } catch (error) {
    if (error instanceof RE2JSSyntaxException) return error.getDescription()
    if (error instanceof RE2JSException || error instanceof RangeError) return TOO_LARGE
    throw error
  }
}

/** Splits a regex into quoted text, escapes, character classes, flags, counts and single characters. */
const TOKEN =
  /\\Q.*?(?:\\E|$)|\\.|\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]])*\]?|\(\?[imsU-]*\)|\{(\d{1,4})(?:,(\d{0,4}))?\}|./gs
/** Matches the tokens after which a count still repeats the item before them. */
const NO_ITEM = /^([*+?]|\(\?.*|\\Q\\E)$/

/**
 * Estimates the cost of compiling a regex: its size with all repetitions written out. An expensive one must be refused
 * beforehand, because compiling blocks the event loop.
 */
export function estimateCompileCost(regex: string): number {
  const groupStarts: number[] = []
  let size = 0
  let itemStart = 0
  for (const [token, min, max] of regex.matchAll(TOKEN)) {
    if (min !== undefined) {
      const count = Math.min(REPEAT_MAX, Math.max(1, Number(max || min)))
      size += (size - itemStart) * (count - 1)
      if (size > COST_MAX) return size
      continue
    }
    if (token === '(') groupStarts.push(size)
    if (token === ')') itemStart = groupStarts.pop() ?? 0
    else if (!NO_ITEM.test(token)) itemStart = size
    size += token.startsWith('\\Q') ? token.length : 1
  }
  return size + UNICODE_COST * (regex.match(/\\[pP]|-\\x\{|-[\u0100-\uffff]/g)?.length ?? 0)
}
