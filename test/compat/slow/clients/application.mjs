// kafkajs with its default settings. everyday-syncs.ts describes the steps and the output.
import { createRequire } from 'node:module'

const { Kafka, logLevel } = createRequire(`${process.cwd()}/`)('kafkajs')
const kafka = new Kafka({ brokers: process.argv[2].split(','), logLevel: logLevel.NOTHING })
const partitions = Number(process.argv[3])
const topic = 'kafkajs'
const messages = Array.from({ length: partitions }, (_, partition) => ({ partition, value: 'value' }))
const [admin, producer, consumer] = [kafka.admin(), kafka.producer(), kafka.consumer({ groupId: topic })]

async function create() {
  await admin.connect()
  await admin.createTopics({ topics: [{ topic, numPartitions: partitions }] })
}

async function write() {
  await producer.connect()
  await producer.send({ topic, messages })
}

async function commit() {
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  await new Promise((resolve, reject) => {
    consumer.on(consumer.events.CRASH, ({ payload }) => reject(payload.error))
    consumer.run({ autoCommit: false, eachMessage: async () => resolve() }).catch(reject)
  })
  await consumer.commitOffsets([{ topic, partition: 0, offset: '1' }])
}

async function transact() {
  const transactional = kafka.producer({ transactionalId: topic, idempotent: true, maxInFlightRequests: 1 })
  await transactional.connect()
  for (const message of messages.slice(0, 2)) {
    const transaction = await transactional.transaction()
    await transaction.send({ topic, messages: [message] })
    const topics = [{ topic, partitions: [{ partition: 0, offset: '1' }] }]
    await transaction.sendOffsets({ consumerGroupId: `${topic}-transactions`, topics })
    await transaction.commit()
  }
}

for (const step of [create, write, commit, transact]) {
  const startedAt = Date.now()
  const outcome = await step().then(
    () => 'ok',
    error => error.message,
  )
  console.log(step.name, Date.now() - startedAt, outcome)
}
process.exit(0)
