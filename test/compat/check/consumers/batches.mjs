// Leaves its batch at shutdown. Variants: auto-resolve (which commits the rest of the batch), default.
import { Kafka } from 'kafkajs'
import { brokers, variant, work } from './work.mjs'

const consumer = new Kafka({ brokers }).consumer({ groupId: 'billing' })
process.once('SIGTERM', () => consumer.disconnect())
await consumer.subscribe({ topic: 'orders', fromBeginning: true })
await consumer.run({
  eachBatchAutoResolve: variant === 'auto-resolve',
  eachBatch: async ({ batch, isRunning, resolveOffset }) => {
    for (const { key, offset } of batch.messages) {
      if (!isRunning()) break
      await work(key)
      resolveOffset(offset)
    }
  },
})
