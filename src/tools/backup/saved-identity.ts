import { type ClusterIdentity, isOtherCluster } from '../../kafka-client/cluster-identity.js'
import type { BackupManifest } from './format/manifest.js'

/** What a backup tells about the cluster that it was made of. */
export function savedIdentityOf(manifest: BackupManifest): ClusterIdentity {
  return {
    clusterId: manifest.clusterId,
    traits: manifest.clusterTraits,
    topicIds: manifest.topics.flatMap(({ id }) => id ?? []),
    existedMs: manifest.timeMs,
    // Some brokers keep the offsets of groups elsewhere. Their backups either say so, or have no exact offsets.
    hadOffsetsTopic:
      manifest.clusterTraits.offsetsTopicId !== null &&
      manifest.hasExactOffsets &&
      manifest.groups.some(({ offsets }) => offsets.length > 0),
  }
}

export function areOfDifferentClusters(older: BackupManifest, newer: BackupManifest): boolean {
  return isOtherCluster(savedIdentityOf(older), savedIdentityOf(newer))
}
