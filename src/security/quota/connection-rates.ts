import { entryOf } from '../../base/lists.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import type { MetadataDelta, MetadataSubscriber } from '../../metadata/delta.js'
import type { MetadataImage } from '../../metadata/image.js'
import type { Clock, Logger, Millis, Network } from '../../runtime/ports.js'
import { quotaWindows } from './client-quotas.js'
import { Meters } from './meters.js'
import { Rate, type Windows } from './rate.js'

/** The default of `max.connection.creation.rate`. */
const UNLIMITED = 2 ** 31 - 1

export interface ConnectionRatesParts {
  readonly config: () => BrokerConfig
  readonly clock: Clock
  readonly network: Pick<Network, 'addressOf'>
  readonly logger: Logger
}

/** Limits the rate of new connections per client address, per listener and per node (KIP-612). */
export class ConnectionRates implements MetadataSubscriber {
  readonly name = 'connection rates'
  readonly #parts: ConnectionRatesParts
  readonly #windows: Windows
  readonly #ofAddresses: Meters<Rate>
  readonly #ofListeners = new Map<string, Rate>()
  /** When each listener admitted its last connection. */
  readonly #admittedAt = new Map<string, Millis>()
  /** The `connection_creation_rate` quota of each address. The default quota has the key null. */
  #limits: ReadonlyMap<string | null, number> = new Map()
  /** The address of each host that has a quota; null if the host cannot be resolved. */
  #addresses: ReadonlyMap<string, Promise<string | null>> = new Map()

  constructor(parts: ConnectionRatesParts) {
    this.#parts = parts
    this.#windows = quotaWindows(parts.config())
    this.#ofAddresses = new Meters(() => new Rate(this.#windows))
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    if (!delta.clientQuotasChanged) return
    const limits = new Map<string | null, number>()
    const addresses = new Map<string, Promise<string | null>>()
    for (const { entity, quotas } of image.clientQuotas.all()) {
      const perSecond = quotas.get('connection_creation_rate')
      if (perSecond === undefined) continue
      const host = entity[0]?.entityName ?? null
      limits.set(host, perSecond)
      if (host === null) continue
      const resolving = this.#addresses.get(host) ?? this.#resolve(host)
      addresses.set(host, resolving)
      void resolving.then(address => address !== null && limits.set(address, perSecond))
    }
    this.#limits = limits
    this.#addresses = addresses
  }

  #resolve(host: string): Promise<string | null> {
    return this.#parts.network.addressOf(host).catch((error: Error) => {
      this.#parts.logger.warn({ host, error: error.message }, 'cannot apply connection_creation_rate: unknown host')
      return null
    })
  }

  /** Applies an address's rate limit. Returns 0 to admit the connection, or how long to wait before closing it. */
  takeForAddress(address: string): Millis {
    const perSecond = this.#limits.get(address) ?? this.#limits.get(null)
    if (perSecond === undefined) return 0
    const now = this.#parts.clock.now()
    return this.#take([[this.#ofAddresses.of(address, '', now), perSecond]], now)
  }

  /**
   * Applies the listener's and the node's rate limits. Returns 0 to admit the connection, or how long it must wait.
   * `pool` is the listener kind, broker or controller; the node's limit applies to each kind separately. It is null for
   * the inter-broker listener, which is exempt from the node's limit.
   */
  takeForListener(listener: string, pool: string | null): Millis {
    const config = this.#parts.config()
    const option = 'max.connection.creation.rate'
    const hasOwn = config.effective.has(`listener.name.${listener.toLowerCase()}.${option}`)
    const limits: [Rate, number][] = []
    if (hasOwn) limits.push([this.#rateOf(listener), config.getForListener(listener, option)])
    if (pool !== null && config.get(option) < UNLIMITED) limits.push([this.#rateOf(pool), config.get(option)])
    const now = this.#parts.clock.now()
    // As in Kafka, admit at least one connection per quota window, however low the limit is.
    const isDue = now - (this.#admittedAt.get(listener) ?? -Infinity) >= this.#windows.lengthMs
    const waitMs = this.#take(isDue ? limits.map(([rate]) => [rate, Infinity]) : limits, now)
    if (waitMs === 0) this.#admittedAt.set(listener, now)
    return waitMs
  }

  #rateOf(name: string): Rate {
    return entryOf(this.#ofListeners, name, () => new Rate(this.#windows))
  }

  #take(limits: readonly (readonly [Rate, number])[], now: Millis): Millis {
    const { lengthMs } = this.#windows
    const waits = limits.map(([rate, perSecond]) => rate.throttleMs(perSecond, now, 1))
    const waitMs = Math.min(lengthMs, Math.max(0, ...waits))
    if (waitMs === 0) for (const [rate] of limits) rate.record(1, now)
    return waitMs
  }
}
