import { type ClusterIdentity, isOtherCluster } from '../../kafka-client/cluster-identity.js'
import type { BackupManifest } from './format/manifest.js'

/** What a backup tells about the cluster that it was made of. */
export function savedIdentityOf(manifest: BackupManifest): ClusterIdentity {
  return {
    clusterId: manifest.clusterId,
    traits: manifest.clusterTraits,
    topicIds: manifest.topics.flatMap(({ id }) => id ?? []),
    existedMs: manifest.timeMs,
    // The offsets of groups are exact only if the backup has read `__consumer_offsets`.
    hadOffsetsTopic: manifest.hasExactOffsets && manifest.groups.some(({ offsets }) => offsets.length > 0),
  }
}

export function areOfDifferentClusters(older: BackupManifest, newer: BackupManifest): boolean {
  return isOtherCluster(savedIdentityOf(older), savedIdentityOf(newer))
}
