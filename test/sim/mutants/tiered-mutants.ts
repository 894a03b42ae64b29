import type { Mutant } from './mutants.js'

const FOLDER = 'src/tiered'
const READABLE = 'records within retention are readable'
const WAIT = 'local segments wait for their copy'
const LIVE = 'live objects stay'
const NO_ORPHANS = 'the store ends without orphans'

function tiered(nodes: number, faults = 'slow store', transactions = 'no') {
  return { nodes, tiered: true, focus: ['--faults', faults, '--dirs', '1', '--transactions', transactions] }
}

const TURNS = tiered(3, 'replicas take turns')

/** Bugs in tiered storage. */
export const TIERED_MUTANTS: readonly Mutant[] = [
  {
    ...tiered(1),
    name: 'tiered: local retention moves the log start offset',
    seed: 101,
    file: 'storage/log/retention.js',
    find: 'first > state.logStartOffset && !isLocal(reason)',
    put: 'first > state.logStartOffset',
    breaks: READABLE,
  },
  {
    ...tiered(1),
    name: 'tiered: deletes the remote segment that holds the log start offset',
    seed: 2,
    file: `${FOLDER}/tasks/expiry-rules.js`,
    find: 'if (segment.endOffset < lineage.logStartOffset)',
    put: 'if (true)',
    breaks: READABLE,
  },
  {
    ...tiered(1),
    name: 'tiered: deletes local segments that are not copied',
    seed: 101,
    file: 'storage/log/retention.js',
    find: 'next.baseOffset - 1 > state.highestRemoteOffset',
    put: 'false',
    breaks: WAIT,
  },
  {
    ...tiered(1, 'late store'),
    name: 'tiered: takes an upload that has timed out for complete',
    seed: 101,
    file: `${FOLDER}/segment-objects.js`,
    find: 'await home.put(keys.log, copy, signal)',
    put: 'await home.put(keys.log, copy, signal).catch(() => {})',
    breaks: WAIT,
  },
  {
    ...TURNS,
    name: 'tiered: takes segments of a history that was given up for copies',
    seed: 620,
    file: `${FOLDER}/metadata/lineage.js`,
    find: 'if (!isShared)',
    put: 'if (false)',
    breaks: WAIT,
  },
  {
    ...tiered(1),
    name: 'tiered: the sweep does not recognize listed segments',
    seed: 101,
    file: `${FOLDER}/tasks/sweep.js`,
    find: 'unseen.delete(key);',
    put: 'if (unseen.delete(key) && modifiedMs < oldBeforeMs) await this.#remove(segments, [{ key }], []);',
    breaks: LIVE,
  },
  {
    ...tiered(1),
    name: 'tiered: the sweep removes young objects',
    seed: 101,
    file: `${FOLDER}/tasks/sweep.js`,
    find: 'replicas.expiryTime() - safeAgeMs',
    put: 'Infinity',
    breaks: LIVE,
  },
  {
    ...tiered(1),
    name: 'tiered: the sweep removes foreign objects',
    seed: 101,
    file: `${FOLDER}/segment-objects.js`,
    find: 'rsm-manifest)$/',
    put: 'rsm-manifest)/',
    breaks: LIVE,
  },
  {
    ...TURNS,
    name: 'tiered: reads segments of a history that was given up',
    seed: 620,
    file: `${FOLDER}/reading/segment-spans.js`,
    find: 'find(offset) {',
    put: 'find(offset) { const old = this.#catalog.segmentAt(this.#of, 0, offset); if (old) return { segment: old, endOffset: old.endOffset + 1 };',
    breaks: 'remote reads follow the leader',
  },
  {
    ...tiered(1, 'slow store', 'yes'),
    name: 'tiered: shows aborted transactions of remote segments',
    seed: 18,
    file: `${FOLDER}/reading/aborted-transactions.js`,
    find: 'if (!segment.isTransactionIndexEmpty)',
    put: 'if (false)',
    breaks: 'transactions are atomic',
  },
  {
    ...TURNS,
    name: 'tiered: a follower continues without the producers of the remote part',
    seed: 15,
    file: `${FOLDER}/beginning.js`,
    find: 'encodeSnapshot(producers)',
    put: 'encodeSnapshot(new ProducerState(end))',
    breaks: 'replicas know the remote part',
  },
  {
    ...tiered(1, 'store fails'),
    name: 'tiered: stops copying after a failure',
    seed: 101,
    file: `${FOLDER}/tasks/leader-task.js`,
    find: 'this.#isRunning = false;',
    put: 'this.#isRunning = this.#copyFailure !== null;',
    breaks: 'uploads catch up',
  },
  {
    ...tiered(1),
    name: 'tiered: keeps the objects of deleted topics',
    seed: 109,
    file: `${FOLDER}/tasks/sweep.js`,
    find: 'this.#parts.image().topics.byId(of.topicId) === undefined',
    put: 'false',
    breaks: NO_ORPHANS,
  },
  {
    ...tiered(1, 'crash during an upload'),
    name: 'tiered: keeps unfinished copies that others have replaced',
    seed: 101,
    file: `${FOLDER}/tasks/expiry-rules.js`,
    find: 'isGivenUp || segments.coveredEnd(lineage, startOffset, endOffset) >= endOffset',
    put: 'isGivenUp',
    breaks: NO_ORPHANS,
  },
]
