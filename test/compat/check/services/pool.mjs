// Runs eight workers, and exits on a database error. Variants: own-offset (each worker commits its record), watermark.
import { charge, consumer, variant } from './service.mjs'

const running = new Set()
/** The uncommitted jobs of each partition, in the order of delivery. */
const queues = {}

async function handle({ topic, partition, message }) {
  const job = { offset: String(Number(message.offset) + 1), isDone: false }
  const queue = (queues[partition] ??= [])
  queue.push(job)
  await charge(message)
  job.isDone = true

  let watermark
  while (queue[0]?.isDone) watermark = queue.shift().offset
  const offset = variant === 'watermark' ? watermark : job.offset
  if (offset !== undefined) await consumer.commitOffsets([{ topic, partition, offset }]).catch(console.error)
}

function exit(error) {
  console.error(error)
  process.exit(1)
}

await consumer.run({
  autoCommit: false,
  eachMessage: async delivery => {
    while (running.size >= 8) await Promise.race(running)
    const worker = handle(delivery).then(() => running.delete(worker), exit)
    running.add(worker)
  },
})
