/** Finds configs that are meant as security configs, but that the node would ignore because of their names. */

import { distance as editDistance } from 'fastest-levenshtein'
import { needsAuthentication } from '../binding/open-listeners.js'
import type { BrokerConfig, NodeConfig } from '../broker-config.js'
import { LISTENER_PREFIX, listenersInUse, listenersOf, whyPrefixIsIgnored } from '../listener-options.js'
import { securityProtocolOf, usesSasl } from '../listeners.js'
import { findOption } from '../options.js'
import { type Problem, problem } from '../problem.js'
import { protocolsInUse } from './half-given.js'
import { findMeantConfig, GUARDS, isDefault, isSecurityConfig, wordsOf } from './names.js'

/** Prefixes that people put before a broker config. Any other, such as `producer.`, belongs to a plugin or a client. */
const NEEDLESS_PREFIX = /^((kafka|cfg|ottla|server|broker|controller)\.)+/
const MECHANISM_PREFIX = /^(plain|scram\.sha\.\d+|oauthbearer)\./
/** A backslash at the end of the line before, or a comma in `--override`, makes a config part of another's value. */
const SWALLOWED = /(authorizer[._]class[._]name|ssl[._]client[._]auth)\s*=/i
/** Matches guesses, and a name of Confluent's registry, for protecting an HTTP server. A trust store is a client's. */
const OF_SERVER = new RegExp(
  '^(?:(registry|console|http)\\.(?!.*truststore)(?:.*\\.)?(?:ssl|tls|https|sasl|token|password|users|acls?|auth\\w*)' +
    '(?:\\.|$)|authentication\\.method$)',
)
/** No security config has a longer name. The limits bound the work for a name from the network. */
const WORDS_MAX = 9
const NAME_LENGTH_MAX = 300

export function misnamedProblems(config: BrokerConfig): Problem[] {
  return [...config.effective].flatMap(([name, text]) => {
    const swallowed = SWALLOWED.exec(text)?.[1]
    const message =
      swallowed === undefined
        ? whyMisnamed(name, text, config)
        : `its value contains ${swallowed}, which therefore has no effect. Set that config by itself`
    // Leave the value out, because it may be a password.
    return message === null ? [] : problem(name, null, message)
  })
}

function whyMisnamed(name: string, text: string, config: BrokerConfig): string | null {
  if (findOption('broker', name) !== null || name.length > NAME_LENGTH_MAX) return null
  const words = wordsOf(name)
  const dotted = words.join('.').replace(NEEDLESS_PREFIX, '')
  const meant = findMeantConfig(name) ?? findBehindNeedlessPrefix(words.join('.'), dotted)
  if (meant !== null) {
    if (isHarmless(meant, text, config) || isAboutTls(name, meant, config)) return null
    const note = /[^ -~]/.test(name) ? ' Its name has an invisible or non-ASCII character.' : ''
    return `this config is not known, so it would protect nothing.${note} Did you mean ${meant}?`
  }

  const [ofServer, server = 'registry'] = OF_SERVER.exec(dotted) ?? []
  if (ofServer !== undefined && config.effective.get(`${server}.listener`) && !/^\s*(none|false|)\s*$/i.test(text)) {
    const advice =
      server === 'http'
        ? 'Set http.token'
        : `The ${server} takes its TLS and authentication from the Kafka listener in http.login.listener.name`
    return `this config is not known, so it would protect nothing. ${advice}`
  }

  if (editDistance(dotted.split('.')[0]!.replace(/name$/, ''), 'listener') <= 2)
    return whyPrefixFails(name, text, config)

  // The name may lack `listener.name.`, and begin with the listener or the mechanism.
  const listener = listenersOf(config.node).find(one => words.join('.').startsWith(`${wordsOf(one).join('.')}.`))
  const rest = words.slice(listener === undefined ? 0 : wordsOf(listener).length).join('.')
  const mechanism = MECHANISM_PREFIX.exec(rest)?.[1]
  const base = rest.replace(MECHANISM_PREFIX, '')
  if (!GUARDS.includes(base) && !(mechanism !== undefined && isSecurityConfig(base))) return null
  const prefix = `${LISTENER_PREFIX}${listener ?? '<listener>'}.${mechanism?.replaceAll('.', '-').concat('.') ?? ''}`
  return `this config is not known, so it would protect nothing. Did you mean ${prefix}${base}?`
}

/** A store behind such a prefix may be a client's, as in `kafka.ssl.truststore.location`, so it does not count. */
function findBehindNeedlessPrefix(whole: string, rest: string): string | null {
  // Confluent's REST proxy has the prefix `kafka.rest.`.
  const meant = rest === whole || rest.startsWith('rest.') ? null : findMeantConfig(rest)
  return meant !== null && (GUARDS.includes(meant) || meant === 'super.users') ? meant : null
}

