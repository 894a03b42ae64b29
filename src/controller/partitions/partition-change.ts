import { hashMapOrder } from '../../base/java-order.js'
import { NO_LEADER, type PartitionImage } from '../../metadata/image.js'
import { metadataAllows, partitionRecordVersion } from '../../metadata/metadata-version.js'
import type { MetadataRecord } from '../../metadata/record.js'
import {
  LeaderRecovery,
  NO_LEADER_CHANGE,
  NO_PARTITION_CHANGE,
  type PartitionChange,
} from '../../metadata/state/partition-state.js'

/**
 * How to choose a leader:
 * - `preferred`: elect the first replica if it is eligible, otherwise as `online`;
 * - `online`: elect a replica that has all committed records;
 * - `unclean`: as `online`, but fall back to a live replica that may lack committed records;
 * - `forced`: as `unclean`, on request of an operator.
 */
export type ElectionType = 'preferred' | 'online' | 'unclean' | 'forced'

/** Elects a leader by comparing where the replicas' logs end. `unclean-recovery.ts` implements it. */
export interface LogBasedElection {
  /** Whether the log of this replica can be compared with others. */
  isCompared(replica: number): boolean
  /** Whether this replica's broker was killed or rebooted. If so, it may lead only after a log comparison. */
  isInDoubt(replica: number): boolean
  /** Chooses a leader, or returns null if the partition must wait. `eligible` has the members of the ISR and ELR. */
  elect(replicas: readonly number[], eligible: readonly number[], election: ElectionType): Elected | null
}

/** The intended state of a partition. Omitted fields stay as they are. */
export interface PartitionTarget {
  readonly isr?: readonly number[]
  readonly replicas?: readonly number[]
  readonly removingReplicas?: readonly number[]
  readonly addingReplicas?: readonly number[]
  readonly leaderRecoveryState?: number
  /** New directory ids by replica. */
  readonly directories?: ReadonlyMap<number, string>
}

export interface PartitionChangeInput {
  readonly topicId: string
  readonly partitionId: number
  readonly partition: PartitionImage
  readonly target: PartitionTarget
  readonly election: ElectionType
  /** Whether the broker and the directory of a replica allow it to lead. */
  readonly isAcceptableLeader: (replica: number) => boolean
  readonly defaultDirectory: (brokerId: number) => string
  readonly metadataVersion: number
  readonly minIsr: number
  readonly elrEnabled: boolean
  /** The replicas whose brokers shut down uncleanly, and so may lack committed records. */
  readonly uncleanShutdownReplicas?: readonly number[]
  /** Whether the ISR may become empty even without the ELR feature, because unclean recovery will find a leader. */
  readonly mayEmptyIsr?: boolean
  /** Whether a reassignment must stay open, because its end would replace a leader that has not handed over. */
  readonly keepsReassignment?: boolean
  readonly recovery: LogBasedElection
}

export interface Elected {
  readonly leader: number
  readonly unclean: boolean
  /** The directory that actually holds the new leader's replica. Set only if it differs from the metadata. */
  readonly directory?: string
}

/** The working copy of a partition's replica lists, which each step of `changePartition` updates. */
interface Draft {
  isr: readonly number[]
  replicas: readonly number[]
  removing: readonly number[]
  adding: readonly number[]
  elr: readonly number[]
  directories: ReadonlyMap<number, string> | undefined
}

type Change = { -readonly [K in keyof PartitionChange]: PartitionChange[K] }

/**
 * The record that moves a partition to its target; null if nothing changes. The steps are:
 *
 * 1. Complete a reassignment if its new replicas are in sync.
 * 2. If the ISR falls below min.insync.replicas, add the departing members to the ELR.
 * 3. Elect a leader.
 *
 * Each record raises the partition epoch. A record that contains a leader also raises the leader epoch. When a replica
 * is removed, the record repeats the current leader to raise that epoch.
 */
