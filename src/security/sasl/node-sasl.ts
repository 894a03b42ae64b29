import type { BrokerConfig } from '../../config/broker-config.js'
import { usesSasl } from '../../config/listeners.js'
import { ScramState } from '../../metadata/access-state.js'
import type { MetadataImage, ScramImage } from '../../metadata/image.js'
import type { Millis, Timer } from '../../runtime/ports.js'
import { tokenSecretOf } from '../delegation-token.js'
import { missingCredentials, openClientMechanism } from './client-mechanism.js'
import { SaslConfigError } from './config-error.js'
import type { ClientMechanism, ListenerMechanisms, ServerLogin } from './mechanism.js'
import type { SaslPorts } from './ports.js'
import { readStoredUsers, type StoredMetadata } from './scram/stored-users.js'
import { openServerMechanism } from './server-mechanism.js'
import { SaslSettings } from './settings.js'

export interface NodeSaslParts {
  readonly config: BrokerConfig
  readonly ports: SaslPorts
  /** The published metadata. Not called before the first login. */
  readonly image: () => MetadataImage
  /** Called at most once, for a SCRAM login before any metadata is published. */
  readonly stored: () => StoredMetadata
}

/** Changed options may fail only because a file or an OAuth provider is not available, so they are tried again. */
const RETRY_MS: Millis = 60_000

const MECHANISM_OPTIONS = {
  interBroker: 'sasl.mechanism.inter.broker.protocol',
  controller: 'sasl.mechanism.controller.protocol',
} as const
type Peer = keyof typeof MECHANISM_OPTIONS

/** The mechanisms for one state of the options. */
interface Mechanisms {
  readonly listeners: ReadonlyMap<string, ListenerMechanisms>
  readonly clients: Readonly<Record<Peer, ClientMechanism | null>>
}

/**
 * The SASL mechanisms of a node, for its listeners and for its connections to other nodes. Dynamic options replace
 * them, so ask again for each login.
 */
export class NodeSasl {
  readonly #parts: NodeSaslParts
  #current: Mechanisms = { listeners: new Map(), clients: { interBroker: null, controller: null } }
  /** These end the background work of the current mechanisms, and of those that are being opened. */
  #running: AbortController | null = null
  #opening: AbortController | null = null
  #optionsText: string
  #retry: Timer | null = null
  #isClosed = false
  #storedUsers: ScramImage | null = null

  private constructor(parts: NodeSaslParts) {
    this.#parts = parts
    this.#optionsText = saslOptionsText(parts.config)
  }

  /** Checks the settings and reads the keys of OAuth providers. Rejects with SaslConfigError. */
  static async open(parts: NodeSaslParts): Promise<NodeSasl> {
    const sasl = new NodeSasl(parts)
    await sasl.#apply(parts.config)
    return sasl
  }

  /** Null if the listener does not use SASL. */
  listener(name: string): ListenerMechanisms | null {
    return this.#current.listeners.get(name) ?? null
  }

  /** The login at other brokers; null if their listener does not use SASL, or if this node is no broker. */
  get interBroker(): ClientMechanism | null {
    return this.#current.clients.interBroker
  }

  /** The login at controllers; null if their listener does not use SASL. */
  get controller(): ClientMechanism | null {
    return this.#current.clients.controller
  }

  /** Applies changed options to later logins. Never rejects: invalid settings are logged and not applied. */
  async onOptions(config: BrokerConfig): Promise<void> {
    const text = saslOptionsText(config)
    if (text === this.#optionsText || this.#isClosed) return
    this.#optionsText = text
    await this.#change(config, text)
  }

  async #change(config: BrokerConfig, text: string): Promise<void> {
    const { clock, logger } = this.#parts.ports
    this.#retry?.cancel()
    try {
      await this.#apply(config)
      logger.info({}, 'applied the changed SASL options')
    } catch (error) {
      if (text !== this.#optionsText || this.#isClosed) return
      logger.error({}, `cannot apply the changed SASL options, the previous ones remain: ${(error as Error).message}`)
      this.#retry?.cancel()
      this.#retry = clock.at(clock.now() + RETRY_MS, () => void this.#change(config, text))
    }
  }

  close(): void {
    this.#isClosed = true
    this.#retry?.cancel()
    this.#opening?.abort()
    this.#running?.abort()
  }

  async #apply(config: BrokerConfig): Promise<void> {
    this.#opening?.abort()
    const opening = new AbortController()
    this.#opening = opening
    try {
      const mechanisms = await this.#openAll(config, opening.signal)
      opening.signal.throwIfAborted()
      this.#current = mechanisms
    } catch (error) {
      opening.abort()
      throw error
    }
    this.#running?.abort()
    this.#running = opening
    this.#opening = null
  }

