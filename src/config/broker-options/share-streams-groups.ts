import { ANY_LIST, atLeast, between, boolean, className, FILLED_LIST, int, list, long, string } from '../option.js'

const INT_MAX = 2_147_483_647

export const shareStreamsGroupsOptions = {
  'group.share.session.timeout.ms': int(
    45_000,
    'Time without a heartbeat after which a member of a share group is removed.',
    { rule: atLeast(1) },
  ),
  'group.share.min.session.timeout.ms': int(45_000, 'Smallest session timeout of share groups.', { rule: atLeast(1) }),
  'group.share.max.session.timeout.ms': int(60_000, 'Largest session timeout of share groups.', { rule: atLeast(1) }),
  'group.share.heartbeat.interval.ms': int(5000, 'Heartbeat interval given to members of share groups.', {
    rule: atLeast(1),
  }),
  'group.share.min.heartbeat.interval.ms': int(5000, 'Smallest heartbeat interval of share groups.', {
    rule: atLeast(1),
  }),
  'group.share.max.heartbeat.interval.ms': int(15_000, 'Largest heartbeat interval of share groups.', {
    rule: atLeast(1),
  }),
  'group.share.max.size': int(200, 'Members that a share group may have.', { rule: between(1, 1000) }),
  'group.share.assignors': list('simple', 'Assignors of share groups.', {
    rule: FILLED_LIST,
    effective: false,
  }),
  'group.share.assignment.interval.ms': int(1000, 'Shortest time between two assignments of a share group.', {
    rule: atLeast(0),
    mode: 'cluster-wide',
  }),
  'group.share.min.assignment.interval.ms': int(0, 'Smallest assignment interval of share groups.', {
    rule: atLeast(0),
  }),
  'group.share.max.assignment.interval.ms': int(15_000, 'Largest assignment interval of share groups.', {
    rule: atLeast(0),
  }),
  'group.share.assignor.offload.enable': boolean(true, 'Computes assignments of share groups in the background.', {
    mode: 'cluster-wide',
    internal: true,
  }),
  'group.share.initialize.retry.interval.ms': int(
    30_000,
    'Pause before the state of a share partition is initialized again.',
    { rule: atLeast(1), internal: true },
  ),
  'errors.deadletterqueue.auto.create.topics.enable': boolean(
    false,
    'Whether dead-letter topics of share groups are created automatically.',
    { mode: 'cluster-wide' },
  ),
  'errors.deadletterqueue.topic.name.prefix': string('dlq.', 'Prefix of the names of dead-letter topics.', {
    mode: 'cluster-wide',
  }),
  'group.streams.session.timeout.ms': int(
    45_000,
    'Time without a heartbeat after which a member of a streams group is removed.',
    { rule: atLeast(1) },
  ),
  'group.streams.min.session.timeout.ms': int(45_000, 'Smallest session timeout of streams groups.', {
    rule: atLeast(1),
  }),
  'group.streams.max.session.timeout.ms': int(60_000, 'Largest session timeout of streams groups.', {
    rule: atLeast(1),
  }),
  'group.streams.heartbeat.interval.ms': int(5000, 'Heartbeat interval given to members of streams groups.', {
    rule: atLeast(1),
  }),
  'group.streams.min.heartbeat.interval.ms': int(5000, 'Smallest heartbeat interval of streams groups.', {
    rule: atLeast(1),
  }),
  'group.streams.max.heartbeat.interval.ms': int(15_000, 'Largest heartbeat interval of streams groups.', {
    rule: atLeast(1),
  }),
  'group.streams.max.size': int(INT_MAX, 'Members that a streams group may have.', { rule: atLeast(1) }),
  'group.streams.num.standby.replicas': int(0, 'Standby replicas of each stateful task.', { rule: atLeast(0) }),
  'group.streams.max.standby.replicas': int(2, 'Largest number of standby replicas.', { rule: atLeast(0) }),
  'group.streams.initial.rebalance.delay.ms': int(
    3000,
    'How long an empty streams group waits for more members before its first assignment.',
    { rule: atLeast(0) },
  ),
  'group.streams.assignment.interval.ms': int(1000, 'Shortest time between two assignments of a streams group.', {
    rule: atLeast(0),
    mode: 'cluster-wide',
  }),
  'group.streams.min.assignment.interval.ms': int(0, 'Smallest assignment interval of streams groups.', {
    rule: atLeast(0),
  }),
  'group.streams.max.assignment.interval.ms': int(15_000, 'Largest assignment interval of streams groups.', {
    rule: atLeast(0),
  }),
  'group.streams.assignors': list('sticky', 'Task assignors of streams groups; the first is the default.', {
    rule: FILLED_LIST,
    effective: false,
  }),
  'group.streams.assignor.offload.enable': boolean(true, 'Computes assignments of streams groups in the background.', {
    mode: 'cluster-wide',
    internal: true,
  }),
  'group.streams.task.offset.interval.ms': int(
    60_000,
    'How often members of streams groups report the offsets of their tasks.',
    { rule: atLeast(1), internal: true },
  ),
  'group.streams.min.task.offset.interval.ms': int(15_000, 'Smallest interval of task offset reports.', {
    rule: atLeast(1),
    internal: true,
  }),
  'group.streams.num.warmup.replicas': int(2, 'Warm-up replicas beyond the assigned ones.', {
    rule: atLeast(0),
    internal: true,
    effective: false,
  }),
  'group.streams.max.warmup.replicas': int(20, 'Largest number of warm-up replicas.', {
    rule: atLeast(0),
    internal: true,
    effective: false,
  }),
  'group.streams.rack.aware.assignment.tags': list('', 'Client tags over which standby replicas are spread.', {
    rule: ANY_LIST,
  }),
  'group.streams.topology.description.plugin.class': className(
    null,
    'Class of the plugin that receives topology descriptions of streams groups.',
    { effective: 'partly', note: "only Kafka's InMemoryTopologyDescriptionPlugin" },
  ),
  'group.streams.acceptable.recovery.lag': long(10_000, 'Lag up to which a member counts as caught up with a task.', {
    rule: atLeast(0),
    internal: true,
  }),
}