export function changePartition(input: PartitionChangeInput): MetadataRecord | null {
  const { partition, target } = input
  const draft: Draft = {
    isr: target.isr ?? partition.isr,
    replicas: target.replicas ?? partition.replicas,
    removing: target.removingReplicas ?? partition.removingReplicas,
    adding: target.addingReplicas ?? partition.addingReplicas,
    elr: partition.elr,
    directories: target.directories,
  }

  // Complete a reassignment only if the partition has a leader or is about to get one. Completion drops the old
  // replicas, and in a leaderless partition one of them may hold the only copy of committed records.
  const hasLeader = partition.leader !== NO_LEADER || draft.isr.some(replica => isCleanLeader(input, draft, replica))
  if (hasLeader && input.keepsReassignment !== true) completeReassignment(draft)
  if (input.elrEnabled) draft.elr = targetElr(input, draft)

  const change: Change = { ...NO_PARTITION_CHANGE }
  elect(input, draft, change)
  if (change.leader === NO_LEADER_CHANGE && !containsAll(draft.replicas, partition.replicas)) {
    change.leader = partition.leader
  }

  // Clear the ELR after an unclean election. At this point, `change.isr` is set only if there was such an election.
  const elr = change.isr !== null || !input.elrEnabled ? [] : draft.elr
  if (!equal(elr, partition.elr)) change.eligibleLeaderReplicas = [...elr]

  const isIsrAllowed = draft.isr.length > 0 || input.elrEnabled || input.mayEmptyIsr === true
  if (change.isr === null && isIsrAllowed && !equal(draft.isr, partition.isr)) {
    change.isr = [...draft.isr]
  }
  if (
    change.leader === NO_LEADER_CHANGE &&
    change.isr !== null &&
    !metadataAllows(input.metadataVersion, 'isrShrinkKeepsLeaderEpoch') &&
    !containsAll(change.isr, partition.isr)
  ) {
    change.leader = partition.leader
  }

  if (input.elrEnabled) updateLastKnownLeader(partition, change)
  assign(input, draft, change)
  const recoveryState = target.leaderRecoveryState ?? partition.leaderRecoveryState
  if (recoveryState !== partition.leaderRecoveryState) change.leaderRecoveryState = recoveryState

  if (changesNothing(change)) return null
  return {
    type: 'PartitionChangeRecord',
    version: partitionRecordVersion(input.metadataVersion),
    value: { topicId: input.topicId, partitionId: input.partitionId, ...change },
  }
}

/**
 * Completes a reassignment when all added replicas are in sync. If the replication factor shrinks, all remaining
 * replicas must be in sync too.
 */
function completeReassignment(draft: Draft): void {
  const { removing, adding } = draft
  if (removing.length === 0 && adding.length === 0) return
  const isr = draft.isr.filter(replica => !removing.includes(replica))
  const replicas = draft.replicas.filter(replica => !removing.includes(replica))
  if (isr.length === 0 || replicas.length === 0) return
  if (!containsAll(isr, adding)) return
  if (adding.length < removing.length && !containsAll(isr, replicas)) return
  draft.isr = isr
  draft.replicas = replicas
  draft.removing = []
  draft.adding = []
}

/**
 * Computes the eligible leader replicas: former ISR members that still have all committed records, because the ISR is
 * too small to commit more. Replicas that a reassignment removed are excluded. Kafka keeps them in the ELR, which can
 * prevent the election of the last known leader.
 */
function targetElr({ partition, minIsr, uncleanShutdownReplicas = [] }: PartitionChangeInput, draft: Draft): number[] {
  if (draft.isr.length >= minIsr) return []
  const candidates = new Set([...partition.elr, ...partition.isr])
  // Kafka's records list the ids in the iteration order of a Java HashSet.
  return hashMapOrder([...candidates], id => id).filter(
    replica =>
      draft.replicas.includes(replica) && !draft.isr.includes(replica) && !uncleanShutdownReplicas.includes(replica),
  )
}

function elect(input: PartitionChangeInput, draft: Draft, change: Change): void {
  const { partition } = input
  const { leader, unclean, directory } = electLeader(input, draft)
  if (leader === partition.leader) return
  if (directory !== undefined) draft.directories = new Map(draft.directories).set(leader, directory)
  if (leader !== NO_LEADER && !draft.isr.includes(leader)) {
    // With a minimum ISR of 1, the new leader commits records alone, and the ELR members will lack them. So clear the
    // ELR if such a leader comes from outside it.
    const commitsAlone = input.minIsr <= 1 && !draft.elr.includes(leader)
    draft.isr = [leader]
    draft.elr = commitsAlone ? [] : draft.elr.filter(replica => replica !== leader)
  }
  change.leader = leader
  if (!unclean) return
  change.isr = [leader]
  if (partition.leaderRecoveryState !== LeaderRecovery.RECOVERING) {
    change.leaderRecoveryState = LeaderRecovery.RECOVERING
  }
}

