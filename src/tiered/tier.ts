/**
 * The interface of tiered storage to the rest of the broker. This file has only types, because the code in this folder
 * is loaded only by brokers that have an object store.
 */

import type { ObjectStore } from '../object-store/object-store.js'
import type { TierHooks } from '../replication/hooks.js'
import type { Partition } from '../replication/partition/partition.js'
import type { RemoteReader } from './reading/remote-reader.js'
import type { Catalog } from './remote-segment.js'

/** Tiered storage counters, accumulated since the broker started. */
export interface TierCounts {
  copyRequests: number
  copyErrors: number
  copyBytes: number
  /** The total time that uploads have spent waiting for the copy quota. */
  copyThrottleMs: number
  deleteRequests: number
  deleteErrors: number
  fetchRequests: number
  fetchErrors: number
  fetchBytes: number
  /** How often followers tried to rebuild their state from remote segments, and how often that failed. */
  restartRequests: number
  restartErrors: number
  /** Orphaned objects and unfinished uploads that were removed. */
  sweptObjects: number
}

/** The tiering state of a partition that this broker leads, as of the last run of its task. */
export interface TierStatus {
  readonly remoteBytes: number
  readonly remoteSegments: number
  /** The total size and the number of closed segments that are not uploaded yet. */
  readonly copyLagBytes: number
  readonly copyLagSegments: number
  /** How long the oldest segment that is due for copying has waited; 0 if none waits. */
  readonly copyLagMs: number
  readonly deleteLagBytes: number
  readonly deleteLagSegments: number
  /** Why the last copy or deletion has failed; null after a success. */
  readonly failure: string | null
}

export interface Tier extends TierHooks {
  readonly store: ObjectStore
  readonly catalog: Catalog
  readonly reader: RemoteReader
  /** The counts of each existing topic, by topic name. */
  readonly counts: ReadonlyMap<string, TierCounts>
  /** The counts of all topics together, including deleted topics. */
  readonly totals: TierCounts
  /** Adds to the counts of a topic and to the totals. */
  count(topic: string, name: keyof TierCounts, amount?: number): void
  /** The tiering state of a partition; null unless it is tiered and this broker leads it. */
  statusOf(partition: Partition): TierStatus | null
}
