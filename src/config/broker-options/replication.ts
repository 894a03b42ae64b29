import { atLeast, boolean, int, long, oneOf, string } from '../option.js'

export const replicationOptions = {
  'controller.socket.timeout.ms': int(30_000, 'Time limit of requests from the broker to the controller.', {
    effective: false,
  }),
  'default.replication.factor': int(1, 'Default replication factor of new topics.', {
    varyingDefault: 'the number of brokers, up to 3',
  }),
  'producer.acks.one.check.enable': boolean(
    true,
    'Whether a leader refuses writes with acks=1 while its ISR is below min.insync.replicas, and a replica that ' +
      'lacks them could be elected. Not in Kafka.',
    { internal: true },
  ),
  'replica.lag.time.max.ms': long(30_000, 'How long a follower may lag before it leaves the in-sync replicas.'),
  'replica.socket.timeout.ms': int(30_000, "Time limit of a follower's fetch."),
  'replica.socket.receive.buffer.bytes': int(65_536, "Receive buffer of a follower's socket.", { effective: false }),
  'replica.fetch.max.bytes': int(1_048_576, 'Bytes that a follower fetches of one partition at a time.', {
    rule: atLeast(0),
  }),
  'replica.fetch.wait.max.ms': int(500, "Longest time for which a leader delays a follower's fetch."),
  'replica.fetch.backoff.ms': int(1000, 'Pause of a follower after a failed fetch.', { rule: atLeast(0) }),
  'replica.fetch.min.bytes': int(1, "Bytes for which a follower's fetch waits."),
  'replica.fetch.response.max.bytes': int(10_485_760, 'Bytes that a follower fetches at a time.', { rule: atLeast(0) }),
  'num.replica.fetchers': int(1, 'Connections with which a follower fetches from one leader.', {
    rule: atLeast(1),
    mode: 'cluster-wide',
  }),
  'replica.high.watermark.checkpoint.interval.ms': long(
    5000,
    'Pause between two writes of the high watermark checkpoint.',
  ),
  'fetch.purgatory.purge.interval.requests': int(1000, 'Completed fetches after which the purgatory is purged.', {
    effective: false,
  }),
  'producer.purgatory.purge.interval.requests': int(
    1000,
    'Completed produce requests after which the purgatory is purged.',
    { effective: false },
  ),
  'delete.records.purgatory.purge.interval.requests': int(
    1,
    'Completed DeleteRecords requests after which the purgatory is purged.',
    { effective: false },
  ),
  'auto.leader.rebalance.enable': boolean(true, 'Elects preferred leaders periodically.'),
  'leader.imbalance.check.interval.seconds': long(300, 'Pause between two elections of preferred leaders.', {
    rule: atLeast(1),
  }),
  'unclean.leader.election.interval.ms': long(300_000, 'Pause between two attempts at unclean leader elections.', {
    rule: atLeast(1),
    internal: true,
  }),
  'unclean.leader.election.enable': boolean(
    false,
    'Allows a replica outside the ISR to lead if no other is left; records may be lost.',
    { mode: 'cluster-wide' },
  ),
  'security.inter.broker.protocol': string(
    'PLAINTEXT',
    'Security protocol between brokers; excludes inter.broker.listener.name.',
    { rule: oneOf(['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL']) },
  ),
  'inter.broker.listener.name': string(null, 'Listener that brokers use among themselves.'),
  'replica.selector.class': string(null, 'Class that picks the replica from which a consumer reads.'),
  'follower.fetch.last.tiered.offset.enable': boolean(
    false,
    'Lets a new follower start at the last offset of remote storage.',
    { mode: 'cluster-wide' },
  ),
}

/** Broker options that can be set only dynamically, not in a properties file. */
export const throttleOptions = {
  'leader.replication.throttled.rate': long(
    Number.POSITIVE_INFINITY,
    'Bytes per second that leaders send to the replicas named in leader.replication.throttled.replicas.',
    { rule: atLeast(0), mode: 'cluster-wide', dynamicOnly: true },
  ),
  'follower.replication.throttled.rate': long(
    Number.POSITIVE_INFINITY,
    'Bytes per second that followers fetch for the replicas named in follower.replication.throttled.replicas.',
    { rule: atLeast(0), mode: 'cluster-wide', dynamicOnly: true },
  ),
  'replica.alter.log.dirs.io.max.bytes.per.second': long(
    Number.POSITIVE_INFINITY,
    'Bytes per second that move between log directories.',
    { rule: atLeast(0), mode: 'cluster-wide', dynamicOnly: true },
  ),
}
