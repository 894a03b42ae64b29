import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { Pace } from '#src/base/pace.js'
import { readTrafficCounters } from '#src/handlers/support/traffic-counters.js'
import { Failure, Status } from '#src/kafka-client/failure.js'
import { TopicIndex } from '#src/replication/partition/topic-index.js'
import { whileAlive } from '#src/runtime/node/real-next-tick.js'
import { TrafficHistory } from '#src/services/console/history/traffic.js'
import { type Reading, readTraffic } from '#src/services/console/history/traffic-readings.js'

const IDLE = { bytesIn: 0, bytesOut: 0, failedProduces: 0, failedFetches: 0 }

/** The counters of a broker with the topics orders and returns, whose ids are their names. */
class FakeBroker {
  incarnationId = 'first run'
  failure: 'silent' | 'unsupported' | null = null
  /** What the console may describe: topic names and 'CLUSTER'. Null stands for the permissions of a node. */
  describable: string[] | null = null
  readonly topics = new TopicIndex()
  readonly orders = this.topics.add('orders', 'orders', 1).traffic
  readonly returns = this.topics.add('returns', 'returns', 1).traffic
  readonly produce = { apiName: 'Produce', responses: 0, timeMs: 0, errors: 0 }
  readonly apis = () => [this.produce]

  read() {
    return readTrafficCounters(this, {
      allowsQuietly: (operation, type, name = type) =>
        this.describable === null
          ? operation === 'CLUSTER_ACTION'
          : operation === 'DESCRIBE' && this.describable.includes(name),
    })
  }
}

/** The history of a cluster of two brokers, after its first reading. */
async function start(entriesMax?: number) {
  const [first, second] = [new FakeBroker(), new FakeBroker()]
  const brokers = [first, second]
  const history = new TrafficHistory(entriesMax)
  let at = 0
  const measure = (afterMs = 10_000) => {
    at += afterMs
    const readings = brokers.map((one, index): [number, Reading] => [index + 1, one.failure ?? { ...one.read(), at }])
    return history.add(new Map(readings), at, new Pace({ now: () => 0, soon: () => {} }, new AbortController().signal))
  }
  const latestOrders = (replicas = [1, 2]) => {
    const { rates, missing } = history.ofTopic('orders', replicas).at(-1)!
    return { rates, missing }
  }
  await measure()
  return { first, second, brokers, history, measure, latestOrders }
}

test("a topic's rates are the sums of all brokers, without replication", async () => {
  const { first, second, measure, latestOrders } = await start()
  Object.assign(first.orders, { bytesIn: 1000, bytesOut: 3000, replicationBytesOut: 1000, failedProduces: 1 })
  Object.assign(second.orders, { bytesIn: 500, bytesOut: 500, replicationBytesIn: 1000 })
  await measure()
  assert.deepEqual(latestOrders(), {
    rates: { ...IDLE, bytesIn: 150, bytesOut: 350, failedProduces: 0.1 },
    missing: [],
  })
  await measure()
  assert.deepEqual(latestOrders(), { rates: IDLE, missing: [] })
})

test("a broker's counters become rates and mean latencies", async () => {
  const { second, history, measure } = await start()
  second.orders.bytesIn = 1000
  second.returns.bytesIn = 500
  Object.assign(second.produce, { responses: 4, timeMs: 10, errors: 2 })
  await measure()
  const { bytesIn, produceRequests, produceMs, fetchMs, failedRequests } = history.ofBroker(2).at(-1)!.rates!
  assert.deepEqual(
    { bytesIn, produceRequests, produceMs, fetchMs, failedRequests },
    { bytesIn: 150, produceRequests: 0.4, produceMs: 2.5, fetchMs: null, failedRequests: 0.2 },
  )
})

