import type { Mutant } from './mutants.js'

const ONE_OWNER = 'one owner per partition'
const NO_DECREASE = 'committed offsets never decrease'
const SETTLE = 'assignments settle'
const NOT_AGAIN = 'acknowledged share records are not delivered again'
const NOT_SKIPPED = 'no share record is skipped'

/** One node with one group, which is fast. */
function alone(groups: string, faults = 'break a connection') {
  return { nodes: 1, groups, focus: ['--faults', faults, '--dirs', '1', '--transactions', 'no'] }
}

/** Bugs in consumer, share and streams groups. */
export const GROUP_MUTANTS: readonly Mutant[] = [
  {
    name: 'consumer group: assigns a partition before it is revoked',
    file: 'src/coordinator/group/consumer/reconcile.js',
    find: 'state = MemberState.UNRELEASED;',
    put: 'add(kept, topicId, index, epoch);',
    breaks: ONE_OWNER,
    ...alone('consumer'),
  },
  {
    name: 'consumer group: accepts a late commit of a revoked partition',
    file: 'src/coordinator/group/consumer/rules.js',
    find: 'since !== undefined && since <= epoch',
    put: 'true',
    breaks: ONE_OWNER,
    ...alone('consumer'),
  },
  {
    name: 'consumer group: forgets the partitions of classic members in an upgrade',
    seed: 3,
    file: 'src/coordinator/group/consumer/migration.js',
    find: 'assigned: withEpoch(assigned, epoch)',
    put: 'assigned: new Map()',
    breaks: ONE_OWNER,
    ...alone('migrating'),
  },
  {
    name: 'consumer group: loses its offsets in a migration',
    seed: 2,
    file: 'src/coordinator/group/group-table.js',
    find: 'tables.groups.delete(groupId);',
    put: 'tables.groups.delete(groupId); tables.offsets.of(groupId).clear();',
    breaks: NO_DECREASE,
    ...alone('migrating'),
  },
  {
    name: 'consumer group: keeps dead members after a restart',
    file: 'src/coordinator/group/consumer/rules.js',
    find: 'onLoaded: startSessions',
    put: 'onLoaded() {}',
    breaks: SETTLE,
    ...alone('consumer', 'kill'),
  },
  {
    name: 'consumer group: ignores new partitions',
    file: 'src/coordinator/group/consumer/target.js',
    find: 'hash !== group.metadataHash',
    put: 'false',
    breaks: SETTLE,
    ...alone('consumer'),
  },
  {
    name: 'streams group: assigns a task before it is revoked',
    seed: 2,
    file: 'src/coordinator/group/streams/reconcile.js',
    find: 'return processes.length > 0;',
    put: 'return false;',
    breaks: ONE_OWNER,
    ...alone('streams'),
  },
  {
    name: 'streams group: keeps dead members after a restart',
    file: 'src/coordinator/group/streams/rules.js',
    find: 'watchSession(turn, group, member);',
    put: '',
    breaks: SETTLE,
    ...alone('streams', 'kill'),
  },
  {
    name: 'share group: keeps dead members after a restart',
    seed: 2,
    file: 'src/coordinator/group/share/rules.js',
    find: 'watchSession(turn, group, memberId);',
    put: ';',
    breaks: SETTLE,
    ...alone('share', 'kill'),
  },
  {
    name: 'share group: confirms an acknowledgement before it is stored',
    seed: 4,
    file: 'src/share-delivery/partition/share-partition.js',
    find: 'this.#store(outcome, done);',
    put: '{ this.#store(outcome); done(SUCCESS); }',
    breaks: NOT_AGAIN,
    ...alone('share', 'kill at an effect,slow disk'),
  },
  {
    name: 'share group: prunes state that is still needed',
    seed: 13,
    file: 'src/coordinator/share/stored-states.js',
    find: 'offset = before?.offset ?? offset;',
    put: 'this.#byKey.delete(id);',
    breaks: NOT_AGAIN,
    ...alone('share', 'clean restart'),
  },
  {
    name: 'share group: skips the records that were locked at a restart',
    seed: 2,
    file: 'src/share-delivery/partition/in-flight.js',
    find: 'this.extendTo(firstOffset);',
    put: '',
    breaks: NOT_SKIPPED,
    ...alone('share', 'kill'),
  },
  {
    name: 'share group: archives records without their dead letters',
    file: 'src/share-delivery/partition/transitions.js',
    find: 'config.hasDeadLetters ?',
    put: 'false ?',
    breaks: NOT_SKIPPED,
    ...alone('share'),
  },
]
