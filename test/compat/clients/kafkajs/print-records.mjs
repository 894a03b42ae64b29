// Prints the partition and value of each record, for suites/compaction.ts.

import kafkajs from 'kafkajs'

const [address, topic, isolation, partitionBytesMax] = process.argv.slice(2)
const consumer = new kafkajs.Kafka({ brokers: [address] }).consumer({
  groupId: `kafkajs-${isolation}`,
  readUncommitted: isolation === 'read_uncommitted',
  maxBytesPerPartition: Number(partitionBytesMax),
  maxWaitTimeInMs: 200,
})
await consumer.connect()
await consumer.subscribe({ topic, fromBeginning: true })
await consumer.run({ eachMessage: async ({ partition, message }) => console.log(`${partition} ${message.value}`) })
