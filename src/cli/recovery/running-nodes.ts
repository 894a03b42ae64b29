/** Finds nodes that are still running although a quorum recovery requires them to be stopped. */
import type { NodeConfig } from '../../config/broker-config.js'
import { type Address, addressText } from '../../runtime/host-addresses.js'
import type { Network } from '../../runtime/ports.js'
import type { StoredMetadataLog } from './stored-metadata.js'

const CONNECT_MS_MAX = 3000

/**
 * Names the other controllers and the lost nodes that accept a connection, such as "node 2 at host:9093". It sends no
 * byte. So it needs no credentials for TLS or SASL, and it also finds a frozen process, which may continue at any time.
 */
export async function findRunningNodes(
  network: Network,
  node: NodeConfig,
  { voters, image }: StoredMetadataLog,
  lost: readonly number[],
): Promise<string[]> {
  const places = new Map<string, Address & { readonly name: string }>()
  const add = (id: number | null, addresses: readonly Address[]): void => {
    const name = id === null ? 'a controller' : `node ${id}`
    for (const { host, port } of addresses) places.set(addressText({ host, port }), { host, port, name })
  }
  add(null, node.quorumBootstrapServers)
  // Probe only each controller's first listener, the one that other nodes use. Other listeners may be behind a load
  // balancer, which accepts connections even when the node is down.
  for (const { id, endpoints } of image.cluster.controllers.values()) add(id, endpoints.slice(0, 1))
  for (const { key, endpoints } of voters ?? []) add(key.id, endpoints.slice(0, 1))
  for (const voter of node.quorumVoters) add(voter.nodeId, [voter])
  for (const id of lost.filter(id => !image.cluster.controllers.has(id))) {
    const endpoints = image.cluster.brokers.get(id)?.endpoints ?? []
    const inner = endpoints.filter(({ name }) => name === node.interBrokerListenerName)
    add(id, inner.length > 0 ? inner : endpoints.slice(0, 1))
  }
  const found = [...places].map(async ([text, { host, port, name }]) => {
    const connection = await network.connect({ host, port, timeoutMs: CONNECT_MS_MAX }).catch(() => null)
    connection?.destroy()
    return connection === null ? [] : [`${name} at ${text}`]
  })
  return (await Promise.all(found)).flat().sort()
}
