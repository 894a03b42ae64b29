// Collects 200 records, finishes them together, and then commits.
import { Kafka } from 'kafkajs'
import { brokers, work } from './work.mjs'

const consumer = new Kafka({ brokers }).consumer({ groupId: 'billing' })
const offsets = new Map()
const keys = []
await consumer.subscribe({ topic: 'orders', fromBeginning: true })
await consumer.run({
  autoCommit: false,
  eachMessage: async ({ topic, partition, message }) => {
    keys.push(message.key)
    offsets.set(partition, { topic, partition, offset: String(Number(message.offset) + 1) })
    if (keys.length < 200) return
    await Promise.all(keys.splice(0).map(work))
    await consumer.commitOffsets([...offsets.values()])
    offsets.clear()
  },
})
