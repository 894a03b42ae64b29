// Handles database errors. Variants: swallow, rethrow (kafkajs then delivers the record again).
import { charge, consumer, variant } from './service.mjs'

await consumer.run({
  eachMessage: async ({ message }) => {
    try {
      await charge(message)
    } catch (error) {
      console.error(`cannot charge ${message.key}: ${error.message}`)
      if (variant === 'rethrow') throw error
    }
  },
})
