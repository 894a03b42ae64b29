/** Bugs that the simulator must find. Each is put into a copy of the compiled code. */
import type { IoChoice } from '../io-plan.js'
import { OPERATOR_MUTANTS } from '../operator/mutants.js'
import type { SimMutant } from '../search.js'
import { BALANCE_MUTANTS } from './balance-mutants.js'
import { DAMAGE_MUTANTS } from './damage-mutants.js'
import { GROUP_MUTANTS } from './group-mutants.js'
import { IO_MUTANTS } from './io-mutants.js'
import { JOURNAL_MUTANTS } from './journal-mutants.js'
import { MOVE_MUTANTS } from './move-mutants.js'
import type { Edit } from './mutable-build.js'
import { SICK_MUTANTS } from './sick-mutants.js'
import { TIERED_MUTANTS } from './tiered-mutants.js'

export interface Mutant extends Edit {
  readonly name: string
  /** The first seed to try, by default 1. It only saves time: if the code changes, a later seed finds the bug. */
  readonly seed?: number
  /** A change that turns off a second protection, which would hide the bug. */
  readonly unguarded?: Edit
  /** The number of nodes that shows the bug soonest; null to let the seed decide. */
  readonly nodes: number | null
  /** The invariant whose check must find the bug. By default, any failure counts. */
  readonly breaks?: string
  /** The kinds of groups besides classic ones; none by default. */
  readonly groups?: string
  /** The I/O modes of the nodes. By default they are inline, on ideal devices. */
  readonly io?: IoChoice
  /** Whether the runs have automatic balancing. By default none has. */
  readonly balance?: boolean
  /** Whether the runs have tiered storage. By default none has. */
  readonly tiered?: boolean
  /** Whether the runs damage files and move clocks by years. Default: false. */
  readonly damage?: boolean
  /** Whether the nodes validate batches on threads. Default: false. */
  readonly threads?: boolean
  /** Whether the nodes sync each write. Default: false, which saves time. */
  readonly sync?: boolean
  /** The operator's mistake; none by default. */
  readonly mistake?: string
  /** Simulator options that make the bug visible sooner. */
  readonly focus?: readonly string[]
}

/** The assertions in these files would find bugs before the checkers, which the mutants are meant to test. */
const SILENCED = [
  'src/raft/machine/log-invariants.js',
  'src/coordinator/group/invariants.js',
  'src/share-delivery/partition/invariants.js',
  'src/tiered/invariants.js',
  'storage/log/tiering/tiering-invariants.js',
  'src/planner/invariants.js',
  'src/replication/invariants.js',
  'src/replication/partition/move-invariants.js',
]

const LATE = 'late markers and verifications'
const TRANSACTIONS = ['--transactions', 'yes']

