import { ANY_LIST, atLeast, between, boolean, int, list, long, oneOf, string } from '../option.js'

export const serverOptions = {
  'broker.id': int(-1, 'Older name of node.id; when both are set they must be equal.'),
  'message.max.bytes': int(1_048_588, 'Largest record batch accepted, in bytes after compression.', {
    rule: atLeast(0),
    mode: 'cluster-wide',
  }),
  'max.decompressed.message.bytes': int(
    2_147_483_639,
    'Largest single record, in bytes, that decompression may yield.',
    { rule: between(1, 2_147_483_639), mode: 'cluster-wide' },
  ),
  'num.io.threads': int(8, 'Most threads that validate batches on a busy node, including the event loop.', {
    rule: atLeast(1),
    mode: 'cluster-wide',
  }),
  'num.replica.alter.log.dirs.threads': int(null, 'Threads that move replicas between log directories.', {
    effective: false,
  }),
  'background.threads': int(10, 'Threads for periodic work.', {
    rule: atLeast(1),
    mode: 'cluster-wide',
    effective: false,
  }),
  'request.timeout.ms': int(30_000, 'Longest wait for a response from another node.'),
  'socket.connection.setup.timeout.ms': long(10_000, 'First time limit for opening a connection to another node.'),
  'socket.connection.setup.timeout.max.ms': long(
    30_000,
    'Largest time limit for opening a connection after repeated failures.',
    { effective: false },
  ),
  'config.providers': list('', 'Names of plugins that resolve variables in config values.', {
    rule: ANY_LIST,
    mode: 'cluster-wide',
    effective: 'partly',
    note: 'the file, directory and environment providers of Kafka, for configs that are set at start',
  }),
  'authorizer.class.name': string(
    '',
    'Empty allows everything; org.apache.kafka.metadata.authorizer.StandardAuthorizer checks ACLs.',
  ),
  // Kafka defines the next two in its authorizer, not the broker, so DescribeConfigs lists them only if they are set.
  'super.users': string('', 'Principals that need no ACLs, separated by semicolons: User:admin;User:broker.', {
    internal: true,
  }),
  'allow.everyone.if.no.acl.found': string('false', 'If true, everyone may use resources that no ACL applies to.', {
    internal: true,
  }),
  'allow.acls.without.authorizer': boolean(
    false,
    'Lets a node without an authorizer run although the cluster has ACLs. It then allows everything. Not in Kafka.',
    { internal: true },
  ),
  'early.start.listeners': list(
    null,
    'Controller listeners that serve super users before the ACLs are loaded; by default all of them.',
    { rule: ANY_LIST },
  ),
  'broker.rack': string(null, 'Rack of this broker, for clients and replica placement.'),
  'controlled.shutdown.enable': boolean(true, 'Moves leaderships to other brokers before the broker stops.', {
    effective: false,
  }),
  'delete.topic.enable': boolean(true, 'Whether topics may be deleted.'),
  'compression.type': string('producer', 'Codec of stored batches; producer keeps the codec of the client.', {
    rule: oneOf(['uncompressed', 'zstd', 'lz4', 'snappy', 'gzip', 'producer']),
    mode: 'cluster-wide',
  }),
  'compression.gzip.level': int(-1, "Level used when compression.type is gzip; -1 is the codec's own default.", {
    rule: { rule: 'gzip-level' },
    mode: 'cluster-wide',
  }),
  'compression.lz4.level': int(9, 'Level used when compression.type is lz4.', {
    rule: between(1, 17),
    mode: 'cluster-wide',
  }),
  'compression.zstd.level': int(3, 'Level used when compression.type is zstd.', {
    rule: between(-131_072, 22),
    mode: 'cluster-wide',
  }),
  'max.incremental.fetch.session.cache.slots': int(1000, 'Most fetch sessions in the cache.', { rule: atLeast(0) }),
  'fetch.max.bytes': int(57_671_680, 'Upper bound on the record bytes of one fetch response.', { rule: atLeast(1024) }),
  'max.request.partition.size.limit': int(2000, 'Most partitions in a response to DescribeTopicPartitions.', {
    rule: atLeast(1),
  }),
  'audit.log.enable': boolean(true, 'Logs administrative changes, at every log level except silent. Not in Kafka.', {
    internal: true,
  }),
  'unstable.api.versions.enable': boolean(false, 'Offers API versions that are still in development.', {
    internal: true,
  }),
  'unstable.feature.versions.enable': boolean(false, 'Offers feature levels that are still in development.', {
    internal: true,
    effective: false,
  }),
}
