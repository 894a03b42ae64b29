// Runs several members in one process. Usage: members.mjs COUNT [listen-first|join-first PORT].
import { once } from 'node:events'
import { createServer } from 'node:http'
import { Kafka } from 'kafkajs'
import { brokers, work } from './work.mjs'

const [count, order, port] = process.argv.slice(2)
const listen = () => once(createServer().listen(Number(port), '127.0.0.1'), 'listening')

async function join() {
  const consumer = new Kafka({ brokers }).consumer({ groupId: 'billing' })
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({ eachMessage: ({ message }) => work(message.key) })
}

if (order === 'listen-first') await listen()
await Promise.all(Array.from({ length: Number(count) }, join))
if (order === 'join-first') await listen()
