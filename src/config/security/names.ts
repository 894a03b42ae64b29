/** Knows the names of the security configs, and recognizes an unknown name that is meant as one of them. */
import { distance as editDistance } from 'fastest-levenshtein'
import { brokerOptions, findOption } from '../options.js'

const SECURITY_CONFIG = new RegExp(
  '^((ssl|sasl|delegation\\.token|authorizer|allow|super|security|principal)\\..*|listeners|' +
    'listener\\.security\\.protocol\\.map|inter\\.broker\\.listener\\.name|connections\\.max\\.reauth\\.ms|' +
    '(http|console)\\.token|console\\.read\\.only|http\\.(login\\.)?listener(\\.name)?)$',
)

/** The configs that refuse clients. Most other security configs, such as a key store, fail closed if they are lost. */
export const GUARDS: readonly string[] = [
  'authorizer.class.name',
  'allow.everyone.if.no.acl.found',
  'ssl.client.auth',
  'ssl.principal.mapping.rules',
  'ssl.enabled.protocols',
  'ssl.cipher.suites',
  'sasl.enabled.mechanisms',
  'sasl.server.callback.handler.class',
  'sasl.oauthbearer.expected.audience',
  'sasl.oauthbearer.expected.issuer',
  'connections.max.reauth.ms',
  'http.token',
  'console.token',
  'console.read.only',
]

/** Names from other programs, and guesses. Each pattern matches a name without its separators. */
const OTHER_NAMES: readonly (readonly [RegExp, string])[] = [
  [/^(enable)?(authori[sz](er|ation)|acls?)(enabled?|class.*|name|type)?$/, 'authorizer.class.name'],
  [/^(ssl|m?tls)?(need|require)?client(auth(entication)?|cert(ificate)?)(required?)?$/, 'ssl.client.auth'],
  [/^alloweveryone/, 'allow.everyone.if.no.acl.found'],
]

export function isSecurityConfig(name: string): boolean {
  return SECURITY_CONFIG.test(name) && findOption('broker', name) !== null
}

export function isDefault(name: string, text: string): boolean {
  return text.trim() === (findOption('broker', name)?.defaultText ?? '')
}

/** Splits a name into lower-case words. Anything but letters and digits separates them, even invisible characters. */
export function wordsOf(name: string): string[] {
  return (
    name
      .normalize('NFKC')
      .toLowerCase()
      .match(/[a-z0-9]+/g) ?? []
  )
}

/** Returns the security config that a name without a listener prefix is meant as, or null. */
export function findMeantConfig(name: string): string | null {
  const words = wordsOf(name)
  const letters = words.join('')
  const meant =
    findMisspelled(letters) ??
    findMisspelled(letters.replace(/^tls/, 'ssl')) ??
    OTHER_NAMES.find(([pattern]) => pattern.test(letters))?.[1] ??
    GUARDS.find(guard => `${words.join('.')}.`.startsWith(`${guard}.`)) ??
    findReworded(words)
  return meant !== undefined && isSecurityConfig(meant) ? meant : null
}

/** Finds the config with almost the same letters. All configs compete, so that a typo in another one is no match. */
function findMisspelled(letters: string): string | undefined {
  let closest: string | undefined
  let distanceMax = letters.length < 8 ? 1 : letters.length < 18 ? 2 : 3
  for (const name in brokerOptions) {
    const candidate = name.replaceAll('.', '')
    if (Math.abs(candidate.length - letters.length) > distanceMax) continue
    const distance = editDistance(letters, candidate)
    if (distance > distanceMax) continue
    closest = name
    distanceMax = distance - 1
  }
  return closest
}

/** Finds the config that has these words in any order, and at most one more. */
function findReworded(words: readonly string[]): string | undefined {
  if (words.length < 2) return undefined
  // Scripts often have variables such as KAFKA_KEYSTORE_PASSWORD, and a store that is missing stops the start anyway.
  const names = Object.keys(brokerOptions).filter(name => isSecurityConfig(name) && !/^ssl\.(key|trust)/.test(name))
  return names.find(name => {
    const own = name.split('.')
    const isShortened = own.length === words.length + 1 && (words.length > 2 || GUARDS.includes(name))
    return (own.length === words.length || isShortened) && words.every(word => own.includes(word))
  })
}
