import { ErrorCode, errorName, isRetriable } from '#protocol/errors.js'
import { IncrementalAlterConfigs } from '#protocol/messages/incremental-alter-configs.js'
import { OPERATIONS } from '../../config/alter.js'
import type { BrokerConfig } from '../../config/broker-config.js'
import { MIN_ISR, MIN_ISR_DEFAULT } from '../../config/replica-defaults.js'
import { isElrEnabled } from '../../controller/cluster-view.js'
import { hasDefaultMinIsr } from '../../controller/topics/default-min-isr.js'
import { isEmptyDelta, type MetadataDelta, type MetadataSubscriber } from '../../metadata/delta.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import { hasDynamicMinIsr, hasKafkaController } from '../../metadata/replica-marks.js'
import type { ControllerChannel } from '../../peers/controller-channel.js'
import type { Forwarder } from '../../peers/forwarder.js'
import type { Logger } from '../../runtime/ports.js'

export interface StaticMinIsrParts {
  readonly config: BrokerConfig
  readonly image: () => MetadataImage
  readonly forwarder: Pick<Forwarder, 'confirm' | 'deadline'>
  readonly channel: ControllerChannel
  readonly logger: Logger
}

/**
 * Makes this broker's static min.insync.replicas the cluster-wide value, if a default would otherwise override it. The
 * active controller does not know the broker's file, and eligible leader replicas need one value on all nodes.
 */
export class StaticMinIsr implements MetadataSubscriber {
  readonly name = 'static minimum ISR'
  readonly #parts: StaticMinIsrParts
  #state: 'watching' | 'storing' | 'done'

  constructor(parts: StaticMinIsrParts) {
    this.#parts = parts
    this.#state = parts.config.staticConfig.has(MIN_ISR) ? 'watching' : 'done'
  }

  onMetadata(delta: MetadataDelta): void {
    if (this.#state !== 'watching' || isEmptyDelta(delta) || !this.#isOverridden()) return
    // A new minimum clears the ELR, from which partitions without a leader get their next one. So wait for them.
    const topics = [...this.#parts.image().topics.all()]
    if (topics.some(({ partitions }) => partitions.some(({ elr, isr }) => isr.length === 0 && elr.length > 0))) return
    this.#state = 'storing'
    this.#store().catch((error: unknown) => {
      this.#parts.logger.debug({ error: String(error) }, `cannot store ${MIN_ISR} in the cluster yet`)
      this.#state = 'watching'
    })
  }

  get #wanted(): number {
    return Number(this.#parts.config.staticConfig.get(MIN_ISR))
  }

  #isOverridden(): boolean {
    const image = this.#parts.image()
    const { configs } = image
    if (hasDynamicMinIsr(image) || hasKafkaController(image.cluster)) return false
    if (this.#wanted !== 1 && isElrEnabled(image)) return true
    const hasDefault = (topic: string) => hasDefaultMinIsr(configs.of(ResourceType.TOPIC, topic))
    return this.#wanted !== MIN_ISR_DEFAULT && configs.resourceNames(ResourceType.TOPIC).some(hasDefault)
  }

  async #store(): Promise<void> {
    const { forwarder, channel, logger } = this.#parts
    // Read the latest metadata first, so as not to replace a value that a user has set since.
    await forwarder.confirm(forwarder.deadline())
    if (!this.#isOverridden()) {
      this.#state = 'watching'
      return
    }

    const configs = [{ name: MIN_ISR, configOperation: OPERATIONS.set, value: String(this.#wanted) }]
    const request = {
      resources: [{ resourceType: ResourceType.BROKER, resourceName: '', configs }],
      validateOnly: false,
    }
    const { responses } = await channel.call(IncrementalAlterConfigs, request, forwarder.deadline())
    const { errorCode, errorMessage } = responses[0]!
    const setting = `${MIN_ISR}=${this.#wanted}`
    if (isRetriable(errorCode)) throw new Error(errorName(errorCode))
    this.#state = 'done'
    if (errorCode !== ErrorCode.NONE) {
      const cause = `${setting} of this node cannot be stored in the cluster: ${errorMessage ?? errorName(errorCode)}`
      logger.warn({}, `${cause}. To apply it, run: ottla configs set --cluster ${setting}`)
      return
    }

    const applied = `${setting} of this node now applies to the whole cluster, even if you remove the line or the node`
    if (this.#wanted >= MIN_ISR_DEFAULT) logger.info({}, applied)
    else {
      const risk = `Topics that needed ${MIN_ISR_DEFAULT} in-sync replicas by default now acknowledge writes with one copy`
      logger.warn({}, `${applied}. ${risk}. To undo it, run: ottla configs set --cluster ${MIN_ISR}=${MIN_ISR_DEFAULT}`)
    }
  }
}
