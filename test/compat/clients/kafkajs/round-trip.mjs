// Round trips of kafkajs over secured listeners.

import kafkajs from 'kafkajs'
import { runRoundTrips, tlsOf } from './round-trips.mjs'

await runRoundTrips(async trip => {
  const { topic, mechanism, user: username, password, token } = trip
  const oauthBearerProvider = async () => ({ value: token })
  const kafka = new kafkajs.Kafka({
    brokers: trip.bootstrap.split(','),
    clientId: topic,
    ssl: tlsOf(trip),
    sasl: mechanism && { mechanism: mechanism.toLowerCase(), username, password, oauthBearerProvider },
    connectionTimeout: 30_000,
    authenticationTimeout: 30_000,
    reauthenticationThreshold: 1500,
    logLevel: kafkajs.logLevel.NOTHING,
    retry: { retries: 0 },
  })
  const producer = kafka.producer()
  await producer.connect()
  return {
    write: value => producer.send({ topic, messages: [{ value }] }),
    read: async (onValue, onError) => {
      const consumer = kafka.consumer({ groupId: topic, maxBytesPerPartition: 32_768, maxWaitTimeInMs: 200 })
      consumer.on(consumer.events.CRASH, ({ payload }) => onError(payload.error))
      await consumer.connect()
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({ eachMessage: async ({ message }) => onValue(message.value) })
    },
  }
})