export const MUTANTS: readonly Mutant[] = [
  {
    name: 'acknowledges acks=all before replication',
    file: 'src/replication/produce/delayed-produce.js',
    find: 'this.#partition.whenCommitted(this);',
    put: 'this.onReached();',
    nodes: 3,
  },
  {
    name: "uses the leader's log end offset as high watermark",
    file: 'src/replication/partition/leader.js',
    find: 'if (state.logEndOffset >= lowest)',
    put: 'if (true)',
    nodes: 3,
  },
  {
    name: 'lets consumers read uncommitted records',
    file: 'src/replication/fetch/fetch-reading.js',
    find: 'return isReadCommitted ? partition.lastStableOffset : partition.highWatermark;',
    put: 'return partition.log.logEndOffset;',
    nodes: 3,
  },
  {
    name: 'lets consumers of a follower read uncommitted records',
    file: 'src/replication/partition/partition.js',
    find: 'Math.min(Math.max(highWatermark, log.localStartOffset), log.logEndOffset)',
    put: 'log.logEndOffset',
    nodes: 3,
  },
  {
    name: 'ignores diverging epochs in a fetch',
    seed: 22,
    file: 'src/replication/fetch/fetch-reading.js',
    find: 'end.epoch < asked.lastFetchedEpoch || end.endOffset < asked.fetchOffset',
    put: 'false',
    nodes: 3,
  },
  {
    name: 'loses the last record when a replica moves',
    seed: 2,
    file: 'src/replication/directories/future-replicas.js',
    find: 'if (this.#isSynced.has(future))',
    put: 'future.log.truncateTo(Math.max(log.logStartOffset, log.logEndOffset - 1)); if (this.#isSynced.has(future))',
    nodes: 1,
    focus: ['--dirs', '2'],
  },
  {
    name: 'applies metadata from before its registration',
    seed: 13,
    file: 'src/broker/registered-gate.js',
    find: 'if (isOpen)',
    put: 'if (true)',
    nodes: 3,
    focus: ['--faults', 'power,break a connection'],
  },
  {
    name: 'commits metadata that only one voter has',
    file: 'src/raft/machine/progress.js',
    find: 'ends[Math.floor(ends.length / 2)]',
    put: 'ends[0]',
    nodes: 3,
    focus: ['--faults', 'isolate,partition,kill'],
  },
  {
    name: 'votes for a candidate with a shorter log',
    seed: 7,
    file: 'src/raft/machine/vote-calls.js',
    find: '        isUpToDate,',
    put: '        isUpToDate: true,',
    unguarded: {
      file: 'src/raft/history/peer-histories.js',
      find: 'committed, end) > 0',
      put: 'committed, end) > Infinity',
    },
    nodes: 3,
    focus: ['--faults', 'isolate,partition,kill,cut one way between nodes'],
  },
  {
    name: 'votes twice in an epoch',
    seed: 5,
    file: 'src/raft/machine/election.js',
    find: 'if (role.voted !== null) {',
    put: 'if (false) {',
    nodes: 5,
    focus: ['--faults', 'isolate,partition,kill,cut one way between nodes'],
  },
  {
    name: 'loses its vote in a power failure',
    file: 'src/raft/driver.js',
    find: 'disk.replaceFile(',
    put: 'disk.writeFile(',
    nodes: 3,
    focus: ['--faults', 'power,isolate'],
  },
  {
    name: 'commits metadata that is not synced',
    file: 'src/raft/driver.js',
    find: 'const synced = this.#syncLog()',
    put: 'const synced = Promise.resolve()',
    nodes: 3,
    focus: ['--faults', 'power,isolate'],
  },
  {
    name: 'acknowledges unsynced records despite flush.messages',
    seed: 12,
    file: 'src/replication/partition/durability.js',
    find: 'return this.requiredEnd <= this.doneEnd || endOffset <= this.doneEnd;',
    put: 'return true;',
    nodes: 1,
    sync: true,
    focus: ['--faults', 'power,slow disk'],
  },
  {
    name: 'counts unsynced records of a killed process despite flush.messages',
    seed: 4,
    file: 'src/replication/partition/durability.js',
    find: 'if (!log.needsSync)',
    put: 'if (true)',
    unguarded: { file: 'storage/log/recovery/log-loader.js', find: 'rewriteUnsynced(state, durableEnd);', put: ';' },
    nodes: 1,
    sync: true,
    focus: ['--dirs', '1', '--faults', 'power after a kill'],
  },
  {
    name: 'appends retried batches of an idempotent producer',
    seed: 4,
    file: 'storage/producers/producer-state.js',
    find: 'if (slot < 0)',
    put: 'if (true)',
    nodes: 1,
    focus: ['--faults', 'break a connection,pause,slow way,lossy way'],
  },
  {
    name: 'keeps a torn batch after recovery',
    seed: 3,
    file: 'storage/log/recovery/recovery.js',
    find: 'at + left, length)',
    put: 'at + left, length, false)',
    nodes: 1,
    focus: ['--faults', 'power'],
  },
  {
    name: 'keeps a restarted broker in the ISR',
    seed: 2,
    file: 'src/controller/nodes/register-broker.js',
    find: 'records: [...cleanup, record]',
    put: 'records: [record]',
    nodes: 3,
    focus: ['--faults', 'power,kill'],
  },
  {
    name: 'responds to an offset commit before it is replicated',
    seed: 8,
    file: 'src/coordinator/shard.js',
    find: ': this.#nextOffset) <= this.#committedOffset',
    put: ': 0) <= Infinity',
    nodes: 3,
    focus: ['--faults', 'isolate,kill,partition', '--transactions', 'no'],
  },
  {
    name: 'writes transaction markers before the decision is replicated',
    seed: 15,
    file: 'src/coordinator/shard.js',
    find: ': this.#nextOffset) <= this.#committedOffset',
    put: ": this.#nextOffset) <= this.#committedOffset || this.#kind.topic === '__transaction_state'",
    nodes: 3,
    focus: ['--faults', 'isolate,kill,partition', ...TRANSACTIONS],
  },
  {
    name: 'gives two transactional producers the same epoch',
    seed: 2,
    file: 'src/coordinator/transaction/next-metadata.js',
    find: 'return { ...next, producerEpoch: producerEpoch + 1, lastProducerEpoch: last }',
    put: 'return { ...next, producerEpoch: Math.max(0, producerEpoch), lastProducerEpoch: last }',
    nodes: 1,
    focus: TRANSACTIONS,
  },
  {
    name: 'does not repeat a transaction marker after a lost response',
    seed: 12,
    file: 'src/coordinator/transaction/marker-sender.js',
    find: 'queue.pause(this.#options.clock.now());',
    put: 'return;',
    nodes: 3,
    focus: ['--faults', LATE, ...TRANSACTIONS],
  },
  {
    name: 'accepts transaction markers of an earlier coordinator',
    seed: 3,
    file: 'storage/producers/producer-state.js',
    find: 'if (coordinatorEpoch >= entry.coordinatorEpoch)',
    put: 'if (true)',
    nodes: 3,
    focus: ['--faults', LATE, ...TRANSACTIONS],
  },
  {
    name: 'keeps the verification of a transaction after its marker',
    seed: 2,
    file: 'storage/producers/verification-guards.js',
    find: 'if (guard === undefined || (',
    put: 'if (true || (',
    nodes: 3,
    focus: ['--faults', LATE, ...TRANSACTIONS],
  },
  {
    name: 'commits the offsets of open transactions',
    seed: 2,
    file: 'src/coordinator/group/offset-store.js',
    find: 'if (origin.producerId === -1)',
    put: 'if (true)',
    nodes: 1,
    focus: TRANSACTIONS,
  },
  {
    name: 'does not verify transactions',
    seed: 2,
    file: 'src/broker/replication-config.js',
    find: "'transaction.partition.verification.enable'",
    put: '() => false',
    nodes: 3,
    focus: ['--faults', LATE, ...TRANSACTIONS],
  },
  {
    name: 'completes transactions before their markers are written',
    seed: 3,
    file: 'src/coordinator/transaction/transaction-finisher.js',
    find: '(await this.#parts.markers.send(order))',
    put: '(this.#parts.markers.send(order), true)',
    nodes: 3,
    focus: ['--faults', LATE, ...TRANSACTIONS],
  },
  {
    name: 'never aborts abandoned transactions',
    seed: 2,
    file: 'src/coordinator/transaction/transaction-machine.js',
    find: '!isOverdue',
    put: 'true',
    nodes: 1,
    focus: TRANSACTIONS,
  },
  {
    name: 'does not fence the producer of a timed-out transaction',
    seed: 2,
    file: 'src/coordinator/transaction/transaction-machine.js',
    find: 'const next = fenced(metadata, ',
    put: 'const next = ((...all) => ({ ...fenced(...all), producerEpoch: metadata.producerEpoch }))(metadata, ',
    nodes: 1,
    focus: TRANSACTIONS,
  },
  {
    name: 'shows transactions before their markers are replicated',
    seed: 4,
    file: 'storage/producers/producer-state.js',
    find: 'if (markerOffset < highWatermark)',
    put: 'if (true)',
    nodes: 3,
    focus: TRANSACTIONS,
  },
  {
    name: 'shows aborted transactions',
    seed: 2,
    file: 'storage/log/writing/appender.js',
    find: 'if (ended?.isAborted === true)',
    put: 'if (false)',
    nodes: 1,
    focus: TRANSACTIONS,
  },
  {
    name: 'lets a chained Produce request overtake an earlier one',
    file: 'src/replication/produce/produce-operation.js',
    find: '(await earlier) === false',
    put: 'false',
    nodes: 1,
    threads: true,
  },
  ...GROUP_MUTANTS,
  ...IO_MUTANTS,
  ...BALANCE_MUTANTS,
  ...TIERED_MUTANTS,
  ...DAMAGE_MUTANTS,
  ...OPERATOR_MUTANTS,
  ...SICK_MUTANTS,
  ...MOVE_MUTANTS,
  ...JOURNAL_MUTANTS,
]

