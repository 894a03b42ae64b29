import { isTooLarge } from '../../base/regex-size.js'

/** Whether a transactional id matches. */
export type IdPattern = (transactionalId: string) => boolean

/** Limits on the length and the compiled size of a pattern, so that it cannot block the event loop. */
const LENGTH_MAX = 1000
const PROGRAM_SIZE_MAX = 2000

/**
 * Compiles a regular expression in RE2 syntax, which has to match the whole id. Returns null if it is invalid or too
 * large. The engine needs linear time for any pattern, unlike `RegExp`. It is loaded on first use.
 */
export async function compileIdPattern(pattern: string): Promise<IdPattern | null> {
  if (pattern.length > LENGTH_MAX || isTooLarge(pattern, PROGRAM_SIZE_MAX)) return null
  const { RE2JS, RE2JSException } = await import('re2js')
  try {
    const compiled = RE2JS.compile(pattern)
    return transactionalId => compiled.matches(transactionalId)
  } catch (error) {
    if (error instanceof RE2JSException) return null
    throw error
  }
}
