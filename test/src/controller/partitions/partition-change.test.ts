import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  changePartition,
  type ElectionType,
  type LogBasedElection,
  type PartitionTarget,
} from '#src/controller/partitions/partition-change.js'
import type { PartitionImage } from '#src/metadata/image.js'
import { NO_PARTITION_CHANGE, type PartitionChange } from '#src/metadata/state/partition-state.js'

const directory = (broker: number): string => `d${broker}`

function partition(changes: Partial<PartitionImage> = {}): PartitionImage {
  const replicas = changes.replicas ?? [1, 2, 3]
  return {
    replicas,
    directories: replicas.map(directory),
    isr: replicas,
    removingReplicas: [],
    addingReplicas: [],
    elr: [],
    lastKnownElr: [],
    leader: 1,
    leaderRecoveryState: 0,
    leaderEpoch: 5,
    partitionEpoch: 9,
    ...changes,
  }
}

/** The recovery among brokers that do not report their logs. */
function withoutReports(alive: readonly number[]): LogBasedElection {
  return {
    isCompared: () => false,
    isInDoubt: () => false,
    elect: (replicas, _, election) => {
      const leader = replicas.find(replica => alive.includes(replica))
      return election === 'unclean' && leader !== undefined ? { leader, unclean: true } : null
    },
  }
}

interface Case {
  readonly name: string
  readonly before?: Partial<PartitionImage>
  readonly target?: PartitionTarget
  readonly election?: ElectionType
  readonly alive?: readonly number[]
  readonly minIsr?: number
  readonly elr?: boolean
  readonly metadataVersion?: number
  readonly unclean?: readonly number[]
  /** Null if there is no record. */
  readonly change: Partial<PartitionChange> | null
}

