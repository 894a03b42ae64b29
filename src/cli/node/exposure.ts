import type { BrokerConfig } from '../../config/broker-config.js'
import { type Endpoint, usesSasl } from '../../config/listeners.js'
import { isLocal } from '../../kafka-client/address.js'

const EVERY_INTERFACE: readonly (string | null)[] = [null, '0.0.0.0', '::']
/** IPv4 ranges that the internet does not route: private, shared, link-local, and those for tests and documentation. */
const UNROUTED = [
  /^(0|10|127|169\.254|172\.(1[6-9]|2\d|3[01])|192\.168)\./,
  /^100\.(6[4-9]|[7-9]\d|1[01]\d|12[0-7])\./,
  /^(192\.0\.[02]|198\.1[89]|198\.51\.100|203\.0\.113)\./,
]
const GLOBAL_IPV6 = /^[23][0-9a-f]{3}:/i

/** Describes who can connect to the most open listener. The node logs this text when it starts. */
export function whoCanConnect(config: BrokerConfig): string {
  const reachable = config.node.listeners.filter(each => !isLocal(each))
  if (reachable.length === 0) return 'open to this machine only'
  const isOpen = reachable.some(each => !needsCredentials(config, each))
  return isOpen ? 'open to the network without authentication' : 'open to the network with authentication'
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
    const bound = EVERY_INTERFACE.includes(host) ? addresses.all() : [await addresses.of(host!)]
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

function needsCredentials(config: BrokerConfig, { name, securityProtocol }: Endpoint): boolean {
  if (usesSasl(securityProtocol)) return true
  return securityProtocol === 'SSL' && config.getForListener(name, 'ssl.client.auth') === 'required'
}
