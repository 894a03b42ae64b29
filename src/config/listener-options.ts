/** Decides whether a node reads a config that has the prefix `listener.name.<listener>.`. */

import { needsAuthentication } from './binding/open-listeners.js'
import type { BrokerConfig, NodeConfig } from './broker-config.js'
import { type Endpoint, SECURITY_PROTOCOLS, usesSasl, usesTls } from './listeners.js'
import { brokerOptionOf } from './options.js'

export const LISTENER_PREFIX = 'listener.name.'

const LIMITS = ['max.connections', 'max.connection.creation.rate']
/** The SASL options that are read for each mechanism of a listener. */
const OF_MECHANISM = /^(sasl\.(?!enabled\.mechanisms$|mechanism\.|server\.max\.)|connections\.max\.reauth\.ms$)/
/** The SASL options that are read once for a listener. */
const OF_ALL_MECHANISMS = ['sasl.enabled.mechanisms', 'sasl.server.max.receive.size']
const MECHANISMS = ['plain', 'scram-sha-256', 'scram-sha-512', 'oauthbearer']

/** The listeners whose configs a node reads, in lower case. They include those that it connects to as a client. */
export function listenersOf(node: NodeConfig): string[] {
  const names = [...node.listeners.map(one => one.name), ...node.controllerListenerNames, node.interBrokerListenerName]
  return [...new Set(names.map(one => one.toLowerCase()))]
}

/**
 * The listeners that a node's configs may be meant for. A dedicated controller, or a broker whose clients all
 * authenticate, may share its file with other nodes, whose listeners are then in the protocol map. The four entries of
 * Kafka's default map show no listener, even if they are written down, because most files copy them.
 */
export function listenersInUse({
  node,
  staticConfig,
  effective,
}: BrokerConfig): Pick<Endpoint, 'name' | 'securityProtocol'>[] {
  const { securityProtocols } = node
  const names = [...node.listeners.map(({ name }) => name), ...node.controllerListenerNames]
  const mayShare = node.brokerListeners.every(listener => needsAuthentication(effective, listener))
  if (mayShare && staticConfig.has('listener.security.protocol.map')) {
    const hasDefaults = SECURITY_PROTOCOLS.every(name => securityProtocols.get(name) === name)
    const written = [...securityProtocols].filter(([name, protocol]) => !hasDefaults || name !== protocol)
    names.push(node.interBrokerListenerName, ...written.map(([name]) => name))
  }
  return [...new Set(names.map(name => name.toUpperCase()))].flatMap(name => {
    const securityProtocol = securityProtocols.get(name)
    return securityProtocol === undefined ? [] : { name, securityProtocol }
  })
}

/** Explains why `node` ignores a config with a listener prefix. Returns null if it is read, or has no such prefix. */
export function whyPrefixIsIgnored(name: string, node: NodeConfig): string | null {
  if (!name.startsWith(LISTENER_PREFIX)) return null
  const rest = name.slice(LISTENER_PREFIX.length)
  const listeners = listenersOf(node)
  const listener = listeners.find(one => rest.startsWith(`${one}.`))
  if (listener === undefined) return whyNoListener(rest, listeners, node.nodeId)

  const option = rest.slice(listener.length + 1)
  if (LIMITS.includes(option)) return null
  const shown = listener.toUpperCase()
  const protocol = node.securityProtocols.get(shown) ?? 'PLAINTEXT'
  if (option.startsWith('ssl.')) return usesTls(protocol) ? null : `listener ${shown} does not use TLS`

  const [, mechanism, base = option] = /^(.+?)\.((?:sasl|connections)\..*)$/.exec(option) ?? []
  if (!OF_MECHANISM.test(base) && !OF_ALL_MECHANISMS.includes(base))
    return brokerOptionOf(name) === null ? 'the config is not known' : 'this config cannot be set for one listener'
  if (!usesSasl(protocol)) return `listener ${shown} does not use SASL`
  if (mechanism === undefined) return null
  if (!OF_MECHANISM.test(base)) return 'this config cannot be set for one mechanism'
  return MECHANISMS.includes(mechanism) ? null : `the mechanism must be one of ${MECHANISMS.join(', ')}`
}

function whyNoListener(rest: string, listeners: readonly string[], nodeId: number): string {
  if (listeners.some(one => rest.toLowerCase().startsWith(`${one}.`))) {
    return 'write the name of the listener in lower case'
  }
  // The container image turns each single underscore in a variable's name into a dot, even inside a listener name.
  const meant = listeners.find(one => rest.startsWith(`${one.replace(/[_-]/g, '.')}.`))
  if (meant === undefined) return `node ${nodeId} has no such listener, only ${listeners.join(', ')}`
  const inVariable = meant.toUpperCase().replaceAll('_', '__').replaceAll('-', '___')
  return `the listener is named ${meant}, which is ${inVariable} in an environment variable`
}
