import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker, startCluster } from '#src/index.js'
import { kafkaTimingProfile } from '../../../../support/kafka-timing.js'
import { joinAndCommit, metadataOf, valuesOf } from '../../../../support/plain-requests.js'
import { committedOffset, startProducer } from '../../../../support/transactional-producer.js'
import { PATIENT } from '../data/own-nodes.js'

const clock = 'virtual'

test('compaction keeps young records, and tombstones until their retention is over', async () => {
  const config = { 'cleanup.policy': 'compact', 'min.compaction.lag.ms': 3_600_000 }
  await using kafka = await startBroker({ clock, topics: { state: { config } } })
  await kafka.clock.advance('30d')
  const write = (key: string, value: string | null) => ({ key, value, timestamp: Date.now() })
  await kafka.produce('state', [write('a', '1'), write('a', '2'), write('b', '3'), write('b', null)])
  await kafka.clock.advance('30m')
  assert.deepEqual(await valuesOf(kafka, 'state'), ['1', '2', '3', null])
  await kafka.clock.advance('31m')
  assert.deepEqual(await valuesOf(kafka, 'state'), ['2', null])
  await kafka.clock.advance('25h')
  assert.deepEqual(await valuesOf(kafka, 'state'), ['2'])
  await kafka.produce('state', [write('a', null), write('c', '4')])
  await kafka.clock.advance('8d')
  assert.deepEqual(await valuesOf(kafka, 'state'), ['4'])
})

test('sessions end, and 400 days later the offsets expire, also within one advance', async () => {
  await using kafka = await startBroker({ clock, topics: ['orders'], options: kafkaTimingProfile })
  const offset = () => committedOffset(() => kafka.brokers, 'jobs', 'orders', 0)
  await joinAndCommit(kafka.bootstrapServers, 'jobs', 'orders')
  await kafka.clock.advance('5m')
  await kafka.groupStable('jobs', { members: 1, ...PATIENT })
  await kafka.clock.advance('6m')
  await kafka.groupStable('jobs', { members: 0, ...PATIENT })
  assert.equal(await offset(), 1)
  await joinAndCommit(kafka.bootstrapServers, 'jobs', 'orders')
  await kafka.clock.advance('8d')
  assert.equal(await offset(), 1)
  await joinAndCommit(kafka.bootstrapServers, 'jobs', 'orders')
  await kafka.clock.advance('401d')
  assert.equal(await offset(), -1)
})

for (const start of [startBroker, startCluster]) {
  test(`${start.name}: a transaction times out, and leaders stay`, async () => {
    await using kafka = await start({ clock, topics: { orders: 3 } })
    const producer = await startProducer(() => kafka.brokers, 'payments', 2)
    const layout = async () => (await metadataOf(kafka.brokers[0]!)).topics.find(({ name }) => name === 'orders')
    const before = await layout()
    await kafka.clock.advance('1d')
    await producer.send('orders', 0, ['open'])
    await kafka.produce('orders', 'behind')
    await kafka.clock.advance('10s')
    assert.deepEqual(await valuesOf(kafka, 'orders'), [])
    await kafka.clock.advance('51s')
    assert.deepEqual(await valuesOf(kafka, 'orders'), ['behind'])
    await kafka.clock.advance('8d')
    assert.deepEqual(await valuesOf(kafka, 'orders'), [])
    assert.deepEqual(await layout(), before)
  })
}

test('append times follow the clock, and a reset takes the advances back', async () => {
  await using kafka = await startBroker({
    clock,
    topics: { log: { config: { 'message.timestamp.type': 'LogAppendTime' } } },
  })
  const tomorrow = Date.now() + 86_400_000
  await kafka.clock.advance('1d')
  await kafka.produce('log', 'line')
  assert.ok((await kafka.records('log', { metadata: true }))[0]!.timestamp >= tomorrow)
  await kafka.reset()
  assert.ok(kafka.clock.now() <= Date.now())
})

test('the clock refuses to go backwards or too far, and a real one to move', async () => {
  await using kafka = await startBroker({ clock })
  await assert.rejects(kafka.clock.advance('-1d'), /cannot go backwards/)
  await assert.rejects(kafka.clock.advance('999999d'), /at most 1000 years/)
  assert.ok(kafka.clock.now() <= Date.now())
  await using real = await startBroker()
  await assert.rejects(real.clock.advance(1), /start with clock: 'virtual'/)
})

test('the clock and resets work while the timers of the test stand still', async t => {
  t.mock.timers.enable()
  await using kafka = await startBroker({ clock, records: { orders: ['seed'] } })
  await kafka.clock.advance('8d')
  assert.deepEqual(await valuesOf(kafka, 'orders'), [])
  await kafka.reset()
  assert.deepEqual(await valuesOf(kafka, 'orders'), ['seed'])
})
