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

/** Checks the options of the authorizer, if there is one. */
export function authorizerProblems(values: BrokerValues): readonly Problem[] {
  const { 'authorizer.class.name': name, 'super.users': users, 'allow.everyone.if.no.acl.found': everyone } = values
  if (name === '') return []
  const problems: Problem[] = []
  if (name !== STANDARD_AUTHORIZER) {
    problems.push(problem('authorizer.class.name', name, `Java classes cannot be loaded: use ${STANDARD_AUTHORIZER}`))
  }
  for (const user of superUsersOf(users).filter(principal => !principal.includes(':'))) {
    problems.push(problem('super.users', users, `${user} has no principal type: write User:${user}`))
  }
  if (!/^(true|false|)$/i.test(everyone)) {
    problems.push(problem('allow.everyone.if.no.acl.found', everyone, 'Expected value to be either true or false'))
  }
  return problems
}