for (const reason of ['silent', 'unsupported'] as const) {
  test(`a broker that is ${reason} is missing from its own chart and from the topics that it hosts`, async () => {
    const { first, second, history, measure, latestOrders } = await start()
    second.failure = reason
    await measure()
    const missing = [{ broker: 2, reason }]
    assert.deepEqual(history.ofBroker(2).at(-1), { time: 20_000, rates: null, missing })
    assert.deepEqual(latestOrders([2]), { rates: null, missing })
    assert.deepEqual(latestOrders([1]), { rates: IDLE, missing: [] })
    first.orders.bytesIn = 1000
    await measure()
    assert.deepEqual(latestOrders([1, 2]), { rates: { ...IDLE, bytesIn: 100 }, missing })
  })
}

test('a restarted broker is missing for one interval, even if its counters have grown', async () => {
  const { second, measure, latestOrders } = await start()
  second.incarnationId = 'second run'
  second.orders.bytesIn = 1000
  await measure()
  assert.deepEqual(latestOrders([2]), { rates: null, missing: [{ broker: 2, reason: 'pending' }] })
  second.orders.bytesIn += 200
  await measure()
  assert.deepEqual(latestOrders([2]), { rates: { ...IDLE, bytesIn: 20 }, missing: [] })
})

test('an unlisted broker is missing, except in the time before it joined', async () => {
  const { brokers, history, measure, latestOrders } = await start()
  await measure()
  assert.deepEqual(latestOrders([1, 3]).missing, [{ broker: 3, reason: 'silent' }])
  brokers.push(new FakeBroker())
  await measure()
  assert.deepEqual(history.ofTopic('orders', [1, 3]).at(-2)?.missing, [])
})

test('readings that are minutes apart give no rate', async () => {
  const { measure, latestOrders } = await start()
  await measure(300_000)
  assert.equal(latestOrders().rates, null)
})

test('a broker reports only what the client may describe', () => {
  const broker = new FakeBroker()
  broker.orders.bytesIn = 1
  broker.returns.bytesIn = 2
  const seenWith = (...describable: string[]) => {
    const { topics, total } = Object.assign(broker, { describable }).read()
    return { topics: topics.map(({ topicId }) => topicId), totalBytesIn: total?.bytesIn }
  }
  assert.deepEqual(seenWith(), { topics: [], totalBytesIn: undefined })
  assert.deepEqual(seenWith('orders'), { topics: ['orders'], totalBytesIn: undefined })
  assert.deepEqual(seenWith('CLUSTER'), { topics: [], totalBytesIn: 3 })
})

test('a new permission does not turn the past traffic of a topic into a spike', async () => {
  const { second, measure, latestOrders } = await start()
  second.describable = []
  second.orders.bytesIn = 1e9
  await measure()
  second.describable = ['orders']
  await measure()
  assert.deepEqual(latestOrders([2]), { rates: null, missing: [{ broker: 2, reason: 'pending' }] })
})

test('a broker with too many topics reports its whole total, and is missing from the sums of topics', async () => {
  const { second, history, measure, latestOrders } = await start()
  for (let at = 0; at < 10_001; at++) second.topics.add(`t${at}`, `t${at}`, 1).traffic.bytesIn = 10
  await measure()
  assert.equal(second.read().topics.length, 10_000)
  assert.equal(history.ofBroker(2).at(-1)?.rates?.bytesIn, 10_001)
  assert.deepEqual(latestOrders().missing, [{ broker: 2, reason: 'truncated' }])
})

test('the traffic history is bounded in time and size', async () => {
  const { first, history, measure } = await start(4)
  for (let round = 0; round < 70; round++) await measure()
  assert.equal(history.ofBroker(1).length, 61)
  for (let round = 0; round < 3; round++) {
    for (const topic of [first.orders, first.returns]) topic.bytesIn += 100
    await measure()
  }
  assert.equal(history.ofBroker(1).length, 2)
})

for (const [state, reading, respond] of [
  ['is frozen', 'silent', () => new Promise(() => {})],
  ['is stopped', 'silent', () => Promise.reject(new Failure('cannot connect', Status.UNREACHABLE))],
  ['ignores the tagged field', 'unsupported', async () => ({ errorCode: ErrorCode.NONE })],
] as const) {
  test(`a broker that ${state} is ${reading}`, async () => {
    const readings = await whileAlive(() => readTraffic({ toBroker: respond as never }, [1], () => 0, 1))
    assert.equal(readings.get(1), reading)
  })
}
