// Moves an order to `retry` if the API fails, and to `dead` if it fails again. The second order goes straight to `dead`.
// If the write from `retry` to `dead` fails, the variant careful exits, stop ends only its consumer of retries, and
// swallow goes on.
import { appendFileSync } from 'node:fs'
import { Kafka } from 'kafkajs'
import { brokers, variant } from './work.mjs'

const client = new Kafka({ brokers })
const producer = client.producer()
await producer.connect()

async function eachMessage({ topic, message: { key, value } }) {
  const moveTo = next => producer.send({ topic: next, messages: [{ key, value }] })
  const exit = () => process.exit(1)
  if (JSON.parse(value).index === 1) return await moveTo('dead').catch(exit)

  const response = await fetch(process.env.API_URL).catch(() => null)
  if (response?.ok) appendFileSync('done.txt', `${key}\n`)
  else if (topic === 'orders') await moveTo('retry').catch(exit)
  else if (variant === 'stop') await moveTo('dead')
  else await moveTo('dead').catch(variant === 'swallow' ? () => {} : exit)
}

for (const [topic, groupId] of Object.entries({ orders: 'billing', retry: 'retries' })) {
  const consumer = client.consumer({ groupId, maxWaitTimeInMs: 200 })
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({ eachMessage })
}
