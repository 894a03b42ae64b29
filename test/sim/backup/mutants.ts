/** Bugs that the checks must find. Each is put into a copy of the compiled code. */
import type { Edit } from '../mutants/mutable-build.js'
import { type EpisodeMutant, episodeMutant, type SimMutant } from '../search.js'
import type { RunEpisode } from './run.js'
import type { Check } from './world.js'

const RUNS = 150

/** A mutant that a unit test must find, because the model has no HTTP, or only one seed in thousands shows it. */
interface TestedMutant {
  readonly name: string
  /** A path below dist, and a part of the name of a test. */
  readonly test: readonly [file: string, name: string]
  readonly edits: readonly Edit[]
}

export const MUTANTS: readonly (EpisodeMutant<RunEpisode, Check> | TestedMutant)[] = [
  {
    name: 'takes --keep 30 as milliseconds',
    breaks: 'kept backups stay',
    episode: 'mistyped-keep',
    seed: 3,
    edits: [{ file: 'src/tools/backup/keep.js', find: '.test(text)', put: '.test(text) && false' }],
  },
  {
    name: 'takes --keep 6m as minutes',
    breaks: 'kept backups stay',
    episode: 'mistyped-keep',
    seed: 2,
    edits: [{ file: 'src/tools/backup/keep.js', find: 'advice !== null &&', put: 'false &&' }],
  },
  {
    name: 'overlooks a purge during the copy',
    breaks: 'pipelines',
    episode: 'slow',
    seed: 4,
    edits: [
      { file: 'src/tools/backup/source/copier.js', find: 'log.isOvertaken = true;', put: '' },
      { file: 'src/tools/backup/source/snapshot.js', find: 'losses.length > 0 ||', put: '' },
      {
        file: 'src/tools/backup/source/copier.js',
        find: 'this.#volatileTopics.has(topic) || REPARTITION_TOPIC.test(topic)',
        put: 'false',
      },
    ],
  },
  {
    name: 'takes a lost tail for compaction',
    breaks: 'records',
    episode: 'lost-tail',
    seed: 1,
    edits: [
      { file: 'src/tools/transfer/source/same-history.js', find: "? 'same' : 'unproven'", put: "? 'same' : 'same'" },
    ],
  },
  {
    name: 'ignores the backups that have overtaken it',
    breaks: 'newest by default',
    episode: 'overtaking',
    seed: 1,
    edits: [
      { file: 'src/tools/backup/backup-run.js', find: 'await chain.findConcurrent(highest)', put: '[]' },
      { file: 'src/tools/backup/format/manifest.js', find: 'names.unshift(name)', put: 'names.push(name)' },
    ],
  },
  {
    name: 'lets scheduled backups bury a full one',
    breaks: 'full heals',
    episode: 'damage',
    seed: 6,
    edits: [{ file: 'src/tools/backup/chain.js', find: 'return concurrent;', put: 'return [];' }],
  },
  {
    name: 'leaves a full backup on top of a later one',
    breaks: 'newest by default',
    episode: 'last-moment',
    seed: 16,
    edits: [{ file: 'src/tools/backup/back-up.js', find: 'if (!isBehind)', put: 'if (true)' }],
  },
  {
    name: 'prunes in favour of a backup with problems',
    breaks: 'last copy',
    episode: 'unreadable',
    seed: 4,
    edits: [
      {
        file: 'src/tools/backup/last-copies.js',
        find: 'const omissions =',
        put: 'return { successor }; const omissions =',
      },
    ],
  },
  {
    name: 'restores a backup of some topics as the cluster',
    breaks: 'newest by default',
    episode: 'selection',
    seed: 3,
    edits: [{ file: 'src/tools/backup/restore/choice.js', find: 'if (isBetter)', put: 'if (false)' }],
  },
  {
    name: 'derives topic ids only from the label',
    breaks: 'new topic ids',
    episode: 'restores',
    seed: 3,
    edits: [{ file: 'src/tools/backup/restore/plan.js', find: 'const seed =', put: 'const seed = choices.label ||' }],
  },
  {
    name: 'forgets the min.insync.replicas of the brokers',
    breaks: 'options',
    episode: 'single',
    seed: 4,
    edits: [
      { file: 'src/tools/backup/restore/cluster-defaults.js', find: 'minIsr > 1', put: 'false' },
      {
        file: 'src/tools/transfer/adapt-options.js',
        find: 'wasChosen && !isWeaker',
        put: "name !== 'min.insync.replicas'",
      },
    ],
  },
  {
    name: 'forgets the options of groups without offsets',
    breaks: 'options',
    episode: 'single',
    seed: 1,
    edits: [{ file: 'src/tools/backup/source/cluster-options.js', find: ' || hasOptions(group)', put: '' }],
  },
  {
    name: 'forgets the options of restored groups',
    breaks: 'second round',
    episode: 'restores',
    seed: 1,
    edits: [
      {
        file: 'src/tools/backup/source/cluster-options.js',
        find: "'group', asked)",
        put: "'group', asked.filter(id => byId.get(id)?.type !== 'classic'))",
      },
    ],
  },
  {
    name: 'saves the stored start offset of a share group',
    breaks: 'offsets',
    episode: 'single',
    seed: 1,
    edits: [{ file: 'src/tools/backup/source/share-progress.js', find: 'shared.length === 0', put: 'true' }],
  },
  {
    name: 'takes the offsets of the coordinators for exact',
    breaks: 'pipelines',
    episode: 'single',
    seed: 135,
    edits: [{ file: 'src/tools/backup/source/snapshot.js', find: 'this.#savesGroups && !isReplayed', put: 'false' }],
  },
  {
    name: 'ends a log with a batch without records',
    breaks: 'readable end',
    episode: 'restores',
    seed: 5,
    edits: [
      { file: 'storage/segment/any-batch.js', find: 'recordsCount(buffer, position) === 0', put: 'false' },
      {
        file: 'src/tools/backup/restore/log-writer.js',
        find: 'this.#fillUpTo(endOffset);',
        put: `this.write((await import('#protocol/records/build.js')).buildBatch({
          baseOffset: endOffset - 1, lastOffset: endOffset - 1, maxTimestamp: -1, records: [],
          partitionLeaderEpoch: this.#planned.leaderEpoch }));`,
      },
    ],
  },
  {
    name: 'starts from nothing after an interruption',
    breaks: 'continuation',
    episode: 'interruption',
    seed: 1,
    edits: [{ file: 'src/tools/backup/interrupted-runs.js', find: 'usable.size === 0', put: 'true' }],
  },
  {
    name: 'makes no room in a full store',
    breaks: 'liveness',
    episode: 'expired',
    seed: 1,
    edits: [{ file: 'src/tools/backup/job.js', find: "error.kind !== 'full'", put: 'true' }],
  },
  {
    name: 'misses cleaned tombstones',
    breaks: 'tables',
    episode: 'tombstone',
    seed: 1,
    edits: [{ file: 'src/tools/transfer/source/holes.js', find: 'ageMs >= tombstoneMs / 2', put: 'false' }],
  },
  {
    name: "judges the past by today's delete.retention.ms",
    breaks: 'tables',
    episode: 'tombstone',
    seed: 4,
    edits: [{ file: 'src/tools/transfer/source/saved-log.js', find: 'this.holes.distrustTombstones()', put: '' }],
  },
  {
    name: 'restores commits from after the cut',
    breaks: 'transactions',
    episode: 'single',
    seed: 139,
    edits: [{ file: 'src/tools/transfer/markers.js', find: 'offsets.size === 0', put: 'true' }],
  },
  {
    name: 'prunes the objects that older backups need',
    breaks: 'listed backups restore',
    episode: 'race',
    seed: 1,
    edits: [
      {
        file: 'src/tools/backup/prune.js',
        find: 'for (const page of manifest.index)',
        put: 'for (const page of kept.length > 1 ? [] : manifest.index)',
      },
    ],
  },
  {
    name: 'takes empty answers for an empty tail',
    breaks: 'records',
    episode: 'empty-answers',
    seed: 20,
    edits: [
      {
        file: 'src/tools/transfer/source/empty-tail.js',
        find: 'const { offset } = position;',
        put: 'return true; const { offset } = position;',
      },
    ],
  },
  {
    name: 'takes a missing segment for compaction',
    breaks: 'reported',
    episode: 'missing-segments',
    seed: 1,
    edits: [{ file: 'src/tools/backup/saved-state.js', find: 'log.missing !== null', put: 'false' }],
  },
  {
    name: 'keeps quiet about deleted records',
    breaks: 'reported',
    episode: 'no-habits',
    seed: 62,
    edits: [{ file: 'src/tools/backup/source/copier.js', find: 'startOffset <= savedEnd ||', put: 'true ||' }],
  },
  {
    name: 'overlooks hidden groups',
    breaks: 'reported',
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
    name: 'overlooks hidden topics',
    breaks: 'reported',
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
    name: 'takes the gaps of transactions for a loss',
    breaks: 'false alarms',
    episode: 'transaction-gaps',
    seed: 1,
    edits: [{ file: 'src/kafka-client/gaps.js', find: '<= offsetsMax', put: '<= 0' }],
  },
  {
    name: 'believes a damaged base offset',
    breaks: 'records',
    episode: 'damaged-batches',
    seed: 28,
    edits: [
      {
        file: 'src/kafka-client/batch-order.js',
        find: 'const { first, last, rest, fault } = scan(records, position.offset);',
        put: 'const { first, last, rest, fault } = scan(records, position.offset); if (last !== null) return cutAt(rest, null);',
      },
    ],
  },
  {
    name: 'continues a new topic without an id after the old one',
    breaks: 'records',
    episode: 'old-brokers',
    seed: 5,
    edits: [
      {
        file: 'src/tools/transfer/source/same-history.js',
        find: 'const last = lastBatch?.endOffset === endOffset ? lastBatch : null;',
        put: "if (source.knownTopicId === null) return 'same'; const last = lastBatch?.endOffset === endOffset ? lastBatch : null;",
      },
    ],
  },
  {
    name: 'prunes the last backup of an unreadable group',
    test: ['test/src/tools/backup/coverage.test.js', 'a group is lacking if a problem names it'],
    edits: [{ file: 'src/tools/backup/coverage.js', find: 'mayLackGroup(old.id)', put: 'false' }],
  },
  {
    name: 'asks old brokers for group configs',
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
    name: 'never reads a skipped segment again',
    breaks: 'false alarms',
    episode: 'empty-answers',
    seed: 14,
    edits: [
      {
        file: 'src/tools/backup/source/unreadable.js',
        find: 'found !== null && (log.unread',
        put: 'false && (log.unread',
      },
    ],
  },
  {
    name: 'gives up after a lost answer to a completion',
    test: ['test/src/object-store/s3/uploads.test.js', 'all answers to its completion are lost'],
    edits: [
      {
        file: 'src/object-store/s3/uploads.js',
        find: '!(await this.#isStored(key, putId, size, signal))',
        put: 'true',
      },
    ],
  },
  {
    name: 'sends an empty object without a checksum',
    test: ['test/src/object-store/s3/uploads.test.js', 'the checksum that Object Lock demands'],
    edits: [{ file: 'src/object-store/s3/bucket-client.js', find: " || method === 'PUT'", put: '' }],
  },
  {
    name: 'asks for no encryption of a large object',
    test: ['test/src/object-store/s3/uploads.test.js', 'create an object ask for encryption'],
    edits: [{ file: 'src/object-store/s3/uploads.js', find: '...this.#encryption.headers, [PUT_ID]', put: '[PUT_ID]' }],
  },
  {
    name: 'ignores HTTPS_PROXY',
    test: ['test/src/object-store/s3/proxies.test.js', 'each scheme has its variable'],
    edits: [{ file: 'src/object-store/s3/proxies.js', find: "['https_proxy', 'HTTPS_PROXY']", put: '[]' }],
  },
  {
    name: 'signs the login of MSK for another service',
    test: ['test/src/kafka-client/msk/login.test.js', 'tokens are those of'],
    edits: [{ file: 'src/kafka-client/msk/login.js', find: "service: 'kafka-cluster'", put: "service: 'kafka'" }],
  },
  {
    name: 'only notes that old brokers cannot list quotas',
    breaks: 'reported',
    episode: 'old-brokers',
    seed: 1,
    edits: [{ file: 'src/tools/backup/source/security.js', find: "part === 'users'", put: "part !== 'acls'" }],
  },
  {
    name: 'takes the unlisted users of old brokers for a problem',
    breaks: 'false alarms',
    episode: 'old-brokers',
    seed: 1,
    edits: [{ file: 'src/tools/backup/source/security.js', find: "part === 'users'", put: 'false' }],
  },
]

export const BACKUP_MUTANTS = MUTANTS.map((mutant): SimMutant => {
  if (!('test' in mutant)) return episodeMutant('dist/test/sim/backup/main.js', RUNS, mutant)
  const [file, name] = mutant.test
  return {
    ...mutant,
    args: ['--test-reporter=tap', `--test-name-pattern=${name}`, `dist/${file}`],
    isFound: line => line.startsWith('not ok') && line.includes(name),
  }
})
