/**
 * What a broker and the controller store in a registration so that the broker's replicas stay eligible after a power
 * failure. `controller/recovery/reboot.ts` has the rules. Each fact is a feature with level 0.
 */

import type { SupportedFeature } from '../image.js'
import { flagFeature, listSuffixes, type Registered } from './flag-features.js'

/** The broker registers its SyncClaim with these two prefixes, followed by the broker epoch and by each topic name. */
const EPOCH_PREFIX = 'ottla.synced:'
const TOPIC_PREFIX = 'ottla.unsynced:'
/** The controller adds a feature with this prefix. The rest of the name is the result of `findRebootEpoch`. */
const REBOOT_PREFIX = 'ottla.rebooted:'

/**
 * A broker's statement that its disks have every record that it had acknowledged when the process with `brokerEpoch`
 * ended, as a leader or by its fetch offsets. The statement does not cover the `unsyncedTopics`.
 */
export interface SyncClaim {
  readonly brokerEpoch: number
  readonly unsyncedTopics: readonly string[]
}

export function syncFeatures(claim: SyncClaim | null): SupportedFeature[] {
  if (claim === null) return []
  return [EPOCH_PREFIX + claim.brokerEpoch, ...claim.unsyncedTopics.map(name => TOPIC_PREFIX + name)].map(flagFeature)
}

export function findSyncClaim(broker: Registered): SyncClaim | null {
  const [epoch] = listSuffixes(broker, EPOCH_PREFIX)
  return epoch === undefined ? null : { brokerEpoch: Number(epoch), unsyncedTopics: listSuffixes(broker, TOPIC_PREFIX) }
}

/**
 * Returns the broker epoch of the claim on which the broker's places in the ELRs rest, or null if they rest on none.
 * It is -1 if the controller accepted the claim from an earlier process, which has since been stopped or killed.
 */
export function findRebootEpoch(broker: Registered): number | null {
  const [epoch] = listSuffixes(broker, REBOOT_PREFIX)
  return epoch === undefined ? null : Number(epoch)
}

/** Whether a broker is in ELRs only because it says that it had synced everything before it lost its page cache. */
export function wasRebooted(broker: Registered): boolean {
  return findRebootEpoch(broker) !== null
}

/** Returns the features for which `findRebootEpoch` gives `epoch`. */
export function withRebootEpoch(features: readonly SupportedFeature[], epoch: number | null): SupportedFeature[] {
  const others = features.filter(({ name }) => !name.startsWith(REBOOT_PREFIX))
  return epoch === null ? others : [...others, flagFeature(REBOOT_PREFIX + epoch)]
}
