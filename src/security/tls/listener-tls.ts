import type { BrokerConfig } from '../../config/broker-config.js'
import type { SecurityProtocol } from '../../config/listeners.js'
import { listenerPrefix } from '../../config/options.js'
import type { SystemProperties } from '../../config/system-properties.js'
import type { Clock, Logger, Millis, TlsContext, TlsEngine, TlsSettings } from '../../runtime/ports.js'
import { DAY_MS } from '../../runtime/x509/validity.js'
import { checkRevocationIsOff, jvmTrustStore, withDefaultTrustStore } from './jvm-properties.js'
import { type PrincipalRules, parsePrincipalRules } from './principal-rules.js'
import { buildSettings, OUTGOING_DEFAULTS, openSslName, outgoingProblem } from './settings.js'
import { listenerSslValues, type SslValues } from './ssl-values.js'
import {
  expiryWarnings,
  findUnusableIdentity,
  identityWarnings,
  isTrustedBy,
  replacementProblem,
  trustProblem,
} from './store-checks.js'
import { readStoreFiles, type StoreDisk, type StoreFiles } from './store-files.js'
import { matchesKey, openStores, type Stores } from './stores.js'

/** The pause before refused store files are tried again, because a certificate may have become valid meanwhile. */
const RETRY_MS: Millis = 60_000

const KEY_STORE_OPTION = /^ssl\.key(store)?\./
/** Matches the options that decide which client certificates are accepted, and which principal they get. */
const ADMISSION_OPTION = /^ssl\.(client\.auth|truststore\.|principal\.)/

/** The stores' `version` while all clients are refused. It equals no real file hash, so reloading keeps being tried. */
const REFUSING = 'refusing'

/** Describes whether a node accepts connections on a listener, and whether it connects to other nodes through it. */
export interface ListenerUse {
  readonly name: string
  readonly protocol: SecurityProtocol
  /** Whether this node accepts connections on the listener. False for the controller listener of a broker-only node. */
  readonly listens: boolean
  readonly isInterBroker: boolean
  /** Whether the node uses this listener's TLS options to connect to other nodes. */
  readonly connects: boolean
  readonly advertisedHost: string | null
}

/** Whether other nodes use the inter-broker listener, and the controller listener. */
export type ListenerPeers = Readonly<Record<'interBroker' | 'controller', boolean>>

export interface ListenerTlsPorts {
  readonly clock: Clock
  readonly disk: StoreDisk
  readonly logger: Logger
  readonly engine: TlsEngine
  readonly systemProperties: SystemProperties
}

interface Loaded {
  readonly values: SslValues
  readonly version: string
  readonly stores: Stores
  readonly rules: PrincipalRules
  readonly server: TlsContext
  client: TlsContext | null
  readonly settings: { server?: TlsSettings; client?: TlsSettings }
}

/**
 * Loads and reloads the key store and trust store of one listener. A reload affects only new connections. If changed
 * files cannot be loaded, the previous stores stay in use. If changed options for client certificates cannot be
 * applied, the listener refuses all clients instead of keeping the old rules.
 */
export class ListenerTls {
  readonly #use: ListenerUse
  readonly #ports: ListenerTlsPorts
  readonly #jvmTrustStore: Partial<SslValues>
  #loaded: Loaded
  /** The most recently configured options. They differ from `#loaded.values` if loading them has failed. */
  #values: SslValues
  #polledVersion = ''
  #refused = { version: '', retryAt: 0 }
  #expiryCheckAt: Millis = 0

  constructor(use: ListenerUse, config: BrokerConfig, ports: ListenerTlsPorts) {
    this.#use = use
    this.#ports = ports
    this.#jvmTrustStore = jvmTrustStore(ports.systemProperties, ports.disk)
    this.#values = this.#valuesOf(config)
    this.#loaded = this.#load(this.#values, readStoreFiles(this.#values, ports.disk))
    const ownOption = `${listenerPrefix(use.name)}ssl.client.auth`
    const isIgnored = use.listens && use.protocol === 'SASL_SSL' && !config.effective.has(ownOption)
    if (isIgnored && config.get('ssl.client.auth') !== 'none') {
      this.#warn(`ssl.client.auth does not apply to SASL_SSL listeners; set ${ownOption}`)
    }
    this.#warnAboutStores()
  }

  get server(): TlsContext {
    return this.#loaded.server
  }

