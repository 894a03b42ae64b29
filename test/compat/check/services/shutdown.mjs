// Leaves its batch at shutdown. Variants: auto-resolve (which commits the rest of the batch), resolve-each.
import { charge, consumer, variant } from './service.mjs'

process.once('SIGTERM', () => consumer.disconnect().then(() => process.exit()))
await consumer.run({
  eachBatchAutoResolve: variant === 'auto-resolve',
  eachBatch: async ({ batch, isRunning, resolveOffset }) => {
    for (const message of batch.messages) {
      if (!isRunning()) break
      await charge(message)
      resolveOffset(message.offset)
    }
  },
})
