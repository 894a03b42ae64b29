/** Mutants that break the protections against damaged files and wrong clocks. */
import type { Mutant } from './mutants.js'

const DAMAGE = { nodes: 3, damage: true, focus: ['--transactions', 'no', '--faults', 'kill', '--fault-ms', '6000'] }

export const DAMAGE_MUTANTS: readonly Mutant[] = [
  {
    ...DAMAGE,
    name: 'expires records by a clock that the other brokers contradict',
    seed: 72,
    file: 'src/replication/repair/cluster-clock.js',
    find: 'return this.#peerIds === null ? wallTime : Math.min(wallTime, Math.floor(this.#parts.clock.now() + this.#expiry));',
    put: 'return this.#parts.clock.wallTime();',
    breaks: 'no record expires early',
  },
  {
    ...DAMAGE,
    name: 'scrubs no segment',
    seed: 71,
    file: 'src/replication/repair/scrubber.js',
    find: 'await this.#pass(directory, position);',
    put: '',
    breaks: 'damage is repaired',
  },
  {
    ...DAMAGE,
    name: 'takes an active segment for a cut one',
    file: 'storage/integrity/examine.js',
    find: 'files.logBytes >= reading.size',
    put: 'files.logBytes > reading.size',
    breaks: 'no false alarm',
  },
  {
    ...DAMAGE,
    name: 'stops because it has left an undamaged segment too long',
    file: 'storage/queue/file-state.js',
    find: "this.#change('write', () => this.#useForWrite(file => this.#context.threads.truncate(file, size)));",
    put: '',
    io: 'queued',
    focus: [...DAMAGE.focus, '--dirs', '1'],
    breaks: 'bytes instead of',
  },
  {
    ...DAMAGE,
    name: 'sets no truncated records aside, in a run with damaged files',
    file: 'src/replication/set-aside/causes.js',
    find: 'const { logStartOffset } = partition.log;',
    put: 'return null;',
    mistake: 'hasty-election',
    breaks: 'dropped records are set aside',
  },
  {
    ...DAMAGE,
    name: 'repairs a segment on a nearly full disk',
    seed: 23,
    file: 'src/replication/repair/obstacles.js',
    find: 'usableBytes >= needed',
    put: 'true',
    breaks: 'a repair fills no disk',
  },
  {
    ...DAMAGE,
    name: 'calls a segment repaired without replacing it',
    seed: 18,
    file: 'src/replication/repair/segment-patch.js',
    find: 'await rewrite.finish(',
    put: "damaged.changeDamage('recover', []); void (",
    breaks: 'no repair repeats',
  },
  {
    ...DAMAGE,
    name: 'drops a damaged log while it is in sync',
    seed: 18,
    file: 'src/replication/repair/segment-patch.js',
    find: 'await rewrite.finish(',
    put: 'this.#partition.restartAt(this.#log.logStartOffset, null); void (',
    breaks: 'although it may be elected',
  },
]
