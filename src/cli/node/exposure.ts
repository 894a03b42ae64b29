import { unique } from '../../base/lists.js'
import { hasRemoteQuorum } from '../../config/binding/addresses.js'
import { isWildcard } from '../../config/binding/entries.js'
import { isOpen, needsAuthentication, whyAnonymousIsAllowed } from '../../config/binding/open-listeners.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { listenersInUse } from '../../config/listener-options.js'
import type { Endpoint } from '../../config/listeners.js'
import { isLocal } from '../../kafka-client/address.js'
import { parseAddress } from '../../services/http/address.js'

/** IPv4 ranges that the internet does not route: private, shared, link-local, and those for tests and documentation. */
const UNROUTED = [
  /^(0|10|127|169\.254|172\.(1[6-9]|2\d|3[01])|192\.168)\./,
  /^100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])\./,
  /^(192\.0\.[02]|198\.1[89]|198\.51\.100|203\.0\.113)\./,
]
const GLOBAL_IPV6 = /^[23][0-9a-f]{3}:/i

/** Who can connect to a node. */
export interface Access {
  /** Whether each listener that other machines reach needs authentication. Null if there is no such listener. */
  readonly isNetworkSecured: boolean | null
  /** Whether all listeners need authentication. */
  readonly isSecured: boolean
  /** The HTTP servers that other machines reach. */
  readonly servers: readonly string[]
  /** How to change who can connect to a node that was started with flags. */
  readonly hint: string | null
}

const SERVERS = { 'http.listener': 'HTTP', 'registry.listener': 'schema registry', 'console.listener': 'console' }
const OTHERS = 'for clients in containers or on other machines'

export function accessOf(config: BrokerConfig): Access {
  const { node, effective } = config
  const isSecured = (listener: Endpoint) => needsAuthentication(effective, listener)
  const reachable = node.listeners.filter(listener => !isLocal(listener))
  const servers = Object.entries(SERVERS).flatMap(([option, name]) => {
    const address = parseAddress(effective.get(option)?.trim() ?? '', 'localhost')
    return address === null || isLocal(address) ? [] : name
  })
  // The registry lets in whom its listener lets in. Unless one is named, that is the most secure listener.
  const login = config.get('http.login.listener.name')?.toUpperCase()
  const ofRegistry = node.listeners.filter(
    ({ name }) => name === login && servers.includes(SERVERS['registry.listener']),
  )
  const isNetworkSecured = reachable.length === 0 ? null : [...reachable, ...ofRegistry].every(isSecured)
  return { isNetworkSecured, isSecured: node.listeners.every(isSecured), servers, hint: hintFor(config) }
}

/** Whether other machines reach a listener without authentication, or an HTTP server beside such a listener. */
export function isOpenToNetwork(config: BrokerConfig): boolean {
  const { isNetworkSecured, isSecured, servers } = accessOf(config)
  return isNetworkSecured === false || (servers.length > 0 && !isSecured)
}

function hintFor({ node, effective }: BrokerConfig): string | null {
  const { brokerListeners, advertisedListeners } = node
  if (brokerListeners.length === 0 || hasRemoteQuorum(effective)) return null
  if (brokerListeners.every(isLocal)) return `${OTHERS}, use --host 0.0.0.0`
  if (advertisedListeners.every(isLocal)) return `${OTHERS}, set advertised.listeners to an address that they reach`
  return node.listeners.some(listener => isOpen(effective, listener)) ? 'to close it, use --host localhost' : null
}

/** Says who can connect to these nodes, by the most open of their listeners. */
export function describeAccess(nodes: readonly Access[], withHint: boolean): string {
  const onNetwork = nodes.flatMap(({ isNetworkSecured }) => isNetworkSecured ?? [])
  const isSecured = nodes.every(node => node.isSecured)
  const servers = unique(nodes.flatMap(node => node.servers))
  const hint = withHint ? nodes.find(node => node.hint !== null)?.hint : null
  const exception = servers.length > 0 && onNetwork.length === 0 ? `, but ${servers.join(', ')} to the network` : ''
  return `open to ${whoCanConnect(onNetwork, isSecured)}${exception}${hint ? ` (${hint})` : ''}`
}

function whoCanConnect(onNetwork: readonly boolean[], isSecured: boolean): string {
  if (onNetwork.length === 0) return `this machine only, ${isSecured ? 'with authentication' : 'and to all its users'}`
  if (onNetwork.includes(false)) return 'the network without authentication'
  return `the network with authentication${isSecured ? '' : ', and to all users of this machine without it'}`
}

/** Returns a warning for each listener that lets other machines bypass the authentication of another listener. */
export function bypassWarnings(config: BrokerConfig): string[] {
  const { node, effective } = config
  const secured = listenersInUse(config).find(listener => needsAuthentication(effective, listener))
  if (secured === undefined) return []
  const reason = whyAnonymousIsAllowed(effective)
  const effect = reason === null ? 'Only ACLs hold back its clients' : `Its clients can read and delete data: ${reason}`
  const remedy = 'Secure it in listener.security.protocol.map'
  const warnings = node.listeners
    .filter(listener => isOpen(effective, listener))
    .map(
      ({ name, port }) =>
        `listener ${name} lets anyone in who reaches port ${port}, although ${secured.name} needs authentication. ` +
        `${effect}. ${remedy}, or bind it to localhost`,
    )

  // The file of a dedicated controller need not mention the brokers' listeners, so only a broker may see the bypass.
  const name = node.controllerListenerNames[0]?.toUpperCase() ?? ''
  if (!node.roles.controller && node.securityProtocols.get(name) === 'PLAINTEXT' && hasRemoteQuorum(effective)) {
    warnings.push(
      `listener ${name} of the controllers lets anyone in who reaches it, although ${secured.name} needs ` +
        `authentication. ${remedy} of all nodes`,
    )
  }
  return warnings
}

/** Lists the IP addresses of this machine, and resolves host names. */
export interface Addresses {
  all(): readonly string[]
  of(host: string): Promise<string>
}

/** Returns a warning for each PLAINTEXT listener on a public address, unless the node has an authorizer. */
export async function exposureWarnings(config: BrokerConfig, addresses: Addresses): Promise<string[]> {
  if (config.get('authorizer.class.name')) return []
  const warnings: string[] = []
  for (const listener of config.node.listeners) {
    const { name, host, securityProtocol } = listener
    if (securityProtocol !== 'PLAINTEXT' || isLocal(listener)) continue
    const bound = isWildcard(host) ? addresses.all() : [await addresses.of(host!)]
    const address = bound.find(each =>
      each.includes(':') ? host !== '0.0.0.0' && GLOBAL_IPV6.test(each) : !UNROUTED.some(range => range.test(each)),
    )
    if (address === undefined) continue
    warnings.push(
      `listener ${name} has no encryption, authentication or authorizer, and has the public address ${address}: ` +
        'everybody who reaches it can read and delete data. ' +
        'Use --host localhost, a firewall, or docs/operate/security.md',
    )
  }
  return warnings
}
