import { ANY_LIST, atLeast, boolean, int, list, long, oneOf, string } from './option.js'

export const groupOptions = {
  'consumer.session.timeout.ms': int(
    45_000,
    'Time without a heartbeat after which a member of this consumer group is removed.',
    {
      rule: atLeast(1),
      synonyms: ['group.consumer.session.timeout.ms'],
    },
  ),
  'consumer.heartbeat.interval.ms': int(5000, 'Heartbeat interval given to the members of this consumer group.', {
    rule: atLeast(1),
    synonyms: ['group.consumer.heartbeat.interval.ms'],
  }),
  'consumer.assignment.interval.ms': int(1000, 'Shortest time between two assignments of this consumer group.', {
    rule: atLeast(0),
    synonyms: ['group.consumer.assignment.interval.ms'],
  }),
  'consumer.assignor.offload.enable': boolean(
    true,
    'Computes the assignments of this consumer group in the background.',
    { internal: true, synonyms: ['group.consumer.assignor.offload.enable'] },
  ),
  'share.session.timeout.ms': int(
    45_000,
    'Time without a heartbeat after which a member of this share group is removed.',
    {
      rule: atLeast(1),
      synonyms: ['group.share.session.timeout.ms'],
    },
  ),
  'share.heartbeat.interval.ms': int(5000, 'Heartbeat interval given to the members of this share group.', {
    rule: atLeast(1),
    synonyms: ['group.share.heartbeat.interval.ms'],
  }),
  'share.record.lock.duration.ms': int(30_000, 'How long a delivered record stays locked.', {
    rule: atLeast(1000),
    synonyms: ['group.share.record.lock.duration.ms'],
  }),
  'share.delivery.count.limit': int(5, 'Most delivery attempts for a record.', {
    rule: atLeast(2),
    synonyms: ['group.share.delivery.count.limit'],
  }),
  'share.partition.max.record.locks': int(2000, 'Records of one share partition that may be locked at a time.', {
    rule: atLeast(100),
    synonyms: ['group.share.partition.max.record.locks'],
  }),
  'share.auto.offset.reset': string(
    'latest',
    'Where a share group without a start offset begins: earliest, latest, or by_duration: and an ISO 8601 duration.',
    { rule: { rule: 'share-offset-reset' } },
  ),
  'share.isolation.level': string(
    'read_committed',
    'With read_uncommitted, records of open and aborted transactions are delivered too.',
    { rule: oneOf(['read_committed', 'read_uncommitted']) },
  ),
  'share.renew.acknowledge.enable': boolean(true, 'Whether a member may prolong the lock of a record.'),
  'share.assignment.interval.ms': int(1000, 'Shortest time between two assignments of this share group.', {
    rule: atLeast(0),
    synonyms: ['group.share.assignment.interval.ms'],
  }),
  'share.assignor.offload.enable': boolean(true, 'Computes the assignments of this share group in the background.', {
    internal: true,
    synonyms: ['group.share.assignor.offload.enable'],
  }),
  'streams.session.timeout.ms': int(
    45_000,
    'Time without a heartbeat after which a member of this streams group is removed.',
    {
      rule: atLeast(1),
      synonyms: ['group.streams.session.timeout.ms'],
    },
  ),
  'streams.heartbeat.interval.ms': int(5000, 'Heartbeat interval given to the members of this streams group.', {
    rule: atLeast(1),
    synonyms: ['group.streams.heartbeat.interval.ms'],
  }),
  'streams.num.standby.replicas': int(0, 'Standby replicas of each stateful task.', {
    rule: atLeast(0),
    synonyms: ['group.streams.num.standby.replicas'],
  }),
  'streams.initial.rebalance.delay.ms': int(
    3000,
    'How long this group waits for more members before its first assignment.',
    { rule: atLeast(0), synonyms: ['group.streams.initial.rebalance.delay.ms'] },
  ),
  'streams.assignment.interval.ms': int(1000, 'Shortest time between two assignments of this streams group.', {
    rule: atLeast(0),
    synonyms: ['group.streams.assignment.interval.ms'],
  }),
  'streams.assignor.offload.enable': boolean(
    true,
    'Computes the assignments of this streams group in the background.',
    { internal: true, synonyms: ['group.streams.assignor.offload.enable'] },
  ),
  'streams.task.offset.interval.ms': int(60_000, 'How often members report the offsets of their tasks.', {
    rule: atLeast(1),
    internal: true,
    synonyms: ['group.streams.task.offset.interval.ms'],
  }),
  'streams.num.warmup.replicas': int(2, 'Warm-up replicas beyond the assigned ones.', {
    rule: atLeast(0),
    internal: true,
    synonyms: ['group.streams.num.warmup.replicas'],
    effective: false,
  }),
  'streams.rack.aware.assignment.tags': list('', 'Client tags over which standby replicas are spread.', {
    rule: ANY_LIST,
    synonyms: ['group.streams.rack.aware.assignment.tags'],
  }),
  'streams.acceptable.recovery.lag': long(10_000, 'Lag up to which a member counts as caught up with a task.', {
    rule: atLeast(0),
    internal: true,
    synonyms: ['group.streams.acceptable.recovery.lag'],
  }),
  'streams.assignor.name': string(null, 'Task assignor of this group.', {
    synonyms: ['group.streams.assignors'],
    effective: false,
  }),
  'errors.deadletterqueue.topic.name': string('', 'Topic for undeliverable records of this share group.'),
  'errors.deadletterqueue.copy.record.enable': boolean(false, 'Whether dead letters carry the whole record.'),
}
