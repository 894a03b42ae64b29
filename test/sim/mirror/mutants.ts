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
      {
        file: 'src/replication/produce/produce-operation.js',
        find: 'partition.config.copyWriter == null',
        put: 'true',
      },
    ],
  },
  {
    name: 'a leader takes batches from any writer',
    breaks: 'nothing is written after a promotion',
    episode: 'failover',
    seed: 2,
    edits: [
      {
        file: 'src/copies/copy-append.js',
        find: 'requireCopyWriter(partition.topic.name,',
        put: 'void (partition.topic.name,',
      },
    ],
  },
  {
    name: 'nodes ignore the fence of other requests',
    breaks: 'nothing is written after a promotion',
    episode: 'failover',
    seed: 24,
    edits: [{ file: 'src/request/copy-fence.js', find: 'requireCopyWriter(topic,', put: 'void (topic,' }],
  },
  {
    name: 'a leader keeps foreign producer ids',
    breaks: 'promoted topics take producers',
    episode: 'failover',
    seed: 1,
    edits: [{ file: 'src/copies/copied-batches.js', find: 'stampForeignProducer(batches, at)', put: '' }],
  },
  {
    name: 'a leader that has lost records goes on after the gap',
    breaks: 'a promotion misses nothing',
    episode: 'power',
    seed: 19,
    edits: [{ file: 'src/copies/copy-append.js', find: 'partition.log.logEndOffset < afterOffset', put: 'false' }],
  },
  {
    name: 'a leader answers a copy writer before the commit',
    breaks: 'groups stay within the records',
    episode: 'elections',
    seed: 1,
    edits: [
      {
        file: 'src/copies/copy-append.js',
        find: 'await this.#waits.forCommit(partition, this.#endOffset)',
        put: '',
      },
    ],
  },
  {
    name: 'the mirror stages no COMMIT marker',
    breaks: 'promoted transactions are whole',
    episode: 'failover',
    seed: 63,
    edits: [{ file: 'src/tools/mirror/pumps.js', find: 'hasCommit && !isFirstCopy(log)', put: 'false' }],
  },
  {
    name: 'a checkpoint keeps all markers of its last sample',
    breaks: 'pipelines continue',
    episode: 'failover',
    seed: 5,
    edits: [{ file: 'src/tools/mirror/target/staging.js', find: 'cut.lateCommits.includes(offset)', put: 'false' }],
  },
  {
    name: 'a checkpoint does not wait for its records',
    breaks: 'promoted transactions are whole',
    episode: 'checkpoint',
    seed: 41,
    edits: [
      { file: 'src/tools/mirror/source/cut-search.js', find: 'this.#logs.every(isStored)', put: 'true' },
      { file: 'src/tools/mirror/checkpoints.js', find: 'unstored !== undefined', put: 'false' },
    ],
  },
  {
    name: 'the mirror ignores a diverged source',
    breaks: 'a copy equals its source',
    episode: 'move',
    seed: 3,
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
    seed: 6,
    edits: [
      {
        file: 'src/tools/mirror/promote.js',
        find: 'await writer.write()',
        put: '[]',
      },
    ],
  },
  {
    name: 'a promotion does not wait for the lag',
    breaks: 'a promotion misses nothing',
    episode: 'move',
    seed: 10,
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
      { file: 'src/tools/mirror/promotion-plan.js', find: 'row.leftOutSinceMs !== null', put: 'false' },
      { file: 'src/tools/mirror/promotion-plan.js', find: 'stopped !== null', put: 'false' },
      { file: 'src/tools/mirror/reporter.js', find: 'if (stopped === null)', put: 'if (true)' },
    ],
  },
  {
    name: 'the mirror ends at an outage of the target',
    breaks: 'mirrors make progress',
    episode: 'power',
    seed: 11,
    edits: [{ file: 'src/tools/mirror/mirror.js', find: ' && !isOutage(error)', put: '' }],
  },
  {
    name: 'a topic can be read during its restore',
    breaks: 'a restored topic is whole',
    episode: 'restore',
    seed: 4,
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
    edits: [
      { file: 'src/tools/restore/plan.js', find: 'areSealed(writers, ids)', put: 'true' },
      { file: 'src/tools/restore/restore-topics.js', find: 'areSealed(writers, ids)', put: 'true' },
    ],
  },
  {
    name: 'a promotion keeps quiet about missed tombstones',
    breaks: 'promoted tables are right',
    episode: 'move',
    seed: 14,
    edits: [
      { file: 'src/tools/mirror/promotion-plan.js', find: 'if (mayLackTombstones)', put: 'if (false)' },
      { file: 'src/tools/mirror/reporter.js', find: 'history.mayLackTombstones &&', put: 'false &&' },
    ],
  },
  {
    name: 'the mirror distrusts a new leader after a first copy has caught up',
    breaks: 'only divergence stops a copy',
    episode: 'no-habits',
    seed: 6610,
    edits: [
      {
        file: 'src/tools/mirror/source/source-log.js',
        find: 'this.compaction.isOn && this.#isFirstPass',
        put: 'false',
      },
    ],
  },
  {
    name: 'the mirror ignores how long the source keeps markers',
    breaks: 'only divergence stops a copy',
    episode: 'no-habits',
    seed: 6486,
    edits: [{ file: 'src/tools/mirror/topic-follower.js', find: 'tombstoneMsOf(options)', put: '0' }],
  },
  {
    name: 'the mirror takes empty answers for the empty tail of a table',
    breaks: 'a promotion misses nothing',
    episode: 'empty-answers',
    seed: 245,
    edits: [
      {
        file: 'src/tools/transfer/source/empty-tail.js',
        find: 'const { offset } = position;',
        put: "if (position.topic === 'table') return true; const { offset } = position;",
      },
    ],
  },
  {
    name: 'the mirror never accepts an empty tail',
    breaks: 'mirrors make progress',
    episode: 'old-cleaner',
    seed: 13,
    edits: [{ file: 'src/tools/mirror/source/silences.js', find: '!isEmpty ||', put: 'true ||' }],
  },
  {
    name: 'the mirror takes a missing segment for compaction',
    breaks: 'what a copy lacks is reported',
    episode: 'missing-segments',
    seed: 7,
    edits: [{ file: 'src/tools/transfer/source/losses.js', find: "cause === 'unknown' &&", put: 'false &&' }],
  },
  {
    name: 'the mirror keeps quiet about deleted records',
    breaks: 'what a copy lacks is reported',
    episode: 'move',
    seed: 5,
    edits: [{ file: 'src/tools/mirror/reporter.js', find: 'if (deleted)', put: 'if (false)' }],
  },
  {
    name: 'the mirror overlooks hidden groups',
    breaks: 'what a copy lacks is reported',
    episode: 'hidden-groups',
    seed: 2,
    edits: [
      {
        file: 'src/tools/transfer/source/hidden.js',
        find: 'groups[0]?.errorCode === ErrorCode.GROUP_AUTHORIZATION_FAILED',
        put: 'false',
      },
    ],
  },
  {
    name: 'the mirror overlooks hidden topics',
    breaks: 'what a copy lacks is reported',
    episode: 'hidden-topics',
    seed: 2,
    edits: [
      {
        file: 'src/tools/transfer/source/hidden.js',
        find: 'one.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED',
        put: 'false',
      },
    ],
  },
  {
    name: 'the mirror takes the gaps of transactions for a loss',
    breaks: 'each problem has a cause',
    episode: 'transaction-gaps',
    seed: 1,
    edits: [{ file: 'src/kafka-client/gaps.js', find: '<= offsetsMax', put: '<= 0' }],
  },
  {
    name: 'each gap of a transaction ends a checkpoint',
    breaks: 'checkpoints go on',
    episode: 'transaction-gaps',
    seed: 1,
    edits: [{ file: 'src/tools/mirror/source/source-log.js', find: "gap.cause !== 'transactions'", put: 'true' }],
  },
  {
    name: 'the mirror believes a damaged base offset',
    breaks: 'a copy equals its source',
    episode: 'damaged-batches',
    seed: 16,
    edits: [
      {
        file: 'src/kafka-client/batch-order.js',
        find: 'const { first, last, rest, fault } = scan(records, position.offset);',
        put: 'const { first, last, rest, fault } = scan(records, position.offset); if (last !== null) return cutAt(rest, null);',
      },
    ],
  },
  {
    name: 'the mirror asks old brokers for group configs',
    breaks: 'old brokers',
    episode: 'old-brokers',
    seed: 1,
    edits: [
      {
        file: 'src/tools/transfer/source/options.js',
        find: 'client.supports(ConsumerGroupHeartbeat, 1)',
        put: 'Promise.resolve(true)',
      },
    ],
  },
  {
    name: 'the mirror appends a new topic without an id to the old one',
    breaks: 'a copy equals its source',
    episode: 'old-brokers',
    seed: 62,
    edits: [
      { file: 'src/tools/mirror/source/history-check.js', find: 'found.lastRecord === last.lastRecord', put: 'true' },
    ],
  },
  {
    name: 'the status does not name a silent partition',
    breaks: 'what holds up a checkpoint is named',
    episode: 'empty-answers',
    seed: 4,
    edits: [{ file: 'src/tools/mirror/checkpoints.js', find: 'running.filter(isAwaited)', put: '[]' }],
  },
  {
    name: 'a promotion is caught up although a partition is stopped',
    breaks: 'caught up means no lag',
    episode: 'move',
    seed: 2,
    edits: [{ file: 'src/tools/mirror/promotion-plan.js', find: 'partial.length + absent.length === 0', put: 'true' }],
  },
  {
    name: 'a promotion overlooks a group that is ahead',
    breaks: 'groups that are ahead are listed',
    episode: 'trial',
    seed: 1,
    edits: [{ file: 'src/tools/mirror/target/group-writer.js', find: 'one.offset > row.highest', put: 'false' }],
  },
  {
    name: 'a promotion keeps quiet about records that the target has lost',
    breaks: 'a promotion misses nothing',
    episode: 'blackout',
    seed: 1,
    edits: [{ file: 'src/tools/mirror/promotion-plan.js', find: 'if (end < cut.endOffset)', put: 'if (false)' }],
  },
  {
    name: 'the mirror takes an unreadable group for a deleted one',
    breaks: 'each problem has a cause',
    episode: 'hidden-groups',
    seed: 3,
    edits: [{ file: 'src/tools/mirror/checkpoints.js', find: ' || isUnread(row.group)', put: '' }],
  },
  {
    name: 'a promotion lists groups that are not ahead',
    breaks: 'each problem has a cause',
    episode: 'move',
    seed: 1,
    edits: [
      {
        file: 'src/tools/mirror/target/group-writer.js',
        find: 'one.offset > row.highest',
        put: 'one.offset >= row.highest',
      },
    ],
  },
  {
    name: 'the mirror lowers the offsets of groups',
    breaks: 'groups continue',
    episode: 'move',
    seed: 1,
    edits: [
      {
        file: 'src/tools/mirror/checkpoints.js',
        find: 'Math.min(committed, paddedEndOf(cut))',
        put: 'Math.min(Math.max(0, committed - 1), paddedEndOf(cut))',
      },
    ],
  },
  {
    name: 'the mirror doubts the values of each table',
    breaks: 'each problem has a cause',
    episode: 'failover',
    seed: 1,
    edits: [
      {
        file: 'src/tools/mirror/checkpoints.js',
        find: 'return tables.map(partitionOf)',
        put: 'return this.#session.logs.filter(log => log.compaction.isOn).map(partitionOf)',
      },
    ],
  },
  {
    name: 'the mirror takes the purge of a repartition topic for a loss',
    breaks: 'each problem has a cause',
    seed: 2,
    edits: [{ file: 'src/tools/mirror/source/source-log.js', find: 'Math.min(offset, cutOffset)', put: 'offset' }],
  },
  {
    name: 'a promotion keeps quiet about lost records of a repartition topic',
    breaks: 'pipelines continue',
    episode: 'purge',
    seed: 1,
    edits: [{ file: 'src/tools/mirror/source/source-log.js', find: 'Math.min(offset, cutOffset)', put: '0' }],
  },
  {
    name: 'both registries give out the same ids',
    breaks: 'an id means one schema',
    episode: 'stages',
    seed: 1,
    edits: [{ file: 'src/tools/mirror/schema-changes.js', find: '...planIdRange(source, target),', put: '' }],
  },
  {
    name: 'staged records need only the ACLs of the state topic',
    breaks: 'staged records keep their ACLs',
    episode: 'stages',
    seed: 1,
    edits: [
      {
        file: 'src/replication/fetch/fetch-handler.js',
        find: 'isStagingPartition(asked.topicName, asked.index)',
        put: 'false',
      },
    ],
  },
  {
    name: 'the target hands out the producer ids of the source',
    breaks: 'producer ids stay apart',
    episode: 'stages',
    seed: 1,
    edits: [
      {
        file: 'src/controller/nodes/allocate-producer-ids.js',
        find: 'producerIds.nextProducerId >= OWN_PRODUCER_ID_MIN',
        put: 'true',
      },
    ],
  },
  {
    name: 'a fenced mirror changes a cluster config',
    breaks: 'nothing is written after a promotion',
    episode: 'failover',
    seed: 1,
    edits: [
      {
        file: 'src/tools/mirror/mirror.js',
        find: 'expectNotPromoted(name, found);',
        put: `if (found === null)
            await configResource(target, 'cluster', '').change([{ name: 'log.retention.ms', value: '-1' }], false);
          expectNotPromoted(name, found);`,
      },
      {
        file: 'src/tools/mirror/mirror.js',
        find: 'const SESSION_PAUSE_MS',
        put: "import { configResource } from '../../kafka-client/admin/configs.js'; const SESSION_PAUSE_MS",
      },
    ],
  },
]

export const MIRROR_MUTANTS = MUTANTS.map(mutant => episodeMutant('dist/test/sim/mirror/main.js', RUNS, mutant))
