import assert from 'node:assert/strict'
import { createRequire } from 'node:module'
import { join } from 'node:path'
import type { SuiteContext } from '../../harness/checks.js'
import { eventually } from '../../support/wait.js'
import { kafkajsPackages } from '../suites/kafkajs.js'

interface Consumer {
  subscribe(subscription: { topic: string; fromBeginning: boolean }): Promise<void>
  run(handlers: { eachMessage(): Promise<void> }): Promise<void>
  on(event: 'consumer.crash', listener: (event: { payload: { error: Error; restart: boolean } }) => void): void
  disconnect(): Promise<void>
}

interface Library {
  Kafka: new (config: object) => { consumer(config: object): Consumer }
}

const CONSUMERS = 20
const PATIENCE_MS = 90_000
/** With the defaults of 3 and 5 seconds, a heartbeat would meet a short shutdown only by chance. */
const OFTEN = { heartbeatInterval: 100, maxWaitTimeInMs: 100 }

/** Starts kafkajs consumers, each in its own group. The returned function waits until each has received a record. */
export async function startConsumers(
  context: SuiteContext,
  bootstrap: string,
  topic: string,
): Promise<() => Promise<void>> {
  const { Kafka }: Library = createRequire(join(await kafkajsPackages(), 'index.js'))('kafkajs')
  // A busy machine can miss the default timeout of one second.
  const kafka = new Kafka({ brokers: [bootstrap], logLevel: 0, connectionTimeout: 30_000 })
  const waiting = new Set<Consumer>()
  const fatalErrors: string[] = []
  const consumers = Array.from({ length: CONSUMERS }, (_, at) => kafka.consumer({ groupId: `group-${at}`, ...OFTEN }))
  context.defer(() => Promise.allSettled(consumers.map(consumer => consumer.disconnect())))

  const start = async (consumer: Consumer): Promise<void> => {
    waiting.add(consumer)
    consumer.on('consumer.crash', ({ payload }) => {
      if (!payload.restart && waiting.delete(consumer)) fatalErrors.push(payload.error.name)
    })
    // Kafka refuses a subscription until it has created the topic.
    await eventually(() => consumer.subscribe({ topic, fromBeginning: true }), PATIENCE_MS, 100)
    await consumer.run({ eachMessage: async () => void waiting.delete(consumer) })
  }
  await Promise.all(consumers.map(start))

  return async () => {
    await eventually(async () => assert.equal(waiting.size, 0, 'consumers have received nothing'), PATIENCE_MS, 100)
    assert.deepEqual(fatalErrors, [], `${fatalErrors.length} of ${CONSUMERS} consumers have stopped for good`)
  }
}
