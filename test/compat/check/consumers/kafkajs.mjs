// Variants: default, not-awaited, latest (which starts at the end, as kafkajs does unless it is told otherwise).
import { Kafka } from 'kafkajs'
import { brokers, variant, work } from './work.mjs'

const consumer = new Kafka({ brokers }).consumer({ groupId: 'billing' })
await consumer.connect()
await consumer.subscribe({ topic: 'orders', ...(variant !== 'latest' && { fromBeginning: true }) })
await consumer.run({
  eachMessage: async ({ message }) => {
    const working = work(message.key)
    if (variant !== 'not-awaited') await working
  },
})
