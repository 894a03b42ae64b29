// Round trips of @platformatic/kafka over secured listeners.

import { Consumer, Producer } from '@platformatic/kafka'
import { runRoundTrips, tlsOf } from './round-trips.mjs'

// The client listens only for the first error of a connection, but a reset can follow the alert about a refused
// certificate. The round trip has already failed with the first error.
process.on('uncaughtException', error => {
  if (error.code !== 'PLT_KFK_NETWORK') throw error
})

await runRoundTrips(async trip => {
  const { topic, mechanism, user: username, password, token } = trip
  const common = {
    bootstrapBrokers: trip.bootstrap.split(','),
    clientId: topic,
    tls: tlsOf(trip),
    ...(mechanism && { sasl: token ? { mechanism, token } : { mechanism, username, password } }),
    connectTimeout: 30_000,
  }
  const producer = new Producer({ ...common, retries: 0 })
  return {
    write: value => producer.send({ messages: [{ topic, value }] }),
    read: async (onValue, onError) => {
      const consumer = new Consumer({ ...common, groupId: topic, maxBytes: 32_768, maxWaitTime: 200, retryDelay: 100 })
      consumer.on('error', onError)
      const stream = await consumer.consume({ topics: [topic], mode: 'earliest' })
      for await (const { value } of stream) onValue(value)
    },
  }
})