/** Whether the metadata alone shows that a replica can lead and has all committed records. */
function isCleanLeader(input: PartitionChangeInput, { isr, elr }: Draft, replica: number): boolean {
  const isInSync = isr.includes(replica)
  if (!(isInSync || (isr.length === 0 && elr.includes(replica))) || !input.isAcceptableLeader(replica)) return false
  // A replica whose broker has crashed must have its log checked first. That applies to ELR members. Without the ELR
  // feature, it applies to the last ISR member of a leaderless partition, which stays in the ISR across a restart.
  const mayHaveRestarted = !isInSync || (!input.elrEnabled && input.partition.leader === NO_LEADER)
  return !(mayHaveRestarted && input.recovery.isInDoubt(replica))
}

function electLeader(input: PartitionChangeInput, draft: Draft): Elected {
  const { partition, election, isAcceptableLeader, elrEnabled, recovery } = input
  const isClean = (replica: number): boolean => isCleanLeader(input, draft, replica)
  const preferred = draft.replicas[0]
  if (election === 'preferred' && preferred !== undefined && isClean(preferred))
    return { leader: preferred, unclean: false }
  if (isClean(partition.leader)) return { leader: partition.leader, unclean: false }
  const online = draft.replicas.find(isClean)
  if (online !== undefined) return { leader: online, unclean: false }
  // With an empty ISR and ELR, Kafka elects the last known leader. Do that only if this replica's log cannot be
  // compared with the others. Otherwise `recovery` chooses a leader by comparing the logs.
  const [lastLeader] = partition.lastKnownElr
  if (
    elrEnabled &&
    draft.isr.length === 0 &&
    draft.elr.length === 0 &&
    partition.lastKnownElr.length === 1 &&
    isAcceptableLeader(lastLeader!) &&
    !recovery.isCompared(lastLeader!)
  ) {
    return { leader: lastLeader!, unclean: true }
  }
  return recovery.elect(draft.replicas, [...draft.isr, ...draft.elr], election) ?? { leader: NO_LEADER, unclean: false }
}

/**
 * Stores the last known leader when the ISR becomes empty, and clears it when a leader is elected. If the partition is
 * already leaderless because the last in-sync replica's directory failed, stores that replica. Kafka stores -1 in this
 * case, so an administrator must intervene when the replica returns.
 */
function updateLastKnownLeader(partition: PartitionImage, change: Change): void {
  const { lastKnownElr, leader } = partition
  if (change.isr?.length === 0) {
    const last = leader === NO_LEADER && lastKnownElr.length === 0 ? partition.isr[0] : leader
    if (last !== undefined && last !== NO_LEADER && (lastKnownElr.length !== 1 || lastKnownElr[0] !== last)) {
      change.lastKnownElr = [last]
      return
    }
  }
  const leads = change.leader === NO_LEADER_CHANGE ? leader !== NO_LEADER : change.leader !== NO_LEADER
  if (leads && lastKnownElr.length > 0) change.lastKnownElr = []
}

function assign(input: PartitionChangeInput, draft: Draft, change: Change): void {
  const { partition } = input
  const isSameAssignment = draft.replicas === partition.replicas && draft.directories === undefined
  if (draft.replicas.length > 0 && !isSameAssignment) {
    if (metadataAllows(input.metadataVersion, 'directoryAssignment')) {
      const directories = draft.replicas.map(replica => {
        const at = partition.replicas.indexOf(replica)
        return draft.directories?.get(replica) ?? partition.directories[at] ?? input.defaultDirectory(replica)
      })
      if (!equal(directories, partition.directories)) change.directories = directories
    }
    if (!equal(draft.replicas, partition.replicas)) change.replicas = [...draft.replicas]
  }
  if (!equal(draft.removing, partition.removingReplicas)) change.removingReplicas = [...draft.removing]
  if (!equal(draft.adding, partition.addingReplicas)) change.addingReplicas = [...draft.adding]
}

function changesNothing(change: Change): boolean {
  for (const key of fields) if (change[key] !== NO_PARTITION_CHANGE[key]) return false
  return true
}

const fields = Object.keys(NO_PARTITION_CHANGE) as readonly (keyof Change)[]

function equal<Item>(a: readonly Item[], b: readonly Item[]): boolean {
  return a === b || (a.length === b.length && a.every((item, i) => item === b[i]))
}

/** Whether `all` contains every member of `some`. */
export function containsAll(all: readonly number[], some: readonly number[]): boolean {
  return all === some || some.every(member => all.includes(member))
}
