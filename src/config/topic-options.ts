import { atLeast, between, boolean, double, int, list, listOf, long, oneOf, string } from './option.js'

const STRATEGY_PACKAGE = 'io.confluent.kafka.serializers.subject.'
const STRATEGIES = ['TopicNameStrategy', 'RecordNameStrategy', 'TopicRecordNameStrategy'] as const
export type SubjectNameStrategy = (typeof STRATEGIES)[number]

export function strategyOf(className: string): SubjectNameStrategy {
  return className.slice(STRATEGY_PACKAGE.length) as SubjectNameStrategy
}

const OF_CONFLUENT = { internal: true } as const

function schemaValidation(part: string) {
  return boolean(false, `Rejects records whose ${part} has no registered schema id. Not in Kafka.`, OF_CONFLUENT)
}

function subjectNameStrategy(part: string) {
  const names = STRATEGIES.map(name => STRATEGY_PACKAGE + name)
  const doc = `Names the subject that must have the schema id of a ${part}. Not in Kafka.`
  return string(names[0]!, doc, { ...OF_CONFLUENT, rule: oneOf(names) })
}

export const topicOptions = {
  'segment.bytes': int(1_073_741_824, 'Size at which a segment is rolled.', {
    rule: atLeast(1_048_576),
    synonyms: ['log.segment.bytes'],
  }),
  'segment.ms': long(604_800_000, 'Age at which a segment is rolled.', {
    rule: atLeast(1),
    synonyms: ['log.roll.ms'],
  }),
  'segment.jitter.ms': long(0, 'Largest random time by which a segment is rolled earlier.', {
    rule: atLeast(0),
    synonyms: ['log.roll.jitter.ms'],
  }),
  'segment.index.bytes': int(10_485_760, 'Largest offset index of a segment.', {
    rule: atLeast(4),
    synonyms: ['log.index.size.max.bytes'],
  }),
  'flush.messages': long(1, 'Records after which the log is synced to disk.', {
    rule: atLeast(1),
    synonyms: ['log.flush.interval.messages'],
  }),
  'flush.ms': long(Number.POSITIVE_INFINITY, 'Time from the first unflushed record until the log is flushed to disk.', {
    rule: atLeast(0),
    synonyms: ['log.flush.interval.ms'],
  }),
  'retention.bytes': long(-1, 'Size of a partition above which its oldest records are deleted; -1 sets no limit.', {
    synonyms: ['log.retention.bytes'],
  }),
  'retention.ms': long(604_800_000, 'Age at which records are deleted; -1 means never.', {
    rule: atLeast(-1),
    synonyms: ['log.retention.ms'],
  }),
  'max.message.bytes': int(1_048_588, 'Largest record batch accepted, in bytes after compression.', {
    rule: atLeast(0),
    synonyms: ['message.max.bytes'],
  }),
  'max.decompressed.message.bytes': int(
    2_147_483_639,
    'Largest single record, in bytes, that decompression may yield.',
    {
      rule: between(1, 2_147_483_639),
      synonyms: ['max.decompressed.message.bytes'],
    },
  ),
  'index.interval.bytes': int(4096, 'Bytes of records between two entries of the offset index.', {
    rule: atLeast(0),
    synonyms: ['log.index.interval.bytes'],
  }),
  'delete.retention.ms': long(86_400_000, 'How long tombstones are kept after compaction.', {
    rule: atLeast(0),
    synonyms: ['log.cleaner.delete.retention.ms'],
  }),
  'min.compaction.lag.ms': long(0, 'Age below which a record is not compacted.', {
    rule: atLeast(0),
    synonyms: ['log.cleaner.min.compaction.lag.ms'],
  }),
  'max.compaction.lag.ms': long(
    Number.POSITIVE_INFINITY,
    'Age at which a record must become eligible for compaction.',
    { rule: atLeast(1), synonyms: ['log.cleaner.max.compaction.lag.ms'] },
  ),
  'file.delete.delay.ms': long(60_000, 'Delay before deleted files are removed from the disk.', {
    rule: atLeast(0),
    synonyms: ['log.segment.delete.delay.ms'],
  }),
  'min.cleanable.dirty.ratio': double(0.5, 'Share of the log that must be dirty before the log is compacted.', {
    rule: between(0, 1),
    synonyms: ['log.cleaner.min.cleanable.ratio'],
  }),
  'cleanup.policy': list('delete', 'What happens to old records: delete, compact, both, or nothing when empty.', {
    rule: listOf(['compact', 'delete'], true),
    synonyms: ['log.cleanup.policy'],
  }),
  'unclean.leader.election.enable': boolean(
    false,
    'Allows a replica outside the ISR to lead if no other is left; records may be lost.',
    { synonyms: ['unclean.leader.election.enable'] },
  ),
  'min.insync.replicas': int(1, 'In-sync replicas that a write with acks=all needs.', {
    rule: atLeast(1),
    varyingDefault: '2 with three or more replicas, otherwise 1',
    synonyms: ['min.insync.replicas'],
  }),
  'compression.type': string('producer', 'Codec of stored batches; producer keeps the codec of the client.', {
    rule: oneOf(['uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer']),
    synonyms: ['compression.type'],
  }),
  'compression.gzip.level': int(-1, "Level used when compression.type is gzip; -1 is the codec's own default.", {
    rule: { rule: 'gzip-level' },
    synonyms: ['compression.gzip.level'],
  }),
  'compression.lz4.level': int(9, 'Level used when compression.type is lz4.', {
    rule: between(1, 17),
    synonyms: ['compression.lz4.level'],
  }),
  'compression.zstd.level': int(3, 'Level used when compression.type is zstd.', {
    rule: between(-131_072, 22),
    synonyms: ['compression.zstd.level'],
  }),
  preallocate: boolean(false, 'Whether a new segment reserves its size at once.', {
    synonyms: ['log.preallocate'],
    effective: false,
  }),
  'message.timestamp.type': string(
    'CreateTime',
    "Whether a record keeps its own time (CreateTime) or gets the broker's (LogAppendTime).",
    {
      rule: oneOf(['CreateTime', 'LogAppendTime']),
      synonyms: ['log.message.timestamp.type'],
    },
  ),
  'message.timestamp.before.max.ms': long(
    Number.POSITIVE_INFINITY,
    "How far a record's time may lie behind the broker's.",
    { rule: atLeast(0), synonyms: ['log.message.timestamp.before.max.ms'] },
  ),
  'message.timestamp.after.max.ms': long(3_600_000, "How far a record's time may lie ahead of the broker's.", {
    rule: atLeast(0),
    synonyms: ['log.message.timestamp.after.max.ms'],
  }),
  'leader.replication.throttled.replicas': list(
    '',
    'Replicas that leader.replication.throttled.rate limits, as partition:broker, or * for all.',
    { rule: { rule: 'throttled-replicas' } },
  ),
  'follower.replication.throttled.replicas': list(
    '',
    'Replicas that follower.replication.throttled.rate limits, as partition:broker, or * for all.',
    { rule: { rule: 'throttled-replicas' } },
  ),
  'remote.storage.enable': boolean(false, 'Enables tiered storage for this topic.'),
  'local.retention.ms': long(-2, 'Age at which copied segments are deleted locally; -2 follows retention.ms.', {
    rule: atLeast(-2),
    synonyms: ['log.local.retention.ms'],
  }),
  'local.retention.bytes': long(
    -2,
    'Local size of a partition above which copied segments are deleted locally; -2 follows retention.bytes.',
    { rule: atLeast(-2), synonyms: ['log.local.retention.bytes'] },
  ),
  'remote.log.copy.disable': boolean(false, 'Stops copying to remote storage and keeps what is there readable.'),
  'remote.copy.lag.ms': long(0, 'Age a closed segment must reach before it is copied; -1 follows local retention.', {
    rule: atLeast(-1),
    synonyms: ['log.remote.copy.lag.ms'],
  }),
  'remote.copy.lag.bytes': long(
    -1,
    'Newer bytes that must follow a closed segment before it is copied; -1 follows local retention.',
    { rule: atLeast(-1), synonyms: ['log.remote.copy.lag.bytes'] },
  ),
  'remote.log.delete.on.disable': boolean(false, 'Whether turning tiered storage off deletes the remote records.'),
  'errors.deadletterqueue.group.enable': boolean(false, 'Whether share groups may use this topic for dead letters.'),
  'confluent.key.schema.validation': schemaValidation('key'),
  'confluent.key.subject.name.strategy': subjectNameStrategy('key'),
  'confluent.value.schema.validation': schemaValidation('value'),
  'confluent.value.subject.name.strategy': subjectNameStrategy('value'),
  'ottla.copy.writer': string(
    null,
    'Makes a topic read-only while `ottla restore` or `ottla mirror` writes it. These commands set it. Not in Kafka.',
    { internal: true },
  ),
  'internal.segment.bytes': int(null, 'Size at which a segment is rolled, without the lower bound; for tests.', {
    internal: true,
  }),
}
