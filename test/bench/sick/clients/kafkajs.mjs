// An application with kafkajs. ../clients.ts describes its input and output. The argument is the folder with kafkajs.
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'

const { Kafka } = createRequire(`${process.argv[2]}/`)('kafkajs')
const { SICK_BOOTSTRAP, SICK_PARTITIONS, SICK_GROUPS, SICK_TRANSACTIONAL_IDS, SICK_CA, SICK_TUNED } = process.env
const partitions = Array.from({ length: Number(SICK_PARTITIONS) }, (_, index) => index)
const INTERVAL_MS = 200

// kafkajs retries an unreachable broker without refreshing its metadata. With these settings it fails soon instead, and
// the application replaces the client. A new client starts from the bootstrap brokers.
const isTuned = SICK_TUNED === 'true'
const TUNED = {
  client: { requestTimeout: 4000, retry: { retries: 1 } },
  transactions: { retry: { retries: 1 } },
  consumer: {
    maxWaitTimeInMs: 1000,
    heartbeatInterval: 1000,
    sessionTimeout: 6000,
    rebalanceTimeout: 6000,
    retry: { retries: 1, restartOnFailure: async () => false },
  },
}
const settings = isTuned ? TUNED : {}

const report = (...words) => console.log([Date.now(), ...words].join(' '))
const warn = (...words) => console.error(new Date().toISOString(), ...words.map(String))
const writeLog = ({ log }) => warn(log.message, log.broker ?? '', log.error ?? '')
const kafka = new Kafka({
  brokers: SICK_BOOTSTRAP.split(','),
  ssl: SICK_CA && { ca: readFileSync(SICK_CA) },
  logCreator: () => writeLog,
  ...settings.client,
})
let nextValue = 0
let suspendedUntil = 0

/** Runs `use` with a connected client, and again with a new client whenever `use` ends. */
async function keepRunning(create, use) {
  for (;;) {
    const client = await create()
    try {
      await client.connect()
      await use(client)
    } catch (error) {
      warn('replacing a client after', error)
    }
    // Do not wait, because disconnecting waits for the requests to the unreachable broker.
    client.disconnect().catch(warn)
    await pause(INTERVAL_MS)
  }
}

/**
 * When kafkajs retries a `send`, it skips the brokers that have already responded. If a partition has moved to such a
 * broker, `send` resolves without having written its records. The result lacks that partition, so send those again.
 */
async function sendAll(sender, topic, messages) {
  const results = await sender.send({ topic, messages })
  const skipped = messages.filter(({ partition }) => !results.some(result => result?.partition === partition))
  if (skipped.length === 0) return
  warn('send has skipped', skipped.length, 'records')
  await sendAll(sender, topic, skipped)
}

/** Writes to each partition independently. Only the tuned application gives up its producer after an error. */
async function produce(producer) {
  let hasFailed = false
  const write = async partition => {
    while (!hasFailed) {
      const value = String(nextValue++)
      try {
        await sendAll(producer, 'kafkajs', [{ partition, value }])
        report('produce', `kafkajs-${partition}`, 'kafkajs', partition, value)
      } catch (error) {
        warn('send:', error)
        hasFailed = isTuned
      }
      await pause(INTERVAL_MS)
    }
  }
  await Promise.race(partitions.map(write))
}

/** Resolves if the consumer crashes and does not restart by itself. */
async function consume(consumer, groupId) {
  const { CRASH, COMMIT_OFFSETS } = consumer.events
  const crashed = new Promise(resolve => consumer.on(CRASH, ({ payload }) => payload.restart || resolve()))
  consumer.on(COMMIT_OFFSETS, () => report('commit', groupId))
  await consumer.subscribe({ topic: 'probe' })
  const eachBatch = async ({ batch }) => reportConsumed(`${groupId}/probe-${batch.partition}`, batch.lastOffset())
  await consumer.run({ eachBatch })
  await crashed
}

const consumedOffsets = new Map()

/** Reading the same records again after a restart is not progress. */
function reportConsumed(track, offset) {
  if (Number(offset) <= (consumedOffsets.get(track) ?? -1)) return
  consumedOffsets.set(track, Number(offset))
  report('consume', track)
}

async function createTransactional(transactionalId) {
  await pause(Math.max(0, suspendedUntil - Date.now()))
  return kafka.producer({ transactionalId, idempotent: true, maxInFlightRequests: 1, ...settings.transactions })
}

/** After an error, the next producer with the same transactional id aborts the open transaction. */
async function transact(producer, transactionalId) {
  const topic = 'kafkajs-transactions'
  while (Date.now() >= suspendedUntil) {
    const value = String(nextValue++)
    const transaction = await producer.transaction()
    await sendAll(
      transaction,
      topic,
      partitions.map(partition => ({ partition, value })),
    )
    await transaction.commit()
    for (const partition of partitions) report('transact', transactionalId, topic, partition, value)
    await pause(2 * INTERVAL_MS)
  }
}

process.on('unhandledRejection', error => warn('unhandled:', error))
keepRunning(() => kafka.producer(), produce)
for (const groupId of SICK_GROUPS.split(',')) {
  keepRunning(
    () => kafka.consumer({ groupId, ...settings.consumer }),
    consumer => consume(consumer, groupId),
  )
}
for (const id of SICK_TRANSACTIONAL_IDS.split(',')) {
  keepRunning(
    () => createTransactional(id),
    producer => transact(producer, id),
  )
}
for await (const line of createInterface({ input: process.stdin })) suspendedUntil = Number(line)
process.exit(0)
