import { Kafka, logLevel } from 'kafkajs'

/** Starts a service that writes an invoice for each order. Returns a function that stops it. */
export async function startBilling(brokers) {
  const client = new Kafka({ brokers, logLevel: logLevel.NOTHING })
  const producer = client.producer()
  const consumer = client.consumer({ groupId: 'billing' })
  await producer.connect()
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ message }) => {
      const { count, price } = JSON.parse(message.value)
      const invoice = { key: message.key, value: JSON.stringify({ total: count * price }) }
      await producer.send({ topic: 'invoices', messages: [invoice] })
    },
  })
  return async () => {
    await consumer.disconnect()
    await producer.disconnect()
  }
}
