// Eight workers each commit their own offset.
import { Kafka } from 'kafkajs'
import { brokers, work } from './work.mjs'

const consumer = new Kafka({ brokers }).consumer({ groupId: 'billing' })
const running = new Set()
await consumer.subscribe({ topic: 'orders', fromBeginning: true })
await consumer.run({
  autoCommit: false,
  eachMessage: async ({ topic, partition, message }) => {
    while (running.size >= 8) await Promise.race(running)
    const offset = String(Number(message.offset) + 1)
    const worker = work(message.key)
      .then(() => consumer.commitOffsets([{ topic, partition, offset }]).catch(console.error))
      .then(() => running.delete(worker))
    running.add(worker)
  },
})
