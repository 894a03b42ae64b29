/** Finds security configs that have the right name, but protect nothing because another config is missing. */
import { ACLS_WITHOUT_AUTHORIZER, refusesAcls, STANDARD_AUTHORIZER } from '../authorizer.js'
import { isOpen, needsAuthentication } from '../binding/open-listeners.js'
import type { BrokerConfig } from '../broker-config.js'
import { listenersInUse } from '../listener-options.js'
import { type SecurityProtocol, usesSasl, usesTls } from '../listeners.js'
import { listenerPrefix } from '../options.js'
import { type Problem, problem } from '../problem.js'
import { splitList } from '../values.js'
import { GUARDS, isDefault } from './names.js'

const CLIENT_AUTH = 'ssl.client.auth'
const MAPPING_RULES = 'ssl.principal.mapping.rules'
const PROTOCOL_MAP = 'listener.security.protocol.map'

/**
 * The configs that show that their author expects TLS or SASL. A trust store does not, because it may be meant for a
 * plugin. Some names are not broker configs, but people expect them to turn a protocol on.
 */
const EXPECTATIONS = [
  {
    what: 'TLS',
    isUsedBy: usesTls,
    configs: /^(ssl\.(client\.auth|keystore\.(location|key))|(ssl|tls)\.enabled?|enable\.(ssl|tls))$/,
    protocol: /SSL/i,
  },
  {
    what: 'SASL',
    isUsedBy: usesSasl,
    configs: new RegExp(
      '^(sasl\\.(enabled?|enabled\\.mechanisms|mechanism(\\..*)?|jaas\\.config|server\\.callback\\.handler\\.class|' +
        'oauthbearer\\.(jwks\\.endpoint\\.url|expected\\..*))|enable\\.sasl|connections\\.max\\.reauth\\.ms)$',
    ),
    protocol: /SASL/i,
  },
]

/** Matches the name of a listener that promises protection, such as SSL_EXTERNAL, but not INSECURE or NO_TLS. */
const PROTECTED_NAME = /(?<!NON?[_-]?|IN|UN)(SSL|TLS|SASL|SCRAM|OAUTH|SECURE)/

/** `isMapGiven` is false if `listener.security.protocol.map` is a default. */
export function halfGivenProblems(config: BrokerConfig, isMapGiven: boolean): Problem[] {
  return [
    ...missingAuthorizerProblems(config),
    ...unusedProtocolProblems(config),
    ...(isMapGiven ? repeatedListenerProblems(config) : defaultProtocolProblems(config)),
    ...clientAuthProblems(config),
    ...mappingRulesProblems(config),
  ]
}

function missingAuthorizerProblems({ values, staticConfig }: BrokerConfig): Problem[] {
  if (!refusesAcls(values)) return []
  const everyone = 'allow.everyone.if.no.acl.found'
  // A file that also writes down the empty authorizer only lists the defaults.
  const expectsDenials =
    /^\s*false\s*$/i.test(staticConfig.get(everyone) ?? '') && !staticConfig.has('authorizer.class.name')
  const message =
    'this node has no authorizer, so everyone may do everything. ' +
    `Set authorizer.class.name=${STANDARD_AUTHORIZER}. To run without one, remove this config, or set ` +
    `${ACLS_WITHOUT_AUTHORIZER}=true`
  return [
    ...(values['super.users'] === '' ? [] : [problem('super.users', values['super.users'], message)]),
    ...(expectsDenials ? [problem(everyone, 'false', message)] : []),
  ]
}

export function protocolsInUse(config: BrokerConfig): SecurityProtocol[] {
  const { node, effective } = config
  const protocols = listenersInUse(config).map(({ securityProtocol }) => securityProtocol)
  // The brokers' SASL configs let nobody into a dedicated controller that asks for a certificate.
  const isClosed = !node.roles.broker && node.listeners.every(listener => needsAuthentication(effective, listener))
  return isClosed ? [...protocols, 'SASL_PLAINTEXT'] : protocols
}

