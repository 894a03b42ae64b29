import type { BrokerConfig } from '../../config/broker-config.js'
import { readMap, securityProtocolOf } from '../../config/listeners.js'
import { listenerPrefix } from '../../config/options.js'
import type { SystemProperties } from '../../config/system-properties.js'
import type { Clock, Logger, Millis, Network, Timer, TlsContext, TlsSettings } from '../../runtime/ports.js'
import { subjectOf } from '../../runtime/x509/certificate.js'
import { distinguishedName } from '../../runtime/x509/distinguished-name.js'
import { ANONYMOUS, type Principal, userPrincipal } from '../principal.js'
import { jvmWarnings } from './jvm-properties.js'
import { type ListenerPeers, ListenerTls, type ListenerUse } from './listener-tls.js'
import type { StoreDisk } from './store-files.js'

const POLL_MS: Millis = 1000

export interface NodeTlsPorts {
  readonly clock: Clock
  readonly network: Network
  readonly disk: StoreDisk
  readonly logger: Logger
  readonly systemProperties?: SystemProperties
}

/** Opens the stores of all TLS listeners that the node serves or connects to. Rejects with a message for the user. */
export async function openNodeTls(
  config: BrokerConfig,
  ports: NodeTlsPorts,
  uses = findTlsUses(config),
): Promise<NodeTls> {
  const { clock, network, disk, logger, systemProperties = new Map() } = ports
  if (network.loadTls === undefined) throw new Error('this network does not support TLS')
  const engine = await network.loadTls()
  for (const warning of jvmWarnings(systemProperties, disk)) logger.warn({}, warning)
  const listeners = new Map<string, ListenerTls>()
  for (const use of uses) {
    try {
      listeners.set(use.name, new ListenerTls(use, config, { clock, disk, logger, engine, systemProperties }))
    } catch (cause) {
      throw new Error(`listener ${use.name}: ${(cause as Error).message}`, { cause })
    }
  }
  return new NodeTls(listeners, clock)
}

function findTlsUses(config: BrokerConfig): ListenerUse[] {
  const { node } = config
  const advertised = [...node.advertisedListeners, ...node.advertisedControllerListeners]
  const protocols = readMap(
    'listener.security.protocol.map',
    config.get('listener.security.protocol.map').toUpperCase(),
  )
  return [...(protocols.ok ? protocols.value : [])].flatMap(([name, protocolName]) => {
    const protocol = securityProtocolOf(protocolName)
    const listens = node.listeners.some(listener => listener.name === name)
    if (protocol !== 'SSL' && protocol !== 'SASL_SSL') return []
    const leadsToControllers = name === node.controllerListenerNames[0]?.toUpperCase()
    if (!listens && !leadsToControllers) return []
    const isInterBroker = node.roles.broker && name === node.interBrokerListenerName
    const advertisedHost = advertised.find(listener => listener.name === name)?.host ?? null
    return {
      name,
      protocol,
      listens,
      isInterBroker,
      connects: isInterBroker || leadsToControllers,
      advertisedHost: advertisedHost === '0.0.0.0' ? null : advertisedHost,
    }
  })
}

/** The TLS contexts of a node's listeners. Do not cache a context, because reloading the stores replaces it. */
export class NodeTls {
  readonly #listeners: ReadonlyMap<string, ListenerTls>
  readonly #clock: Clock
  #timer: Timer

  constructor(listeners: ReadonlyMap<string, ListenerTls>, clock: Clock) {
    this.#listeners = listeners
    this.#clock = clock
    this.#timer = this.#pollLater()
  }

  server(listenerName: string): TlsContext {
    return this.#listener(listenerName).server
  }

  /** Returns the TLS context for connecting to the listener of this name on other nodes. */
  client(listenerName: string): TlsContext {
    return this.#listener(listenerName).client
  }

  /** Returns a listener's TLS settings, so that the schema registry and the console can use the same stores. */
  settings(listenerName: string, side: 'server' | 'client'): TlsSettings {
    return this.#listener(listenerName).settings(side)
  }

  /** The principal of a verified certificate. Throws if no mapping rule applies. */
  principalOf(listenerName: string, certificate: Buffer | null): Principal {
    if (certificate === null) return ANONYMOUS
    const subject = distinguishedName(subjectOf(certificate))
    const name = this.#listener(listenerName).rules(subject)
    if (name === null) throw new Error(`no rule of ssl.principal.mapping.rules applies to ${subject}`)
    return userPrincipal(name)
  }

  /**
   * Validates a proposed configuration. Returns the error message, or null. If `changed` lists the names of the changed
   * options, only the listeners that use those options are checked.
   */
  checkChange(next: BrokerConfig, changed?: readonly string[]): string | null {
    try {
      for (const [listenerName, listener] of this.#listeners) {
        const isRead = (name: string) => name.startsWith('ssl.') || name.startsWith(listenerPrefix(listenerName))
        if (changed?.some(isRead) ?? true) listener.checkChange(next)
      }
      return null
    } catch (error) {
      const refusal = `org.apache.kafka.common.config.ConfigException: ${(error as Error).message}`
      return `Validation of dynamic config update of SSLFactory failed: ${refusal}`
    }
  }

  /** Lists what is wrong with the stores that a restart would load. */
  findRestartProblems(peers: ListenerPeers): { readonly listenerName: string; readonly problem: string }[] {
    return [...this.#listeners].flatMap(([listenerName, listener]) => {
      const problem = listener.findRestartProblem(peers)
      return problem === null ? [] : { listenerName, problem }
    })
  }

  onOptions(config: BrokerConfig): void {
    for (const listener of this.#listeners.values()) listener.onOptions(config)
  }

  close(): void {
    this.#timer.cancel()
  }

  #listener(name: string): ListenerTls {
    const listener = this.#listeners.get(name.toUpperCase())
    if (listener === undefined) throw new Error(`listener ${name} has no TLS configs on this node`)
    return listener
  }

  #pollLater(): Timer {
    return this.#clock.at(this.#clock.now() + POLL_MS, () => {
      this.#timer = this.#pollLater()
      for (const listener of this.#listeners.values()) listener.poll()
    })
  }
}
