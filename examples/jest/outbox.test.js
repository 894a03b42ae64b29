const { Kafka, logLevel } = require('kafkajs')
const { setupBroker } = require('ottla/jest')
const { Outbox } = require('./outbox.js')

const kafka = setupBroker({ topics: ['events'] })
let producer
let outbox

beforeEach(async () => {
  await kafka.reset()
  const retry = { retries: 1, initialRetryTime: 10 }
  producer = new Kafka({ brokers: kafka.brokers, retry, logLevel: logLevel.NOTHING }).producer()
  await producer.connect()
  outbox = new Outbox(producer)
  outbox.add('signed up')
})
afterEach(() => producer.disconnect())

test('keeps an event that the broker refuses', async () => {
  const fault = kafka.fault({ api: 'Produce', error: 'NOT_ENOUGH_REPLICAS' })
  await expect(outbox.flush()).rejects.toThrow(/fewer in-sync replicas/)

  fault.remove()
  await outbox.flush()
  expect(await kafka.records('events')).toEqual([{ key: null, value: 'signed up' }])
})

test('keeps an event while the broker is down', async () => {
  await kafka.stop()
  await expect(outbox.flush()).rejects.toThrow(/connection/i)

  await kafka.start()
  await outbox.flush()
  expect(await kafka.records('events')).toEqual([{ key: null, value: 'signed up' }])
})
