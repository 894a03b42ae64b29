import { atLeast, boolean, int, short } from '../option.js'

/** Broker options of transactions and producer ids. */
export const transactionOptions = {
  'transaction.state.log.min.isr': int(2, 'In-sync replicas that a write to __transaction_state needs.', {
    rule: atLeast(1),
    varyingDefault: '2 with three or more replicas, otherwise 1',
  }),
  'transaction.state.log.load.buffer.size': int(5_242_880, 'Bytes read at a time when transaction state is loaded.', {
    rule: atLeast(1),
  }),
  'transaction.state.log.replication.factor': short(3, 'Replicas of __transaction_state.', {
    rule: atLeast(1),
    varyingDefault: 'the number of brokers, up to 3',
  }),
  'transaction.state.log.num.partitions': int(
    50,
    'Partitions of __transaction_state; do not change it once the topic exists.',
    { rule: atLeast(1) },
  ),
  'transaction.state.log.segment.bytes': int(104_857_600, 'Size of one segment of __transaction_state.', {
    rule: atLeast(1),
  }),
  'transaction.partition.verification.enable': boolean(
    true,
    'Whether a transactional write is checked against its coordinator first.',
    { mode: 'cluster-wide' },
  ),
  'producer.first.sequence.check.enable': boolean(
    true,
    "Whether a broker that has refused an idempotent producer's first batch for a partition makes it retry the " +
      'batches in flight too. Otherwise they can overtake the first batch, which is then lost. Not in Kafka.',
    { internal: true },
  ),
  'producer.id.expiration.ms': int(86_400_000, 'Idle time after which a partition removes a producer id.', {
    rule: atLeast(1),
    mode: 'cluster-wide',
  }),
  'producer.id.expiration.check.interval.ms': int(600_000, 'Pause between two checks for expired producer ids.', {
    rule: atLeast(1),
    internal: true,
  }),
  'transactional.id.expiration.ms': int(604_800_000, 'Idle time after which a transactional id is removed.', {
    rule: atLeast(1),
  }),
  'transaction.max.timeout.ms': int(900_000, 'Longest transaction timeout that a producer may request.', {
    rule: atLeast(1),
  }),
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': int(
    10_000,
    'Pause between two checks for timed-out transactions.',
    { rule: atLeast(1) },
  ),
  'transaction.remove.expired.transaction.cleanup.interval.ms': int(
    3_600_000,
    'Pause between two checks for expired transactional ids.',
    { rule: atLeast(1) },
  ),
  'transaction.two.phase.commit.enable': boolean(false, 'Allows transactions that an outside coordinator commits.'),
}
