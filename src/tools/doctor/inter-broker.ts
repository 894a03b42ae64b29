/** Tests the addresses at which followers reach their leaders. A wrong one does no harm until its broker leads. */

import type { ConfigMap } from '../../config/layers.js'
import { commaSeparated } from '../../config/values.js'
import { isLocal, parseAddress } from '../../kafka-client/address.js'
import { type Address, addressText } from '../../runtime/host-addresses.js'
import { createNodeNetwork } from '../../runtime/node/network.js'
import type { Millis } from '../../runtime/ports.js'
import type { VisitedBroker } from './advertised.js'
import { doubt, type Note } from './claims.js'
import type { Visit } from './client.js'

const CONNECT_MS: Millis = 1000
const BROKERS_MAX = 64

/**
 * Clients often cannot reach any inter-broker address, so only a difference between the brokers counts. Even that may
 * be the work of a firewall, and is no finding.
 */
export async function interBrokerNotes(brokers: readonly VisitedBroker[], visit: Visit): Promise<Note[]> {
  if (brokers.length < 2) return []
  const { network = createNodeNetwork() } = visit
  const tests = brokers.slice(0, BROKERS_MAX).map(async ({ nodeId, link, options }) => {
    const address = options && interBrokerAddress(options)
    // The loopback address of a remote broker would lead to this machine.
    if (link === null || address === null || (isLocal(address) && !isLocal({ host: link.ip }))) return []
    if (addressText(address) === addressText(link)) return { nodeId, address, isOpen: true }
    const connection = await network.connect({ ...address, timeoutMs: CONNECT_MS }).catch(() => null)
    connection?.destroy()
    return { nodeId, address, isOpen: connection !== null }
  })
  const tested = (await Promise.all(tests)).flat()
  const closed = tested.find(({ isOpen }) => !isOpen)
  if (closed === undefined || !tested.some(({ isOpen }) => isOpen)) return []
  const text = `followers may not reach node ${closed.nodeId} at ${addressText(closed.address)}`
  return doubt(['write', 'stop'], text)
}

function interBrokerAddress(options: ConfigMap): Address | null {
  const name = options.get('inter.broker.listener.name') || options.get('security.inter.broker.protocol')
  const prefix = `${name}://`.toUpperCase()
  const entry = commaSeparated(options.get('advertised.listeners') || options.get('listeners')).find(one =>
    one.toUpperCase().startsWith(prefix),
  )
  return entry === undefined ? null : parseAddress(entry.slice(prefix.length))
}
