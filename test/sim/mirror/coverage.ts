import { HABIT_OCCURRENCES } from '../backup/coverage.js'
import { CHANGE_NAMES } from '../backup/source/activity.js'
import { ENDINGS, MISHAPS } from './plan.js'

/** What the seeds count. A long search fails if one of these never occurs, because a check would then prove nothing. */
export const OCCURRENCES = [
  'source: transaction of version 1',
  'source: transaction of version 2',
  'source: transaction aborted',
  'source: repartition topic purged',
  'source: tombstone or marker cleaned',
  // Few records grow old enough for retention within a run.
  ...CHANGE_NAMES.filter(name => name !== 'retention').map(name => `source: ${name}` as const),
  ...HABIT_OCCURRENCES,
  'source: dead at a checkpoint',
  'fault: kill',
  'fault: power',
  'fault: partition',
  'leader elected',
  'log truncated',
  'replica moved to another directory',
  'target: record compacted',
  'target: gap in a copy',
  'target: COMMIT turned into ABORT',
  ...MISHAPS.map(name => `mishap: ${name}` as const),
  'mirror: cannot start',
  'mirror: fenced',
  'mirror: ended by a promotion',
  'command: request held back',
  'command: wakes after the promotion',
  'operator: stopped copy deleted',
  ...ENDINGS.map(name => `ending: ${name}` as const),
  'promotion: done',
  'promotion: failed',
  'promotion: killed',
  'promotion: frozen',
  'promotion: caught up',
  'promotion: transactions aborted',
  'producer: refused by a copy',
  'producer: accepted during a promotion',
  'producer: transaction after the promotion',
  'stages: secret record staged',
  'stages: Alice reads a state topic',
  'stages: move complete',
  'check: checkpoint of a busy source',
  'check: partition compared in full',
  'check: partition compared up to its end, after a stop',
  'check: partition compared up to its end, after an unfinished copy',
  'check: partition compared up to its end, after a disaster',
  'check: missing record reported',
  'check: deleted record reported',
  'check: group ahead in the target',
  'check: partition holds up the checkpoints',
  'check: checkpoint during a stream of gaps',
  'problem: source-hides-topics',
  'problem: source-hides-groups',
] as const

/** The summary counts the runs in which each of these has weakened a check. */
export const EXCUSES = [
  'excused: a partition was stopped',
  'excused: a first copy was unfinished',
  'excused: a deleted copy was not made again',
  'excused: a tombstone was missed',
  'excused: a value is unproven',
  'excused: a producer is unproven',
  'excused: offsets are not exact',
  'excused: a disaster has hit a copy',
  'excused: a disaster has hit the groups',
  "excused: a disaster has hit the mirror's state",
] as const

export type Occurrence = (typeof OCCURRENCES)[number]
