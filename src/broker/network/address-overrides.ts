import type { BrokerConfig } from '../../config/broker-config.js'
import { readMap } from '../../config/listeners.js'
import type { Network } from '../../runtime/ports.js'

const OPTION = 'max.connections.per.ip.overrides'

/** Resolves the hosts in `max.connections.per.ip.overrides` to addresses when the option changes, as Kafka does. */
export class AddressOverrides {
  readonly #network: Network
  /** The option value that `update` last saw. Reset to null after a failed DNS lookup, to force a retry. */
  #text: string | null = ''
  #byAddress: ReadonlyMap<string, number> = new Map()

  constructor(network: Network) {
    this.#network = network
  }

  get byAddress(): ReadonlyMap<string, number> {
    return this.#byAddress
  }

  /**
   * Resolves the override hosts if the option has changed. Throws if a host cannot be resolved. In that case the other
   * hosts' limits still apply, and the next call retries the lookups.
   */
  async update(config: BrokerConfig): Promise<void> {
    const text = config.get(OPTION)
    if (text === this.#text) return
    this.#text = text
    const read = readMap(OPTION, text)
    const entries = read.ok ? [...read.value] : []
    const results = await Promise.allSettled(
      entries.map(async ([host, count]) => [await this.#network.addressOf(host), Number(count)] as const),
    )
    // Discard the results if the option has changed again during the lookups.
    if (this.#text !== text) return
    this.#byAddress = new Map(results.flatMap(result => (result.status === 'fulfilled' ? [result.value] : [])))
    const errors = results.flatMap(result => (result.status === 'rejected' ? [result.reason as Error] : []))
    if (errors.length === 0) return
    this.#text = null
    throw new Error(`${OPTION}: ${errors.map(({ message }) => message).join('; ')}`, { cause: errors[0] })
  }
}
