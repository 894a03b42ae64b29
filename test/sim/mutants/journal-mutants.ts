import type { Mutant } from './mutants.js'

const STORED = 'acknowledged means stored'
const PLAIN = ['--transactions', 'no', '--dirs', '1']
const POWER = { nodes: 1, sync: true, focus: ['--faults', 'power,slow disk', ...PLAIN] }

/** Bugs of the journal, and of the start after a failed sync. */
export const JOURNAL_MUTANTS: readonly Mutant[] = [
  {
    ...POWER,
    name: 'journal: acknowledges before the write has ended',
    file: 'storage/journal/journal.js',
    find: 'await this.#writing;',
    put: 'written.resolve(); await this.#writing;',
    breaks: STORED,
  },
  {
    ...POWER,
    name: 'journal: reuses a part before its segments are synced',
    seed: 6,
    file: 'storage/journal/parts.js',
    find: ' && this.#needed[0].users.size === 0',
    put: '',
    breaks: STORED,
  },
  {
    ...POWER,
    name: 'journal: skips the replay',
    file: 'storage/directory/log-directory.js',
    find: '() => replayJournal(',
    put: '() => true ? null : replayJournal(',
    breaks: STORED,
  },
  {
    ...POWER,
    name: 'journal: is removed before the replayed segments are synced',
    seed: 14,
    file: 'storage/directory/finish-replay.js',
    find: 'file.syncNow();',
    put: '',
    focus: ['--faults', 'power during recovery', ...PLAIN],
  },
  {
    name: 'journal: keeps the entries of a truncated segment',
    file: 'storage/log/log-journal.js',
    find: 'segment.beforeRewrite(() => this.#release(journaled));',
    put: '',
    nodes: 3,
    sync: true,
    focus: ['--faults', 'power after a truncation,isolate', ...PLAIN],
    breaks: 'a replay places every entry',
  },
  {
    ...POWER,
    name: 'forgets a failed sync',
    file: 'storage/log/log-loader.js',
    find: 'rewriteUnsynced(state, durableEnd);',
    put: ';',
    focus: ['--faults', 'power after a failed sync', ...PLAIN],
  },
  {
    name: 'marks a failed directory on the event loop',
    file: 'storage/directory/failure-marker.js',
    find: 'if (threads === null)',
    put: 'if (true)',
    nodes: 3,
    io: 'queued',
    focus: ['--faults', 'directory fails', '--transactions', 'no', '--dirs', '3'],
    breaks: 'the event loop never waits for a disk',
  },
]
