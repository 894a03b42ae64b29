import type { ListenerKind } from '#protocol/schema.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { type Endpoint, SECURITY_PROTOCOLS } from '../../config/listeners.js'
import type { RegisteredEndpoint } from '../../metadata/image.js'

export interface BoundListener {
  readonly name: string
  readonly kind: ListenerKind
  /** The advertised host. */
  readonly host: string
  readonly port: number
}

/** The advertised addresses of a node. Ports are known once its listeners are open. */
export class NodeIdentity {
  readonly #config: BrokerConfig
  readonly #hostname: string
  readonly #ports = new Map<string, number>()

  constructor(config: BrokerConfig, hostname: string) {
    this.#config = config
    this.#hostname = hostname
  }

  /** Records the port on which a listener was opened. */
  bound(name: string, port: number): void {
    this.#ports.set(name, port)
  }

  /** `advertised.listeners`, as the broker registers them. */
  get brokerListeners(): RegisteredEndpoint[] {
    return this.#config.node.advertisedListeners.map(endpoint => this.#registered(endpoint))
  }

  /** The listeners that the controller registers. */
  get controllerListeners(): RegisteredEndpoint[] {
    return this.#config.node.advertisedControllerListeners.map(endpoint => this.#registered(endpoint))
  }

  /** All listeners with their advertised addresses. */
  get listeners(): BoundListener[] {
    const { brokerListeners } = this.#config.node
    return this.#config.node.listeners.map(({ name, host }) => {
      const isForBrokers = brokerListeners.some(listener => listener.name === name)
      const advertised = [...this.brokerListeners, ...this.controllerListeners].find(listener => listener.name === name)
      return {
        name,
        kind: isForBrokers ? 'broker' : 'controller',
        host: advertised?.host ?? host ?? this.#hostname,
        port: this.#ports.get(name) ?? 0,
      }
    })
  }

  #registered({ name, host, port, securityProtocol }: Endpoint): RegisteredEndpoint {
    return {
      name,
      host: host ?? this.#hostname,
      port: port === 0 ? (this.#ports.get(name) ?? 0) : port,
      securityProtocol: SECURITY_PROTOCOLS.indexOf(securityProtocol),
    }
  }
}
