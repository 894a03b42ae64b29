/** Turns `noWaitingProfile` off. */
export const kafkaTimingProfile: Readonly<Record<string, string>> = {
  'consumer.fetch.max.wait.ms': '-1',
  'group.disconnect.timeout.ms': '-1',
  'group.fast.rebalance.enable': 'false',
  'transaction.fast.restart.enable': 'false',
}
