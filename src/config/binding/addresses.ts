/** Chooses the addresses that a user has not written. They are on loopback, unless other machines must connect. */
import type { ConfigMap } from '../layers.js'
import { commaSeparated } from '../values.js'
import { type Entry, entriesOf, isLoopback, isWildcard, textOfEntries } from './entries.js'

/** A listener on one of these hosts is reached by clients that are sent to localhost. */
const LOCALHOST = ['localhost', '127.0.0.1', '[::1]']
const QUORUM_OPTIONS = ['controller.quorum.voters', 'controller.quorum.bootstrap.servers']

export function isControllerListener(options: ConfigMap, name: string): boolean {
  return commaSeparated(options.get('controller.listener.names')?.toUpperCase()).includes(name.toUpperCase())
}

function advertisedHosts(options: ConfigMap, ofController: boolean): string[] {
  const entries = entriesOf(options.get('advertised.listeners')) ?? []
  return entries.filter(({ name }) => isControllerListener(options, name) === ofController).map(({ host }) => host)
}

function hostOfPeer(address: string): string {
  return address.replace(/^.*(@|\/\/)|:\d*$/g, '')
}

/** Whether the configs name a controller, this node's or another, at an address beyond loopback. */
export function hasRemoteQuorum(options: ConfigMap): boolean {
  const peers = QUORUM_OPTIONS.flatMap(name => commaSeparated(options.get(name)).map(hostOfPeer))
  return [...peers, ...advertisedHosts(options, true)].some(host => host !== '' && !isLoopback(host))
}

/**
 * Returns the address of this node's controller if it is known only under loopback addresses, and otherwise null.
 * A controller of a dynamic quorum that advertises no address is known under the name of its machine.
 */
export function loopbackOfController(options: ConfigMap): string | null {
  const nodeId = (options.get('node.id') ?? options.get('broker.id'))?.trim()
  const voter = commaSeparated(options.get('controller.quorum.voters')).find(one => one.startsWith(`${nodeId}@`))
  const own = voter === undefined ? advertisedHosts(options, true)[0] : hostOfPeer(voter)
  return own && !hasRemoteQuorum(options) ? own : null
}

/**
 * The host of a client listener that the user has not written. It is empty, as in Kafka, if the configs show that other
 * machines are meant: on loopback, such a node would be cut off from its cluster, or advertise a dead address.
 */
export function defaultClientHost(options: ConfigMap): string {
  const advertised = advertisedHosts(options, false)
  if (hasRemoteQuorum(options) || !advertised.every(isLoopback)) return ''
  return advertised.find(host => !LOCALHOST.includes(host.toLowerCase())) ?? 'localhost'
}

export interface HostFlag {
  /** The value of --host. */
  readonly host: string
  /** Returns the address to advertise for a listener on all interfaces. */
  readonly machineAddress: () => string
  /** Whether advertised.listeners was given on the command line too. The flag then leaves it alone. */
  readonly keepsAdvertised: boolean
}

/**
 * Returns the configs that --host changes. It moves one client listener: the first that is on the network already, or
 * else the first. It never opens another listener, because being local may be that listener's only protection. But it
 * narrows those on all interfaces, and a loopback address closes them all.
 */
export function hostOptions(options: ConfigMap, flag: HostFlag): ConfigMap {
  const { host } = flag
  const entries = entriesOf(options.get('listeners'))
  if (entries === null) return new Map()
  const forClients = entries.filter(({ name }) => !isControllerListener(options, name))
  const chosen = forClients.find(entry => !isLoopback(entry.host)) ?? forClients[0]
  const ofController = loopbackOfController(options)
  const isAlone = !QUORUM_OPTIONS.some(name => options.has(name))

  const hostOf = (entry: Entry): string => {
    if (entry === chosen) return host
    const known = forClients.includes(entry) ? null : ofController
    if (isLoopback(host)) return known ?? host
    if (entry.host === '' && !forClients.includes(entry) && (known !== null || isAlone)) return known ?? 'localhost'
    return isWildcard(entry.host) && !isWildcard(host) ? host : entry.host
  }
  const bound = entries.map(entry => ({ ...entry, host: hostOf(entry) }))
  const changed = new Map([['listeners', textOfEntries(bound)]])
  if (chosen === undefined || flag.keepsAdvertised) return changed

  const written = entriesOf(options.get('advertised.listeners')) ?? []
  const isDead = (entry: Entry) => entry.name.toUpperCase() === chosen.name.toUpperCase() && isLoopback(entry.host)
  if (isWildcard(host) && !options.has('advertised.listeners')) {
    const address = flag.machineAddress()
    const told = bound.filter(({ name }) => !isControllerListener(options, name))
    const reachable = told.map(entry => (isWildcard(entry.host) ? { ...entry, host: address } : entry))
    changed.set('advertised.listeners', textOfEntries(reachable))
  } else if (!isWildcard(host) && !LOCALHOST.includes(host.toLowerCase()) && written.some(isDead)) {
    // The listener has left localhost, so clients must not be sent there.
    changed.set('advertised.listeners', textOfEntries(written.map(one => (isDead(one) ? { ...one, host } : one))))
  }
  return changed
}
