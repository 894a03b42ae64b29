import type { Mutant } from '../mutants/mutants.js'

const RECOVERY = 'src/controller/recovery/unclean-recovery.js'
const LAST_COPY = 'the last copy is kept'
const REFUSED = 'harmful steps are refused'
/** Only the mistake happens. */
const CALM = { nodes: 3, focus: ['--fault-ms', '0', '--transactions', 'no', '--dirs', '1'] }

/** Each removes a guard against the loss of the last copy, or against a mistake. */
export const OPERATOR_MUTANTS: readonly Mutant[] = [
  {
    ...CALM,
    name: 'guard: elects an empty replica',
    file: RECOVERY,
    find: 'const acceptsLoss =',
    put: `const empty = logs.filter(log => log.endOffset === 0);
      if (empty.length > 0) return this.#electWithLoss(replicas, empty, election);
      const acceptsLoss =`,
    mistake: 'empty-disk',
    breaks: LAST_COPY,
  },
  {
    ...CALM,
    name: 'guard: gives up an unmounted disk without a question',
    file: RECOVERY,
    find: 'const acceptsLoss =',
    put: 'const acceptsLoss = true ||',
    mistake: 'unmounted-disk',
    breaks: LAST_COPY,
  },
  {
    name: 'guard: elects the last known leader after a power failure',
    seed: 2,
    file: 'src/controller/partitions/partition-change.js',
    find: '!recovery.isCompared(lastLeader)',
    put: 'true',
    nodes: 3,
    focus: ['--faults', 'power', '--fault-ms', '4000', '--transactions', 'no'],
    breaks: LAST_COPY,
  },
  {
    name: 'guard: claims to have synced everything, whatever flush.messages says',
    seed: 78,
    file: 'src/broker/broker-role.js',
    find: '.flushMessages === 1',
    put: '.flushMessages >= 1',
    nodes: 3,
    focus: ['--dirs', '1', '--faults', 'power', '--fault-ms', '10000', '--transactions', 'no'],
    breaks: 'the ISR has all committed records',
  },
  {
    name: 'guard: takes every fenced broker to be behind',
    seed: 36,
    file: RECOVERY,
    find: 'absent.includes(id) ||',
    put: '(originalLogs.length > 0 && !this.#isActive(id)) ||',
    nodes: 3,
    focus: ['--faults', 'power', '--fault-ms', '4000', '--transactions', 'no'],
    breaks: LAST_COPY,
  },
  {
    name: 'guard: waits for an operator although one log contains all others',
    file: RECOVERY,
    find: 'hasAllLogs ?',
    put: 'false ?',
    nodes: 3,
    focus: ['--faults', 'power', '--fault-ms', '4000', '--transactions', 'no'],
    breaks: 'no progress',
  },
  {
    ...CALM,
    name: 'guard: truncates committed records without setting them aside',
    file: 'src/repair/set-aside/causes.js',
    find: 'const { logStartOffset } = partition.log;',
    put: 'return null;',
    mistake: 'hasty-election',
    breaks: 'dropped records are set aside',
  },
  {
    ...CALM,
    name: 'guard: adopts the metadata of another founding',
    file: 'src/raft/history/history-guard.js',
    find: "if (call.api === 'apiVersions')",
    put: 'if (true)',
    mistake: 'unmounted-majority',
  },
  {
    ...CALM,
    name: 'guard: recovers a quorum whose voters run',
    file: 'src/cli/recovery/recover-quorum.js',
    find: 'if (running.length === 0)',
    put: 'if (true)',
    mistake: 'needless-recovery',
    breaks: REFUSED,
  },
  {
    ...CALM,
    name: 'guard: starts on the disk of another node',
    file: 'storage/meta-properties.js',
    find: 'nodeId !== null && nodeId !== owner.nodeId',
    put: 'false',
    mistake: 'swapped-disks',
  },
  {
    ...CALM,
    name: 'guard: dials only the stored addresses of voters',
    seed: 2,
    file: 'src/raft/addresses/voter-routes.js',
    find: 'this.#routes.size === 0 ? named',
    put: 'true ? named',
    mistake: 'new-addresses',
    breaks: 'a mistake can be repaired',
  },
]
