/** Bugs that the checks must find. Each is put into a copy of the compiled code. */
import { type EpisodeMutant, episodeMutant } from '../search.js'
import type { Episode } from './plan.js'

const RUNS = 300

export const MUTANTS: readonly EpisodeMutant<Episode>[] = [
  {
    name: 'a copy takes producers',
    breaks: 'a copy refuses producers',
    episode: 'failover',
    seed: 1,
    edits: [
      { file: 'src/replication/produce/produce-handler.js', find: 'partition.config.copyWriter == null', put: 'true' },
    ],
  },
  {
    name: 'a leader takes batches from any writer',
    breaks: 'nothing is written after a promotion',
    episode: 'failover',
    seed: 2,
    edits: [
      {
        file: 'src/replication/copies/copy-append.js',
        find: 'requireCopyWriter(partition.topic.name,',
        put: 'void (partition.topic.name,',
      },
    ],
  },
  {
    name: 'nodes ignore the fence of other requests',
    breaks: 'nothing is written after a promotion',
    episode: 'failover',
    seed: 13,
    edits: [{ file: 'src/request/copy-fence.js', find: 'requireCopyWriter(topic,', put: 'void (topic,' }],
  },
  {
    name: 'a leader keeps foreign producer ids',
    breaks: 'promoted topics take producers',
    episode: 'failover',
    seed: 1,
    edits: [{ file: 'src/replication/copies/copied-batches.js', find: 'stampForeignProducer(batches, at)', put: '' }],
  },
  {
    name: 'a leader that has lost records goes on after the gap',
    breaks: 'a promotion misses nothing',
    episode: 'power',
    seed: 13,
    edits: [
      { file: 'src/replication/copies/copy-append.js', find: 'partition.log.logEndOffset < afterOffset', put: 'false' },
    ],
  },
  {
    name: 'a leader answers a copy writer before the commit',
    breaks: 'groups stay within the records',
    episode: 'elections',
    seed: 1,
    edits: [
      {
        file: 'src/replication/copies/copy-append.js',
        find: 'await this.#waits.forCommit(partition, this.#endOffset)',
        put: '',
      },
    ],
  },
  {
    name: 'the mirror stages no COMMIT marker',
    breaks: 'promoted transactions are whole',
    episode: 'failover',
    seed: 34,
    edits: [{ file: 'src/tools/mirror/pumps.js', find: 'hasCommit && !isFirstCopy(log)', put: 'false' }],
  },
  {
    name: 'a checkpoint keeps all markers of its last sample',
    breaks: 'pipelines continue',
    episode: 'failover',
    seed: 2,
    edits: [{ file: 'src/tools/mirror/target/staging.js', find: 'cut.lateCommits.includes(offset)', put: 'false' }],
  },
  {
    name: 'a checkpoint does not wait for its records',
    breaks: 'a promotion misses nothing',
    episode: 'checkpoint',
    seed: 6,
    edits: [{ file: 'src/tools/mirror/source/cut-search.js', find: 'this.#logs.every(isStored)', put: 'true' }],
  },
  {
    name: 'the mirror ignores a diverged source',
    breaks: 'a copy equals its source',
    episode: 'move',
    seed: 2,
    edits: [{ file: 'src/tools/mirror/pumps.js', find: "verdict === 'diverged'", put: 'false' }],
  },
  {
    name: 'the mirror takes a compacted batch for a divergence',
    breaks: 'only divergence stops a copy',
    episode: 'move',
    seed: 3,
    edits: [
      { file: 'src/tools/mirror/source/history-check.js', find: 'epochEnd >= 0 && epochEnd < endOffset', put: 'true' },
    ],
  },
  {
    name: 'the mirror deletes the copy of a stopped partition',
    breaks: 'a mirror takes nothing back',
    episode: 'move',
    seed: 3,
    edits: [
      {
        file: 'src/tools/mirror/checkpoints.js',
        find: 'state.cuts.get(log.name)?.startOffset ?? 0',
        put: 'log.storedOffset',
      },
    ],
  },
  {
    name: 'the mirror follows no start offsets',
    breaks: 'a copy equals its source',
    episode: 'move',
    seed: 1,
    edits: [
      { file: 'src/tools/mirror/target/mirror-target.js', find: 'wanted(copy) > copy.startOffset', put: 'false' },
    ],
  },
  {
    name: 'a promotion commits the staged transactions',
    breaks: 'pipelines continue',
    episode: 'failover',
    seed: 2,
    edits: [{ file: 'src/tools/mirror/target/staging.js', find: 'withCommitsAborted(bytes, late)', put: 'bytes' }],
  },
  {
    name: 'a promotion aborts no open transaction',
    breaks: 'a promotion leaves no transaction open',
    episode: 'failover',
    seed: 2,
    edits: [{ file: 'src/tools/mirror/promote.js', find: 'await target.abortOpenTransactions()', put: '' }],
  },
  {
    name: 'a promotion commits no offsets',
    breaks: 'groups continue',
    episode: 'failover',
    seed: 4,
    edits: [
      {
        file: 'src/tools/mirror/promote.js',
        find: 'await new GroupWriter(target).write()',
        put: '{ active: [], problems: [] }',
      },
    ],
  },
  {
    name: 'a promotion does not wait for the lag',
    breaks: 'a promotion misses nothing',
    episode: 'move',
    seed: 1,
    edits: [
      {
        file: 'src/tools/mirror/catch-up.js',
        find: 'values.checkpoint?.isQuiet && values.checkpoint.number >= wanted',
        put: 'values.checkpoint',
      },
    ],
  },
  {
    name: 'a promotion keeps quiet about stopped partitions',
    breaks: 'divergence is reported',
    episode: 'move',
    seed: 2,
    edits: [
      { file: 'src/tools/mirror/promote.js', find: 'leftOutSinceMs !== null', put: 'false' },
      { file: 'src/tools/mirror/promote.js', find: 'stopped !== null', put: 'false' },
    ],
  },
  {
    name: 'the mirror ends at an outage of the target',
    breaks: 'mirrors make progress',
    episode: 'power',
    seed: 1,
    edits: [{ file: 'src/tools/mirror/mirror.js', find: ' && !isOutage(error)', put: '' }],
  },
  {
    name: 'a topic can be read during its restore',
    breaks: 'a restored topic is whole',
    episode: 'restore',
    seed: 1,
    edits: [
      {
        file: 'src/replication/partition/partition.js',
        find: "this.config.copyWriter?.kind === 'restore'",
        put: 'false',
      },
    ],
  },
  {
    name: 'a repeated restore only releases its topics',
    breaks: 'a restored topic is whole',
    episode: 'restore',
    seed: 5,
    edits: [{ file: 'src/tools/restore/plan.js', find: 'areSealed(writers, ids)', put: 'true' }],
  },
  {
    name: 'a promotion keeps quiet about missed tombstones',
    breaks: 'promoted tables are right',
    episode: 'move',
    seed: 14,
    edits: [{ file: 'src/tools/mirror/promote.js', find: 'if (mayLackTombstones)', put: 'if (false)' }],
  },
  {
    name: 'the mirror distrusts a new leader after a first copy has caught up',
    breaks: 'only divergence stops a copy',
    episode: 'no-habits',
    seed: 6610,
    edits: [
      {
        file: 'src/tools/mirror/source/source-log.js',
        find: 'this.isCompacted && this.#isFirstPass',
        put: 'false',
      },
    ],
  },
  {
    name: 'the mirror ignores how long the source keeps markers',
    breaks: 'only divergence stops a copy',
    episode: 'no-habits',
    seed: 6470,
    edits: [{ file: 'src/tools/mirror/topic-follower.js', find: 'tombstoneMsOf(options)', put: '0' }],
  },
]

export const MIRROR_MUTANTS = MUTANTS.map(mutant => episodeMutant('dist/test/sim/mirror/main.js', RUNS, mutant))
