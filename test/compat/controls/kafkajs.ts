import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { type EmbeddedBroker, startBroker } from '#src/index.js'
import { SeededRandom, testSeed } from '../../support/random.js'
import { kafkajsPackages } from '../suites/kafkajs.js'
import type { Checks } from './started-node.js'

export const PATIENT = { timeout: '60s' } as const

interface Clients {
  /** Sends with a new idempotent producer. */
  send(topic: string, messages: readonly object[], onTimeout?: () => void): Promise<void>
  /** Starts a consumer. Returns the list to which it adds values. */
  consume(groupId: string, topic: string, fromBeginning: boolean): Promise<string[]>
}

export async function loadKafkajs() {
  return createRequire(join(await kafkajsPackages(), 'package.json'))('kafkajs')
}

/** Runs a check with an embedded broker and clients of it. */
export async function withKafkajs(body: (kafka: EmbeddedBroker, clients: Clients) => Promise<void>): Promise<void> {
  const { Kafka } = await loadKafkajs()
  const kafka = await startBroker()
  const common = { brokers: kafka.brokers, logLevel: 0, retry: { initialRetryTime: 20, retries: 10 } }
  const opened: { disconnect(): Promise<void> }[] = []
  try {
    await body(kafka, {
      send: async (topic, messages, onTimeout = () => {}) => {
        const producer = new Kafka({ ...common, requestTimeout: 1500 }).producer({ idempotent: true })
        opened.push(producer)
        producer.on(producer.events.REQUEST_TIMEOUT, onTimeout)
        await producer.connect()
        await producer.send({ topic, messages })
      },
      consume: async (groupId, topic, fromBeginning) => {
        const consumer = new Kafka(common).consumer({ groupId })
        const values: string[] = []
        opened.push(consumer)
        await consumer.subscribe({ topic, fromBeginning })
        await consumer.run({
          eachMessage: async (each: { message: { value: Buffer } }) => values.push(String(each.message.value)),
        })
        return values
      },
    })
  } finally {
    await Promise.all(opened.map(client => client.disconnect()))
    await kafka.close()
  }
}

export const kafkajsChecks: Checks = {
  'produce chooses the same partitions as kafkajs': () =>
    withKafkajs(async (kafka, { send }) => {
      const random = new SeededRandom(testSeed())
      const records = Array.from({ length: 500 }, (_, index) => ({ key: random.bytes(index % 40), value: `${index}` }))
      await kafka.createTopics({ ours: 7, theirs: 7 })
      await Promise.all([kafka.produce('ours', records), send('theirs', records)])
      assert.deepEqual(await kafka.records('ours'), await kafka.records('theirs'), `SEED=${random.seed}`)
    }),
  'after groupStable, a consumer that starts at the latest offset misses nothing, also beside another group': () =>
    withKafkajs(async (kafka, { consume }) => {
      await kafka.createTopics(['t'])
      kafka.fault({ api: 'ListOffsets', delay: 150 })
      for (const group of ['first', 'second']) {
        const values = await consume(group, 't', false)
        await kafka.groupStable(group, PATIENT)
        await kafka.produce('t', group)
        await kafka.consumed(group, PATIENT)
        assert.deepEqual(values, [group])
      }
    }),
}
