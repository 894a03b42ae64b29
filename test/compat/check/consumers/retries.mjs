// Fails every third order, and retries it. The arguments are the variant, and the topics through which a retry goes.
// Variants: await, timer (which is not awaited), slow (a long delay), log (which gives no result for the last topic),
// latest (which starts at the end of the retry topics).
import { setTimeout } from 'node:timers/promises'
import { Kafka } from 'kafkajs'
import { brokers, variant, work } from './work.mjs'

const chain = process.argv.slice(3)
const client = new Kafka({ brokers })
const producer = client.producer()
await producer.connect()

// A consumer that starts at the end gets no retry, so that only its start can give it away.
const isFailing = index => variant !== 'latest' && index % 3 === 1

async function eachMessage({ message: { key, value, headers } }) {
  const step = Number(headers.step ?? 0)
  const mustFail = step === 0 ? isFailing(JSON.parse(value).index) : step < chain.length
  if (mustFail) {
    await producer.send({ topic: chain[step], messages: [{ key, value, headers: { step: String(step + 1) } }] })
  } else if (step === 0 || variant === 'await') await work(key)
  else if (variant === 'timer') setTimeout(1000).then(() => work(key))
  else if (variant === 'slow') await setTimeout(600_000)
}

async function consume(groupId, topic) {
  const consumer = client.consumer({ groupId, maxWaitTimeInMs: 200 })
  await consumer.subscribe({ topic, fromBeginning: topic === 'orders' || variant !== 'latest' })
  await consumer.run({ eachMessage })
}

await consume('billing', 'orders')
// The consumer of retries subscribes by pattern, and only after the first orders have failed.
await setTimeout(500)
if (chain.some(topic => topic !== 'orders')) await consume('retries', /^retry/)
