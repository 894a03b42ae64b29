import { variableProblem } from '../../config/broker-change.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import type { ConfigMap } from '../../config/layers.js'
import { usesSasl } from '../../config/listeners.js'
import { brokerOptions } from '../../config/options.js'
import { validValue } from '../../config/values.js'
import type { MetadataImage, ScramImage } from '../../metadata/image.js'
import { ScramState } from '../../metadata/state/access-state.js'
import { silentLogger } from '../../runtime/logger.js'
import type { Millis } from '../../runtime/ports.js'
import { tokenSecretOf } from '../delegation-token.js'
import { needsLogin, ROTATION_GUIDE } from '../node-login.js'
import { MECHANISM_CLASSES } from './classes.js'
import { missingCredentials, openClientMechanism } from './client-mechanism.js'
import { failure, quoted } from './login-steps.js'
import {
  type ClientMechanism,
  type ListenerMechanisms,
  type PeerLogin,
  SaslConfigError,
  type SaslPorts,
  type ServerLogin,
} from './mechanism.js'
import { isLoginAccepted, withStoredLogin } from './own-login.js'
import { type Recipe, Replaceable } from './replaceable.js'
import { type MetadataOnDisk, readStoredUsers } from './scram/stored-users.js'
import { openServerMechanism } from './server-mechanism.js'
import { prefixesOf, SaslSettings, unsupportedMechanism } from './settings.js'

export interface NodeSaslParts {
  readonly config: BrokerConfig
  readonly ports: SaslPorts
  /** The published metadata. Not called before the first login. */
  readonly image: () => MetadataImage
  /** Reads the metadata from disk. Called at most once, if a SCRAM login arrives before the metadata is loaded. */
  readonly stored: () => MetadataOnDisk
  /** Lists the PLAIN logins with which other nodes are connected. */
  readonly peerLogins?: () => readonly PeerLogin[]
}

const ENABLED = 'sasl.enabled.mechanisms'
const MECHANISM_OPTIONS = {
  interBroker: 'sasl.mechanism.inter.broker.protocol',
  controller: 'sasl.mechanism.controller.protocol',
} as const
type Peer = keyof typeof MECHANISM_OPTIONS

/** Matches the names of the options that configure a mechanism, without their listener and mechanism prefixes. */
const SETTING = /^(sasl\.(?!enabled\.mechanisms$|mechanism\.|kerberos\.)|connections\.max\.reauth\.ms$)/
const REAUTH = 'connections.max.reauth.ms'
const KEYS_RETRY_MS_MAX = 'sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms'

/** A mechanism that is ready for use: its server side for a listener, or its client side for outgoing connections. */
type Opened = (() => ServerLogin) | ClientMechanism

/** The mechanisms that a given configuration requires. */
interface Plan {
  /** The enabled mechanisms that Ottla supports, by listener name. */
  readonly enabled: ReadonlyMap<string, readonly string[]>
  /** How to open each mechanism. The key is a `serverKey` for a listener, or a `Peer` for outgoing connections. */
  readonly recipes: ReadonlyMap<string, Recipe<Opened>>
  /** Errors in the options that select mechanisms, such as an unknown name. The valid mechanisms still work. */
  readonly problems: readonly string[]
}

/**
 * The SASL mechanisms of a node, for its listeners and for its connections to other nodes. Dynamic options replace the
 * mechanisms, so callers must look them up for each login.
 *
 * When the options of a listener's mechanism change, its previous users and keys stop working at once. If the new
 * options cannot be applied, that mechanism refuses all logins: falling back could accept a revoked password. Outgoing
 * connections do fall back to their previous options.
 */
export class NodeSasl {
  readonly #parts: NodeSaslParts
  readonly #mechanisms = new Map<string, Replaceable<Opened>>()
  #listeners: ReadonlyMap<string, ListenerMechanisms> = new Map()
  #problems: readonly string[] = []
  #optionsText = ''
  #isClosed = false
  #storedUsers: ScramImage | null = null

  private constructor(parts: NodeSaslParts) {
    this.#parts = parts
  }

  /** Checks the settings and reads the keys of OAuth providers. Rejects with SaslConfigError. */
  static async open(parts: NodeSaslParts): Promise<NodeSasl> {
    const sasl = new NodeSasl(parts)
    const plan = sasl.#plan(parts.config, 'use')
    if (plan.problems[0] !== undefined) throw new SaslConfigError(plan.problems[0])
    try {
      for (const [key, recipe] of plan.recipes) await sasl.#mechanism(key).start(recipe)
    } catch (error) {
      sasl.close()
      throw error
    }
    sasl.#offer(parts.config, plan)
    return sasl
  }

