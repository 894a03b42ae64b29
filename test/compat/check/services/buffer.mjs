// Buffers rows for a bulk insert. Variants: timer (kafkajs commits rows that are still in the buffer), flush.
import { charge, consumer, variant } from './service.mjs'

const buffer = []

async function flush() {
  if (buffer.length > 0) await charge(...buffer.splice(0))
}

if (variant === 'timer') setInterval(flush, 1000)
await consumer.run({
  eachBatch: async ({ batch }) => {
    buffer.push(...batch.messages)
    if (variant === 'flush' || buffer.length >= 100) await flush()
  },
})
