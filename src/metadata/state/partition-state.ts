import { DirectoryId } from '../directory-id.js'
import { type LeaderRecoveryState, NO_LEADER, type PartitionImage } from '../image.js'
import type { MetadataRecordValues } from '../record.js'

/** Value of `leader` in a PartitionChangeRecord that keeps leader and leader epoch. */
export const NO_LEADER_CHANGE = -2
/** Value of `leaderRecoveryState` in a PartitionChangeRecord that leaves the state unchanged. */
const NO_RECOVERY_STATE_CHANGE = -1

export const LeaderRecovery = { RECOVERED: 0, RECOVERING: 1 } as const

const noNumbers: readonly number[] = []
const noStrings: readonly string[] = []

/**
 * Deduplicates `list` by returning an equal list from `known`, if there is one. This saves much memory, because most
 * partitions have equal replica, ISR and directory lists.
 */
function shared<Item>(
  list: readonly Item[],
  empty: readonly Item[],
  ...known: readonly (readonly Item[])[]
): readonly Item[] {
  if (list.length === 0) return empty
  for (const candidate of known) {
    if (candidate.length === list.length && candidate.every((item, i) => item === list[i])) return candidate
  }
  return list
}

/** Builds a partition from a PartitionRecord. To save memory, it reuses equal arrays of the partition `like`. */
export function partitionOfRecord(
  record: MetadataRecordValues['PartitionRecord'],
  like: PartitionImage | undefined,
): PartitionImage {
  const replicas = shared(record.replicas, noNumbers, like?.replicas ?? noNumbers)
  const directories = record.directories.length === 0 ? replicas.map(() => DirectoryId.MIGRATING) : record.directories
  if (directories.length !== replicas.length) {
    throw new Error(`PartitionRecord has ${replicas.length} replicas and ${directories.length} directories`)
  }
  return {
    replicas,
    directories: shared(directories, noStrings, like?.directories ?? noStrings),
    isr: shared(record.isr, noNumbers, replicas),
    removingReplicas: shared(record.removingReplicas, noNumbers),
    addingReplicas: shared(record.addingReplicas, noNumbers),
    elr: shared(record.eligibleLeaderReplicas ?? noNumbers, noNumbers),
    lastKnownElr: shared(record.lastKnownElr ?? noNumbers, noNumbers),
    leader: checkLeader(record.leader),
    leaderRecoveryState: checkRecoveryState(record.leaderRecoveryState),
    leaderEpoch: record.leaderEpoch,
    partitionEpoch: record.partitionEpoch,
  }
}

/** Fields of a PartitionChangeRecord; null for those that do not change. */
export type PartitionChange = Pick<
  MetadataRecordValues['PartitionChangeRecord'],
  | 'isr'
  | 'leader'
  | 'replicas'
  | 'removingReplicas'
  | 'addingReplicas'
  | 'leaderRecoveryState'
  | 'directories'
  | 'eligibleLeaderReplicas'
  | 'lastKnownElr'
>

/** An empty change. Copy it and override the fields to change. */
export const NO_PARTITION_CHANGE: PartitionChange = {
  isr: null,
  leader: NO_LEADER_CHANGE,
  replicas: null,
  removingReplicas: null,
  addingReplicas: null,
  leaderRecoveryState: NO_RECOVERY_STATE_CHANGE,
  directories: null,
  eligibleLeaderReplicas: null,
  lastKnownElr: null,
}

/** Applies a change. It raises the partition epoch, and also the leader epoch if the change contains a leader. */
export function changedPartition(before: PartitionImage, change: PartitionChange): PartitionImage {
  const replicas = change.replicas === null ? before.replicas : shared(change.replicas, noNumbers, before.replicas)
  return {
    replicas,
    directories: changedDirectories(before, replicas, change.directories),
    isr: change.isr === null ? before.isr : shared(change.isr, noNumbers, replicas, before.isr),
    removingReplicas:
      change.removingReplicas === null ? before.removingReplicas : shared(change.removingReplicas, noNumbers),
    addingReplicas: change.addingReplicas === null ? before.addingReplicas : shared(change.addingReplicas, noNumbers),
    elr: change.eligibleLeaderReplicas === null ? before.elr : shared(change.eligibleLeaderReplicas, noNumbers),
    lastKnownElr: change.lastKnownElr === null ? before.lastKnownElr : shared(change.lastKnownElr, noNumbers),
    leader: change.leader === NO_LEADER_CHANGE ? before.leader : checkLeader(change.leader),
    leaderRecoveryState:
      change.leaderRecoveryState === NO_RECOVERY_STATE_CHANGE
        ? before.leaderRecoveryState
        : checkRecoveryState(change.leaderRecoveryState),
    leaderEpoch: before.leaderEpoch + (change.leader === NO_LEADER_CHANGE ? 0 : 1),
    partitionEpoch: before.partitionEpoch + 1,
  }
}

function changedDirectories(
  before: PartitionImage,
  replicas: readonly number[],
  directories: readonly string[] | null,
): readonly string[] {
  if (directories !== null && directories.length > 0) {
    if (directories.length !== replicas.length) {
      throw new Error(
        `PartitionChangeRecord results in ${replicas.length} replicas and ${directories.length} directories`,
      )
    }
    return shared(directories, noStrings, before.directories)
  }
  if (replicas === before.replicas) return before.directories
  return replicas.map(replica => {
    const at = before.replicas.indexOf(replica)
    return at === -1 ? DirectoryId.MIGRATING : before.directories[at]!
  })
}

function checkLeader(leader: number): number {
  if (leader < NO_LEADER) throw new Error(`invalid partition leader ${leader}`)
  return leader
}

function checkRecoveryState(value: number): LeaderRecoveryState {
  if (value !== 0 && value !== 1) throw new Error(`unknown leader recovery state ${value}`)
  return value
}
