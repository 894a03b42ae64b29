import { GROUP_KINDS } from './group-plan.js'
import { IO_FAULTS } from './io-plan.js'
import { MISTAKES } from './operator/mistakes.js'
import { TIERED_FAULTS } from './tiered-plan.js'

const COMBINED = 'runs in which all features met'
/** Such a run has an event of each of these kinds. */
const COMBINED_EVENTS = [
  /^tiered: remote read/,
  /^replica moved to another directory/,
  /^balancing: tiered replica arrived/,
  /^transaction committed/,
  /^drill: .* stalled$/,
]

/** Faults and rare paths that must occur when many seeds are run. */
const WANTED: readonly string[] = [
  ...MISTAKES.map(({ name }) => `mistake: ${name}`),
  COMBINED,
  'fault: kill',
  'fault: kill at an effect',
  'fault: power',
  'fault: pause',
  'fault: clean restart',
  'fault: break a connection',
  'fault: cut clients off',
  'fault: cut one way',
  'fault: slow way',
  'fault: lossy way',
  'fault: slow disk',
  'fault: disk errors',
  'fault: disk full',
  'fault: clock jump',
  'fault: partition',
  'fault: isolate',
  'fault: cut one way between nodes',
  'fault: replace a disk',
  'fault: directory fails',
  ...IO_FAULTS.map(fault => `fault: ${fault}`),
  'append failed after a stall',
  'batch sent before it was written',
  'slow lookup',
  'replica handed over',
  'drill: data directory stalled',
  'drill: metadata log stalled',
  'drill: stalled directory flooded',
  'I/O in a failed directory',
  'log directory offline',
  'AlterReplicaLogDirs accepted',
  'AlterReplicaLogDirs rejected',
  'replica moved to another directory',
  'records deleted',
  'power failure of all nodes',
  'power failure with unsynced records',
  'killed at an effect',
  'file lost its unsynced data',
  'torn write',
  'disk error',
  'disk read error',
  'disk full',
  'partial write',
  'packet held back by a cut link',
  'packet retransmitted',
  'request arrived after its client gave up',
  'batch retried',
  'retried batch acknowledged',
  'connection refused',
  'log truncated',
  'metadata log truncated',
  'metadata snapshot written',
  'metadata snapshot installed',
  'quorum leader elected',
  'leader elected',
  'leader elected again',
  'leader replaced during its pause',
  'leader elected uncleanly',
  'leader elected from the ELR',
  'unclean election requested with all replicas back',
  'leader elected without ISR and ELR',
  'partition without a leader',
  'broker fenced',
  'ISR shrunk',
  'ISR expanded',
  'replica moved from the ISR to the ELR',
  'reassignment started',
  'reassignment completed',
  'disaster: every copy destroyed',
  'disaster: loss accepted',
  'dropped records were set aside',
  'consumer redirected to a follower',
  'records read from a follower',
  'transactions checked',
  'transaction committed',
  'transaction aborted',
  'transaction aborted after an error',
  'transaction took longer than its timeout',
  'transactional producer fenced',
  'transactional client crashed',
  'two producers with the same transactional id',
  'waited for a stable offset',
  ...GROUP_KINDS.flatMap(kind =>
    ['group checked', 'member left', 'member crashed', 'member frozen'].map(what => `${kind} ${what}`),
  ),
  'group migrated to classic',
  'group migrated to consumer',
  'static member left temporarily',
  'member did not revoke its partitions',
  'assigned by a regular expression',
  'subscribed topic grew',
  'standby task assigned',
  'heartbeat: UNKNOWN_MEMBER_ID',
  'heartbeat: UNRELEASED_INSTANCE_ID',
  'commit: STALE_MEMBER_EPOCH',
  'commit: UNKNOWN_MEMBER_ID',
  'offsets topic compacted',
  'share record accepted',
  'share record released',
  'share record rejected',
  'share record renewed',
  'share record delivered again',
  'acknowledgement: INVALID_RECORD_STATE',
  'share state pruned',
  'dead letter',
  ...['repair', 'relief', 'fill'].map(reason => `balancing: ${reason} started`),
  'balancing: move between directories started',
  'balancing: move cancelled',
  'balancing: move taken over by the next controller',
  'balancing: node gone for good',
  'balancing: reassignment by hand',
  'balancing: claim of a command',
  'balancing: switched off',
  ...TIERED_FAULTS.map(fault => `fault: ${fault}`),
  'store: call failed',
  'store: change after its timeout',
  'store: change after the death of its node',
  'sweep: orphan removed',
  'sweep: unfinished upload removed',
  'tiered: segment copied',
  'tiered: local segments deleted',
  'tiered: records expired',
  'tiered: remote read',
  'tiered: remote read with read_committed',
  'tiered: topic deleted',
  ...['on', 'copies disabled', 'off'].map(mode => `tiered: switched to ${mode}`),
  'tiered storage checked',
  'admin: CreateTopics',
  'admin: DeleteTopics',
  'admin: CreatePartitions',
  'admin: IncrementalAlterConfigs',
  'admin: ElectLeaders',
  'admin: reassignment',
  'admin: reassignment cancelled',
  'admin: voter added',
  'admin: voter removed',
  'admin: voter added during a network partition',
  'admin: voter removed during a network partition',
]

/** Counts faults and rare paths. */
export class Coverage {
  readonly counts = new Map<string, number>()

  count(what: string, times = 1): void {
    if (times === 0) return
    this.counts.set(what, (this.counts.get(what) ?? 0) + times)
  }

  /** Call at the end of a run with queued disks. */
  countCombination(): void {
    const events = [...this.counts.keys()]
    if (COMBINED_EVENTS.every(kind => events.some(event => kind.test(event)))) this.count(COMBINED)
  }

  add(other: Coverage): void {
    for (const [what, times] of other.counts) this.count(what, times)
  }

  /** Expected events that never occurred. */
  get missing(): readonly string[] {
    return WANTED.filter(what => !this.counts.has(what))
  }

  lines(): string[] {
    const names = [...this.counts.keys()].sort()
    return names.map(name => `  ${String(this.counts.get(name)).padStart(9)}  ${name}`)
  }
}
