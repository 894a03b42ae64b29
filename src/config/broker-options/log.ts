import {
  ANY_LIST,
  atLeast,
  between,
  boolean,
  className,
  double,
  FILLED_LIST,
  int,
  list,
  listOf,
  long,
  oneOf,
  string,
} from '../option.js'

/** Broker options of logs; most of them are the defaults of topics. */
export const logOptions = {
  'log.cleaner.threads': int(1, 'Threads that compact logs.', {
    rule: atLeast(0),
    mode: 'cluster-wide',
    effective: false,
  }),
  'log.cleaner.io.max.bytes.per.second': double(
    Number.MAX_VALUE,
    'Most bytes that compaction reads and writes per second.',
    { mode: 'cluster-wide' },
  ),
  'log.cleaner.dedupe.buffer.size': long(134_217_728, 'Memory for the key maps of compaction in all threads.', {
    mode: 'cluster-wide',
  }),
  'log.cleaner.io.buffer.size': int(524_288, 'Memory for the buffers of compaction in all threads.', {
    rule: atLeast(0),
    mode: 'cluster-wide',
    effective: false,
  }),
  'log.cleaner.io.buffer.load.factor': double(0.9, 'Largest load factor of the key map of compaction, up to 0.99.', {
    mode: 'cluster-wide',
  }),
  'log.cleaner.backoff.ms': long(15_000, 'Pause when there is nothing to compact.', {
    rule: atLeast(0),
    mode: 'cluster-wide',
  }),
  'log.cleaner.min.cleanable.ratio': double(0.5, 'Share of a log that must be dirty before the log is compacted.', {
    rule: between(0, 1),
    mode: 'cluster-wide',
  }),
  'log.cleaner.enable': boolean(true, 'Whether logs are compacted; deprecated.'),
  'log.cleaner.delete.retention.ms': long(86_400_000, 'How long tombstones are kept after compaction.', {
    rule: atLeast(0),
    mode: 'cluster-wide',
  }),
  'log.cleaner.min.compaction.lag.ms': long(0, 'Age below which a record is not compacted.', {
    rule: atLeast(0),
    mode: 'cluster-wide',
  }),
  'log.cleaner.max.compaction.lag.ms': long(
    Number.POSITIVE_INFINITY,
    'Age at which a record must become eligible for compaction.',
    { rule: atLeast(1), mode: 'cluster-wide' },
  ),
  'num.partitions': int(1, 'Default number of partitions of new topics.', { rule: atLeast(1) }),
  'log.dir': list(
    '/tmp/kafka-logs',
    'Directories of the logs when log.dirs is not set. A properties file must set one of the two.',
    { rule: FILLED_LIST },
  ),
  'log.dirs': list(null, 'Directories of the logs, one for each disk.', { rule: FILLED_LIST }),
  'log.dir.io.mode': string(
    'adaptive',
    'Where the I/O of each log directory runs. queued: off the event loop. adaptive: the same, but topics that do ' +
      'not sync each write append on the event loop while the directory is fast. inline: on the event loop, so a ' +
      'slow disk stops the node; the default of embedded brokers, and the only mode on Windows. Not in Kafka.',
    { rule: oneOf(['inline', 'adaptive', 'queued']), internal: true },
  ),
  'log.dir.mount.points': list(
    '',
    'Paths at which the disks of the log directories are mounted. If nothing is mounted at one of them at the start, ' +
      'its log directories are offline, and are not formatted. Not in Kafka.',
    { rule: ANY_LIST, internal: true },
  ),
  'log.dir.stall.timeout.ms': int(
    2000,
    'Time without progress after which a log directory is stalled, and its followers leave their ISRs. Its ' +
      'leaders hand over their partitions once the stall has also lasted for 6 s. ' +
      'With 0, a stall is only reported. Stalls are not noticed if log.dir.io.mode is inline. Not in Kafka.',
    { rule: atLeast(0), internal: true },
  ),
  'log.set.aside.retention.ms': long(
    null,
    'Time after which records that a replica has set aside are deleted; -1: no limit. By default, those that are ' +
      'kept as a precaution expire after seven days, and lost records never do. Not in Kafka.',
    { rule: atLeast(-1), internal: true },
  ),
  'log.set.aside.retention.bytes': long(
    null,
    'Size of the records that are set aside in each log directory, above which the oldest are deleted; -1: no ' +
      'limit. By default half of the file system, and lost records are then deleted only if the disk is also nearly ' +
      'full. Not in Kafka.',
    { rule: atLeast(-1), internal: true },
  ),
  'log.scrub.bytes.per.second': long(
    4_194_304,
    'Rate at which this node reads its segments in the background to find damage; 0: no background scrubbing, the ' +
      'default of embedded brokers. Not in Kafka.',
    { rule: atLeast(0), internal: true },
  ),
  'log.repair.enable': boolean(
    true,
    'Whether a broker replaces damaged records with those of other replicas; false: it only reports them. Not in Kafka.',
    { mode: 'cluster-wide', internal: true },
  ),
  'log.cleaner.tombstone.hold.ms': long(
    604_800_000,
    'How much longer than delete.retention.ms tombstones and transaction markers stay while a replica is out of ' +
      'sync, so that it does not miss them. Not in Kafka.',
    { rule: atLeast(0), mode: 'cluster-wide', internal: true },
  ),
  'log.scrub.interval.ms': long(
    600_000,
    'Shortest time between the starts of two scrubs of a log directory. Not in Kafka.',
    {
      rule: atLeast(1),
      internal: true,
    },
  ),
  'clock.skew.max.ms': long(
    60_000,
    'Largest difference at which the wall clocks of two brokers agree. A node that is outvoted uses the time of the ' +
      'others; -1: clocks are not compared, the default of embedded brokers. Not in Kafka.',
    { rule: atLeast(-1), internal: true },
  ),
  'cordoned.log.dirs': list('', 'Directories that receive no new partitions; * means all.', {
    rule: ANY_LIST,
    mode: 'per-broker',
  }),
  'log.segment.bytes': int(1_073_741_824, 'Size at which a segment is rolled.', {
    rule: atLeast(1_048_576),
    mode: 'cluster-wide',
  }),
  'log.roll.ms': long(null, 'Age at which a segment is rolled; by default log.roll.hours applies.', {
    mode: 'cluster-wide',
    synonyms: ['log.roll.ms', 'log.roll.hours'],
  }),
  'log.roll.hours': int(168, 'Age in hours at which a segment is rolled.', {
    rule: atLeast(1),
    synonyms: ['log.roll.ms', 'log.roll.hours'],
  }),
  'log.roll.jitter.ms': long(
    null,
    'Largest random time by which a segment is rolled earlier; by default log.roll.jitter.hours applies.',
    { mode: 'cluster-wide', synonyms: ['log.roll.jitter.ms', 'log.roll.jitter.hours'] },
  ),
  'log.roll.jitter.hours': int(0, 'Largest random time in hours by which a segment is rolled earlier.', {
    rule: atLeast(0),
    synonyms: ['log.roll.jitter.ms', 'log.roll.jitter.hours'],
  }),
  'log.retention.ms': long(
    null,
    'Age at which records are deleted, -1 for never; by default log.retention.minutes applies.',
    {
      mode: 'cluster-wide',
      synonyms: ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
    },
  ),
  'log.retention.minutes': int(
    null,
    'Age in minutes at which records are deleted; by default log.retention.hours applies.',
    { synonyms: ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'] },
  ),
  'log.retention.hours': int(168, 'Age in hours at which records are deleted.', {
    synonyms: ['log.retention.ms', 'log.retention.minutes', 'log.retention.hours'],
  }),
  'log.retention.bytes': long(-1, 'Size of a partition above which its oldest records are deleted; -1 sets no limit.', {
    mode: 'cluster-wide',
  }),
  'log.retention.check.interval.ms': long(300_000, 'Pause between two checks for segments to delete.', {
    rule: atLeast(1),
  }),
  'log.cleanup.policy': list('delete', 'What happens to old records: delete, compact, both, or nothing when empty.', {
    rule: listOf(['compact', 'delete'], true),
    mode: 'cluster-wide',
  }),
  'log.index.size.max.bytes': int(10_485_760, 'Largest offset index of a segment.', {
    rule: atLeast(4),
    mode: 'cluster-wide',
  }),
  'log.index.interval.bytes': int(4096, 'Bytes of records between two entries of the offset index.', {
    rule: atLeast(0),
    mode: 'cluster-wide',
  }),
  'log.flush.interval.messages': long(
    1,
    'Records after which a log is synced to disk. With 1, each write is synced before it is acknowledged. ' +
      "Kafka's default, 9223372036854775807, turns that off. Temporary data is never synced.",
    { rule: atLeast(1), mode: 'cluster-wide' },
  ),
  'log.segment.delete.delay.ms': long(60_000, 'Delay before deleted files are removed from the disk.', {
    rule: atLeast(0),
    mode: 'cluster-wide',
  }),
  'log.flush.scheduler.interval.ms': long(
    Number.POSITIVE_INFINITY,
    'Pause between two checks whether a log is due for a flush by time. By default, each log is flushed as soon as it is due.',
  ),
  'log.flush.interval.ms': long(
    null,
    'Time after which a log is flushed to disk; by default log.flush.scheduler.interval.ms applies.',
    {
      mode: 'cluster-wide',
      synonyms: ['log.flush.interval.ms', 'log.flush.scheduler.interval.ms'],
    },
  ),
  'log.flush.offset.checkpoint.interval.ms': int(60_000, 'Pause between two writes of the recovery point checkpoint.', {
    rule: atLeast(0),
  }),
  'log.flush.start.offset.checkpoint.interval.ms': int(
    60_000,
    'Pause between two writes of the log start offset checkpoint.',
    { rule: atLeast(0) },
  ),
  'log.preallocate': boolean(false, 'Whether a new segment reserves its size at once.', {
    mode: 'cluster-wide',
    effective: false,
  }),
  'num.recovery.threads.per.data.dir': int(2, 'Threads of each directory for recovery at start and flushing at stop.', {
    rule: atLeast(1),
    mode: 'cluster-wide',
    effective: false,
  }),
  'auto.create.topics.enable': boolean(true, 'Whether a request for an unknown topic creates it.'),
  'librdkafka.epoch.reset.enable': boolean(
    true,
    'Whether librdkafka is told to forget its cached leader epochs and topic ids when a topic may have been created ' +
      'again, as after a restart with empty data. Not in Kafka.',
    { internal: true },
  ),
  'min.insync.replicas': int(1, 'In-sync replicas that a write with acks=all needs.', {
    rule: atLeast(1),
    varyingDefault: '2 with three or more replicas, otherwise 1',
    mode: 'cluster-wide',
  }),
  'log.message.timestamp.type': string(
    'CreateTime',
    "Whether a record keeps its own time (CreateTime) or gets the broker's (LogAppendTime).",
    { rule: oneOf(['CreateTime', 'LogAppendTime']), mode: 'cluster-wide' },
  ),
  'log.message.timestamp.before.max.ms': long(
    Number.POSITIVE_INFINITY,
    "How far a record's time may lie behind the broker's.",
    { rule: atLeast(0), mode: 'cluster-wide' },
  ),
  'log.message.timestamp.after.max.ms': long(3_600_000, "How far a record's time may lie ahead of the broker's.", {
    rule: atLeast(0),
    mode: 'cluster-wide',
  }),
  'create.topic.policy.class.name': className(null, 'Class that may refuse new topics.', { effective: false }),
  'alter.config.policy.class.name': className(null, 'Class that may refuse config changes.', { effective: false }),
  'log.dir.failure.timeout.ms': long(
    30_000,
    'How long the broker may fail to report a failed log directory before it stops.',
    { rule: atLeast(1), effective: false },
  ),
  'log.initial.task.delay.ms': long(30_000, 'Delay before periodic tasks of the logs start.', {
    rule: atLeast(0),
    internal: true,
  }),
}
