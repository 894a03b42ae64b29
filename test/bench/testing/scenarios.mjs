/** node scenarios.mjs SCENARIO [ADDRESS]: prints times in milliseconds as JSON. NODE_PATH leads to kafkajs. */
import assert from 'node:assert/strict'
import { fork } from 'node:child_process'
import { once } from 'node:events'
import { createRequire } from 'node:module'
import { setTimeout } from 'node:timers/promises'

const { Kafka, logLevel } = createRequire(import.meta.url)('kafkajs')
const RECORDS = Array.from({ length: 1000 }, (_, index) => ({ key: `key-${index}`, value: 'x'.repeat(100) }))
const REPEATS = 5

const clientOf = address => new Kafka({ brokers: [address], logLevel: logLevel.NOTHING })

/** The median time of `work`. */
async function repeated(prepare, work) {
  const times = []
  for (let repeat = 0; repeat < REPEATS; repeat++) {
    await prepare()
    const startedAt = performance.now()
    await work()
    times.push(performance.now() - startedAt)
  }
  return times.sort((a, b) => a - b)[REPEATS >> 1]
}

async function connected(client, work) {
  await client.connect()
  await work(client)
  await client.disconnect()
}

const send = (address, topic, messages) =>
  connected(clientOf(address).producer(), producer => producer.send({ topic, messages }))

/** Polls for the topic: the wait of kafkajs fails or pauses if the broker does not know the topic yet. */
const createTopic = (address, topic) =>
  connected(clientOf(address).admin(), async admin => {
    assert.ok(await admin.createTopics({ topics: [{ topic, numPartitions: 3 }], waitForLeaders: false }))
    while (!(await admin.listTopics()).includes(topic)) await setTimeout(1)
  })

/** Resolves when a consumer has joined the group. `received` resolves when it gets the value. */
async function join(address, groupId, value, settings = {}) {
  const consumer = clientOf(address).consumer({ groupId, ...settings })
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  let onValue
  const received = new Promise(resolve => (onValue = resolve))
  const joined = new Promise(resolve => consumer.on(consumer.events.GROUP_JOIN, resolve))
  await consumer.run({ eachMessage: async ({ message }) => String(message.value) === value && onValue() })
  await joined
  return { consumer, received }
}

/** On Kafka, a consumer needs up to five seconds to disconnect. Nothing waits for that. */
const leave = ({ consumer }) => void consumer.disconnect()

async function firstRecordMs(address, startedAt) {
  await send(address, 'orders', [{ value: 'first' }])
  const member = await join(address, 'first', 'first')
  await member.received
  const ms = performance.now() - startedAt
  leave(member)
  return ms
}

async function joinMs(joinBoth) {
  const startedAt = performance.now()
  const members = await joinBoth()
  const ms = performance.now() - startedAt
  const group = await members[1].consumer.describeGroup()
  assert.deepEqual([group.state, group.members.length], ['Stable', 2])
  members.forEach(leave)
  return ms
}

async function joinTimes(address) {
  const inTurn = (group, settings) => async () => [
    await join(address, group, null, settings),
    await join(address, group, null, settings),
  ]
  return {
    joinTogether: await joinMs(() => Promise.all([join(address, 'together'), join(address, 'together')])),
    joinInTurn: await joinMs(inTurn('in-turn')),
    joinWithHeartbeats: await joinMs(inTurn('heartbeats', { heartbeatInterval: 100 })),
  }
}

async function resumeMs(address) {
  const child = fork(process.argv[1], ['predecessor', address])
  await once(child, 'message')
  const startedAt = performance.now()
  child.kill('SIGKILL')
  await once(child, 'exit')
  await send(address, 'orders', [{ value: 'next' }])
  const member = await join(address, 'crash', 'next')
  await member.received
  const ms = performance.now() - startedAt
  leave(member)
  return ms
}

async function startOttla() {
  const { startBroker } = await import('ottla')
  return startBroker({ topics: { orders: 3 } })
}

const scenarios = {
  async withoutClient() {
    const startedAt = performance.now()
    const kafka = await startOttla()
    await kafka.produce('orders', 'first')
    await kafka.records('orders', { count: 1 })
    return { withoutClient: performance.now() - startedAt }
  },

  async embedded() {
    const startedAt = performance.now()
    const address = (await startOttla()).bootstrapServers
    const times = {
      firstRecord: await firstRecordMs(address, startedAt),
      ...(await joinTimes(address)),
      resume: await resumeMs(address),
    }
    const kafka = await startOttla()
    const fill = () => kafka.produce('orders', RECORDS)
    times.reset = await repeated(fill, () => kafka.reset())
    assert.deepEqual(await kafka.records('orders'), [])
    times.restore = await repeated(
      () => kafka.reset().then(fill),
      async () => kafka.restore(await kafka.snapshot()),
    )
    assert.equal((await kafka.records('orders')).length, RECORDS.length)
    const nextStartedAt = performance.now()
    times.nextBroker = await firstRecordMs((await startOttla()).bootstrapServers, nextStartedAt)
    return times
  },

  async external(address) {
    const startedAt = performance.now()
    await createTopic(address, 'orders')
    const firstRecord = await firstRecordMs(address, startedAt)
    // Kafka is idle until the session of the killed consumer expires, so the other groups join meanwhile.
    const [resume, joins] = await Promise.all([resumeMs(address), setTimeout(3000).then(() => joinTimes(address))])
    const times = { firstRecord, resume, ...joins }
    await createTopic(address, 'filled')
    const fill = () => send(address, 'filled', RECORDS)
    const reset = async () => {
      await connected(clientOf(address).admin(), admin => admin.deleteTopics({ topics: ['filled'] }))
      await createTopic(address, 'filled')
    }
    times.reset = await repeated(fill, reset)
    times.restore = await repeated(
      () => {},
      () => reset().then(fill),
    )
    return times
  },

  /** Consumes until it is killed, or until its parent ends. */
  async predecessor(address) {
    await (await join(address, 'crash', 'first')).received
    process.send('consuming')
    await once(process, 'disconnect')
    return {}
  },
}

const [name, address] = process.argv.slice(2)
process.stdout.write(JSON.stringify(await scenarios[name](address)), () => process.exit(0))
