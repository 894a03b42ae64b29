// A producer, a transactional producer and a group consumer with kafkajs's defaults. ../crowd.ts describes the input and
// output. The trial copies this program into its folder, next to kafkajs and the safe send of the examples.
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'
import { Kafka } from 'kafkajs'
import { createSend } from './send.mjs'

const [transactionalId, groupId, sendKind] = process.argv.slice(2)
const partitions = Array.from({ length: Number(process.env.FAILOVER_PARTITIONS) }, (_, index) => index)
const writeLog = ({ log }) => console.error(log.timestamp, log.message, log.broker ?? '', log.error ?? '')
const kafka = new Kafka({ brokers: process.env.FAILOVER_BOOTSTRAP.split(','), logCreator: () => writeLog })

const report = (...words) => console.log(words.join(' '))
const reportError = (client, error) => report(client, 'error', String(error).split('\n')[0])
const admin = kafka.admin()
const send = sendKind === 'safe' ? createSend(admin) : (sender, record) => sender.send(record)
const sendValue = (sender, topic, value, targets = partitions) =>
  send(sender, { topic, messages: targets.map(partition => ({ partition, value })) })

let latestValue = null
let holdsCommit = false

/** Waits for a value other than `previous`. An application that awaits its sends skips the values in between. */
async function nextValue(previous) {
  while (latestValue === previous) await pause(20)
  return latestValue
}

async function produce() {
  const producer = kafka.producer()
  await producer.connect()
  for (let value = await nextValue(null); ; value = await nextValue(value)) {
    try {
      await sendValue(producer, 'kafkajs', value)
      for (const partition of partitions) report('kafkajs ok', partition, value)
    } catch (error) {
      reportError('kafkajs', error)
    }
  }
}

/** After an error, a new producer takes over. Its first transaction() aborts what the old one has left open. */
async function transact() {
  let producer = null
  for (let value = await nextValue(null); ; value = await nextValue(value)) {
    try {
      if (producer === null) {
        producer = kafka.producer({ transactionalId, idempotent: true, maxInFlightRequests: 1 })
        await producer.connect()
      }
      const transaction = await producer.transaction()
      // The first send may get CONCURRENT_TRANSACTIONS while the previous transaction completes. If it had several
      // partitions, kafkajs's retry would double records by chance, on Kafka too and without any fault.
      await sendValue(transaction, 'transactions', value, partitions.slice(0, 1))
      await sendValue(transaction, 'transactions', value, partitions.slice(1))
      if (holdsCommit) report('transactions holding')
      while (holdsCommit) await pause(5)
      await transaction.commit().catch(error => {
        report('transactions rejected', value)
        throw error
      })
      for (const partition of partitions) report('transactions ok', partition, value)
      // A transaction that follows at once gets CONCURRENT_TRANSACTIONS, and waits even longer.
      await pause(100)
    } catch (error) {
      reportError('transactions', error)
      producer.disconnect().catch(() => {})
      producer = null
    }
  }
}

/** Resolves when the consumer has crashed and does not restart by itself. */
async function consume() {
  const consumer = kafka.consumer({ groupId })
  const crashed = new Promise(resolve => {
    consumer.on(consumer.events.CRASH, ({ payload }) => {
      reportError('group', payload.error)
      if (!payload.restart) resolve()
    })
  })
  await consumer.subscribe({ topic: 'kafkajs', fromBeginning: true })
  await consumer.run({
    eachMessage: async ({ partition, message }) => {
      hasConsumed = true
      report('group read', partition, message.value, message.offset)
    },
  })
  await crashed
}

let hasConsumed = false

/** A consumer may crash while a new cluster loads its coordinator. Later, a crashed consumer stays dead. */
async function startConsumer() {
  while (!hasConsumed) await consume().catch(error => reportError('group', error))
}

if (sendKind === 'safe') await admin.connect()
void produce()
void transact()
void startConsumer()
for await (const line of createInterface({ input: process.stdin })) {
  const [command, value] = line.split(' ')
  if (command === 'send') latestValue = value
  if (command === 'hold' || command === 'commit') holdsCommit = command === 'hold'
}
process.exit(0)
