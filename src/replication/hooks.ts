/**
 * The calls from replication to health, repair and tiered storage. Each implements one interface, and `broker/`
 * attaches them. With the defaults in NO_HOOKS, nothing is handed over, repaired, set aside or tiered.
 */
import type { LogDirectory } from '#storage/directory/log-directory.js'
import type { PartitionLog } from '#storage/log/log.js'
import type { LocalBeginning } from '#storage/log/tiering/tiering-types.js'
import type { SetAsideCause } from '#storage/set-aside/entry.js'
import type { MetadataImage, PartitionImage } from '../metadata/image.js'
import type { Millis } from '../runtime/ports.js'
import { NO_SUCCESSION } from './partition/leader.js'
import type { LeaderHooks, Partition } from './partition/partition.js'
import type { RemoteLog } from './partition/remote-log.js'

export interface Hooks {
  readonly health: HealthHooks
  readonly repair: RepairHooks
  /** Null if the broker has no object store. */
  readonly tier: TierHooks | null
}

/** `src/health/`: sick brokers and stalled disks. */
export interface HealthHooks extends LeaderHooks {
  /** Whether the replica is handed over: the controller knows it, or is about to, as being in no directory. */
  isAway(partition: Partition): boolean
  /** Whether a planned move may have given the partition another leader, although the metadata does not show it. */
  mayHaveMoved(partition: Partition): boolean
  /** Whether a replica that is handed over must not fetch, because its disk is stalled. */
  isPaused(partition: Partition): boolean
  /** Offers a replica that an earlier process has handed over. Returns false if the caller must take it back. */
  adopt(partition: Partition): boolean
  /** Whether a write to a partition that can move must go elsewhere, although the metadata does not show it. */
  refusesWrite(needsFollowers: boolean): boolean
  /** Whether the controller may have given the partition another leader, although the metadata does not show it. */
  mayBeReplaced(partition: Partition): boolean
  onFollowerServed(followerId: number, bytes: number): void
  /** Waits for a step of the shutdown. Resolves with false if it gives up, because the directory stays stalled. */
  unlessStalled(directory: LogDirectory, step: Promise<unknown>): Promise<boolean>
}

/** `src/repair/`: damaged replicas, and records that may be the last copy. */
export interface RepairHooks {
  /** Decides by the clocks of all brokers what has expired. If it is absent, this broker's clock decides. */
  readonly clock?: ExpiryClock | undefined
  onBrokersChanged(image: MetadataImage): void
  /** A waiting repair may succeed now. */
  retry(): void
  /** The leader has sent batches that cannot be appended. */
  onBadBatches(partition: Partition): void
  /** A follower has missed tombstones. Returns true if it must append nothing, because its log will go. */
  onMissedTombstones(partition: Partition): boolean
  /** A consumer gets OFFSET_OUT_OF_RANGE. */
  onOutOfRange(log: PartitionLog, fetchOffset: number): void
  /**
   * Announces that a follower fetches. Returns false while a file on our disk may still say that we have sent it
   * nothing since it was fenced. An election relies on that statement, so the follower must get no records yet.
   */
  maySendTo(followerId: number): boolean
  /** How long a compacted log keeps expired tombstones and markers. */
  tombstoneHoldMs(partition: Partition): Millis
  /** Returns why records that a replica is about to drop must be set aside, or null to delete them. */
  causeToKeep(partition: Partition, drop: Drop): SetAsideCause | null
  /** Whether a replica's log belongs to the history that the metadata describes. A `stray` log must be replaced. */
  judgeLog(partition: Partition, image: PartitionImage, isNew: boolean): 'current' | 'stray' | 'undecided'
}

interface ExpiryClock {
  expiryTime(): Millis
  readonly expiryLagMs: Millis
  readonly machineAheadMs: Millis
}

/** The ways in which a replica drops records that retention has not deleted. */
export type Drop =
  | { readonly type: 'truncation'; readonly offset: number }
  | { readonly type: 'restart' }
  /** A replica that is reassigned away ends in accepted records that the new leader is not known to have. */
  | { readonly type: 'unshared'; readonly leaderId: number }
  | { readonly type: 'removal'; readonly isPassedOver: boolean; readonly isFromSnapshot: boolean }

/** `src/tiered/`: the records in the object store. */
export interface TierHooks {
  readonly reader: RemoteLog
  /**
   * Reads the leader epochs and producer state that a follower needs to restart its log at or shortly after `target`.
   * Resolves with null if `isOver` cancels the lookup. Rejects if the segment is unknown or the store fails.
   */
  findBeginning(partition: Partition, target: RemoteTarget, isOver: () => boolean): Promise<LocalBeginning | null>
}

/** The offset from which a follower copies the leader's log. The records before it stay in the object store. */
export interface RemoteTarget {
  readonly offset: number
  readonly logStartOffset: number
  /** The epoch of the record before `offset`, and where that epoch ends in the leader's log. */
  readonly epoch: number
  readonly epochEndOffset: number
}

export const NO_HOOKS: Hooks = {
  health: {
    newSuccession: () => NO_SUCCESSION,
    onAppended() {},
    isAway: () => false,
    mayHaveMoved: () => false,
    isPaused: () => false,
    adopt: () => false,
    refusesWrite: () => false,
    mayBeReplaced: () => false,
    onFollowerServed() {},
    isStalled: () => false,
    unlessStalled: (_, step) => step.then(() => true),
  },
  repair: {
    onBrokersChanged() {},
    retry() {},
    onBadBatches() {},
    onMissedTombstones: () => false,
    onOutOfRange() {},
    maySendTo: () => true,
    tombstoneHoldMs: () => 0,
    causeToKeep: () => null,
    judgeLog: () => 'current',
  },
  tier: null,
}
