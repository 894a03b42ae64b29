import { Kafka, logLevel } from 'kafkajs'
import { setupBroker } from 'ottla/vitest'
import { expect, onTestFinished, test } from 'vitest'

const kafka = setupBroker({ seed: 'kafka.yaml', users: { billing: 'test' } })

async function sendAsBilling(topic) {
  const sasl = { mechanism: 'scram-sha-512', username: 'billing', password: 'test' }
  const producer = new Kafka({ brokers: kafka.brokers, sasl, logLevel: logLevel.NOTHING }).producer()
  onTestFinished(() => producer.disconnect())
  await producer.connect()
  await producer.send({ topic, messages: [{ key: 'felice', value: '12' }] })
}

test('billing may write invoices', async () => {
  await sendAsBilling('invoices')

  expect(await kafka.records('invoices')).toEqual([{ key: 'felice', value: '12' }])
})

test('billing may not change orders', async () => {
  await expect(sendAsBilling('orders')).rejects.toThrow(/not authorized/i)

  expect(await kafka.records('orders')).toEqual([{ key: 'felice', value: { count: 3 } }])
})
