/** What nodes and tools agree on about the logins between nodes. */

import type { BrokerConfig } from '../config/broker-config.js'
import type { ClusterImage } from '../metadata/image.js'

export const ROTATION_GUIDE = 'docs/operate/tls.md#rotate-the-password-of-the-nodes'
export const NODE_ACLS_GUIDE = 'docs/operate/acls.md#acls-for-brokers-and-controllers'
export const RECOVERY_GUIDE = 'docs/operate/tls.md#recover-a-lost-administrator-login'

/**
 * The client id with which a node logs in to other nodes. It lets them tell whose login has failed. Any client can send
 * such an id, so it proves nothing by itself.
 */
export function nodeClientId(nodeId: number): string {
  return `ottla-node-${nodeId}`
}

/** Returns the node that a client id names, or null. */
export function claimedNodeId(clientId: string | null): number | null {
  const digits = /^ottla-node-(\d{1,10})$/.exec(clientId ?? '')?.[1]
  return digits === undefined || Number(digits) >= 2 ** 31 ? null : Number(digits)
}

/** A node never logs in to itself, so it needs a login only if the cluster has another node of that kind. */
export function needsLogin(
  node: BrokerConfig['node'],
  { brokers, controllers }: ClusterImage,
  peer: 'interBroker' | 'controller',
): boolean {
  if (peer === 'controller' && !node.roles.controller) return true
  return [...(peer === 'controller' ? controllers : brokers).keys()].some(id => id !== node.nodeId)
}
