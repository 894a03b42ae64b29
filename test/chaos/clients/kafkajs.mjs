// kafkajs under faults: producers of every kind, a group with two members that commit what they have read, and an
// administrator. Prints events of the history (../history.ts) as JSON, one per line. When it reads the line `stop` from
// standard input, it completes its pending requests and ends.

import { createInterface } from 'node:readline'
import kafkajs from 'kafkajs'
import Runner from 'kafkajs/src/consumer/runner.js'

const { Kafka, logLevel, ConfigResourceTypes } = kafkajs
const { CHAOS_BOOTSTRAP, CHAOS_TOPIC, CHAOS_ADMIN_INTERVAL_MS = '1500' } = process.env
const NAME = 'kafkajs'
const GROUP = 'kafkajs-group'
const PAUSE_MS = Number(process.env.CHAOS_PAUSE_MS ?? 10)
const BATCH = 3
const SETTLE_MS = 60_000
const SURE_MS = 3000

const say = event => process.stdout.write(`${JSON.stringify(event)}\n`)
const pause = ms => new Promise(resolve => setTimeout(resolve, ms))
const now = () => Math.round(performance.now())
let isOver = false
createInterface({ input: process.stdin }).on('line', line => {
  if (line === 'stop') isOver = true
})

// If a consumer is stopped while it replaces its fetchers for a changed list of brokers, kafkajs 2.2.4 still starts the
// new ones. They loop without ever yielding to the event loop, which hangs all clients of this process. So stop them.
const { fetch } = Runner.prototype
Runner.prototype.fetch = function (nodeId) {
  if (!this.running) void this.fetchManager.stop()
  return fetch.call(this, nodeId)
}

function kafka(clientId, retries) {
  return new Kafka({
    clientId: `kafkajs-${clientId}`,
    brokers: CHAOS_BOOTSTRAP.split(','),
    logLevel: process.env.CHAOS_CLIENT_LOG === undefined ? logLevel.NOTHING : logLevel.WARN,
    logCreator:
      () =>
      ({ namespace, log }) =>
        process.stderr.write(`${clientId} ${namespace} ${JSON.stringify(log)}\n`),
    connectionTimeout: 1000,
    requestTimeout: 5000,
    retry: { initialRetryTime: 50, maxRetryTime: 300, retries },
  })
}

/** Sends numbered records, one request at a time. */
async function writer(name, partition, { idempotent, acks, once }) {
  say({ e: 'writer', w: name, topic: CHAOS_TOPIC, p: partition, idempotent, acks, once })
  let producer = null
  let number = 0
  while (!isOver) {
    try {
      if (producer === null) {
        const made = kafka(name, once ? 0 : 1000).producer({
          idempotent,
          maxInFlightRequests: 1,
          allowAutoTopicCreation: false,
        })
        await made.connect()
        producer = made
      }
    } catch {
      await pause(100)
      continue
    }
    const from = number
    number += BATCH
    say({ e: 'send', w: name, n: number - 1, at: now() })
    try {
      const values = Array.from({ length: BATCH }, (_, i) => `${name}:${from + i}`)
      const messages = values.map(value => ({ key: name, value, partition }))
      const [answer] = await producer.send({ topic: CHAOS_TOPIC, acks, messages })
      if (acks !== 0) say({ e: 'ack', w: name, from, count: BATCH, offset: Number(answer.baseOffset), at: now() })
    } catch (error) {
      say({ e: 'gaveUp', w: name, from, count: BATCH, why: String(error.message) })
      // After a failure kafkajs would reuse the sequence numbers for other records, so continue with a new producer.
      await producer.disconnect().catch(() => {})
      producer = null
      await pause(50)
    }
    await pause(PAUSE_MS)
  }
  await producer?.disconnect().catch(() => {})
}

let commits = 0

