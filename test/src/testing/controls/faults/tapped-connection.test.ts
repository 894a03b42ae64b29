import assert from 'node:assert/strict'
import { once } from 'node:events'
import { connect as connectSocket } from 'node:net'
import { test } from 'node:test'
import { encodeRequest } from '#protocol/frame.js'
import { Fetch } from '#protocol/messages/fetch.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { Produce } from '#protocol/messages/produce.js'
import { startBroker } from '#src/index.js'
import { kafkaTimingProfile } from '../../../../support/kafka-timing.js'
import { randomFor } from '../../../../support/random.js'
import { until } from '../../../../support/wait.js'
import { connect, fetchFrom, fetchRequest, produce, produceRequest, SECURED, valuesOf } from './support.js'

const CLOSED = /closed the connection/

for (const [listener, security] of Object.entries({ PLAINTEXT: {}, SASL_SSL: SECURED })) {
  const start = () => startBroker({ topics: { a: 2 }, ...security })

  test(`${listener}: an error ends after its count, and responses keep their order`, async t => {
    await using kafka = await start()
    const fault = kafka.fault({ error: 'REQUEST_TIMED_OUT', times: 2 })
    const peer = await connect(t, kafka)
    const results = await Promise.all(['1', '2', '3'].map(value => produce(peer, value)))
    assert.deepEqual(results, ['REQUEST_TIMED_OUT', 'REQUEST_TIMED_OUT', 'NONE'])
    assert.deepEqual([fault.hits, await valuesOf(kafka)], [2, ['3']])
  })

  test(`${listener}: disconnect does no work, loseResponse does, and earlier requests get their responses`, async t => {
    await using kafka = await start()
    for (const effect of ['disconnect', 'loseResponse']) {
      for (const delay of [0, 1]) {
        kafka.fault({ api: 'Produce', [effect]: true, delay, times: 1 })
        const peer = await connect(t, kafka)
        await Promise.all([fetchFrom(peer, [1], { maxWaitMs: 20 }), assert.rejects(produce(peer, effect), CLOSED)])
      }
    }
    assert.deepEqual(await valuesOf(kafka), ['loseResponse', 'loseResponse'])
  })

  test(`${listener}: noResponse keeps one connection silent until the fault is removed`, async t => {
    await using kafka = await start()
    const fault = kafka.fault({ noResponse: true, times: 1 })
    const peer = await connect(t, kafka)
    const silent = ['1', '2'].map(value => assert.rejects(produce(peer, value), CLOSED))
    await until(() => kafka.trace({ api: 'Produce' }).requests.length === 2)
    assert.equal(await produce(await connect(t, kafka), '3'), 'NONE')
    assert.equal(peer.isClosed, false)
    fault.remove()
    await Promise.all(silent)
    assert.deepEqual(await valuesOf(kafka), ['3'])
  })

  test(`${listener}: a delay holds back its connection until it is over or removed`, async t => {
    await using kafka = await start()
    const fault = kafka.fault({ delay: '30d', times: 1 })
    const peer = await connect(t, kafka)
    const delayed = Promise.all(['1', '2'].map(value => produce(peer, value)))
    await until(() => fault.hits === 1)
    await produce(await connect(t, kafka), '3')
    fault.remove()
    assert.deepEqual(await delayed, ['NONE', 'NONE'])
    assert.deepEqual(await valuesOf(kafka), ['3', '1', '2'])
    kafka.fault({ delay: 20 })
    kafka.fault({ delay: '30ms', error: 'REQUEST_TIMED_OUT' })
    const startedAt = performance.now()
    assert.equal(await produce(peer, '4'), 'REQUEST_TIMED_OUT')
    assert.ok(performance.now() - startedAt >= 49)
  })
}

test('the logins of nodes are not hit', async t => {
  await using kafka = await startBroker(SECURED)
  const fault = kafka.fault({ api: 'SaslHandshake', error: 'UNSUPPORTED_SASL_MECHANISM' })
  // This client logs in with the code of a node.
  await connect(t, kafka)
  assert.equal(fault.hits, 0)
})

test('with acks=0, an error closes the connection after the rest is written', async t => {
  await using kafka = await startBroker({ topics: { a: 2 } })
  kafka.fault({ partition: 0, error: 'NOT_LEADER_OR_FOLLOWER' })
  const peer = await connect(t, kafka)
  peer.sendOnly(Produce, 7, produceRequest('1', [1], 0))
  assert.equal((await fetchFrom(peer, [0, 1])).responses[0]!.partitions.length, 2)
  peer.sendOnly(Produce, 9, produceRequest('2', [0, 1], 0))
  await assert.rejects(peer.send(Metadata, 12, { topics: [] }), CLOSED)
  assert.deepEqual([await valuesOf(kafka, 0), await valuesOf(kafka, 1)], [[], ['1', '2']])
})

test('records do not pass a new fault in a Fetch that was already waiting', async t => {
  await using kafka = await startBroker({ topics: ['a'], options: kafkaTimingProfile })
  const waiting = fetchFrom(await connect(t, kafka), [0], { maxWaitMs: 30_000 })
  await until(() => kafka.trace().requests.length === 1)
  kafka.fault({ api: 'Fetch', disconnect: true })
  await kafka.produce('a', 'x')
  assert.equal((await waiting).responses[0]!.partitions[0]!.records!.length, 0)
})

test('reset removes faults, and a delayed request does not reach the next test', async t => {
  await using kafka = await startBroker({ topics: ['a'] })
  const fault = kafka.fault({ delay: '1h' })
  const delayed = Promise.allSettled([produce(await connect(t, kafka), 'old')])
  await until(() => fault.hits === 1)
  await kafka.reset()
  await delayed
  assert.equal(kafka.trace().text, '')
  await produce(await connect(t, kafka), 'new')
  assert.deepEqual(await valuesOf(kafka), ['new'])
})

test('damaged requests harm neither faults nor the trace', async t => {
  const random = randomFor(t)
  await using kafka = await startBroker({ topics: { a: 2 } })
  const fault = kafka.fault({ partition: 1, error: 'NOT_LEADER_OR_FOLLOWER' })
  const header = { version: 12, correlationId: 0, clientId: 'x' }
  const samples = [
    encodeRequest(Produce, header, produceRequest('x', [0, 1])),
    encodeRequest(Fetch, header, { ...fetchRequest([0, 1]), sessionEpoch: 0 }),
    encodeRequest(Metadata, header, { topics: [{ name: 'a' }], allowAutoTopicCreation: false }),
  ]
  for (let round = 0; round < 300; round++) {
    const frame = Buffer.concat(random.pick(samples))
    for (let left = random.below(3); left >= 0; left--) frame[6 + random.below(frame.length - 6)] = random.below(256)
    await once(connectSocket(kafka.port, '127.0.0.1').end(frame).resume(), 'close')
  }
  assert.ok(fault.hits > 0 && kafka.trace().requests.some(({ request }) => request === null))
  assert.equal(await produce(await connect(t, kafka), 'x'), 'NONE')
  assert.deepEqual(await valuesOf(kafka, 1), [])
})
