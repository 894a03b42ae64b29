/**
 * Finds *open* listeners: those that other machines can reach without authentication. Beside a listener that needs
 * authentication, an open one is a way around it, so the user must have asked for it.
 */
import { superUsersOf } from '../authorizer.js'
import type { NodeConfig } from '../broker-config.js'
import type { ConfigMap } from '../layers.js'
import { type Endpoint, usesSasl } from '../listeners.js'
import { type Problem, problem } from '../problem.js'
import { loopbackOfController } from './addresses.js'
import { entriesOf, isLoopback, textOfEntries } from './entries.js'

const PROTOCOL_MAP = 'listener.security.protocol.map'

export function needsAuthentication(
  options: ConfigMap,
  { name, securityProtocol }: Pick<Endpoint, 'name' | 'securityProtocol'>,
): boolean {
  if (securityProtocol !== 'SSL') return usesSasl(securityProtocol)
  const own = options.get(`listener.name.${name.toLowerCase()}.ssl.client.auth`)
  return (own ?? options.get('ssl.client.auth'))?.trim().toLowerCase() === 'required'
}

export function isOpen(options: ConfigMap, listener: Endpoint): boolean {
  return !isLoopback(listener.host ?? '') && !needsAuthentication(options, listener)
}

/** Says why the authorizer does not hold back an anonymous client. Returns null if ACLs decide. */
export function whyAnonymousIsAllowed(options: ConfigMap): string | null {
  if (!options.get('authorizer.class.name')?.trim()) return 'there is no authorizer'
  if (superUsersOf(options.get('super.users') ?? '').includes('User:ANONYMOUS')) return 'User:ANONYMOUS is a super user'
  const allowsEveryone = options.get('allow.everyone.if.no.acl.found')?.trim().toLowerCase() === 'true'
  return allowsEveryone ? 'allow.everyone.if.no.acl.found is true' : null
}

/**
 * Moves open controller listeners without a host to loopback, if another listener needs authentication and the
 * controller is known only under a loopback address. No node can miss them then. Returns the new value of `listeners`
 * and a line for the log, or null if nothing changes.
 */
export function confineController(node: NodeConfig, options: ConfigMap) {
  const open = node.controllerListeners.filter(one => one.host === null && isOpen(options, one))
  const host = open.length === 0 ? null : loopbackOfController(options)
  const secured = node.listeners.find(one => needsAuthentication(options, one))
  const entries = entriesOf(options.get('listeners'))
  if (host === null || secured === undefined || entries === null) return null

  const names = open.map(({ name }) => name)
  const listeners = entries.map(entry => (names.includes(entry.name.toUpperCase()) ? { ...entry, host } : entry))
  const note =
    `listener ${names.join(', ')} is bound to ${host} instead of all interfaces, because it would bypass the ` +
    `authentication of ${secured.name}. To end this warning, write ${host} as its host in listeners, or 0.0.0.0 to open it`
  return { listeners: textOfEntries(listeners), note }
}

/** What the user has written, without defaults and flags. */
export interface Written {
  readonly listeners: string | undefined
  readonly hasProtocolMap: boolean
}

/** Refuses each listener that is open only because of a default or a flag, if clients must authenticate on another. */
export function unaskedListenerProblems(node: NodeConfig, options: ConfigMap, written: Written): Problem[] {
  const secured = node.brokerListeners.find(one => needsAuthentication(options, one))
  if (secured === undefined) return []
  // A value that cannot be read has a variable of a config provider, and so the user has written all of it.
  const entries = entriesOf(written.listeners)
  return node.listeners.flatMap(listener => {
    if (!isOpen(options, listener)) return []
    const { name, port, securityProtocol } = listener
    const danger = `${name} would let anyone in from the network, although clients must authenticate on ${secured.name}`
    if (entries?.some(one => one.name.toUpperCase() === name && !isLoopback(one.host)) === false) {
      const remedy = `${name}://localhost:${port} keeps it on this machine, and ${name}://0.0.0.0:${port} opens it`
      return problem('listeners', null, `${danger}. Write its address in listeners, without --host: ${remedy}`)
    }
    if (written.hasProtocolMap || name === securityProtocol) return []
    const remedy = `${name}:${secured.securityProtocol} secures it, and ${name}:PLAINTEXT leaves it open`
    return problem(PROTOCOL_MAP, null, `${danger}. Bind it to localhost, or list all listeners in this map: ${remedy}`)
  })
}
