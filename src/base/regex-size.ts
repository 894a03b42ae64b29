/**
 * Measures a regular expression in RE2 syntax without compiling it. Compiling blocks the event loop for a time that
 * grows with the size of the program, and a few hundred characters can describe millions of instructions.
 */

/** The tokens: quoted text, escapes, character classes, flags, openings of groups, counts and single characters. */
const TOKEN = new RegExp(
  [
    /\\Q.*?(?:\\E|$)/,
    /\\[xpP]\{\^?\w{1,40}\}|\\./,
    /\[\^?\]?(?:\[:\^?[a-z]+:\]|\\.|[^\]])*\]?/,
    /\(\?[imsU-]*[:)]|\(\?P?<\w+>/,
    /\{(0|[1-9]\d{0,3})(?:,(0|[1-9]\d{0,3}|))?\}/,
    /./,
  ]
    .map(({ source }) => source)
    .join('|'),
  'gs',
)
/** Tokens without instructions. A count after them still repeats the item before them. */
const NO_ITEM = /^(\(\?.*\)|\\Q\\E)$/
/** The largest `{n}` count that RE2 accepts. */
const REPEAT_MAX = 1000
/** Unicode classes and wide ranges. Each is one instruction, but takes milliseconds to compile if case is ignored. */
const UNICODE_CLASS = /\\[pP]|-\\x\{|-[\u0100-\uffff]/g
const UNICODE_CLASSES_MAX = 19
const SEARCHED_PER_INSTRUCTION = 1000

/** Returns an upper bound of the number of instructions: about one per character, with all repetitions written out. */
export function estimateProgramSize(regex: string): number {
  const groups: { start: number; isCapture: boolean }[] = []
  let size = 0
  let itemStart = 0
  let branchStart = 0

  for (const [token, min, max] of regex.matchAll(TOKEN)) {
    if (min !== undefined) {
      // Each optional copy needs an instruction that skips it, and a count without an upper end needs a loop.
      const copies = Math.min(REPEAT_MAX, Math.max(1, Number(max || min)))
      size += (size - itemStart) * (copies - 1) + (max === '' ? 2 : Math.max(0, copies - Number(min)))
    } else if (token === '*') size += 2
    else if (token === '+' || token === '?') size++
    else if (token === '|') branchStart = size += size === branchStart ? 2 : 1
    else if (token === ')') {
      const { start = 0, isCapture = false } = groups.pop() ?? {}
      size += (size === branchStart ? 1 : 0) + (isCapture ? 2 : 0)
      itemStart = start
    } else if (NO_ITEM.test(token)) continue
    else if (token[0] === '(') {
      groups.push({ start: size, isCapture: !token.endsWith(':') })
      branchStart = size
    } else {
      size += token.startsWith('\\Q') ? token.length - 2 : 1
      itemStart = size - 1
    }
    if (size > Number.MAX_SAFE_INTEGER) return Infinity
  }

  // For each `[:`, the parser searches the rest of the text for the end of a class name. That costs time too.
  const searches = Math.floor(((regex.split('[:').length - 1) * regex.length) / SEARCHED_PER_INSTRUCTION)
  // Every program also has an instruction that fails, and one that reports the match.
  return size + searches + (size === branchStart ? 3 : 2)
}

/** Whether a regular expression may have more than `sizeMax` instructions, or may compile slowly. */
export function isTooLarge(regex: string, sizeMax: number): boolean {
  return estimateProgramSize(regex) > sizeMax || (regex.match(UNICODE_CLASS)?.length ?? 0) > UNICODE_CLASSES_MAX
}
