import { atLeast, boolean, int } from '../option.js'

const OWN = { internal: true } as const

/** Shortcuts for tests and development. The defaults are Kafka's behaviour. */
export const noWaitingOptions = {
  'consumer.fetch.max.wait.ms': int(
    -1,
    'The longest time that a Fetch of a consumer waits for records, whatever it asks for; -1 for no limit. For ' +
      'tests. Not in Kafka.',
    { ...OWN, rule: atLeast(-1) },
  ),
  'group.disconnect.timeout.ms': int(
    -1,
    'A dynamic member whose client has been disconnected for this long is removed if a rebalance waits for it, ' +
      'and from a stable group after ten times as long; -1 for its session timeout. For tests. Not in Kafka.',
    { ...OWN, rule: atLeast(-1) },
  ),
  'group.fast.rebalance.enable': boolean(
    false,
    'The first member of an empty group waits up to 300 ms for clients that have just asked for its coordinator. ' +
      'Consumer, share and streams groups get shorter heartbeat and assignment intervals. For tests. Not in Kafka.',
    OWN,
  ),
  'transaction.fast.restart.enable': boolean(
    false,
    'InitProducerId waits up to a second for the end of the previous transaction, so that the producer need not ' +
      'pause and retry. For tests. Not in Kafka.',
    OWN,
  ),
}
