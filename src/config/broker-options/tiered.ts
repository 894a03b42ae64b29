import { atLeast, between, boolean, double, int, long, string } from '../option.js'

const OWN = { internal: true } as const

export const tieredOptions = {
  'remote.log.storage.system.enable': boolean(false, 'Enables tiered storage on this broker.'),
  'remote.log.storage.manager.impl.prefix': string(
    'rsm.config.',
    'Prefix of the properties that are passed to the plugin that stores segments remotely.',
    { rule: { rule: 'non-empty' } },
  ),
  'remote.log.metadata.manager.impl.prefix': string(
    'rlmm.config.',
    'Prefix of the properties that are passed to the plugin that stores metadata of remote segments.',
    { rule: { rule: 'non-empty' } },
  ),
  'remote.log.storage.manager.class.name': string(
    null,
    "Class of the plugin that stores segments remotely; Ottla stands in for Aiven's, and for no other.",
    { rule: { rule: 'non-empty' } },
  ),
  'remote.log.storage.manager.class.path': string(null, 'Class path of the remote storage plugin.', {
    effective: false,
  }),
  'remote.log.metadata.manager.class.name': string(
    'org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager',
    'Class of the plugin that stores metadata of remote segments; only the default is supported.',
    { rule: { rule: 'non-empty' } },
  ),
  'remote.log.metadata.manager.class.path': string(null, 'Class path of the remote metadata plugin.', {
    effective: false,
  }),
  'remote.log.metadata.manager.listener.name': string(
    null,
    'Listener through which the remote metadata plugin connects to the brokers.',
    { rule: { rule: 'non-empty' }, effective: false },
  ),
  'remote.log.metadata.custom.metadata.max.bytes': int(
    128,
    'Longest custom metadata, in bytes, that the remote storage plugin may attach to a segment.',
    { rule: atLeast(0), effective: false },
  ),
  'remote.log.index.file.cache.total.size.bytes': long(
    1_073_741_824,
    'Memory for the indexes of remote segments, up to a sixteenth of the memory for requests.',
    { rule: atLeast(1), mode: 'cluster-wide' },
  ),
  'remote.log.index.file.cache.ttl.ms': long(
    900_000,
    'How long an index fetched from remote storage stays cached after its last use.',
    { rule: atLeast(-1), internal: true },
  ),
  'remote.log.manager.thread.pool.size': int(
    2,
    'Threads for remote segments; replaced by the copier, expiration and follower pools.',
    { rule: atLeast(1), effective: false },
  ),
  'remote.log.manager.copier.thread.pool.size': int(10, 'Segments that are uploaded at the same time.', {
    rule: atLeast(1),
    mode: 'cluster-wide',
  }),
  'remote.log.manager.expiration.thread.pool.size': int(10, 'Remote segments that are deleted at the same time.', {
    rule: atLeast(1),
    mode: 'cluster-wide',
  }),
  'remote.log.manager.follower.thread.pool.size': int(2, 'Threads that read remote offsets for follower partitions.', {
    rule: atLeast(1),
    mode: 'cluster-wide',
    effective: false,
  }),
  'remote.log.manager.task.interval.ms': long(30_000, "Pause between two runs of a partition's remote storage task.", {
    rule: atLeast(1),
  }),
  'remote.log.manager.task.retry.backoff.ms': long(500, 'First pause before a failed remote storage task is retried.', {
    rule: atLeast(1),
    internal: true,
    effective: false,
  }),
  'remote.log.manager.task.retry.backoff.max.ms': long(
    30_000,
    'Longest pause before a failed remote storage task is retried.',
    { rule: atLeast(1), internal: true, effective: false },
  ),
  'remote.log.manager.task.retry.jitter': double(0.2, 'Random share of the retry pause of remote storage tasks.', {
    rule: between(0, 0.5),
    internal: true,
    effective: false,
  }),
  'remote.log.reader.threads': int(10, 'Calls of the object store that read at the same time.', {
    rule: atLeast(1),
    mode: 'cluster-wide',
  }),
  'remote.log.reader.max.pending.tasks': int(100, 'Most remote reads in the queue; further ones get no records yet.', {
    rule: atLeast(1),
  }),
  'log.local.retention.ms': long(-2, 'Age at which copied segments are deleted locally; -2 follows log.retention.ms.', {
    rule: atLeast(-2),
    mode: 'cluster-wide',
  }),
  'log.local.retention.bytes': long(
    -2,
    'Local size of a partition above which copied segments are deleted locally; -2 follows log.retention.bytes.',
    { rule: atLeast(-2), mode: 'cluster-wide' },
  ),
  'log.remote.copy.lag.ms': long(
    0,
    'Age a closed segment must reach before it is copied; -1 follows local retention.',
    { rule: atLeast(-1), mode: 'cluster-wide' },
  ),
  'log.remote.copy.lag.bytes': long(
    -1,
    'Newer bytes that must follow a closed segment before it is copied; -1 follows local retention.',
    { rule: atLeast(-1), mode: 'cluster-wide' },
  ),
  'remote.log.manager.copy.max.bytes.per.second': long(
    Number.POSITIVE_INFINITY,
    'Upper bound on the rate of copying to remote storage.',
    { rule: atLeast(1), mode: 'cluster-wide' },
  ),
  'remote.log.manager.copy.quota.window.num': int(11, 'Samples kept for the copy rate.', { rule: atLeast(1) }),
  'remote.log.manager.copy.quota.window.size.seconds': int(1, 'Length of one sample of the copy rate.', {
    rule: atLeast(1),
  }),
  'remote.log.manager.fetch.max.bytes.per.second': long(
    Number.POSITIVE_INFINITY,
    'Upper bound on the rate of reading from remote storage.',
    { rule: atLeast(1), mode: 'cluster-wide' },
  ),
  'remote.log.manager.fetch.quota.window.num': int(11, 'Samples kept for the remote read rate.', { rule: atLeast(1) }),
  'remote.log.manager.fetch.quota.window.size.seconds': int(1, 'Length of one sample of the remote read rate.', {
    rule: atLeast(1),
  }),
  'remote.fetch.max.wait.ms': int(500, 'How long a fetch without records waits at least for a remote read.', {
    rule: atLeast(1),
    mode: 'cluster-wide',
  }),
  'remote.list.offsets.request.timeout.ms': long(30_000, 'Longest wait for a remote offset lookup.', {
    rule: atLeast(1),
    mode: 'cluster-wide',
  }),
  'remote.log.storage.url': string(
    null,
    'The directory or bucket of tiered storage: a path, file:///PATH or s3://BUCKET/PREFIX. Not in Kafka.',
    OWN,
  ),
  'remote.log.sweep.interval.ms': long(
    3_600_000,
    'Pause between two searches for orphaned objects and unfinished uploads; -1 for none. Not in Kafka.',
    { ...OWN, rule: atLeast(-1) },
  ),
  'remote.log.sweep.min.age.ms': long(
    86_400_000,
    'Age that an orphaned object or an unfinished upload must reach before it is removed. Not in Kafka.',
    { ...OWN, rule: atLeast(0) },
  ),
}
