// A producer and two groups of kafkajs. application.ts describes the input and output.
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'

const GROUPS = 2
const RECORD_BYTES = 300
const TIMEOUT_MS = 60_000

const [packages, bootstrap, topic] = process.argv.slice(2)
const { Kafka, logLevel } = createRequire(`${packages}/`)('kafkajs')
const kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING })
const latenciesMs = []

async function consume(groupId) {
  const consumer = kafka.consumer({ groupId })
  await consumer.subscribe({ topic, fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) => void latenciesMs.push(performance.now() - message.value.readDoubleLE(0)),
  })
}

/** kafkajs does not batch. So each call sends the records that became due during the one before. */
async function produce(producer, rate, seconds) {
  const began = performance.now()
  const count = Math.round(rate * seconds)
  const dueAt = number => began + (1000 * number) / rate
  for (let number = 0; number < count;) {
    const messages = []
    for (; number < count && dueAt(number) <= performance.now(); number++) {
      const value = Buffer.alloc(RECORD_BYTES, 'x')
      value.writeDoubleLE(dueAt(number))
      messages.push({ key: `key-${number}`, value })
    }
    await (messages.length > 0 ? producer.send({ topic, messages }) : pauseUntil(dueAt(number)))
  }
  await pauseUntil(began + 1000 * seconds)
  return count
}

function pauseUntil(time) {
  return pause(Math.max(1, Math.ceil(time - performance.now())))
}

await Promise.all(Array.from({ length: GROUPS }, (_, group) => consume(`${topic}-${group}`)))
const producer = kafka.producer()
await producer.connect()
for await (const line of createInterface({ input: process.stdin })) {
  latenciesMs.length = 0
  const expected = GROUPS * (await produce(producer, ...line.split(' ').map(Number)))
  const deadline = performance.now() + TIMEOUT_MS
  while (latenciesMs.length < expected && performance.now() < deadline) await pause(5)
  console.log(JSON.stringify({ expected, latenciesMs }))
}
process.exit(0)
