import type { Lineage } from '#storage/checkpoints/lineage.js'
import { COPY_WRITER_OPTION } from '../../config/copy-writer.js'
import { type MetadataImage, ResourceType, type SupportedFeature } from '../image.js'
import { flagFeature, listSuffixes, type Registered } from './flag-features.js'
import { findPageCacheId, wasKilled } from './recovery-features.js'

/**
 * A broker that keeps integrity records and helps to repair other replicas registers a feature with this prefix. The
 * rest of the feature's name is a lineage id. A *lineage* is an unbroken series of processes on one node that all keep
 * integrity records (see storage/checkpoints/lineage.ts). A new process copies the id from its node's previous
 * registration. If that registration has no id, like one from Kafka, the process starts a new lineage.
 */
const PREFIX = 'ottla.integrity:'

export function integrityFeature(lineageId: string): SupportedFeature {
  return flagFeature(PREFIX + lineageId)
}

export function findLineageId(broker: Registered): string | null {
  return listSuffixes(broker, PREFIX)[0] ?? null
}

/** Returns the lineage of a broker's process, or null. The image must contain the registration of that process. */
export function lineageOf({ cluster, topics, configs }: MetadataImage, nodeId: number): Lineage | null {
  const broker = cluster.broker(nodeId)!
  const id = findLineageId(broker)
  const leaderEpochOf = (topicId: string | null, partition: number): number =>
    topics.partitionById(topicId ?? '', partition)?.leaderEpoch ?? Infinity
  const isOnlyReplica = (topicId: string | null, partition: number): boolean =>
    topics.partitionById(topicId ?? '', partition)?.replicas.length === 1
  const isCopy = (topic: string): boolean => configs.of(ResourceType.TOPIC, topic).has(COPY_WRITER_OPTION)
  if (id === null) return null
  const isNew = id === broker.incarnationId
  const pageCacheId = findPageCacheId(broker)
  return { id, isNew, wasKilled: wasKilled(broker), pageCacheId, leaderEpochOf, isOnlyReplica, isCopy }
}
