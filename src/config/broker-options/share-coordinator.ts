import { atLeast, between, int, short, string } from '../option.js'

/** Broker options of share partitions and of the share coordinator. */
export const shareCoordinatorOptions = {
  'group.share.delivery.count.limit': int(5, 'Most delivery attempts for a record in a share group.', {
    rule: between(2, 10),
  }),
  'group.share.max.delivery.count.limit': int(10, 'Largest delivery limit of a share group.', { rule: between(5, 25) }),
  'group.share.min.delivery.count.limit': int(2, 'Smallest delivery limit of a share group.', { rule: between(2, 5) }),
  'group.share.record.lock.duration.ms': int(30_000, 'How long a record delivered in a share group stays locked.', {
    rule: between(1000, 3_600_000),
  }),
  'group.share.min.record.lock.duration.ms': int(15_000, 'Smallest lock duration of a share group.', {
    rule: between(1000, 30_000),
  }),
  'group.share.max.record.lock.duration.ms': int(60_000, 'Largest lock duration of a share group.', {
    rule: between(30_000, 3_600_000),
  }),
  'group.share.partition.max.record.locks': int(2000, 'Records of one share partition that may be locked at a time.', {
    rule: between(100, 10_000),
  }),
  'group.share.max.partition.max.record.locks': int(4000, 'Largest lock count of a share partition.', {
    rule: between(2000, 10_000),
  }),
  'group.share.min.partition.max.record.locks': int(100, 'Smallest lock count of a share partition.', {
    rule: between(100, 2000),
  }),
  'share.fetch.purgatory.purge.interval.requests': int(
    1000,
    'Completed share fetches after which the purgatory is purged.',
    { effective: false },
  ),
  'group.share.max.share.sessions': int(2000, 'Most share sessions in the cache.', { rule: atLeast(1) }),
  'group.share.persister.class.name': string(
    'org.apache.kafka.server.share.persister.DefaultStatePersister',
    'Class that stores the state of share groups.',
    { internal: true, effective: false },
  ),
  'group.share.dlq.manager.class.name': string(
    'org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager',
    'Class that writes dead-letter records of share groups.',
    { internal: true, effective: false },
  ),
  'share.coordinator.state.topic.num.partitions': int(
    50,
    'Partitions of __share_group_state; do not change it once the topic exists.',
    { rule: atLeast(1) },
  ),
  'share.coordinator.state.topic.replication.factor': short(3, 'Replicas of __share_group_state.', {
    rule: atLeast(1),
    varyingDefault: 'the number of brokers, up to 3',
  }),
  'share.coordinator.state.topic.min.isr': short(2, 'In-sync replicas that a write to __share_group_state needs.', {
    rule: atLeast(1),
    varyingDefault: '2 with three or more replicas, otherwise 1',
  }),
  'share.coordinator.state.topic.segment.bytes': int(104_857_600, 'Size of one segment of __share_group_state.', {
    rule: atLeast(1),
  }),
  'share.coordinator.threads': int(1, 'Threads of the share coordinator.', {
    rule: atLeast(1),
    effective: false,
  }),
  'share.coordinator.snapshot.update.records.per.snapshot': int(
    500,
    'Updates between two snapshots of a share partition.',
    { rule: between(0, 500) },
  ),
  'share.coordinator.load.buffer.size': int(5_242_880, 'Bytes read at a time when share state is loaded.', {
    rule: atLeast(1),
  }),
  'share.coordinator.state.topic.compression.codec': int(0, 'Codec of __share_group_state by number.'),
  'share.coordinator.append.linger.ms': int(
    -1,
    'How long the share coordinator collects writes; -1 adapts to the load.',
    {
      rule: atLeast(-1),
      effective: false,
    },
  ),
  'share.coordinator.write.timeout.ms': int(5000, 'Longest wait for a write of share state.', { rule: atLeast(1) }),
  'share.coordinator.state.topic.prune.interval.ms': int(
    300_000,
    'Pause between two prunings of __share_group_state.',
    { rule: atLeast(1), internal: true },
  ),
  'share.coordinator.cold.partition.snapshot.interval.ms': int(
    300_000,
    'Pause between two snapshots of idle share partitions.',
    { rule: atLeast(1), internal: true },
  ),
  'share.coordinator.cached.buffer.max.bytes': int(
    1_048_588,
    'Largest write buffer that the share coordinator keeps for later.',
    { rule: atLeast(524_288), mode: 'cluster-wide', effective: false },
  ),
}