/** Many published files for TLS without SASL have `ssl.enabled.mechanisms`. Their authors do not mean SASL. */
function isAboutTls(name: string, meant: string, config: BrokerConfig): boolean {
  const protocols = protocolsInUse(config)
  return name.startsWith('ssl.') && meant.startsWith('sasl.') && protocols.includes('SSL') && !protocols.some(usesSasl)
}

/** Whether the node would behave the same if the config had its right name. */
function isHarmless(meant: string, text: string, { effective }: BrokerConfig): boolean {
  if (findOption('broker', meant)?.effective === false) return text.trim() === '' || meant !== 'principal.builder.class'
  return effective.has(meant) ? effective.get(meant)!.trim() === text.trim() : text.trim() === ''
}

function whyPrefixFails(name: string, text: string, config: BrokerConfig): string | null {
  const { node } = config
  const meant = findMeantEnding(name)
  if (meant === null || findOption('broker', meant)!.effective === false) return null
  // Without its password, a store does not open. An empty value asks for no protection.
  if (meant.endsWith('.password') || text.trim() === '') return null
  // Kerberos is never enabled, so its leftovers cannot open anything.
  if (name.includes('.gssapi.') || isOfOtherNodes(name, meant, config)) return null

  const listener = listenersOf(node).find(one => name.startsWith(`${LISTENER_PREFIX}${one}.`))
  const right = `${LISTENER_PREFIX}${listener ?? '<listener>'}.`
  const between = name.endsWith(`.${meant}`) ? name.slice(right.length, -meant.length) : null
  const takesMechanism = !meant.startsWith('ssl.')
  if (
    !name.startsWith(LISTENER_PREFIX) ||
    (listener !== undefined && (between === null || (between && !takesMechanism)))
  ) {
    const mechanism = /\.(plain|scram-sha-\d+|oauthbearer)\./.exec(name.slice(right.length - 1))?.[1]
    const prefix = takesMechanism && mechanism !== undefined ? `${right}${mechanism}.` : right
    return `this config is not known, so it would protect nothing. Did you mean ${prefix}${meant}?`
  }

  const reason = whyPrefixIsIgnored(name, node)
  if (reason === null) return null
  const isInEffect = config.effective.has(meant) ? isHarmless(meant, text, config) : isDefault(meant, text)
  if (reason.startsWith('this config cannot be set')) {
    const advice = reason.endsWith('mechanism') ? right + meant : meant
    return isInEffect ? null : `${reason}, so it would protect nothing. Did you mean ${advice}?`
  }
  // A default, such as ssl.client.auth=none, promises nothing on a listener that lacks the protocol.
  if (listener !== undefined && isDefault(meant, text)) return null
  return `this config would protect nothing: ${reason}`
}

/** Returns the security config that the end of a name with a listener prefix is meant as, or null. */
function findMeantEnding(name: string): string | null {
  const parts = name.split(/[._]/).slice(1).slice(-WORDS_MAX)
  const endings = parts.map((_, at) => parts.slice(at).join('.'))
  const meant =
    endings.find(ending => findOption('broker', ending) !== null) ??
    endings.map(findMeantConfig).find(Boolean) ??
    endings.flatMap(ending => [`ssl.${ending}`, `sasl.${ending}`]).find(isSecurityConfig)
  return meant && isSecurityConfig(meant) ? meant : null
}

/** Whether a config is for a listener of other nodes, as in one file that brokers and controllers share. */
function isOfOtherNodes(name: string, meant: string, config: BrokerConfig): boolean {
  const { node } = config
  const listener = /^listener\.name\.([^.A-Z]+)\./.exec(name)?.[1]
  if (listener === undefined || listenersOf(node).includes(listener) || isSpellingOfOwn(name, node)) return false
  const isGuard = GUARDS.includes(meant) || meant.startsWith('ssl.truststore.')
  if (!node.securityProtocols.has(listener.toUpperCase())) {
    return !node.roles.broker && listenersOf(node).every(own => editDistance(own, listener) > 2)
  }
  // Most maps list the names of the protocols. Writing a protocol in place of a listener's name is a common mistake.
  if (securityProtocolOf(listener) === null) return true
  if (listenersInUse(config).some(({ name }) => name === listener.toUpperCase())) return true
  // A dedicated controller that asks for authentication anyway is not left open by that mistake.
  if (!node.roles.broker && node.listeners.every(own => needsAuthentication(config.effective, own))) return true
  return (
    !isGuard && protocolsInUse(config).some(protocol => protocol.includes(meant.startsWith('ssl.') ? 'SSL' : 'SASL'))
  )
}

/** Whether the prefix names a listener of this node with other separators, as `sasl.ssl` does for `sasl_ssl`. */
function isSpellingOfOwn(name: string, node: NodeConfig): boolean {
  const rest = wordsOf(name.slice(LISTENER_PREFIX.length)).join('.')
  return listenersOf(node).some(own => wordsOf(own).length > 1 && rest.startsWith(`${wordsOf(own).join('.')}.`))
}
