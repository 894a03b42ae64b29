// Commits after every 200 records.
import { Kafka } from 'kafkajs'
import { brokers, work } from './work.mjs'

const consumer = new Kafka({ brokers }).consumer({ groupId: 'billing' })
const offsets = new Map()
let count = 0
await consumer.subscribe({ topic: 'orders', fromBeginning: true })
await consumer.run({
  autoCommit: false,
  eachMessage: async ({ topic, partition, message }) => {
    await work(message.key)
    offsets.set(partition, { topic, partition, offset: String(Number(message.offset) + 1) })
    if (++count % 200 === 0) await consumer.commitOffsets([...offsets.values()])
  },
})
