// Sends each order to an HTTP API, which lists it as finished. The variants differ in how they treat an error status.
import { once } from 'node:events'
import { request } from 'node:http'
import { connect } from 'node:http2'
import { setTimeout } from 'node:timers/promises'
import { Kafka } from 'kafkajs'

const { API_URL, KAFKA_BOOTSTRAP_SERVERS } = process.env
const variant = process.argv[2]
const kafka = new Kafka({ brokers: KAFKA_BOOTSTRAP_SERVERS.split(',') })
const producer = kafka.producer()

function exit(error) {
  console.error(error)
  process.exit(1)
}

/** Returns the status. A cut connection is retried. */
async function post({ key }) {
  for (; ; await setTimeout(100)) {
    try {
      const response = await fetch(`${API_URL}/charges`, { method: 'POST', body: JSON.stringify({ id: String(key) }) })
      await response.json()
      return response.status
    } catch (error) {
      console.error(error.message)
    }
  }
}

async function postUntilAccepted(message, attempts = Infinity) {
  for (let attempt = 0; attempt < attempts; attempt++, await setTimeout(100)) {
    if ((await post(message)) === 200) return true
  }
  return false
}

let channel
const handlers = {
  ignore: post,
  retry: postUntilAccepted,
  'give-up': message => postUntilAccepted(message, 3),
  async 'look-up-and-give-up'(message) {
    while ((await fetch(`${API_URL}/prices`).catch(() => null))?.ok !== true) await setTimeout(100)
    await postUntilAccepted(message, 3)
  },
  exit: async message => (await post(message)) === 200 || exit('not charged'),
  'dead-letter': async message =>
    (await postUntilAccepted(message, 2)) || producer.send({ topic: 'dead', messages: [message] }).catch(exit),
  async http2({ key }) {
    channel ??= connect(API_URL).on('error', exit).on('close', exit)
    const stream = channel.request({ ':method': 'POST' }).end(JSON.stringify({ id: String(key) }))
    await once(stream.resume(), 'response').catch(exit)
  },
  async upgrade({ key }) {
    const headers = { connection: 'upgrade', upgrade: 'lines' }
    channel ??= (await once(request(API_URL, { headers }).end(), 'upgrade').catch(exit))[1].on('close', exit)
    channel.write(key)
    await once(channel, 'data').catch(exit)
  },
}

if (variant === 'exit' && !(await fetch(`${API_URL}/health`)).ok) exit('the API is down')
if (variant === 'dead-letter') await producer.connect()
const consumer = kafka.consumer({ groupId: 'billing' })
await consumer.connect()
await consumer.subscribe({ topic: 'orders', fromBeginning: true })
await consumer.run(
  variant === 'ignore-in-parallel'
    ? { eachBatch: ({ batch }) => Promise.all(batch.messages.map(post)) }
    : { eachMessage: ({ message }) => handlers[variant](message) },
)
