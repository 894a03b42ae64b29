import type { NamedValue } from '../../config/alter.js'
import { AUTHORIZER_OPTIONS } from '../../config/authorizer.js'
import { variableProblem } from '../../config/broker-change.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { type Endpoint, type SecurityProtocol, usesSasl, usesTls } from '../../config/listeners.js'
import { describeProblem } from '../../config/problem.js'
import { addedSecurityProblems } from '../../config/security/problems.js'
import type { OptionsProblem } from '../../handlers/support/checked-options.js'
import { createDialer } from '../../peers/dialer.js'
import { type PeerNetwork, Reachability } from '../../peers/reachability.js'
import { SilentConnections } from '../../peers/silent-connections.js'
import { OnceLog } from '../../runtime/once-log.js'
import type { Logger } from '../../runtime/ports.js'
import { nodeClientId, ROTATION_GUIDE } from '../../security/node-login.js'
import { quoted } from '../../security/sasl/login-steps.js'
import type { ClientMechanism, ListenerMechanisms } from '../../security/sasl/mechanism.js'
import type { NodeSasl, NodeSaslParts } from '../../security/sasl/node-sasl.js'
import type { NodeTls } from '../../security/tls/node-tls.js'
import type { GateTls, ListenerSecurity } from '../../server/gate.js'
import { withStoredOptions } from '../dynamic-config.js'
import type { BrokerPorts } from '../ports.js'
import { listenersProblem, prefixProblem } from './listener-changes.js'
import { RefusedNodes } from './refused-nodes.js'
import { expectNoIgnoredProperties } from './security-properties.js'

/** How this node logs in to other brokers, or to controllers. */
export interface OwnLogin {
  readonly peer: 'interBroker' | 'controller'
  readonly mechanism: ClientMechanism
}

/** TLS and SASL of a node, for its listeners and its connections to other nodes. Loads their code on demand. */
export class NodeSecurity {
  /** The networks for connections to other brokers and to controllers. They work after `open`. */
  readonly toBrokers: PeerNetwork
  readonly toControllers: PeerNetwork
  readonly refusedNodes: RefusedNodes
  readonly #config: BrokerConfig
  readonly #ports: BrokerPorts
  readonly #peersLogger: Logger
  /** The configuration with the dynamic configs. */
  #current: BrokerConfig
  #tls: NodeTls | null = null
  #sasl: NodeSasl | null = null
  /**
   * The login at controllers from the static configs, until the metadata is published. The dynamic configs on this
   * node's disk may have a wrong password, whose correction the node can fetch only after a login. So each refusal
   * switches between the two.
   */
  #staticLogin: { readonly mechanism: ClientMechanism; isTried: boolean } | null = null
  #replacesSilent: boolean
  #isClosed = false

  constructor(config: BrokerConfig, ports: BrokerPorts) {
    this.#config = config
    this.#current = config
    this.refusedNodes = new RefusedNodes(ports.clock)
    this.#replacesSilent = config.get('sick.broker.timeout.ms') > 0
    this.#ports = { ...ports, logger: ports.logger.child({ component: 'security' }) }
    this.#peersLogger = ports.logger.child({ component: 'peers' })
    const { interBrokerListenerName, controllerListenerNames } = config.node
    this.toBrokers = this.#dialer(interBrokerListenerName, 'interBroker')
    this.toControllers = this.#dialer(controllerListenerNames[0] ?? '', 'controller')
  }

