/** The defaults that depend on the cluster or the node. DescribeConfigs shows the values that are in effect now. */
import type { BrokerConfig } from '../../config/broker-config.js'
import { CONFIG_SOURCES, type DescribedConfig, withDefault } from '../../config/describe.js'
import { configuredFactor, defaultMinIsrFor, MIN_ISR, REPLICAS_DEFAULT } from '../../config/replica-defaults.js'
import { topicConfigOf } from '../../config/topic-config.js'
import { OFFSETS_TOPIC, SHARE_TOPIC, systemFactor, TRANSACTION_TOPIC } from '../../controller/internal-topics.js'
import { defaultFactorIn } from '../../controller/topics/default-factor.js'
import { type MetadataImage, ResourceType } from '../../metadata/image.js'
import { hasDynamicMinIsr, runsKafka } from '../../metadata/replica-marks.js'

type Defaults = ReadonlyMap<string, number>

const INTERNAL_OPTIONS = [
  [OFFSETS_TOPIC, 'offsets.topic.replication.factor', null],
  [TRANSACTION_TOPIC, 'transaction.state.log.replication.factor', 'transaction.state.log.min.isr'],
  [SHARE_TOPIC, 'share.coordinator.state.topic.replication.factor', 'share.coordinator.state.topic.min.isr'],
] as const

/** Temporary data is never synced. */
export function syncDefaults(isDataTemporary: boolean): Defaults {
  return new Map(isDataTemporary ? ['flush.messages', 'log.flush.interval.messages'].map(name => [name, Infinity]) : [])
}

/** Returns what a new topic would get now. An internal topic that exists is described as it is. */
export function findAutomaticDefaults(config: BrokerConfig, image: MetadataImage, isDataTemporary: boolean): Defaults {
  const { cluster, configs, topics } = image
  const defaults = new Map(syncDefaults(isDataTemporary))

  // Kafka's controllers give new topics Kafka's defaults.
  if (cluster.controllers.size === 0 || ![...cluster.controllers.values()].every(runsKafka)) {
    const factor = configuredFactor(config, 'default.replication.factor') ?? defaultFactorIn(cluster)
    defaults.set('default.replication.factor', factor)
    const isMinIsrChosen = config.staticConfig.has(MIN_ISR) || hasDynamicMinIsr(image)
    if (factor >= REPLICAS_DEFAULT && !isMinIsrChosen) defaults.set(MIN_ISR, defaultMinIsrFor(factor))
  }

  const factorByDefault = Math.max(defaultFactorIn(cluster), systemFactor(config, cluster))
  for (const [topic, factorOption, minIsrOption] of INTERNAL_OPTIONS) {
    const existing = topics.partition(topic, 0)
    const factor = existing?.replicas.length ?? configuredFactor(config, factorOption) ?? factorByDefault
    defaults.set(factorOption, factor)
    // A new internal topic with fewer than three replicas gets no minimum of its own, so it has the broker's.
    const getsOwn = existing === undefined && factor >= REPLICAS_DEFAULT
    const { minInsyncReplicas } = topicConfigOf(config, configs.of(ResourceType.TOPIC, topic))
    if (minIsrOption !== null) defaults.set(minIsrOption, getsOwn ? defaultMinIsrFor(factor) : minInsyncReplicas)
  }
  return defaults
}

/** Replaces the values that no user has set. The cluster-wide minimum of 1 that a first start stores is one of them. */
export function withDefaults(entries: readonly DescribedConfig[], defaults: Defaults): readonly DescribedConfig[] {
  if (defaults.size === 0) return entries
  return entries.map(entry => {
    const isUnset = entry.configSource === CONFIG_SOURCES.default || entry.name === MIN_ISR
    const value = isUnset ? defaults.get(entry.name) : undefined
    return value === undefined ? entry : withDefault(entry, value)
  })
}
