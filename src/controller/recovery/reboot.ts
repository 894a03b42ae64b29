/*
 * A broker that has lost its page cache normally leaves all ELRs. It may stay if it had synced every record before it
 * acknowledged it.
 *
 * 1. The broker registers with a SyncClaim, which its previous process stored in each log directory (see SyncClaims).
 * 2. If the claim is about the registration that the new one replaces, the replicas stay eligible, and the controller
 *    marks the registration as *rebooted*.
 * 3. The claim is only the word of a disk, which may have ignored syncs, or may be a copy from earlier in the same run.
 *    So a rebooted replica never leads until its log has been compared with another one (`unclean-recovery.ts`).
 *    The only replica of a partition leads at once: it would lead in any case, and nothing shows that it lost a record.
 * 4. The mark survives further restarts. The controller removes it when the broker has left all ELRs, usually by
 *    joining the ISRs.
 */
import type { BrokerRegistrationRequest } from '#protocol/messages/broker-registration.js'
import { type BrokerRegistration, type MetadataImage, NO_LEADER } from '../../metadata/image.js'
import { brokerRecord } from '../../metadata/image-to-records.js'
import type { MetadataRecord } from '../../metadata/record.js'
import { reportsLogEnds } from '../../metadata/registration/recovery-features.js'
import {
  findRebootEpoch,
  findSyncClaim,
  type SyncClaim,
  wasRebooted,
  withRebootEpoch,
} from '../../metadata/registration/sync-features.js'
import type { PartitionFilter } from '../nodes/broker-changes.js'

/** Returns the claim of a new broker process if it covers all that the registered process has acknowledged. */
export function acceptSyncClaim(
  previous: BrokerRegistration | undefined,
  next: BrokerRegistrationRequest,
): SyncClaim | null {
  const claim = findSyncClaim(next)
  // A clean-shutdown marker with an outdated epoch means that the disk was restored from a copy.
  if (claim === null || next.previousBrokerEpoch !== -1) return null
  // If the power fails again during the start, the directories still name the process before the registered one. That
  // claim holds for the registered process too, which has to amend it before it acknowledges an unsynced record.
  return claim.brokerEpoch === previous?.epoch || claim.brokerEpoch === findRebootEpoch(previous) ? claim : null
}

/** Selects the partitions in which a claim keeps a replica eligible. All replicas must report their logs. */
export function coveredBy({ cluster, topics }: MetadataImage, claim: SyncClaim | null): PartitionFilter {
  if (claim === null) return () => false
  const unsynced = new Set(claim.unsyncedTopics.flatMap(name => topics.byName(name)?.partitions ?? []))
  return partition => !unsynced.has(partition) && partition.replicas.every(id => reportsLogEnds(cluster.broker(id)))
}

/** Builds the record that removes the mark of a rebooted broker, if no election can depend on its claim any more. */
export function forgetReboot(image: MetadataImage, broker: BrokerRegistration): readonly MetadataRecord[] {
  if (!wasRebooted(broker)) return []
  for (const topic of image.topics.all()) {
    for (const { leader, isr, elr } of topic.partitions) {
      // Without the ELR feature, the last replica of a leaderless partition stays in the ISR.
      if (elr.includes(broker.id) || (leader === NO_LEADER && isr.includes(broker.id))) return []
    }
  }
  return [brokerRecord({ ...broker, features: withRebootEpoch(broker.features, null) }, image.features.metadataVersion)]
}
