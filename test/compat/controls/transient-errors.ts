/** Two kafkajs programs that lack a retry fail with `transientErrors` as on Kafka. With the retry, they pass on both. */
import assert from 'node:assert/strict'
import { setTimeout } from 'node:timers/promises'
import { startBroker } from '#src/index.js'
import { check, type SuiteContext } from '../../harness/checks.js'
import { atEnd } from '../../support/system/at-end.js'
import { startKafka } from '../broker.js'
import { loadKafkajs } from './kafkajs.js'
import type { Checks } from './started-node.js'

const RETRY_MS = 20
const RETRIES = 200

interface Run {
  readonly bootstrap: string
  /** The name of the topic, the group and the transactional id. */
  readonly name: string
  readonly transactions: number
  /** Makes the call that Kafka may refuse. */
  readonly attempt: (call: () => Promise<void>) => Promise<void>
}

const once: Run['attempt'] = call => call()

const withRetries: Run['attempt'] = async call => {
  for (let retry = 0; ; retry++) {
    try {
      return await call()
    } catch (error) {
      if (retry === RETRIES || !(error as { retriable?: boolean }).retriable) throw error
      await setTimeout(RETRY_MS)
    }
  }
}

async function clientOf(bootstrap: string) {
  const { Kafka } = await loadKafkajs()
  return new Kafka({ brokers: [bootstrap], logLevel: 0, retry: { initialRetryTime: RETRY_MS, retries: 10 } })
}

async function subscribeToNewTopic({ bootstrap, name, attempt }: Run): Promise<void> {
  const consumer = (await clientOf(bootstrap)).consumer({ groupId: name })
  await using _consumer = atEnd(() => consumer.disconnect())
  await consumer.connect()
  await attempt(() => consumer.subscribe({ topic: name }))
}

async function beginWithSendOffsets({ bootstrap, name, transactions, attempt }: Run): Promise<void> {
  await subscribeToNewTopic({ bootstrap, name, transactions, attempt: withRetries })
  const producer = (await clientOf(bootstrap)).producer({ transactionalId: name, maxInFlightRequests: 1 })
  await using _producer = atEnd(() => producer.disconnect())
  await producer.connect()
  for (let offset = 0; offset < transactions; offset++) {
    const transaction = await producer.transaction()
    const topics = [{ topic: name, partitions: [{ partition: 0, offset: String(offset) }] }]
    await attempt(() => transaction.sendOffsets({ consumerGroupId: name, topics }))
    await transaction.send({ topic: name, messages: [{ value: 'tea' }] })
    await transaction.commit()
  }
}

const PROGRAMS = [
  { name: 'subscribe', program: subscribeToNewTopic, type: 'UNKNOWN_TOPIC_OR_PARTITION' },
  { name: 'offsets', program: beginWithSendOffsets, type: 'CONCURRENT_TRANSACTIONS' },
]

async function expectRetriesNeeded(bootstrap: string, transactions: number): Promise<void> {
  for (const { name, program, type } of PROGRAMS) {
    // The corrected form runs first, so that Kafka's coordinators are loaded and cannot cause another error.
    await program({ bootstrap, name: `${name}-corrected`, transactions, attempt: withRetries })
    await assert.rejects(program({ bootstrap, name, transactions, attempt: once }), {
      name: 'KafkaJSProtocolError',
      type,
    })
  }
}

export const transientErrorChecks: Checks = {
  'without transient errors, kafkajs programs need no retries': async () => {
    await using kafka = await startBroker()
    for (const { name, program } of PROGRAMS) {
      await program({ bootstrap: kafka.bootstrapServers, name, transactions: 2, attempt: once })
    }
  },
  'with transient errors, kafkajs programs pass only if they retry': async nodes => {
    const { bootstrap } = await nodes.single(['--dev', '--controls', '--transient-errors'])
    await expectRetriesNeeded(bootstrap, 2)
  },
}

export async function checkProgramsOnKafka(context: SuiteContext): Promise<void> {
  const { bootstrap, stop } = await startKafka({ overrides: [] })
  context.defer(stop)
  // Kafka refuses a transaction only if it overtakes the markers of the previous one, so many are needed.
  await check(context, 'on Kafka, kafkajs programs pass only if they retry', () => expectRetriesNeeded(bootstrap, 100))
}
