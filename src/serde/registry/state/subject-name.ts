/** Subject names. Outside the default context, they have the form `:.context:name`. `:.context:` names the context. */

export const DEFAULT_CONTEXT = '.'
/** The name of the global context. Its config and mode apply to every context that has none. It holds no schemas. */
export const GLOBAL_SCOPE = ':.__GLOBAL:'
/** The wildcard for all contexts. It is valid only in the prefix of a search: `:*:name`. */
export const ANY_CONTEXT = '*'

export interface SubjectName {
  readonly context: string
  readonly name: string
}

function isQualified(subject: string): boolean {
  return subject.startsWith(':.') || subject.startsWith(':*:')
}

export function splitSubject(subject: string): SubjectName {
  if (!isQualified(subject)) return { context: DEFAULT_CONTEXT, name: subject }
  const end = subject.indexOf(':', 2)
  if (end < 0) return { context: subject.slice(1), name: '' }
  return { context: subject.slice(1, end), name: subject.slice(end + 1) }
}

export function contextOf(subject: string): string {
  return splitSubject(subject).context
}

/** Returns the context-qualified subject name, as stored. `context` is the default for an unqualified subject. */
export function qualify(subject: string, context = DEFAULT_CONTEXT): string {
  const parts = isQualified(subject) ? splitSubject(subject) : { context, name: subject }
  if (parts.context === DEFAULT_CONTEXT && !isQualified(parts.name)) return parts.name
  return `:${parts.context}:${parts.name}`
}

export function hasPrefix(subject: string, prefix: SubjectName): boolean {
  const { context, name } = splitSubject(subject)
  return (prefix.context === ANY_CONTEXT || prefix.context === context) && name.startsWith(prefix.name)
}

const SUBJECT_LENGTH_MAX = 4096
/** The maximum length of a context name. It is limited because every schema reference repeats the name. */
const CONTEXT_LENGTH_MAX = 255

export function isTooLong(subject: string): boolean {
  return subject.length > SUBJECT_LENGTH_MAX || contextOf(subject).length > CONTEXT_LENGTH_MAX
}
