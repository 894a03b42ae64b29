import { CHANGE_NAMES } from './source/activity.js'
import { FAULT_NAMES } from './source/faults.js'
import { HABITS } from './source/habits.js'

/**
 * The events that are counted when the source cluster is slow, old, damaged or restricted by ACLs. The mirror simulator
 * counts these events too.
 */
export const HABIT_OCCURRENCES = [
  ...HABITS.map(name => `habit: ${name}` as const),
  ...FAULT_NAMES.map(name => `source: ${name}` as const),
  'source: records withheld',
  'source: damaged batch served',
  'source: offset taken by a transaction',
  'source: message with magic 1',
  'source: message with magic 1, compressed',
] as const

/** What the seeds count. A long search fails if one of these never occurs, because a check would then prove nothing. */
export const OCCURRENCES = [
  'source: batch produced',
  'source: lost tail hidden by compaction',
  'source: key deleted without a trace',
  'source: transaction of version 1',
  'source: transaction of version 2',
  'source: transaction aborted',
  'source: commit of a classic group',
  'source: commit of a consumer group',
  'source: commit of a streams group',
  'source: acknowledgement of a share group',
  'source: repartition topic purged',
  'source: tombstone or marker cleaned',
  ...CHANGE_NAMES.map(name => `source: ${name}` as const),
  ...CHANGE_NAMES.map(name => `during a backup: ${name}` as const),
  ...HABIT_OCCURRENCES,
  'flag: isFull',
  'flag: topics',
  'flag: exclude',
  'flag: without',
  'flag: keep',
  'flag: noGroup',
  'flag: follow',
  'flag: allowGaps',
  'operator: mistaken --keep',
  'operator: process frozen',
  'operator: full backup of an unreadable segment',
  'backup: status 0',
  'backup: status 4',
  'backup: failed',
  'backup: killed',
  'backup: overlaps another',
  'backup: connection lost',
  'backup: continues an unfinished one',
  'backup: read from tiered storage',
  'prune: status 0',
  'prune: failed',
  'prune: killed',
  'store: call failed',
  'store: change after its timeout',
  'store: change after the death of its node',
  'store: full',
  'store: object lost',
  'store: object damaged',
  'check: backup compared',
  'check: partition compared in full',
  'check: partition compared up to its end',
  'check: missing record reported',
  'check: deleted record reported',
  'check: chain repaired',
  'problem: partition-unreadable',
  'problem: source-hides-topics',
  'problem: source-hides-groups',
  'check: exact offsets',
  'check: share group without lag',
  'check: backup pruned',
  'check: full backup after damage',
  'check: interrupted backup continued',
  'check: store full of expired backups',
  'check: cut in a gap of compaction',
  'check: two restores',
  'check: second round',
] as const

export type Occurrence = (typeof OCCURRENCES)[number]