  get client(): TlsContext {
    const problem = outgoingProblem(this.#loaded.values)
    if (problem !== null) return { ...this.server, connect: () => Promise.reject(new Error(problem)) }
    this.#loaded.client ??= this.#contextOf(this.#loaded.values, this.#loaded.stores, 'client')
    return this.#loaded.client
  }

  /** Returns the TLS settings for one side of a connection. The result is cached until the next reload. */
  settings(side: 'server' | 'client'): TlsSettings {
    const { settings, values, stores } = this.#loaded
    // If the options for outgoing connections are invalid, use their defaults. That is safe, because only the web
    // console uses these client settings, and only to connect to its own node.
    const usable = outgoingProblem(values) === null ? values : { ...values, ...OUTGOING_DEFAULTS }
    settings[side] ??= buildSettings(usable, stores, side, this.#ports.engine.cipherSuites)
    return settings[side]
  }

  get rules(): PrincipalRules {
    return this.#loaded.rules
  }

  /** Validates a proposed configuration, and throws if this listener could not or must not apply it. */
  checkChange(next: BrokerConfig): void {
    const { name, connects } = this.#use
    const values = this.#valuesOf(next)
    const problem = connects && outgoingProblem(this.#values) === null ? outgoingProblem(values) : null
    if (problem !== null) throw new Error(problem)
    // If a store location is set dynamically, check the file even when no option changes. In Kafka, setting the same
    // location again is the way to reload a store.
    const namesFile = ['key', 'trust'].some(kind =>
      next.brokerConfig.has(`${listenerPrefix(name)}ssl.${kind}store.location`),
    )
    if (!namesFile && isSame(values, this.#values)) return
    const files = readStoreFiles(values, this.#ports.disk)
    if (files.version !== this.#loaded.version) this.#checkReplacement(this.#load(values, files))
  }

  /** Tells why the store files, as they are now, would fail the next start or the connections from other nodes. */
  findRestartProblem(peers: ListenerPeers): string | null {
    const { listens, connects, isInterBroker } = this.#use
    try {
      const files = readStoreFiles(this.#values, this.#ports.disk)
      const { stores } = files.version === this.#loaded.version ? this.#loaded : this.#load(this.#values, files)
      if (!connects || !(isInterBroker ? peers.interBroker : peers.controller)) return null
      const unusable = listens ? findUnusableIdentity(stores, this.#ports.clock.wallTime()) : null
      return unusable ?? trustProblem(this.#loaded.stores, stores)
    } catch (error) {
      return (error as Error).message
    }
  }

  onOptions(config: BrokerConfig): void {
    try {
      this.#values = this.#valuesOf(config)
      this.#reload(readStoreFiles(this.#values, this.#ports.disk))
    } catch (error) {
      this.#warn(`keeping the current TLS configs: ${(error as Error).message}`)
    }
  }

  /** Reloads changed store files. It waits until two polls see the same content, to avoid half-written files. */
  poll(): void {
    const files = readStoreFiles(this.#values, this.#ports.disk)
    if (files.version === this.#polledVersion) this.#reload(files)
    this.#polledVersion = files.version
    if (this.#ports.clock.now() >= this.#expiryCheckAt) this.#warnAboutExpiry()
  }

  #reload(files: StoreFiles): void {
    const { clock, logger } = this.#ports
    const wasRefused = files.version === this.#refused.version
    if (files.version === this.#loaded.version || (wasRefused && clock.now() < this.#refused.retryAt)) return
    try {
      const next = this.#load(this.#values, files)
      // Check that the new stores may replace the old ones. Skip that if options have changed, unless a key does not
      // match its certificate. Changed options were validated when they were set. Besides, after a restart the old
      // stores are those of the static configuration, which may legitimately be quite different.
      if (isSame(next.values, this.#loaded.values) || !next.stores.identities.every(matchesKey))
        this.#checkReplacement(next)
      this.#loaded = next
    } catch (error) {
      this.#refused = { version: files.version, retryAt: clock.now() + RETRY_MS }
      if (!wasRefused) this.#warn(`keeping the current TLS stores: ${(error as Error).message}`)
      if (!isSame(this.#values, this.#loaded.values)) this.#reloadWithCurrentKeyStore()
      return
    }
    this.#refused = { version: '', retryAt: 0 }
    const { serialNumber, validTo } = this.#loaded.stores.identities[0]?.chain[0] ?? {}
    logger.info({ listener: this.#use.name, serialNumber, validTo }, 'reloaded the TLS stores')
    this.#warnAboutStores()
  }

  /**
   * Applies the new options but keeps the current key store, so that a bad key store does not block other changes. If
   * that fails too and the rules for client certificates have changed, the listener refuses all clients.
   */
  #reloadWithCurrentKeyStore(): void {
    const current = this.#loaded.values
    const values = { ...this.#values, ...optionsMatching(KEY_STORE_OPTION, current) }
    const files = readStoreFiles(values, this.#ports.disk)
    if (files.version === this.#loaded.version) return
    try {
      const next = this.#load(values, files)
      if (isSame(values, current) || !next.stores.identities.every(matchesKey)) this.#checkReplacement(next)
      this.#loaded = next
    } catch (error) {
      const isAdmissionSame = isSame(
        optionsMatching(ADMISSION_OPTION, values),
        optionsMatching(ADMISSION_OPTION, current),
      )
      if (this.#use.listens && values['ssl.client.auth'] !== 'none' && !isAdmissionSame) this.#refuseAll(error as Error)
    }
  }

  /** Refuses all clients until the new options load. It does so by demanding a certificate while trusting no CA. */
  #refuseAll(cause: Error): void {
    if (this.#loaded.version === REFUSING) return
    const server: TlsSettings = { ...this.settings('server'), clientAuth: 'required', trusted: [] }
    this.#loaded = {
      ...this.#loaded,
      version: REFUSING,
      server: this.#ports.engine.createContext(server),
      settings: { server },
    }
    const text = 'refusing all clients, because the changed configs for client certificates cannot be applied'
    this.#ports.logger.error({ listener: this.#use.name }, `${text}: ${cause.message}`)
  }

  #valuesOf(config: BrokerConfig): SslValues {
    return withDefaultTrustStore(listenerSslValues(config, this.#use.name, this.#use.protocol), this.#jvmTrustStore)
  }

  /** Opens the stores and builds the TLS context. As in Kafka, options that the listener never uses may be invalid. */
  #load(values: SslValues, files: StoreFiles): Loaded {
    const { listens, connects, protocol } = this.#use
    const verifiesClients = listens && values['ssl.client.auth'] !== 'none'
    if (verifiesClients || connects) checkRevocationIsOff(this.#ports.systemProperties)
    const stores = openStores(values, files.read, verifiesClients || connects)
    // If this node only connects to the listener, as a broker does to the controller listener, build a client context
    // instead. That way invalid options still fail at load time.
    const server = this.#contextOf(values, stores, listens ? 'server' : 'client')
    if (this.#use.listens && stores.identities.length === 0) {
      throw new Error('TLS needs a key store; set ssl.keystore.location (`ottla certificates` creates one)')
    }
    // Called only to throw if a certificate's dates are unreadable. Otherwise the periodic expiry check would throw.
    expiryWarnings(stores, this.#ports.clock.wallTime())
    if (listens && values['ssl.client.auth'] === 'required' && stores.trusted === null) {
      throw new Error(
        'ssl.client.auth=required without a trust store would admit certificates of all public authorities; ' +
          'set ssl.truststore.location',
      )
    }
    const text = values['ssl.principal.mapping.rules']
    const usesRules = verifiesClients && protocol === 'SSL'
    const rules: PrincipalRules = usesRules ? parsePrincipalRules(text) : name => parsePrincipalRules(text)(name)
    return { values, version: files.version, stores, rules, server, client: null, settings: {} }
  }

  #contextOf(values: SslValues, stores: Stores, side: 'server' | 'client'): TlsContext {
    const { engine } = this.#ports
    return engine.createContext(buildSettings(values, stores, side, engine.cipherSuites))
  }

  #checkReplacement({ stores, values }: Loaded): void {
    const current = this.#loaded.stores
    const problem =
      replacementProblem(current, stores, values, this.#ports.clock.wallTime()) ??
      (this.#use.connects ? trustProblem(current, stores) : null)
    if (problem !== null) throw new Error(problem)
  }

  #warnAboutStores(): void {
    const { stores, values } = this.#loaded
    for (const warning of identityWarnings(stores, this.#use.advertisedHost)) this.#warn(warning)
    if (this.#use.isInterBroker && !isTrustedBy(stores, stores)) {
      this.#warn('the trust store does not accept the own certificate, so brokers with these stores refuse each other')
    }
    if (this.#use.listens && values['ssl.client.auth'] !== 'none' && stores.trusted === null) {
      this.#warn('ssl.client.auth without a trust store accepts certificates of all public authorities')
    }
    const problem = this.#use.connects ? outgoingProblem(values) : null
    if (problem !== null) this.#warn(`connections to other nodes will fail: ${problem}`)
    const missing = values['ssl.cipher.suites'].filter(name => !this.#ports.engine.cipherSuites.has(openSslName(name)))
    if (missing.length > 0) this.#warn(`these entries of ssl.cipher.suites are not available: ${missing.join(', ')}`)
    this.#warnAboutExpiry()
  }

  #warnAboutExpiry(): void {
    const { clock } = this.#ports
    this.#expiryCheckAt = clock.now() + DAY_MS
    for (const warning of expiryWarnings(this.#loaded.stores, clock.wallTime())) this.#warn(warning)
  }

  #warn(message: string): void {
    this.#ports.logger.warn({ listener: this.#use.name }, message)
  }
}

function optionsMatching(pattern: RegExp, values: SslValues): Partial<SslValues> {
  return Object.fromEntries(Object.entries(values).filter(([name]) => pattern.test(name)))
}

function isSame(a: Partial<SslValues>, b: Partial<SslValues>): boolean {
  return JSON.stringify(a) === JSON.stringify(b)
}
