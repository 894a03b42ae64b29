// A kafkajs producer with default settings. works.ts describes the arguments and the output.
import { createRequire } from 'node:module'

const VALUE = Buffer.alloc(1024, 'x')

const [packages, bootstrap, topic, concurrency, runInSeconds, seconds] = process.argv.slice(2)
const { Kafka, logLevel } = createRequire(`${packages}/`)('kafkajs')
const producer = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING }).producer()
await producer.connect()

const from = performance.now() + 1000 * runInSeconds
const to = from + 1000 * seconds
const latenciesMs = []
let sent = 0

async function keepSending() {
  for (let sentAt = performance.now(); sentAt < to; sentAt = performance.now()) {
    await producer.send({ topic, messages: [{ key: `key-${sent++}`, value: VALUE }] })
    const now = performance.now()
    if (now >= from && now < to) latenciesMs.push(now - sentAt)
  }
}

await Promise.all(Array.from({ length: Number(concurrency) }, keepSending))
await producer.disconnect()
console.log(JSON.stringify(latenciesMs))
