/** Regular expressions for topic names in RE2 syntax. Matching takes linear time. The engine is loaded on first use. */
import { isTooLarge } from '../../../base/regex-size.js'

/** Tests whether a regular expression matches the whole topic name. */
export type TopicPattern = (name: string) => boolean

/** The size limit of a compiled expression. It is enough for the longest `a|b|c` list that fits into a request. */
const PROGRAM_SIZE_MAX = 40_000
const TOO_LARGE = 'expression too large'

/** Returns the pattern, or the reason why it is invalid. */
export async function compileTopicPattern(regex: string, sizeMax = PROGRAM_SIZE_MAX): Promise<TopicPattern | string> {
  if (isTooLarge(regex, sizeMax)) return TOO_LARGE
  const { RE2JS, RE2JSException, RE2JSSyntaxException } = await import('re2js')
  try {
    const compiled = RE2JS.compile(regex)
    return name => compiled.matches(name)
  } catch (error) {
    if (error instanceof RE2JSSyntaxException) return error.getDescription()
    if (error instanceof RE2JSException || error instanceof RangeError) return TOO_LARGE
    throw error
  }
}