const RUNS = 60

export const WITHOUT_ASSERTIONS: readonly Edit[] = SILENCED.map(file => ({
  file,
  find: "import { strict as assert } from 'node:assert';",
  put: 'const assert = { fail() {} };',
}))

export const CLUSTER_MUTANTS = MUTANTS.map((mutant): SimMutant => {
  const { name, seed = 1, nodes, breaks = '', focus = [], groups = 'no', io = 'no' } = mutant
  const many = nodes === null ? [] : ['--nodes', String(nodes)]
  const features = ['--balance', mutant.balance ? 'yes' : 'no', '--tiered', mutant.tiered ? 'yes' : 'no']
  features.push('--damage', mutant.damage ? 'several' : 'no', '--demotion', 'no')
  features.push('--threads', mutant.threads ? 'yes' : 'no', '--sync', mutant.sync ? 'yes' : 'no')
  const cluster = [...many, '--groups', groups, '--io', io, ...features, '--mistake', mutant.mistake ?? 'no', ...focus]
  return {
    name,
    edits: [mutant, mutant.unguarded ?? []].flat(),
    args: ['dist/test/sim/main.js', '--brief', ...cluster],
    search: { seed, runs: RUNS, until: breaks },
    isFound: line => /seed \d+ FAILED /.test(line) && line.includes(breaks),
  }
})
