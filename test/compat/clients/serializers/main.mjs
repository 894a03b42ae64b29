// Checks of the serializers for Node.js. registry/serializers.ts describes the plan.

import assert from 'node:assert/strict'
import kafkajs from 'kafkajs'
import { confluentSerializer } from './confluent.mjs'
import { kafkajsSerializer } from './kafkajs.mjs'
import { bootstrap, check, done, until } from './report.mjs'

const plan = JSON.parse(process.env.COMPAT_PLAN)
const create = { kafkajs: kafkajsSerializer, confluentinc: confluentSerializer }[plan.client]
const kafka = new kafkajs.Kafka({
  brokers: [bootstrap],
  logLevel: kafkajs.logLevel.NOTHING,
  sasl: plan.login && { mechanism: 'plain', ...plan.login },
})

async function write({ topic, format }, closeLater) {
  const producer = kafka.producer()
  closeLater(() => producer.disconnect())
  await producer.connect()
  for (const [version, order] of plan.orders.entries()) {
    const value = await create(plan, format, topic).encode(version, order)
    await producer.send({ topic, messages: [{ value }] })
  }
}

async function refuse({ topic, format, status }) {
  await assert.rejects(create(plan, format, topic).encode(2, plan.incompatibleOrder), { status })
}

async function read({ topic, format }, closeLater) {
  const consumer = kafka.consumer({ groupId: `${plan.client}-${topic}`, maxWaitTimeInMs: 50 })
  closeLater(() => consumer.disconnect())
  await consumer.subscribe({ topic, fromBeginning: true })
  const values = []
  await consumer.run({ eachMessage: async ({ message }) => values.push(message.value) })
  await until(
    () => `the records of ${topic}`,
    () => values.length >= plan.orders.length,
  )
  const orders = []
  for (const value of values) orders.push(await create(plan, format, topic).decode(value))
  const text = JSON.stringify(orders, (key, value) => (key === '$typeName' ? undefined : value))
  assert.deepEqual(JSON.parse(text), plan.orders)
}

const actions = { write, refuse, read }
for (const task of plan.tasks) await check(task.name, closeLater => actions[task.action](task, closeLater))
done()
