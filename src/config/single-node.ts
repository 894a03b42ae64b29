import { type Entry, entriesOf, isWildcard, textOfEntries } from './binding/entries.js'
import type { ConfigMap } from './layers.js'
import { SECURITY_PROTOCOLS, securityProtocolOf } from './listeners.js'
import { commaSeparated } from './values.js'

type Options = Readonly<Record<string, string>>

export interface NodeOptions {
  /** The options that the user has set. */
  readonly properties: ConfigMap
  /** The defaults for the options that the user has not set. */
  readonly profile: Options
}

/**
 * Adapts the single-node defaults in `profile` to the options that the user has set. For example, `node.id=0` makes
 * node 0 the default voter, and custom `listeners` change the default `advertised.listeners`.
 */
export function singleNodeOptions(given: ConfigMap, profile: Options): NodeOptions {
  const effective = (name: string): string => given.get(name) ?? profile[name] ?? ''
  const roles = commaSeparated(effective('process.roles'))
  const nodeId = given.get('node.id') ?? given.get('broker.id') ?? effective('node.id')
  const controllerNames = commaSeparated(effective('controller.listener.names').toUpperCase())
  const isController = ({ name }: Entry): boolean => controllerNames.includes(name.toUpperCase())

  const endpoints = entriesOf(given.get('listeners') ?? defaultListeners(given, profile, roles, nodeId))
  if (endpoints === null) return { properties: given, profile }
  if (roles.includes('controller') && !endpoints.some(isController)) {
    // The controller listens on any free port, so that nodes on the same machine do not conflict.
    endpoints.push({ name: controllerNames[0] ?? '', host: 'localhost', port: '0' })
  }
  const listeners = textOfEntries(endpoints)
  const controller = endpoints.find(isController)
  const forClients = endpoints.filter(endpoint => !isController(endpoint))
  const isKnownByOther = given.has('controller.quorum.bootstrap.servers') || controller === undefined
  const isBoundToAll = forClients.some(({ host }) => isWildcard(host))
  const interBroker = forClients.find(({ name }) => name === profile['inter.broker.listener.name']) ?? forClients[0]

  const derived: Readonly<Record<string, string | undefined>> = {
    'node.id': nodeId,
    listeners,
    'advertised.listeners': isBoundToAll ? textOfEntries(forClients.map(reachable)) : undefined,
    'inter.broker.listener.name': given.has('security.inter.broker.protocol') ? undefined : interBroker?.name,
    'listener.security.protocol.map': protocolMapOf(endpoints),
    'controller.quorum.voters': isKnownByOther ? undefined : `${nodeId}@${addressOf(reachable(controller))}`,
    'log.dirs': given.has('log.dir') ? undefined : profile['log.dirs'],
  }
  const defaults = Object.entries({ ...profile, ...derived }).filter(
    (entry): entry is [string, string] => entry[1] !== undefined,
  )
  const properties = given.has('listeners') ? new Map([...given, ['listeners', listeners]]) : given
  return { properties, profile: Object.fromEntries(defaults) }
}

/** Returns the default listeners for these roles. A controller uses its port from `controller.quorum.voters`. */
function defaultListeners(given: ConfigMap, profile: Options, roles: readonly string[], nodeId: string): string {
  const [controllerName = ''] = commaSeparated(given.get('controller.listener.names'))
  const voters = commaSeparated(given.get('controller.quorum.voters'))
  const voterPort = voters.find(voter => voter.startsWith(`${nodeId}@`))?.replace(/^.*:/, '')
  const entries = (entriesOf(profile.listeners) ?? []).flatMap(endpoint => {
    const isController = endpoint.name === profile['controller.listener.names']
    if (!roles.includes(isController ? 'controller' : 'broker')) return []
    return isController
      ? { ...endpoint, name: controllerName || endpoint.name, port: voterPort ?? endpoint.port }
      : endpoint
  })
  return textOfEntries(entries)
}

/** The value of `listener.security.protocol.map` for these listeners. Those with custom names use PLAINTEXT. */
function protocolMapOf(endpoints: readonly Entry[]): string {
  const custom = endpoints.map(({ name }) => name.toUpperCase()).filter(name => securityProtocolOf(name) === null)
  const standard = SECURITY_PROTOCOLS.map(name => `${name}:${name}`)
  return [...new Set(custom.map(name => `${name}:PLAINTEXT`)), ...standard].join(',')
}

/** Replaces a wildcard host such as 0.0.0.0 with localhost, so that local clients can connect to it. */
function reachable(endpoint: Entry): Entry {
  return isWildcard(endpoint.host) ? { ...endpoint, host: 'localhost' } : endpoint
}

function addressOf({ host, port }: Entry): string {
  return `${host}:${port}`
}
