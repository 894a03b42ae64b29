/**
 * Keeps the default min.insync.replicas of topics up to date. A topic stores it when it gets its third replica, and
 * loses it when a partition has fewer, or when the user sets a minimum for brokers. Topics that had three replicas
 * before this default existed keep their minimum, so that an upgrade blocks no writes.
 */
import type { ConfigMap } from '../../config/layers.js'
import { MIN_ISR, MIN_ISR_DEFAULT, REPLICAS_DEFAULT, STORED_MIN_ISR_DEFAULT } from '../../config/replica-defaults.js'
import { minIsrDefaultRecord } from '../../metadata/format/bootstrap-records.js'
import { type PartitionImage, ResourceType, type TopicImage } from '../../metadata/image.js'
import { configRecord } from '../../metadata/image-to-records.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { hasDynamicMinIsr, hasKafkaController } from '../../metadata/replica-marks.js'
import { isElrEnabled } from '../cluster-view.js'
import type { ControllerContext } from '../command.js'

/** Whether every partition has three replicas, without those that a reassignment is still adding. */
export function hasThreeReplicas(partitions: readonly PartitionImage[]): boolean {
  return partitions.every(({ replicas, addingReplicas }) => replicas.length - addingReplicas.length >= REPLICAS_DEFAULT)
}

/** Whether a topic with these partitions needs the default minimum, unless it has its own. */
export function needsDefaultMinIsr({ config, image }: ControllerContext, partitions: readonly PartitionImage[]) {
  return hasThreeReplicas(partitions) && !config.staticConfig.has(MIN_ISR) && !hasDynamicMinIsr(image)
}

export function hasDefaultMinIsr(topicConfigs: ConfigMap): boolean {
  return topicConfigs.get(MIN_ISR) === STORED_MIN_ISR_DEFAULT
}

export function defaultMinIsrRecord(topicName: string): MetadataRecord {
  return configRecord(ResourceType.TOPIC, topicName, MIN_ISR, STORED_MIN_ISR_DEFAULT)
}

/** Stores the default in a topic that has just got its third replica. A higher minimum leaves the ELR valid. */
export function addDefaultMinIsr(context: ControllerContext, { name, partitions }: TopicImage): MetadataRecord[] {
  const hasOwn = context.image.configs.of(ResourceType.TOPIC, name).has(MIN_ISR)
  return !hasOwn && needsDefaultMinIsr(context, partitions) ? [defaultMinIsrRecord(name)] : []
}

/** Removes the default from a topic that no longer needs it. */
export function removeDefaultMinIsr(context: ControllerContext, { name, partitions }: TopicImage): MetadataRecord[] {
  const { image } = context
  if (!hasDefaultMinIsr(image.configs.of(ResourceType.TOPIC, name)) || needsDefaultMinIsr(context, partitions))
    return []
  const removal = configRecord(ResourceType.TOPIC, name, MIN_ISR, null)
  if (!isElrEnabled(image) || context.config.get(MIN_ISR) >= MIN_ISR_DEFAULT) return [removal]
  // Clear the ELR first. With a lower minimum the leader commits records that the ELR members lack.
  return [{ type: 'ClearElrRecord', version: 0, value: { topicName: name } }, removal]
}

/**
 * Stores a minimum that was added to this controller's static configuration after the cluster's first start. Otherwise
 * the cluster-wide 1 of that start would override it.
 */
export function adoptStaticMinIsr(context: ControllerContext): MetadataRecord[] {
  const { config, image } = context
  const wanted = Number(config.staticConfig.get(MIN_ISR))
  if (!(wanted > 1) || !isElrEnabled(image) || hasDynamicMinIsr(image) || hasKafkaController(image.cluster)) return []
  return [minIsrDefaultRecord(wanted)]
}
