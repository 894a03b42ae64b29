/** Recognizes unknown arguments of `startBroker`, `startCluster` and `addNode` that ask for a protection. */
import { distance as editDistance } from 'fastest-levenshtein'
import { LISTENER_PREFIX } from '../config/listener-options.js'
import { findMeantConfig, isDefault, wordsOf } from '../config/security/names.js'
import type { SecurityOptions } from './security-options.js'

/** Names from clients and other libraries, and guesses. Each pattern matches a name without its separators. */
const OTHER_NAMES: Readonly<Record<keyof SecurityOptions, RegExp>> = {
  tls: /^(m?tls|ssl|tsl|secured?)$/,
  users: /^(user(names?)?|credentials|(sasl|scram)(users?|plain)?|auth(entication)?)$/,
  acls: /^(acls?(rules)?|authori[sz](er|ation)|permissions)$/,
  superUsers: /^(super|admin)users?$/,
}
const AFFIXES = /^(use(?!r)|enable|with|require)|(enabled?|options|config)$/g

/** Throws TypeError if the unknown argument `name` asks for a protection, because a test could pass without it. */
export function expectNoSecurityArgument(functionName: string, name: string, given: Record<string, unknown>): void {
  const meant = given[name] ? findMeant(name, given) : null
  if (meant === null) return
  const advice =
    functionName === 'addNode' && meant in OTHER_NAMES ? `pass ${meant} to startCluster` : `did you mean ${meant}?`
  throw new TypeError(`${functionName}: argument ${name} is not known, so it would protect nothing; ${advice}`)
}

function findMeant(name: string, given: Record<string, unknown>): string | null {
  const letters = wordsOf(name).join('').replace(AFFIXES, '')
  if (letters === 'security') return 'tls, users and acls as arguments of their own'
  const [argument] =
    Object.entries(OTHER_NAMES).find(
      ([right, pattern]) =>
        pattern.test(letters) || (right !== 'tls' && editDistance(letters, right.toLowerCase()) <= 1),
    ) ?? []
  // An object that is shared with a client has that client's `ssl` and `sasl` beside the right arguments.
  const isOfClient = (argument === 'tls' || argument === 'users') && argument !== name && Boolean(given[argument])
  if (argument !== undefined) return isOfClient ? null : argument

  const value = given[name]
  const inner = typeof value === 'object' ? Object.entries(value!).filter(([key]) => key.includes('.')) : []
  const config = [[name, value] as const, ...inner].map(([key, text]) => findConfig(key, text)).find(Boolean)
  return config === undefined ? null : `options: { '${config}': … }`
}

function findConfig(name: string, value: unknown): string | null {
  if (name.startsWith(LISTENER_PREFIX) && /\.(ssl|sasl)\./.test(name)) return name
  const meant = findMeantConfig(name)
  return meant === null || /listeners?$/.test(meant) || isDefault(meant, String(value)) ? null : meant
}
