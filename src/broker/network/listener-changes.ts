import type { BrokerConfig } from '../../config/broker-config.js'
import { type Endpoint, readEndpoints, readMap } from '../../config/listeners.js'

const PROTOCOL_MAP = 'listener.security.protocol.map'

/**
 * Returns an error message if the dynamic options in `next` would change the node's listeners; otherwise null. An open
 * listener keeps its address and protocol, so after such a change the options could show TLS for a plaintext listener.
 */
export function listenersProblem(next: BrokerConfig): string | null {
  const { listeners, securityProtocols } = next.node
  const protocols = next.brokerConfig.has(PROTOCOL_MAP)
    ? readMap(PROTOCOL_MAP, next.get(PROTOCOL_MAP).toUpperCase())
    : null
  const changed =
    protocols?.ok && listeners.find(({ name, securityProtocol: own }) => (protocols.value.get(name) ?? own) !== own)
  if (changed) return `Security protocol cannot be updated for existing listener ListenerName(${changed.name})`
  if (!next.brokerConfig.has('listeners')) return null
  const wanted = readEndpoints(next.get('listeners'), securityProtocols, true)
  if (wanted.ok && addressesOf(wanted.value) === addressesOf(listeners)) return null
  return 'Ottla opens its listeners only at start. Change listeners in the static configuration, and restart the node'
}

/** Returns an error message if an option's listener prefix is not lowercase and so cannot match; else null. */
export function prefixProblem(names: readonly string[]): string | null {
  const name = names.find(name => /^listener\.name\.[^.]*[A-Z]/.test(name))
  return name === undefined ? null : `${name} would have no effect. Write the name of the listener in lower case`
}

function addressesOf(endpoints: readonly Endpoint[]): string {
  return JSON.stringify(endpoints.map(({ name, host, port }) => [name, host, port]).sort())
}
