import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { Pace } from '#src/base/pace.js'
import { TrafficHistory } from '#src/services/console/history/traffic.js'
import { startNodes } from '../../../../support/registry/schemas-topic.js'

/** Starts a broker with the topics a and b, and a history whose measurements are ten seconds apart. */
async function start(t: TestContext, entriesMax?: number) {
  const { cluster, broker } = await startNodes(t, { topics: ['a', 'b'] })
  const parts = broker.parts!
  const history = new TrafficHistory(entriesMax)
  let time = 0
  const measure = () => {
    time += 10_000
    return history.measure(parts, time, time, new Pace(parts.ports.clock, t.signal))
  }
  await measure()
  return { cluster, parts, history, measure, topic: (name: string) => parts.broker!.replicas.topics.byName(name)! }
}

test('counters become rates and mean latencies', async t => {
  const { parts, history, measure, topic } = await start(t)
  Object.assign(topic('a').traffic, { bytesIn: 1000, bytesOut: 3000, failedProduces: 1 })
  topic('b').traffic.bytesIn = 500
  const produce = [...parts.dispatcher.counters('broker')].find(({ apiName }) => apiName === 'Produce')!
  Object.assign(produce, { responses: 4, timeMs: 10, errors: 2 })
  await measure()
  await measure()

  assert.deepEqual(
    history.ofTopic(topic('a').id).map(({ bytesIn, bytesOut, failedProduces }) => [bytesIn, bytesOut, failedProduces]),
    [
      [100, 300, 0.1],
      [0, 0, 0],
    ],
  )
  assert.deepEqual(
    history.ofBroker().map(one => [one.bytesIn, one.produceRequests, one.produceMs, one.failedRequests]),
    [
      [150, 0.4, 2.5, 0.2],
      [0, 0, null, 0],
    ],
  )
})

test('the traffic history is bounded in time and size', async t => {
  const { cluster, history, measure } = await start(t, 4)
  for (let round = 0; round < 70; round++) await measure()
  assert.equal(history.ofBroker().length, 61)
  for (let round = 0; round < 3; round++) {
    for (const topic of ['a', 'b']) await cluster.produce(topic, ['x'])
    await measure()
  }
  assert.equal(history.ofBroker().length, 2)
})