const cases: readonly Case[] = [
  { name: 'an unchanged target has no record', change: null },
  { name: 'the ISR shrinks', target: { isr: [1, 2] }, change: { isr: [1, 2] } },
  { name: 'the ISR grows', before: { isr: [1, 2] }, target: { isr: [1, 2, 3] }, change: { isr: [1, 2, 3] } },
  {
    name: 'the ISR shrinks in an old metadata.version: the leader gets a new epoch',
    target: { isr: [1, 2] },
    metadataVersion: 11,
    elr: false,
    change: { isr: [1, 2], leader: 1 },
  },
  {
    name: 'the leader fails: the first in-sync replica leads',
    target: { isr: [2, 3] },
    alive: [2, 3],
    change: { isr: [2, 3], leader: 2 },
  },
  {
    name: 'the leader and the next replica fail',
    target: { isr: [2, 3] },
    alive: [3],
    change: { isr: [2, 3], leader: 3 },
  },
  { name: 'the preferred leader is back', before: { leader: 2 }, election: 'preferred', change: { leader: 1 } },
  {
    name: 'the preferred leader is not in sync',
    before: { leader: 2, isr: [2, 3] },
    election: 'preferred',
    change: null,
  },
  {
    name: 'the ISR falls below min.insync.replicas: the removed replica joins the ELR',
    target: { isr: [1] },
    minIsr: 2,
    change: { isr: [1], eligibleLeaderReplicas: [2, 3] },
  },
  {
    name: 'a replica with an unclean shutdown does not join the ELR',
    target: { isr: [1] },
    minIsr: 2,
    unclean: [3],
    change: { isr: [1], eligibleLeaderReplicas: [2] },
  },
  {
    name: 'the ISR reaches min.insync.replicas: the ELR is cleared',
    before: { isr: [1], elr: [2, 3] },
    target: { isr: [1, 3] },
    minIsr: 2,
    change: { isr: [1, 3], eligibleLeaderReplicas: [] },
  },
  {
    name: 'the last replica leaves the ISR: the partition has no leader, and stores the last known one',
    before: { isr: [1], elr: [2] },
    target: { isr: [] },
    alive: [],
    minIsr: 2,
    change: { isr: [], leader: -1, eligibleLeaderReplicas: [1, 2], lastKnownElr: [1] },
  },
  {
    name: 'the last in-sync replica leaves after its directory failed and it lost its leadership: it is the last known leader',
    before: { isr: [2], leader: -1 },
    target: { isr: [] },
    alive: [],
    minIsr: 2,
    change: { isr: [], eligibleLeaderReplicas: [2], lastKnownElr: [2] },
  },
  {
    name: 'a replica in the ELR returns: it leads without data loss',
    before: { isr: [], elr: [1, 2], leader: -1, lastKnownElr: [1] },
    alive: [2],
    minIsr: 2,
    change: { isr: [2], leader: 2, eligibleLeaderReplicas: [1], lastKnownElr: [] },
  },
  {
    name: 'the ELR is empty, the last known leader returns: it leads and is recovering',
    before: { isr: [], elr: [], leader: -1, lastKnownElr: [3] },
    alive: [2, 3],
    minIsr: 2,
    change: { isr: [3], leader: 3, leaderRecoveryState: 1, lastKnownElr: [] },
  },
  {
    name: 'the ELR is empty, the last known leader is offline',
    before: { isr: [], elr: [], leader: -1, lastKnownElr: [3] },
    alive: [1, 2],
    minIsr: 2,
    change: null,
  },
  {
    name: 'the ELR is empty, with unclean leader election: any live replica leads',
    before: { isr: [], elr: [3], leader: -1, lastKnownElr: [3] },
    alive: [2],
    minIsr: 2,
    election: 'unclean',
    change: { isr: [2], leader: 2, leaderRecoveryState: 1, eligibleLeaderReplicas: [], lastKnownElr: [] },
  },
  {
    name: 'without the ELR feature the last replica stays in the ISR',
    before: { isr: [1] },
    target: { isr: [] },
    alive: [],
    elr: false,
    change: { leader: -1 },
  },
  {
    name: 'without the ELR feature an unclean leader is any live replica',
    before: { isr: [1], leader: -1 },
    alive: [3],
    elr: false,
    election: 'unclean',
    change: { isr: [3], leader: 3, leaderRecoveryState: 1 },
  },
  {
    name: 'a reassignment starts',
    before: { replicas: [1, 2] },
    target: { replicas: [2, 3, 1], addingReplicas: [3], removingReplicas: [1] },
    change: { replicas: [2, 3, 1], addingReplicas: [3], removingReplicas: [1], directories: ['d2', 'd3', 'd1'] },
  },
  {
    name: 'a reassignment completes when the new replica is in sync: the old leader is removed',
    before: { replicas: [2, 3, 1], isr: [1, 2], addingReplicas: [3], removingReplicas: [1] },
    target: { isr: [1, 2, 3] },
    change: {
      replicas: [2, 3],
      isr: [2, 3],
      leader: 2,
      addingReplicas: [],
      removingReplicas: [],
      directories: ['d2', 'd3'],
    },
  },
  {
    name: 'a follower is removed: the leader gets a new epoch',
    before: { replicas: [1, 2, 3], isr: [1, 2, 3], removingReplicas: [3] },
    target: { isr: [1, 2, 3] },
    change: { replicas: [1, 2], isr: [1, 2], leader: 1, removingReplicas: [], directories: ['d1', 'd2'] },
  },
  {
    name: 'a reassignment to fewer replicas waits until all remaining ones are in sync',
    before: { replicas: [1, 2, 3], isr: [1, 3], removingReplicas: [3] },
    target: { isr: [1, 3] },
    change: null,
  },
  {
    name: 'the leader has recovered',
    before: { leaderRecoveryState: 1 },
    target: { leaderRecoveryState: 0 },
    change: { leaderRecoveryState: 0 },
  },
  {
    name: 'a replica moves to another directory',
    target: { directories: new Map([[2, 'elsewhere']]) },
    change: { directories: ['d1', 'elsewhere', 'd3'] },
  },
]

for (const { name, before, target = {}, change, alive = [1, 2, 3], ...rest } of cases) {
  test(name, () => {
    const metadataVersion = rest.metadataVersion ?? 33
    const record = changePartition({
      topicId: 'id',
      partitionId: 4,
      partition: partition(before),
      target,
      election: rest.election ?? 'online',
      recovery: withoutReports(alive),
      isAcceptableLeader: replica => alive.includes(replica),
      defaultDirectory: directory,
      metadataVersion,
      minIsr: rest.minIsr ?? 1,
      elrEnabled: rest.elr ?? true,
      ...(rest.unclean === undefined ? {} : { uncleanShutdownReplicas: rest.unclean }),
    })
    const value = { topicId: 'id', partitionId: 4, ...NO_PARTITION_CHANGE, ...change }
    const version = metadataVersion >= 23 ? 2 : 0
    assert.deepEqual(record, change === null ? null : { type: 'PartitionChangeRecord', version, value })
  })
}
