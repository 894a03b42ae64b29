import type { BrokerConfig } from '../../config/broker-config.js'
import type { BalancerDriver } from '../../controller/balancer/balancer-driver.js'
import type { MoveCounts } from '../../controller/balancer/journal.js'
import type { ControllerWatcher } from '../../controller/controller-driver.js'
import type { MetadataDelta } from '../../metadata/delta.js'
import type { MetadataImage } from '../../metadata/image.js'
import type { BalancerParts, startBalancer } from './start-balancer.js'

let start: typeof startBalancer | null = null

/** Loads the balancer module, so that a controller can later start the balancer synchronously. */
export async function loadBalancer(): Promise<void> {
  start ??= (await import('./start-balancer.js')).startBalancer
}

/**
 * Starts the balancer on the active controller if automatic balancing is enabled, or if its stored state must be
 * cleaned up. The balancer's code is loaded only then.
 */
export class BalancerSwitch implements ControllerWatcher {
  driver: BalancerDriver | null = null
  readonly counts: MoveCounts = {}
  readonly #parts: BalancerParts
  /** The active controller's latest image and configuration, kept until the balancer's code has loaded. */
  #waiting: { readonly image: MetadataImage; readonly config: BrokerConfig } | null = null
  #isLoading = false

  constructor(parts: Omit<BalancerParts, 'counts'>) {
    this.#parts = { ...parts, counts: this.counts }
  }

  replayed(image: MetadataImage, config: BrokerConfig, delta: MetadataDelta | null): void {
    if (this.driver !== null) {
      if (delta !== null) this.driver.replayed(delta, config)
      return
    }
    const isNeeded = config.get('auto.balance.enable') || config.clusterConfig.has('auto.balance.state')
    this.#waiting = isNeeded ? { image, config } : null
    if (isNeeded) this.#start()
  }

  dropped(): void {
    this.driver?.close()
    this.driver = null
    this.#waiting = null
  }

  #start(): void {
    if (this.#waiting === null) return
    if (start !== null) {
      this.driver = start(this.#parts, this.#waiting.image, this.#waiting.config)
      this.#waiting = null
    } else if (!this.#isLoading) {
      this.#isLoading = true
      loadBalancer()
        .then(() => this.#start())
        .catch((err: unknown) => this.#parts.ports.logger.error({ err }, 'cannot load automatic balancing'))
    }
  }
}
