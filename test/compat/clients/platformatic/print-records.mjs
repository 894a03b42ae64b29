// Prints the partition and value of each record, for suites/compaction.ts.

import { Consumer, FetchIsolationLevels } from '@platformatic/kafka'

const [address, topic, isolation, partitionBytesMax] = process.argv.slice(2)
const consumer = new Consumer({
  bootstrapBrokers: [address],
  clientId: topic,
  groupId: `platformatic-${isolation}`,
  isolationLevel: FetchIsolationLevels[isolation.toUpperCase()],
  maxBytesPerPartition: Number(partitionBytesMax),
  maxWaitTime: 200,
  retries: 20,
  retryDelay: 200,
})
const stream = await consumer.consume({ topics: [topic], mode: 'earliest' })
for await (const { partition, value } of stream) console.log(`${partition} ${value}`)
