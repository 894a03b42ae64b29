import { Kafka, logLevel } from 'kafkajs'
import { setupBroker } from 'ottla/vitest'
import { expect, test } from 'vitest'
import { reportAfterAll } from './report.mjs'

reportAfterAll()
const kafka = setupBroker({ topics: { orders: 3 } })

test('the broker has only the record of this file', async () => {
  const producer = new Kafka({ brokers: kafka.brokers, logLevel: logLevel.ERROR }).producer()
  await producer.connect()
  await producer.send({ topic: 'orders', messages: [{ value: import.meta.url }] })
  await producer.disconnect()
  expect(await kafka.records('orders', { timeout: '30s' })).toEqual([{ key: null, value: import.meta.url }])
})
