import { compileTopicPattern } from '../group/consumer/topic-pattern.js'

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
  if (pattern.length > LENGTH_MAX) return null
  const compiled = await compileTopicPattern(pattern, PROGRAM_SIZE_MAX)
  return typeof compiled === 'string' ? null : compiled
}