  async #openAll(config: BrokerConfig, signal: AbortSignal): Promise<Mechanisms> {
    const { node } = config
    const listeners = new Map<string, ListenerMechanisms>()
    for (const { name, securityProtocol } of node.listeners) {
      if (usesSasl(securityProtocol)) listeners.set(name, await this.#openListener(config, name, signal))
    }
    const client = async (peer: Peer, name: string | undefined): Promise<ClientMechanism | null> => {
      if (name === undefined || !usesSasl(node.securityProtocols.get(name) ?? 'PLAINTEXT')) return null
      const option = MECHANISM_OPTIONS[peer]
      const settings = this.#settings(config, name, config.get(option), option)
      const enabled = listeners.get(name)?.names
      if (enabled !== undefined && !enabled.includes(settings.mechanism)) {
        throw new SaslConfigError(`${option} must be in sasl.enabled.mechanisms of ${name}: ${enabled.join(', ')}`)
      }
      return (await openClientMechanism(settings, this.#parts.ports, signal)) ?? withoutCredentials(settings)
    }
    const interBroker = node.roles.broker ? await client('interBroker', node.interBrokerListenerName) : null
    const controller = await client('controller', node.controllerListenerNames[0]?.toUpperCase())
    return { listeners, clients: { interBroker, controller } }
  }

  async #openListener(config: BrokerConfig, listenerName: string, signal: AbortSignal): Promise<ListenerMechanisms> {
    const { ports, image } = this.#parts
    const option = 'sasl.enabled.mechanisms'
    const names = [...new Set(config.getForListener(listenerName, option))]
    if (names.length === 0) throw new SaslConfigError(`${option}: listener ${listenerName} needs a mechanism`)
    const sources = { clock: ports.clock, image, storedUsers: this.#readUsers, tokenSecret: tokenSecretOf(config) }
    const opened = new Map<string, { begin: () => ServerLogin; sessionMsMax: Millis }>()
    for (const settings of names.map(name => this.#settings(config, listenerName, name, option))) {
      const sessionMsMax = Math.max(0, settings.get('connections.max.reauth.ms'))
      const begin = await openServerMechanism(settings, sources, ports, signal)
      opened.set(settings.mechanism, { begin, sessionMsMax })
    }
    return { names, begin: name => opened.get(name)!.begin(), sessionMsMax: name => opened.get(name)!.sessionMsMax }
  }

  #settings(config: BrokerConfig, listenerName: string, mechanism: string, mechanismOption: string): SaslSettings {
    const { effective: options, staticConfig: staticOptions } = config
    return new SaslSettings({ options, staticOptions, listenerName, mechanism, mechanismOption }, this.#parts.ports)
  }

  readonly #readUsers = (): ScramImage => {
    try {
      this.#storedUsers ??= readStoredUsers(this.#parts.stored())
    } catch (error) {
      this.#parts.ports.logger.error({ err: error }, 'cannot read the SCRAM users in the metadata log')
      this.#storedUsers = new ScramState()
    }
    return this.#storedUsers
  }
}

/** A single node never connects to another, so missing credentials are an error only at a login, as in Kafka. */
function withoutCredentials(settings: SaslSettings): ClientMechanism {
  return { name: settings.mechanism, begin: () => ({ step: () => Promise.reject(missingCredentials(settings)) }) }
}

function saslOptionsText(config: BrokerConfig): string {
  return JSON.stringify([...config.effective].filter(([name]) => /(^|\.)sasl\.|\.reauth\.ms$/.test(name)).sort())
}
