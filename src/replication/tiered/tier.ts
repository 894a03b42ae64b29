/*
 * What the other parts of a broker know of tiered storage. This file has only types: the code in this folder is loaded
 * only by brokers that have a store.
 */
import type { LocalBeginning } from '#storage/log/tiering-types.js'
import type { ObjectStore } from '../../object-store/object-store.js'
import type { RemoteTarget } from '../follower/reset.js'
import type { Partition } from '../partition/partition.js'
import type { Catalog } from './catalog.js'
import type { RemoteReader } from './reading/remote-reader.js'

/** Counts since the start of the broker. */
export interface TierCounts {
  copyRequests: number
  copyErrors: number
  copyBytes: number
  /** Time that uploads have waited for the copy quota. */
  copyThrottleMs: number
  deleteRequests: number
  deleteErrors: number
  fetchRequests: number
  fetchErrors: number
  fetchBytes: number
  /** Followers that have started their log at the end of a remote segment. */
  restartRequests: number
  restartErrors: number
  /** Orphaned objects and unfinished uploads that were removed. */
  sweptObjects: number
}

/** A partition that this broker leads, as its last tasks have found it. */
export interface TierStatus {
  readonly remoteBytes: number
  readonly remoteSegments: number
  /** Closed segments that are not copied yet. */
  readonly copyLagBytes: number
  readonly copyLagSegments: number
  /** How long the oldest segment that is due for copying has waited; 0 if none waits. */
  readonly copyLagMs: number
  readonly deleteLagBytes: number
  readonly deleteLagSegments: number
  /** Why the last copy or deletion has failed; null after a success. */
  readonly failure: string | null
}

export interface Tier {
  readonly store: ObjectStore
  readonly catalog: Catalog
  readonly reader: RemoteReader
  /** Those of the topics that exist, by name. */
  readonly counts: ReadonlyMap<string, TierCounts>
  /** Those of all topics, including deleted ones. */
  readonly totals: TierCounts
  /** Adds to the counts of a topic and to the totals. */
  count(topic: string, name: keyof TierCounts, amount?: number): void
  /**
   * Reads what a follower needs in order to continue at the target, or soon after it (see beginning.ts).
   * Resolves with null if `isOver` became true. Rejects if the segment is not listed, or if the store fails.
   */
  findBeginning(partition: Partition, target: RemoteTarget, isOver: () => boolean): Promise<LocalBeginning | null>
  /** Null unless the partition is tiered and this broker leads it. */
  statusOf(partition: Partition): TierStatus | null
}
