/** Rejects changes that would break a schema registry's topic, like a topic policy in Kafka. */
import { ApiError, ErrorCode } from '#protocol/errors.js'
import type { ConfigMap } from '../../config/layers.js'
import { topicConfigOf } from '../../config/topic-config.js'
import type { MetadataImage } from '../../metadata/image.js'
import { findRegistryBroker } from '../../metadata/registration/registry-topics.js'
import type { ControllerContext } from '../command.js'

/** Throws POLICY_VIOLATION if a schema registry uses the topic. `rule` ends the message, as in "cannot be deleted". */
export function expectNoRegistry({ cluster }: MetadataImage, topic: string, rule: string): void {
  const brokerId = findRegistryBroker(cluster, topic)
  if (brokerId === null) return
  const message = `The topic '${topic}' is internal to the schema registry of broker ${brokerId}, so it ${rule}.`
  throw new ApiError(ErrorCode.POLICY_VIOLATION, message)
}

/** Rejects a second partition for a schema registry's topic, because its records must be totally ordered. */
export function checkRegistryPartitions(image: MetadataImage, topic: string, count: number): void {
  if (count > 1) expectNoRegistry(image, topic, 'must have one partition')
}

/**
 * Checks the cleanup policy of a registry's topic. With a wrong policy, retention or DeleteRecords could delete
 * schemas. `options` are all options of the topic.
 */
export function checkRegistryOptions({ image, config }: ControllerContext, topic: string, options: ConfigMap): void {
  if (findRegistryBroker(image.cluster, topic) === null) return
  const policy = topicConfigOf(config, options).cleanupPolicy
  if (policy.delete || !policy.compact) expectNoRegistry(image, topic, 'must have cleanup.policy=compact')
}