  /** Reads keys, certificates and login settings. Rejects with a message for the operator. */
  async open(metadata: Pick<NodeSaslParts, 'image' | 'stored' | 'peerLogins'>): Promise<void> {
    const config = this.#config
    const { listeners, controllerListenerNames } = config.node
    const names = [...listeners.map(({ name }) => name), ...controllerListenerNames.slice(0, 1)]
    const protocols = names.map(name => this.#protocolOf(name))
    try {
      if (this.#ports.systemProperties !== undefined) {
        await expectNoIgnoredProperties(config, this.#ports.systemProperties, this.#ports.disk)
      }
      if (protocols.some(usesTls)) {
        const { openNodeTls } = await import('../../security/tls/node-tls.js')
        this.#tls = await openNodeTls(config, this.#ports)
      }
      if (protocols.some(usesSasl)) {
        const { NodeSasl } = await import('../../security/sasl/node-sasl.js')
        const { web, systemProperties = new Map() } = this.#ports
        if (web === undefined) throw new Error('SASL needs the port web')
        this.#sasl = await NodeSasl.open({ config, ports: { ...this.#ports, web, systemProperties }, ...metadata })
      }
      // Apply the dynamic options from this node's disk now, because controllers authenticate each other before any
      // metadata is published. Otherwise a replaced password or trust store would work again during the start.
      if (controllerListenerNames.some(name => this.#protocolOf(name) !== 'PLAINTEXT')) {
        const stored = withStoredOptions(config, metadata.stored().storedRecords())
        const mechanism = this.#sasl?.controller
        if (stored !== null) void this.onOptions(stored)
        if (stored !== null && mechanism?.user !== undefined) this.#staticLogin = { mechanism, isTried: false }
      }
    } finally {
      if (this.#isClosed) this.close()
    }
    if (this.#isClosed) throw new Error('the node was stopped before it was ready')
  }

  /** The TLS contexts of this node. Null before `open`, or if the node does not use TLS. */
  get tls(): NodeTls | null {
    return this.#tls
  }

  get ownLogins(): OwnLogin[] {
    return (['interBroker', 'controller'] as const).flatMap(peer => {
      const mechanism = this.#sasl?.[peer] ?? null
      return mechanism === null ? [] : { peer, mechanism }
    })
  }

  /** Returns the TLS and SASL settings of a listener, or null for a PLAINTEXT listener. */
  ofListener({ name, securityProtocol: protocol }: Endpoint): ListenerSecurity | null {
    if (protocol === 'PLAINTEXT') return null
    return {
      protocol,
      tls: usesTls(protocol) ? listenerTls(this.#tls!, name) : null,
      mechanisms: usesSasl(protocol) ? (): ListenerMechanisms => this.#sasl!.listener(name)! : null,
      messageBytesMax: this.#config.getForListener(name, 'sasl.server.max.receive.size'),
      failureDelayMs: this.#config.get('connection.failed.authentication.delay.ms'),
      onNodeLogin: (nodeId, { clientAddress: address }, reason) => {
        if (reason === null) this.refusedNodes.forget(nodeId, name)
        else this.refusedNodes.add(nodeId, { listener: name, address, reason })
      },
    }
  }

  /**
   * Validates proposed option changes, and returns an error message or null. It checks only the affected settings, so
   * that a missing file or a bad stored option does not block other changes. `next` is the resulting configuration, or
   * null if the options belong to another node.
   */
  checkChange(changes: readonly NamedValue[], next: BrokerConfig | null): OptionsProblem {
    const changesOf = (pattern: RegExp) => changes.filter(({ name }) => pattern.test(name))
    const ofAuthorizer = changes.find(({ name, value }) => value !== null && AUTHORIZER_OPTIONS.includes(name))
    if (ofAuthorizer !== undefined) {
      return `${ofAuthorizer.name} takes effect only at start. Change it in the static configuration, and restart the node`
    }
    const ofSasl = changesOf(/(^|\.)sasl\./)
    if (next === null) return ofSasl.length === 0 ? null : this.#checkSasl(ofSasl, null)
    const values = new Map(changes.map(({ name, value }) => [name, value ?? '']))
    const problem =
      variableProblem(values, next.staticConfig) ??
      (changesOf(/^listener(s|\.security\.protocol\.map)$/).length > 0 ? listenersProblem(next) : null) ??
      this.#checkTls(changesOf(/(^|\.)ssl\./), next)
    if (problem !== null) return problem
    const [added] = addedSecurityProblems(this.#current, next)
    const ineffective = added === undefined ? null : describeProblem(added, null)
    if (this.#sasl === null || ofSasl.length === 0) return ineffective
    return this.#checkSasl(ofSasl, next).then(found => found ?? ineffective)
  }

  #checkTls(changes: readonly NamedValue[], next: BrokerConfig): string | null {
    if (this.#tls === null || changes.length === 0) return null
    const setNames = changes.filter(({ value }) => value !== null).map(({ name }) => name)
    return (
      prefixProblem(setNames) ??
      this.#tls.checkChange(
        next,
        changes.map(({ name }) => name),
      )
    )
  }

  async #checkSasl(changes: readonly NamedValue[], next: BrokerConfig | null): Promise<string | null> {
    const { saslOptionProblem } = await import('../../security/sasl/changed-options.js')
    const withSasl = [...this.#config.node.securityProtocols].filter(([, protocol]) => usesSasl(protocol))
    const listenerNames = next === null ? null : withSasl.map(([name]) => name)
    const problem = changes.map(change => saslOptionProblem(change, listenerNames)).find(text => text !== null)
    return problem ?? (next === null ? null : this.#sasl!.checkChange(next))
  }

  /** Applies changed options. Resolves when the new SASL settings are in effect, or have failed. */
  async onOptions(config: BrokerConfig): Promise<void> {
    this.#current = config
    this.#staticLogin = null
    this.#replacesSilent = config.get('sick.broker.timeout.ms') > 0
    this.#tls?.onOptions(config)
    await this.#sasl?.onOptions(config)
  }

  close(): void {
    this.#isClosed = true
    this.toBrokers.silence?.close()
    this.toControllers.silence?.close()
    this.#tls?.close()
    this.#sasl?.close()
  }

  #protocolOf(listenerName: string): SecurityProtocol {
    return this.#config.node.securityProtocols.get(listenerName.toUpperCase()) ?? 'PLAINTEXT'
  }

  #dialer(listenerName: string, peer: OwnLogin['peer']): PeerNetwork {
    const { network, clock, logger } = this.#ports
    const protocol = this.#protocolOf(listenerName)
    const refusals = new OnceLog(clock, (fields, message) => logger.error(fields, message))
    const staticLogin = () => (peer === 'controller' ? this.#staticLogin : null)
    const login = () => (staticLogin()?.isTried ? staticLogin()!.mechanism : this.#sasl![peer])
    const onRefused = (): void => {
      refusals.warn({ listener: listenerName }, explainRefusal(listenerName, login()))
      const other = staticLogin()
      if (other !== null) other.isTried = !other.isTried
    }
    const dialer = createDialer({
      network,
      clock,
      clientId: nodeClientId(this.#config.node.nodeId),
      onRefused,
      log: new OnceLog(clock, (fields, message) => logger.warn({ ...fields, listener: listenerName }, message)),
      security: () => ({
        tls: usesTls(protocol) ? this.#tls!.client(listenerName) : null,
        mechanism: usesSasl(protocol) ? login() : null,
      }),
    })
    return {
      ...dialer,
      reachability: new Reachability(peer === 'controller' ? peer : 'broker', clock, this.#peersLogger),
      silence: new SilentConnections({
        network: dialer,
        clock,
        logger: this.#peersLogger,
        isEnabled: () => this.#replacesSilent,
      }),
    }
  }
}

function explainRefusal(listenerName: string, mechanism: ClientMechanism | null): string {
  const { name = 'SASL', user } = mechanism ?? {}
  const option = `listener.name.${listenerName}.${name}.sasl.jaas.config`.toLowerCase()
  const login = `${name} login${user === undefined ? '' : ` as user ${quoted(user)}`}`
  return (
    `another node refuses this node's ${login} on listener ${listenerName}. ` +
    `Check that ${option} has credentials that all nodes accept, in the properties file and in any dynamic config. ` +
    `This node keeps trying. See ${ROTATION_GUIDE}`
  )
}

function listenerTls(tls: NodeTls, name: string): GateTls {
  return {
    accept: transport => tls.server(name).accept(transport),
    principalOf: certificate => tls.principalOf(name, certificate),
  }
}