/** A group member that reports each batch before it commits it. */
async function member(index) {
  const name = `${NAME}-member-${index}`
  while (!isOver) {
    const consumer = kafka(name, 20).consumer({
      groupId: GROUP,
      sessionTimeout: 6000,
      rebalanceTimeout: 6000,
      heartbeatInterval: 500,
      maxWaitTimeInMs: 100,
      // This loop replaces a crashed consumer. If kafkajs restarted it too, it would run while it is disconnected.
      retry: { restartOnFailure: async () => false },
    })
    let crashed = false
    consumer.on(consumer.events.CRASH, () => {
      crashed = true
    })
    // A consumer that is stopped abandons its pending commits silently. Only this list shows which ones succeeded.
    const done = new Set()
    consumer.on(consumer.events.COMMIT_OFFSETS, ({ payload }) => {
      for (const { partitions } of payload.topics) {
        for (const { partition, offset } of partitions) done.add(`${partition}:${offset}`)
      }
    })
    try {
      await consumer.connect()
      await consumer.subscribe({ topic: CHAOS_TOPIC, fromBeginning: true })
      await consumer.run({
        autoCommit: false,
        eachBatch: async ({ batch, isStale, isRunning, heartbeat }) => {
          if (batch.isEmpty() || isStale() || !isRunning()) return
          const [topic, p] = [batch.topic, batch.partition]
          const values = batch.messages.map(message => message.value.toString())
          const offset = Number(batch.messages[0].offset)
          const next = Number(batch.lastOffset()) + 1
          if (next - offset !== values.length) say({ e: 'wrong', what: `${name}: ${topic}-${p} has gaps at ${offset}` })
          say({ e: 'read', r: name, group: GROUP, topic, p, offset, values })
          const id = `${name}-${commits++}`
          say({ e: 'commit', id, group: GROUP, topic, p, offset: next })
          done.clear()
          await consumer.commitOffsets([{ topic, partition: p, offset: String(next) }])
          if (done.has(`${p}:${next}`)) say({ e: 'committed', id })
          await heartbeat()
        },
      })
      while (!isOver && !crashed) await pause(100)
    } catch {
      await pause(200)
    }
    await consumer.disconnect().catch(() => {})
  }
}

/**
 * Sends a request and reports its result. The result is unknown if the request fails or takes long: an abandoned
 * attempt may still reach a node later.
 */
async function attempt(before, after, request) {
  say(before)
  const begun = now()
  try {
    await request()
    if (now() - begun > SURE_MS) return false
    say(after)
    return true
  } catch {
    return false
  }
}

async function changes() {
  const admin = kafka('admin', 5).admin()
  for (let round = 0; !isOver; round++) {
    await pause(Number(CHAOS_ADMIN_INTERVAL_MS))
    try {
      await admin.connect()
    } catch {
      continue
    }
    const topic = `${NAME}-made-${round}`
    const create = () => admin.createTopics({ topics: [{ topic, numPartitions: 2 }], timeout: 4000 })
    const made = { topic, partitions: 2 }
    if (!(await attempt({ e: 'creating', ...made }, { e: 'created', ...made }, create))) continue
    const resources = value => [
      { type: ConfigResourceTypes.TOPIC, name: topic, configEntries: [{ name: 'retention.ms', value }] },
    ]
    for (const value of [String(100_000 + round), String(200_000 + round)]) {
      const configured = { topic, name: 'retention.ms', value }
      await attempt({ e: 'configuring', ...configured }, { e: 'configured', ...configured }, () =>
        admin.alterConfigs({ validateOnly: false, resources: resources(value) }),
      )
    }
    const grown = { topic, partitions: 4 }
    const grow = () => admin.createPartitions({ topicPartitions: [{ topic, count: 4 }], timeout: 4000 })
    const isSure = await attempt({ e: 'creating', ...grown }, { e: 'created', ...grown }, grow)
    if (isSure && round % 2 === 1) {
      const remove = () => admin.deleteTopics({ topics: [topic], timeout: 4000 })
      await attempt({ e: 'deleting', topic }, { e: 'deleted', topic }, remove)
    }
  }
  await admin.disconnect().catch(() => {})
}

const all = Promise.all([
  writer(`${NAME}-idempotent`, 0, { idempotent: true, acks: -1, once: false }),
  writer(`${NAME}-all`, 1, { idempotent: false, acks: -1, once: false }),
  writer(`${NAME}-leader`, 2, { idempotent: false, acks: 1, once: true }),
  writer(`${NAME}-none`, 2, { idempotent: false, acks: 0, once: true }),
  member(1),
  member(2),
  ...(process.env.CHAOS_CHANGES_TOPICS === 'true' ? [changes()] : []),
])
while (!isOver) await pause(50)
const settled = await Promise.race([all.then(() => true), pause(SETTLE_MS).then(() => false)])
if (!settled) say({ e: 'wrong', what: `${NAME} has not completed its requests within ${SETTLE_MS} ms` })
process.stdout.write('{"e":"done"}\n', () => process.exit())