  /** Returns a listener's mechanisms, or null if it has no SASL. Each change of SASL options gives a new object. */
  listener(name: string): ListenerMechanisms | null {
    return this.#listeners.get(name) ?? null
  }

  /** The mechanism for connecting to other brokers. Null if they do not use SASL, or if this node is not a broker. */
  get interBroker(): ClientMechanism | null {
    return this.#client('interBroker')
  }

  /** The mechanism for connecting to controllers, or null if their listener does not use SASL. */
  get controller(): ClientMechanism | null {
    return this.#client('controller')
  }

  /**
   * Tests a proposed configuration by opening the mechanisms whose options would change. Returns the error message, or
   * null. Problems that the current configuration already has are ignored.
   */
  async checkChange(next: BrokerConfig): Promise<string | null> {
    const { recipes, problems } = this.#plan(next, 'trial')
    const problem = problems.find(text => !this.#problems.includes(text))
    if (problem !== undefined) return problem
    const changed = [...recipes].filter(([key, recipe]) => this.#mechanisms.get(key)?.follows(recipe) !== true)
    const trial = new AbortController()
    try {
      const opening = changed.map(async ([key, recipe]) => [key, await recipe.open(trial.signal)] as const)
      const opened = new Map(await Promise.all(opening))
      return (await this.#findLockOut(next, opened)) ?? this.#findDroppedLogin(opened)
    } catch (error) {
      return (error as Error).message
    } finally {
      trial.abort()
    }
  }

  /**
   * Objects if the `changed` mechanisms break a login to other nodes that works now. A node that cannot log in cannot
   * fetch the change that would correct its stored config.
   */
  async #findLockOut({ node }: BrokerConfig, changed: ReadonlyMap<string, Opened>): Promise<string | null> {
    const { cluster, scram } = this.#parts.image()
    const current = (key: string) => this.#mechanisms.get(key)?.value ?? undefined
    const next = (key: string) => changed.get(key) ?? current(key)
    for (const [peer, listenerName] of listenersOf(node)) {
      if (listenerName === undefined || current(peer) === undefined || !needsLogin(node, cluster, peer)) continue
      const isAccepted = (find: typeof current) => {
        const client = find(peer) as ClientMechanism
        const server = find(serverKey(listenerName, client.name)) as (() => ServerLogin) | undefined
        return isLoginAccepted(client, server?.(), scram)
      }
      if ((await isAccepted(next)) !== false || !(await isAccepted(current))) continue
      const { name, user } = next(peer) as ClientMechanism
      const cause =
        name === 'PLAIN' ? `has no user_${user} with that password` : 'has a user or password that is not stored'
      return (
        `this would lock the nodes out. They log in to each other with the username and password in the ${name} ` +
        `JAAS config of listener ${listenerName}, and the new one ${cause}. See ${ROTATION_GUIDE}`
      )
    }
    return null
  }

  /** Objects if the `changed` mechanisms refuse the PLAIN login of another node that is accepted now. */
  #findDroppedLogin(changed: ReadonlyMap<string, Opened>): string | null {
    for (const connected of this.#parts.peerLogins?.() ?? []) {
      const { listenerName, user, passwordDigest } = withStoredLogin(connected, this.#parts.image().configs)
      const key = serverKey(listenerName, 'PLAIN')
      const accepts = (server?: Opened | null) =>
        typeof server === 'function' && server().hasUser!(user, passwordDigest)
      if (!changed.has(key) || accepts(changed.get(key)) || !accepts(this.#mechanisms.get(key)?.value)) continue
      return (
        `this would lock the nodes out. Another node logs in to listener ${listenerName} as user ${quoted(user)}, ` +
        `so the PLAIN JAAS config must keep that user and its password. See ${ROTATION_GUIDE}`
      )
    }
    return null
  }

  /** Reopens the mechanisms whose options have changed. Resolves after the first attempts, even if they fail. */
  async onOptions(config: BrokerConfig): Promise<void> {
    if (saslOptionsText(config) === this.#optionsText || this.#isClosed) return
    const plan = this.#plan(config, 'use')
    for (const problem of plan.problems) {
      if (!this.#problems.includes(problem)) this.#parts.ports.logger.error({}, `invalid dynamic config ${problem}`)
    }
    for (const [key, mechanism] of this.#mechanisms) {
      if (plan.recipes.has(key)) continue
      mechanism.close()
      this.#mechanisms.delete(key)
    }
    const attempts = [...plan.recipes].map(([key, recipe]) => this.#mechanism(key).replace(recipe))
    this.#offer(config, plan)
    await Promise.all(attempts)
  }

  close(): void {
    this.#isClosed = true
    for (const mechanism of this.#mechanisms.values()) mechanism.close()
  }

  #client(peer: Peer): ClientMechanism | null {
    return (this.#mechanisms.get(peer)?.value ?? null) as ClientMechanism | null
  }

  #mechanism(key: string): Replaceable<Opened> {
    const known = this.#mechanisms.get(key)
    if (known !== undefined) return known
    const { clock, logger } = this.#parts.ports
    const isClient = key in MECHANISM_OPTIONS
    const what = isClient ? `the connections to ${key === 'controller' ? 'controllers' : 'other brokers'}` : key
    const consequence = isClient ? 'the previous ones remain' : 'it refuses all clients'
    const onOutcome = (problem: string | null): void => {
      if (problem === null) logger.info({}, `applied the changed SASL configs of ${what}`)
      else logger.error({}, `cannot apply the changed SASL configs of ${what}, so ${consequence}: ${problem}`)
    }
    const mechanism = new Replaceable<Opened>({ clock, keepsPrevious: isClient, onOutcome })
    this.#mechanisms.set(key, mechanism)
    return mechanism
  }

  #offer(config: BrokerConfig, { enabled, problems }: Plan): void {
    const listeners = new Map<string, ListenerMechanisms>()
    for (const [listenerName, names] of enabled) {
      const mechanisms = new Map(names.map(name => [name, this.#mechanism(serverKey(listenerName, name))]))
      const limits = new Map(names.map(name => [name, readSessionMsMax(config, listenerName, name)]))
      const begin = (name: string): ServerLogin => beginLogin(mechanisms.get(name)!)
      const findRevocation = (name: string, user: string) => findRemoval(mechanisms.get(name), user)
      listeners.set(listenerName, { names, begin, sessionMsMax: name => limits.get(name)!, findRevocation })
    }
    this.#listeners = listeners
    this.#problems = problems
    this.#optionsText = saslOptionsText(config)
  }

  #plan(config: BrokerConfig, purpose: Purpose): Plan {
    const { node } = config
    const enabled = new Map<string, readonly string[]>()
    const recipes = new Map<string, Recipe<Opened>>()
    const problems: string[] = []
    for (const { name: listenerName, securityProtocol } of node.listeners) {
      if (!usesSasl(securityProtocol)) continue
      const listed = [...new Set(config.getForListener(listenerName, ENABLED))]
      if (listed.length === 0) problems.push(`${ENABLED}: listener ${listenerName} needs a mechanism`)
      const names = listed.filter(name => MECHANISM_CLASSES.has(name))
      enabled.set(listenerName, names)
      for (const mechanism of listed) {
        const use = { config, listenerName, mechanism, mechanismOption: ENABLED }
        if (!names.includes(mechanism)) problems.push(unsupportedMechanism(use).message)
        else recipes.set(serverKey(listenerName, mechanism), this.#recipe(use, purpose, this.#openServer))
      }
    }
    for (const [peer, listenerName] of listenersOf(node)) {
      if (listenerName === undefined || !usesSasl(node.securityProtocols.get(listenerName) ?? 'PLAINTEXT')) continue
      const mechanismOption = MECHANISM_OPTIONS[peer]
      const use = { config, listenerName, mechanism: config.get(mechanismOption), mechanismOption }
      const names = enabled.get(listenerName)
      if (!MECHANISM_CLASSES.has(use.mechanism)) problems.push(unsupportedMechanism(use).message)
      else if (names?.includes(use.mechanism) === false) {
        problems.push(`${mechanismOption} must be in ${ENABLED} of ${listenerName}: ${names.join(', ')}`)
      }
      recipes.set(peer, this.#recipe(use, purpose, openClient))
    }
    return { enabled, recipes, problems }
  }

  #recipe(use: Use, purpose: Purpose, openWith: Opener): Recipe<Opened> {
    const { config, listenerName, mechanism, mechanismOption } = use
    const own = selectOptions(config, listenerName, mechanism)
    const open = async (signal: AbortSignal): Promise<Opened> => {
      expectNoVariables(config, own)
      const options = new Map(config.effective)
      // In a trial, turn off retries of requests to the OAuth provider, because an admin client waits for the result.
      if (purpose === 'trial') options.set(prefixesOf(listenerName, mechanism)[0]! + KEYS_RETRY_MS_MAX, '0')
      const ports = purpose === 'trial' ? { ...this.#parts.ports, logger: silentLogger } : this.#parts.ports
      const source = { options, staticOptions: config.staticConfig, listenerName, mechanism, mechanismOption }
      return openWith(new SaslSettings(source, ports), ports, signal)
    }
    return { optionsText: JSON.stringify([mechanism, [...own].sort()]), open }
  }

  readonly #openServer: Opener = (settings, ports, signal) => {
    const { config, image } = this.#parts
    const sources = { clock: ports.clock, image, storedUsers: this.#readUsers, tokenSecret: tokenSecretOf(config) }
    return openServerMechanism(settings, sources, ports, signal)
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

/** Why a mechanism is opened: for real use, or as a trial that tests proposed options and logs nothing. */
type Purpose = 'use' | 'trial'
type Opener = (settings: SaslSettings, ports: SaslPorts, signal: AbortSignal) => Promise<Opened>

/** One use of a mechanism on a listener. `mechanismOption` is the name of the option that selected it. */
interface Use {
  readonly config: BrokerConfig
  readonly listenerName: string
  readonly mechanism: string
  readonly mechanismOption: string
}

/** The listeners to which a node connects. */
function listenersOf(node: BrokerConfig['node']) {
  return [
    ['interBroker', node.roles.broker ? node.interBrokerListenerName : undefined],
    ['controller', node.controllerListenerNames[0]?.toUpperCase()],
  ] as const
}

function serverKey(listenerName: string, mechanism: string): string {
  return `${mechanism} on listener ${listenerName}`
}

/** Starts a login. If the mechanism is still being opened, the login's first step waits until it is ready. */
function beginLogin(mechanism: Replaceable<Opened>): ServerLogin {
  const begin = (): ServerLogin | undefined => (mechanism.value as (() => ServerLogin) | null)?.()
  let login = begin()
  const step: ServerLogin['step'] = async message => {
    // Copy the message, because it is a slice of the receive buffer, which is reused during the wait.
    const kept = Buffer.from(message)
    await mechanism.settled()
    login ??= begin()
    return login?.step(kept) ?? failure(`its configs are not in effect: ${mechanism.problem ?? 'it was disabled'}`)
  }
  return login ?? { step }
}

/** Configs that are not in effect do not tell who was removed, so they end no session. */
function findRemoval(mechanism: Replaceable<Opened> | undefined, user: string): string | null {
  if (mechanism === undefined) return 'its SASL mechanism was disabled'
  const login = (mechanism.value as (() => ServerLogin) | null)?.()
  return login?.hasUser?.(user) === false ? 'the user was removed from the JAAS config' : null
}

/**
 * Throws if a dynamic option contains a config provider variable such as `${file:...}`, which can occur in metadata
 * written by Kafka. The variable is not resolved here, so its literal text could become a valid password.
 */
function expectNoVariables(config: BrokerConfig, options: ConfigMap): void {
  const dynamic = new Map([...options].filter(([name]) => config.brokerConfig.has(name)))
  const unresolved = variableProblem(dynamic, config.staticConfig)
  if (unresolved !== null) throw new SaslConfigError(unresolved)
}

/** Opens the mechanism with which a controller-only node connects to brokers. Rejects with SaslConfigError. */
export async function openLoginAtBrokers(
  config: BrokerConfig,
  listenerName: string,
  ports: SaslPorts,
  signal: AbortSignal,
): Promise<ClientMechanism> {
  const mechanismOption = MECHANISM_OPTIONS.interBroker
  const mechanism = config.get(mechanismOption)
  expectNoVariables(config, selectOptions(config, listenerName, mechanism))
  const source = {
    options: config.effective,
    staticOptions: config.staticConfig,
    listenerName,
    mechanism,
    mechanismOption,
  }
  return openClient(new SaslSettings(source, ports), ports, signal)
}

async function openClient(settings: SaslSettings, ports: SaslPorts, signal: AbortSignal): Promise<ClientMechanism> {
  const client = await openClientMechanism(settings, ports, signal)
  // As in Kafka, start even without credentials, and fail only at login: a single node never logs in to another.
  return (
    client ?? { name: settings.mechanism, begin: () => ({ step: () => Promise.reject(missingCredentials(settings)) }) }
  )
}

function selectOptions({ effective }: BrokerConfig, listenerName: string, mechanism: string): ConfigMap {
  const prefixes = prefixesOf(listenerName, mechanism)
  const isOwn = (name: string): boolean =>
    (mechanism === 'OAUTHBEARER' || !name.includes('sasl.oauthbearer.')) &&
    prefixes.some(prefix => name.startsWith(prefix) && SETTING.test(name.slice(prefix.length)))
  return new Map([...effective].filter(([name]) => isOwn(name)))
}

function readSessionMsMax({ effective }: BrokerConfig, listenerName: string, mechanism: string): Millis {
  const texts = prefixesOf(listenerName, mechanism).map(prefix => effective.get(prefix + REAUTH))
  const text = texts.find(one => one !== undefined)
  return Math.max(0, Number(validValue(REAUTH, brokerOptions[REAUTH], text)?.value ?? 0))
}

function saslOptionsText(config: BrokerConfig): string {
  return JSON.stringify([...config.effective].filter(([name]) => /(^|\.)sasl\.|\.reauth\.ms$/.test(name)).sort())
}
