/**
 * Facts for unclean recovery in a broker's registration. They are encoded as supported features with level 0, so they
 * are stored in the metadata log and survive a change of the controller.
 */

import type { BrokerRegistration, SupportedFeature } from '../image.js'
import { flagFeature, hasFeature, listSuffixes, type Registered } from './flag-features.js'

/**
 * A broker registers a feature with this prefix if it can report where its logs end. The rest of the name identifies
 * the operating system's page cache, if possible. An unchanged id after a restart means that no unsynced write was
 * lost.
 */
const REPORTING_PREFIX = 'ottla.log.ends:'

/** The controller adds this to the registration of a broker whose previous process was killed. */
export const KILLED_FEATURE = flagFeature('ottla.killed')

export function reportingFeature(pageCacheId: string | null): SupportedFeature {
  return flagFeature(REPORTING_PREFIX + (pageCacheId ?? ''))
}

/** Whether a broker can report where its logs end. Kafka's brokers cannot. */
export function reportsLogEnds(broker: Registered): boolean {
  return findPageCacheId(broker) !== undefined
}

/** Whether two broker processes shared a page cache, so that `later` sees even the unsynced writes of `earlier`. */
export function sharePageCache(earlier: Registered, later: Registered): boolean {
  const id = findPageCacheId(earlier) ?? ''
  return id !== '' && id === findPageCacheId(later)
}

export function wasKilled(broker: Registered): boolean {
  return hasFeature(broker, KILLED_FEATURE)
}

/** Returns the epoch of a fenced broker, -1 for a broker that is not registered, and null for an unfenced one. */
export function absentEpochOf(broker: Pick<BrokerRegistration, 'epoch' | 'fenced'> | undefined): number | null {
  if (broker === undefined) return -1
  return broker.fenced ? broker.epoch : null
}

export function findPageCacheId(broker: Registered): string | undefined {
  return listSuffixes(broker, REPORTING_PREFIX)[0]
}
