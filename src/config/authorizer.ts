import { distance as editDistance } from 'fastest-levenshtein'
import { trimText } from './java-text.js'
import type { BrokerValues } from './options.js'
import { type Problem, problem } from './problem.js'

/** The only value of `authorizer.class.name` that turns authorization on. */
export const STANDARD_AUTHORIZER = 'org.apache.kafka.metadata.authorizer.StandardAuthorizer'

export const ACLS_WITHOUT_AUTHORIZER = 'allow.acls.without.authorizer'

/** Whether a node has no authorizer, and may not ignore ACLs either. */
export function refusesAcls(values: BrokerValues): boolean {
  return values['authorizer.class.name'] === '' && !values[ACLS_WITHOUT_AUTHORIZER]
}

/** Static options of the authorizer. Kafka stores dynamic values for them, which have no effect. */
export const AUTHORIZER_OPTIONS: readonly string[] = ['super.users', 'allow.everyone.if.no.acl.found']

/** The principals in `super.users`. Semicolons separate them, because names from certificates contain commas. */
export function superUsersOf(text: string): string[] {
  return text
    .split(';')
    .map(trimText)
    .filter(principal => principal !== '')
}

/**
 * Says why an entry of `super.users` would match nobody, or returns null. A distinguished name may contain commas and
 * spaces, and Confluent's files have other principal types, such as Group.
 */
function findMistake(principal: string): string | null {
  const [, type, name = ''] = /^([^:=]*):(.*)$/s.exec(principal) ?? []
  if (type === undefined) return `has no principal type: write User:${principal}`
  if (/^["'[]/.test(type) || /^["']/.test(name)) return 'matches nobody: remove the quotes or brackets'
  const isListOfNames = /^[a-z\d._@-]+(,\s*[a-z\d._@-]*)+$/.test(name)
  if (isListOfNames || /[,\s]["']?(user|group):/i.test(name)) {
    return 'is read as one name, and matches nobody: separate principals with semicolons, as in User:admin;User:node'
  }
  if (/\s#/.test(name)) return 'matches nobody: move the comment to a line of its own'
  if (editDistance(type.toLowerCase(), 'user') > 1) return null
  if (name === '' || name === '*') return 'matches nobody: name each user, as in User:admin;User:node'
  const right = `User:${name.trim().replace(/^user:/i, '')}`
  return principal === right ? null : `matches nobody: write ${right}`
}

/** Checks the options of the authorizer, if there is one. */
export function authorizerProblems(values: BrokerValues): readonly Problem[] {
  const { 'authorizer.class.name': name, 'super.users': users, 'allow.everyone.if.no.acl.found': everyone } = values
  if (name === '') return []
  const problems: Problem[] = []
  if (name !== STANDARD_AUTHORIZER) {
    problems.push(problem('authorizer.class.name', name, `Java classes cannot be loaded: use ${STANDARD_AUTHORIZER}`))
  }
  for (const principal of superUsersOf(users)) {
    const mistake = findMistake(principal)
    if (mistake !== null) problems.push(problem('super.users', users, `${principal} ${mistake}`))
  }
  if (!/^(true|false|)$/i.test(everyone)) {
    problems.push(problem('allow.everyone.if.no.acl.found', everyone, 'Expected value to be either true or false'))
  }
  return problems
}
