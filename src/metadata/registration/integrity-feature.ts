import type { Lineage } from '#storage/integrity/lineage.js'
import type { MetadataImage, SupportedFeature } from '../image.js'
import { findPageCacheId, wasKilled } from './recovery-features.js'

/**
 * A broker registers a feature with this prefix if it keeps integrity records and helps to repair other replicas. The
 * rest of the feature's name is the id of the broker's lineage (see storage/integrity/lineage.ts). A new process takes
 * over that id from its node's previous registration. If that registration came from Kafka or from an older version of
 * Ottla, the process starts a new lineage.
 */
const PREFIX = 'ottla.integrity:'

export function integrityFeature(lineageId: string): SupportedFeature {
  return { name: PREFIX + lineageId, minSupportedVersion: 0, maxSupportedVersion: 0 }
}

export function findLineageId(broker: { readonly features: readonly SupportedFeature[] } | undefined): string | null {
  return broker?.features.find(({ name }) => name.startsWith(PREFIX))?.name.slice(PREFIX.length) ?? null
}

/** Returns the lineage of a broker's process, or null. The image must contain the registration of that process. */
export function lineageOf({ cluster, topics }: MetadataImage, nodeId: number): Lineage | null {
  const broker = cluster.broker(nodeId)!
  const id = findLineageId(broker)
  const leaderEpochOf = (topicId: string | null, partition: number): number =>
    topics.partitionById(topicId ?? '', partition)?.leaderEpoch ?? Infinity
  if (id === null) return null
  const isNew = id === broker.incarnationId
  return { id, isNew, wasKilled: wasKilled(broker), pageCacheId: findPageCacheId(broker), leaderEpochOf }
}
