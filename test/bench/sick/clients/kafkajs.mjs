// An application with kafkajs. ../clients.ts describes its input and output. The argument is the folder with kafkajs.
import { setMaxListeners } from 'node:events'
import { readFileSync } from 'node:fs'
import { createRequire } from 'node:module'
import net from 'node:net'
import { createInterface } from 'node:readline'
import { setTimeout as pause } from 'node:timers/promises'
import tls from 'node:tls'

const { Kafka } = createRequire(`${process.argv[2]}/`)('kafkajs')
const { SICK_BOOTSTRAP, SICK_PARTITIONS, SICK_GROUPS, SICK_TRANSACTIONAL_IDS, SICK_CA, SICK_TUNED } = process.env
const partitions = Array.from({ length: Number(SICK_PARTITIONS) }, (_, index) => index)
const INTERVAL_MS = 200

// After a request has timed out, kafkajs retries on the same dead connection and does not refresh its metadata. The
// tuned application therefore replaces a client at its first timeout. It also destroys the sockets of the old client,
// because `disconnect` waits for the unreachable broker, and the old client would go on writing or stay in its group.
const isTuned = SICK_TUNED === 'true'
const tunedClient = signal => ({
  requestTimeout: 4000,
  socketFactory: ({ host, port, ssl, onConnect }) => {
    signal.throwIfAborted()
    return (ssl ? tls : net).connect({ host, port, signal, ...ssl }, onConnect)
  },
})
const TUNED_CONSUMER = {
  maxWaitTimeInMs: 1000,
  heartbeatInterval: 1000,
  sessionTimeout: 6000,
  retry: { retries: 5, restartOnFailure: async () => false },
}

const report = (...words) => console.log([Date.now(), ...words].join(' '))
const warn = (...words) => console.error(new Date().toISOString(), ...words.map(String))
const writeLog = ({ log }) => warn(log.message, log.broker ?? '', log.error ?? '')
const connection = { brokers: SICK_BOOTSTRAP.split(','), ssl: SICK_CA && { ca: readFileSync(SICK_CA) } }
let nextValue = 0
let suspendedUntil = 0

/** Runs `use` with a connected client, and again with a new client whenever `use` ends. */
async function keepRunning(create, use) {
  for (;;) {
    const lifetime = new AbortController()
    const { signal } = lifetime
    setMaxListeners(0, signal)
    const client = await create(
      new Kafka({ ...connection, logCreator: () => writeLog, ...(isTuned && tunedClient(signal)) }),
    )
    await new Promise((resolve, reject) => {
      if (isTuned) client.on(client.events.REQUEST_TIMEOUT, () => reject(new Error('a request has timed out')))
      client
        .connect()
        .then(() => use(client, signal))
        .then(resolve, reject)
    }).catch(error => warn('replacing a client after', error))
    lifetime.abort()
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

/** Writes to each partition independently. */
async function produce(producer, signal) {
  const write = async partition => {
    while (!signal.aborted) {
      const value = String(nextValue++)
      try {
        await sendAll(producer, 'kafkajs', [{ partition, value }])
        report('produce', `kafkajs-${partition}`, 'kafkajs', partition, value)
      } catch (error) {
        warn('send:', error)
      }
      await pause(INTERVAL_MS)
    }
  }
  await Promise.all(partitions.map(write))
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

async function createTransactional(kafka, transactionalId) {
  await pause(Math.max(0, suspendedUntil - Date.now()))
  return kafka.producer({ transactionalId, idempotent: true, maxInFlightRequests: 1 })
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
keepRunning(kafka => kafka.producer(), produce)
for (const groupId of SICK_GROUPS.split(',')) {
  keepRunning(
    kafka => kafka.consumer({ groupId, ...(isTuned && TUNED_CONSUMER) }),
    consumer => consume(consumer, groupId),
  )
}
for (const id of SICK_TRANSACTIONAL_IDS.split(',')) {
  keepRunning(
    kafka => createTransactional(kafka, id),
    producer => transact(producer, id),
  )
}
for await (const line of createInterface({ input: process.stdin })) suspendedUntil = Number(line)
process.exit(0)
