/** Finds variables that are meant as security configs, but that never become configs because of their prefix. */
import { distance as editDistance } from 'fastest-levenshtein'
import { GUARDS, isDefault, wordsOf } from '../../config/security/names.js'
import { printable } from '../../runtime/text.js'

/** OTTLA_CONSOLE_TOKEN and OTTLA_HTTP_TOKEN may be meant for the commands that run in the same container. */
const BROKER_GUARDS = [...GUARDS.filter(name => !/^(http|console)\./.test(name)), 'super.users']
const BITNAMI_PREFIX = 'KAFKA_CFG_'

/** Returns one message for each such variable, unless the variable with the right name is set too. */
export function findIgnoredSecurity(variables: ReadonlyMap<string, { readonly value: string }>): string[] {
  return [...variables].flatMap(([name, { value }]) => {
    const right = findRightName(name, value)
    if (right === null || variables.has(right)) return []
    return printable(`${name} would protect nothing, because this image does not read it: rename it to ${right}`)
  })
}

function findRightName(name: string, value: string): string | null {
  const isBitnami = name.startsWith(BITNAMI_PREFIX)
  if (name.startsWith('KAFKA_') && !isBitnami) return null
  const dotted = wordsOf(name).join('.')
  const guard = BROKER_GUARDS.find(one => `.${dotted}`.endsWith(`.${one}`))
  if (isBitnami) {
    const isProtected = name === `${BITNAMI_PREFIX}LISTENERS` && /SSL|SASL/i.test(value)
    const isMapped =
      name.endsWith('_SECURITY_PROTOCOL_MAP') && /(^|,)\s*(?!SSL:|SASL_\w+:)[^,:]+:(SSL|SASL)/i.test(value)
    const isGuard = guard !== undefined && !isDefault(guard, value)
    return isProtected || isMapped || isGuard ? name.replace(BITNAMI_PREFIX, 'KAFKA_') : null
  }
  if (guard === undefined || isDefault(guard, value)) return null
  // Any other prefix, such as CONNECT_, belongs to a program that shares a file of variables with this node.
  const prefix = dotted.slice(0, -guard.length).replaceAll('.', '')
  const isForNode = prefix === '' || prefix === 'ottla' || editDistance(prefix, 'kafka') <= 2
  return isForNode ? `KAFKA_${guard.toUpperCase().replaceAll('.', '_')}` : null
}
