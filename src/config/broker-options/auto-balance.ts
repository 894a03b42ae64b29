import { atLeast, between, boolean, int, long, string } from '../option.js'

/** Shared by the options below. Kafka accepts unknown dynamic options, so a mixed cluster can store them too. */
const OWN = { mode: 'cluster-wide', internal: true } as const

/** Options for automatic balancing. Only the active controller's values are used. */
export const autoBalanceOptions = {
  'auto.balance.enable': boolean(
    false,
    'The active controller fills new nodes, relieves full disks, and re-creates the replicas of nodes that are gone. ' +
      'Not in Kafka.',
    OWN,
  ),
  'auto.balance.node.timeout.ms': long(
    1_800_000,
    'Automatic balancing re-creates the replicas of a node that has been fenced for this long; -1 for never. Not in ' +
      'Kafka.',
    { ...OWN, rule: atLeast(-1) },
  ),
  'auto.balance.full.percent': int(
    90,
    'Automatic balancing moves replicas off a file system that is used to this percentage. Not in Kafka.',
    { ...OWN, rule: between(20, 100) },
  ),
  'auto.balance.throttle.bytes.per.second': long(
    52_428_800,
    'The rate at which a node sends, and at which it receives, the copies of automatic balancing. Not in Kafka.',
    { ...OWN, rule: atLeast(1024) },
  ),
  'auto.balance.parallel.moves': int(
    10,
    'How many partitions automatic balancing moves at the same time. Not in Kafka.',
    { ...OWN, rule: between(1, 100) },
  ),
  'auto.balance.check.interval.ms': int(60_000, 'How often automatic balancing looks for work. Not in Kafka.', {
    ...OWN,
    rule: atLeast(100),
  }),
  'auto.balance.state': string(
    null,
    'What automatic balancing leaves to the next controller. The active controller sets it. Not in Kafka.',
    { ...OWN, dynamicOnly: true },
  ),
}