function unusedProtocolProblems(config: BrokerConfig): Problem[] {
  const { node, effective } = config
  const listeners = node.listeners.map(({ name, securityProtocol }) => `${name} is ${securityProtocol}`)
  const isOpenBroker = node.roles.broker && node.listeners.some(listener => isOpen(effective, listener))
  return EXPECTATIONS.flatMap(({ what, isUsedBy, configs, protocol }) => {
    if (node.listeners.some(({ securityProtocol }) => isUsedBy(securityProtocol))) return []
    // A broker needs a key store or a login to reach secured controllers, but it checks no client on that connection.
    const isOfOthers = protocolsInUse(config).some(isUsedBy)
    if (isOfOthers && !isOpenBroker) return []
    const expects = (name: string, text: string): boolean => {
      if (isOfOthers && !GUARDS.includes(name)) return false
      return name === 'security.protocol'
        ? protocol.test(text)
        : configs.test(name) && !isDefault(name, text) && !/^\s*(false|no|0|)\s*$/i.test(text)
    }

    const prefix = listenerPrefix(node.controllerListenerNames[0] ?? '')
    const message =
      `no listener uses ${what} (${listeners.join(', ')}), so this config protects nothing. ` +
      `Choose each listener's protocol in ${PROTOCOL_MAP}, or remove this config` +
      (isOfOthers ? `. If it is for the controllers, give it the prefix ${prefix}` : '') +
      (node.roles.broker ? '' : '. If it is for the brokers, list exactly the listeners in use in that map')
    return [...effective].filter(entry => expects(...entry)).map(([name]) => problem(name, null, message))
  })
}

function defaultProtocolProblems({ node }: BrokerConfig): Problem[] {
  return node.listeners
    .filter(({ name, securityProtocol }) => securityProtocol === 'PLAINTEXT' && PROTECTED_NAME.test(name))
    .map(({ name }) => {
      const message = `listener ${name} would be PLAINTEXT despite its name. Set its protocol in this config`
      return problem(PROTOCOL_MAP, null, message)
    })
}

function repeatedListenerProblems({ node, staticConfig }: BrokerConfig): Problem[] {
  const text = staticConfig.get(PROTOCOL_MAP) ?? ''
  return splitList(text.trim().toUpperCase()).flatMap(entry => {
    const [, name = '', protocol] = /^(.*?)\s*:\s*(\w+)$/.exec(entry) ?? []
    const last = node.securityProtocols.get(name)
    return last === undefined || last === protocol
      ? []
      : problem(PROTOCOL_MAP, text, `listener ${name} is both ${protocol} and ${last}. Remove one entry`)
  })
}

/**
 * Kafka ignores the general `ssl.client.auth` on a SASL_SSL listener. Enforcing it would lock out the clients of many
 * working setups, and ignoring it would admit clients that its author meant to refuse. So the user must choose.
 */
export function clientAuthProblems(config: BrokerConfig): Problem[] {
  if (config.get(CLIENT_AUTH) !== 'required') return []
  return config.node.listeners.flatMap(({ name, securityProtocol }) => {
    const own = listenerPrefix(name) + CLIENT_AUTH
    if (securityProtocol !== 'SASL_SSL' || config.effective.has(own)) return []
    const message =
      `this config does not apply to the SASL_SSL listener ${name}, which would admit clients without a certificate. ` +
      `Set ${own} to required, or to none if SASL is enough`
    return problem(CLIENT_AUTH, 'required', message)
  })
}

/** Mapping rules show that clients should have certificates. Without `ssl.client.auth`, all of them are anonymous. */
function mappingRulesProblems({ node, effective }: BrokerConfig): Problem[] {
  const names = node.brokerListeners.filter(one => one.securityProtocol === 'SSL').map(({ name }) => name)
  const hasChosen = [...effective.keys()].some(name => name.endsWith(CLIENT_AUTH))
  if (hasChosen) return []
  const options = names.map(name => {
    const own = listenerPrefix(name) + MAPPING_RULES
    return effective.has(own) ? own : MAPPING_RULES
  })
  const message = `no listener asks for a client certificate, so everyone is anonymous. Set ${CLIENT_AUTH}=required`
  return [...new Set(options)]
    .filter(option => !isDefault(MAPPING_RULES, effective.get(option) ?? 'DEFAULT'))
    .map(option => problem(option, null, message))
}
