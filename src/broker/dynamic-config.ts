import type { BrokerConfig } from '../config/broker-config.js'
import { MIN_ISR } from '../config/replica-defaults.js'
import { REMOTE_METADATA_TOPIC } from '../config/tiering/tiering-settings.js'
import { type TopicConfig, topicConfigOf } from '../config/topic-config.js'
import { changeWarnings } from '../config/warnings.js'
import { INTERNAL_TOPICS } from '../controller/internal-topics.js'
import type { MetadataDelta, MetadataSubscriber } from '../metadata/delta.js'
import { type ConfigResource, type MetadataImage, ResourceType } from '../metadata/image.js'
import type { MetadataRecord } from '../metadata/record.js'
import { hasDynamicMinIsr, hasKafkaController } from '../metadata/replica-marks.js'
import type { PartitionConfig } from '../replication/partition/partition-config.js'
import { ThrottledReplicas } from '../replication/replication-quota.js'
import type { Logger } from '../runtime/ports.js'
import { listenersProblem } from './network/listener-changes.js'
import { findOverriddenSettings, MIN_ISR_OF_TOPICS } from './overridden-settings.js'
import type { BrokerPorts } from './ports.js'

/**
 * Maintains the current configuration: the static options, overridden by the dynamic ones in the metadata. This
 * subscriber runs before those that read the options.
 */
export class DynamicConfig implements MetadataSubscriber {
  readonly name = 'dynamic configs'
  #current: BrokerConfig
  #image: MetadataImage | null = null
  /** The warnings that are already logged and still apply. Each is about a static setting that is overridden. */
  #overridden: ReadonlySet<string> = new Set()
  /** The warnings that are already logged and still apply. Each is about an ignored or ineffective dynamic config. */
  #ignored: ReadonlySet<string> = new Set()
  readonly #logger: Logger
  readonly #isDataTemporary: boolean
  readonly #partitionConfigs = new WeakMap<TopicConfig, TopicConfig & PartitionConfig>()
  readonly #onChange: (config: BrokerConfig) => void

  constructor(
    config: BrokerConfig,
    { logger, isDataTemporary = false }: Pick<BrokerPorts, 'logger' | 'isDataTemporary'>,
    onChange: (config: BrokerConfig) => void,
  ) {
    this.#current = config
    this.#logger = logger
    this.#isDataTemporary = isDataTemporary
    this.#onChange = onChange
  }

  get current(): BrokerConfig {
    return this.#current
  }

  /** The options of a topic. */
  ofTopic(name: string): TopicConfig & PartitionConfig {
    const overrides = this.#image?.configs.of(ResourceType.TOPIC, name) ?? new Map<string, string>()
    const config = topicConfigOf(this.#current, overrides)
    const mustStayLocal = config.tiering !== null && (name === REMOTE_METADATA_TOPIC || INTERNAL_TOPICS.includes(name))
    return this.#partitionConfig(mustStayLocal ? { ...config, tiering: null } : config)
  }

  /** Converts a topic's options to the form that partitions use. The result is cached until the options change. */
  #partitionConfig(topic: TopicConfig): TopicConfig & PartitionConfig {
    const known = this.#partitionConfigs.get(topic)
    if (known !== undefined) return known
    const config = Object.freeze({
      ...topic,
      flushMessages: this.#isDataTemporary ? Number.POSITIVE_INFINITY : topic.flushMessages,
      leaderThrottledReplicas: ThrottledReplicas.of(topic.leaderReplicationThrottledReplicas),
      followerThrottledReplicas: ThrottledReplicas.of(topic.followerReplicationThrottledReplicas),
    })
    this.#partitionConfigs.set(topic, config)
    return config
  }

  onMetadata(delta: MetadataDelta, image: MetadataImage): void {
    this.#apply(delta, image)
    const mayOverride = ({ type, name }: ConfigResource) => type === ResourceType.BROKER || MIN_ISR_OF_TOPICS.has(name)
    if (delta.configs.some(mayOverride)) this.#warnOfOverridden(image)
  }

  #warnOfOverridden(image: MetadataImage): void {
    const { configs, cluster } = image
    const { node, staticConfig, brokerConfig } = this.#current
    const clusterConfig = new Map(this.#current.clusterConfig)
    // A minimum that nobody has chosen needs no warning, because this node replaces it by its own.
    if (clusterConfig.has(MIN_ISR) && !hasDynamicMinIsr(image) && !hasKafkaController(cluster)) {
      clusterConfig.delete(MIN_ISR)
    }
    const minIsrOf = (topic: string) => configs.of(ResourceType.TOPIC, topic).get(MIN_ISR)
    const found = findOverriddenSettings({ nodeId: node.nodeId, staticConfig, clusterConfig, brokerConfig, minIsrOf })
    const lines = found.map(
      ({ setting, winner, commands }) =>
        `${setting} in this node's configuration is overridden by ${winner}, which is stored in the cluster. ` +
        `To apply the configured value, run: ${commands.join(' && ')}`,
    )
    this.#overridden = this.#warnOfNew(lines, this.#overridden)
  }

  /** Logs the warnings that are not in `logged`, and returns all that apply now. */
  #warnOfNew(lines: readonly string[], logged: ReadonlySet<string>): ReadonlySet<string> {
    const current = new Set(lines)
    for (const line of current) if (!logged.has(line)) this.#logger.warn({}, line)
    return current
  }

  #apply(delta: MetadataDelta, image: MetadataImage): void {
    const isFirst = this.#image === null
    this.#image = image
    if (!delta.configs.some(({ type }) => type === ResourceType.BROKER)) {
      // Notify on the first image even if it has no broker options. The node may have started with dynamic options from
      // its own disk that have since been deleted.
      if (isFirst) this.#onChange(this.#current)
      return
    }
    const cluster = image.configs.of(ResourceType.BROKER, '')
    const own = image.configs.of(ResourceType.BROKER, String(this.#current.node.nodeId))
    const { config, ignored } = this.#current.withDynamic(cluster, own)
    const changes = [...cluster, ...own].map(([name, value]) => ({ name, value }))
    const lines = [...ignored, ...changeWarnings('broker', changes, config.node)]
    const listeners = listenersProblem(config)
    if (listeners !== null) lines.push(`the dynamic listeners are ignored: ${listeners}`)
    this.#ignored = this.#warnOfNew(lines, this.#ignored)
    this.#current = config
    this.#onChange(config)
  }
}

/** Applies this node's dynamic options from stored metadata records to `config`. Returns null if there are none. */
export function withStoredOptions(config: BrokerConfig, records: Iterable<MetadataRecord>): BrokerConfig | null {
  const own = new Map<string, string>()
  for (const { type, value: record } of records) {
    if (type !== 'ConfigRecord' || record.resourceType !== ResourceType.BROKER) continue
    if (record.resourceName !== String(config.node.nodeId)) continue
    if (record.value === null) own.delete(record.name)
    else own.set(record.name, record.value)
  }
  return own.size === 0 ? null : config.withDynamic(new Map(), own).config
}
