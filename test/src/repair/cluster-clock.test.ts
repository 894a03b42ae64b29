import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ANSWER_TAG } from '#protocol/ottla/peer-tag.js'
import type { MetadataImage } from '#src/metadata/image.js'
import type { Peers } from '#src/repair/ask-peer.js'
import { ClusterClock } from '#src/repair/cluster-clock.js'
import { batchOf } from '../../storage/support.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { VirtualClock } from '../../support/virtual-clock.js'
import { ALL, DamagedCluster } from './support.js'

const HOUR = 3_600_000
const YEAR = 365 * 86_400_000

/**
 * Sets up the cluster clock of node 1. `skews` has the clock errors of its peers 2, 3 and so on, in ms. A peer with
 * null is down, and a peer with Infinity never responds.
 */
async function begin(
  skews: (number | null)[],
  own = 0,
  { fenced = false, replicas = [1, 2, 3], name = 'ottla.integrity:a', downMs = HOUR } = {},
) {
  const clock = new VirtualClock()
  const logger = keepingLogger()
  const trueEpochMs = clock.epochMs
  const trueTime = () => trueEpochMs + clock.now()
  const setOwn = (skew: number) => (clock.epochMs = trueEpochMs + skew)
  const asked: number[] = []
  const confirmed = new Set<number>()
  const call = async (id: number) => {
    asked.push(id)
    if (skews[id - 2] === Infinity) await new Promise(() => {})
    return skews[id - 2] === null
      ? {}
      : ANSWER_TAG.write({ wallTime: trueTime() + skews[id - 2]!, confirmedTime: confirmed.has(id) ? trueTime() : -1 })
  }
  setOwn(own)
  const peers = { call } as unknown as Peers
  const made = new ClusterClock({ nodeId: 1, clock, logger, peers, skewMsMax: 1000, lastRunMs: trueTime() - downMs })
  const setBrokers = (count = skews.length + 1) => {
    const brokers = new Map(
      Array.from({ length: count }, (_, at) => [at + 1, { id: at + 1, fenced, features: [{ name }] }]),
    )
    made.setBrokers({
      cluster: { brokers },
      topics: { all: () => [{ partitions: [{ replicas }] }] },
    } as unknown as MetadataImage)
  }
  /** Returns the errors of two clocks: the node's wall clock, and the clock that it uses to expire data. */
  const errors = () => [made.port.wallTime() - trueTime(), made.expiryTime() - trueTime()]
  const after = async (ms: number) => {
    await clock.advance(ms)
    return errors()
  }
  setBrokers()
  const lines = () => logger.lines.splice(0).map(({ level, message }) => `${level} ${message.replace(/.*: /, '')}`)
  return { made, clock, skews, setOwn, setBrokers, errors, after, asked, confirmed, lines }
}

test('nothing expires before another broker has confirmed the clock, which is then compared every 30 s', async () => {
  const { errors, after, asked, lines, made, setBrokers, clock } = await begin([1000, null])
  assert.deepEqual([errors(), await after(1), made.skewMs], [[0, -Infinity], [0, 0], -1000])
  setBrokers()
  await after(59_000)
  assert.deepEqual([asked, lines()], [[2, 3, 2, 3], []])
  made.close()
  assert.equal(clock.timerCount, 0)
})

test('a clock that jumps expires nothing early, is reported once, and is used again when it is right', async () => {
  for (const skew of [YEAR, -YEAR, 1001]) {
    const { setOwn, errors, after, lines, made } = await begin([0, 0])
    await after(1)
    setOwn(skew)
    assert.deepEqual([errors(), await after(5000), made.skewMs], [[Math.max(0, skew), Math.min(0, skew)], [0, 0], skew])
    assert.deepEqual(
      [lines(), made.describe().wallTime - made.port.wallTime()],
      [['error this node uses their time'], skew],
    )
    setOwn(5)
    assert.deepEqual(
      [await after(1000), lines()],
      [[5, 0], ['info the clock of this node agrees with the other brokers again']],
    )
  }
})

test('a majority corrects a clock that was wrong at the start, and is not misled by one other broker', async () => {
  assert.deepEqual(await (await begin([0, 0], YEAR)).after(1), [0, 0])
  const right = await begin([YEAR, 0])
  assert.deepEqual([await right.after(1), right.lines(), right.made.skewMs], [[0, 0], [], 0])
  assert.deepEqual(await (await begin([YEAR, YEAR, 0, 0])).after(1), [0, 0])
})

test('of two brokers, the one whose clock has not changed goes on', async () => {
  const other = await begin([0])
  await other.after(1)
  other.skews[0] = YEAR
  assert.deepEqual([await other.after(31_000), other.lines(), other.made.skewMs], [[0, 0], [], -YEAR])
  const own = await begin([0])
  await own.after(1)
  own.setOwn(YEAR)
  own.errors()
  assert.deepEqual(await own.after(1), [0, 0])
  own.skews[0] = null
  assert.deepEqual(await own.after(1000), [0, 0])
  const unknown = await begin([0], YEAR)
  assert.deepEqual([await unknown.after(1), unknown.lines()], [[YEAR, 0], ['error data expires by the earlier clock']])
})

test('after a sleep, the later time is used at once, and counts for expiry when the others confirm it', async () => {
  for (const skew of [YEAR, -YEAR]) {
    const { skews, setOwn, errors, after } = await begin([0, 0])
    await after(1)
    skews.fill(null)
    setOwn(skew)
    const cautious = [Math.max(0, skew), Math.min(0, skew)]
    assert.deepEqual([errors(), await after(1)], [cautious, cautious])
    skews.fill(skew)
    assert.deepEqual(await after(1000), [skew, skew])
  }
})

test('a broker that starts while its peers are down expires by the time of its last run, until one returns', async () => {
  for (const own of [0, YEAR]) {
    const { after, skews, setBrokers, confirmed } = await begin([null], own)
    assert.deepEqual(await after(29_000), [own, -Infinity])
    assert.deepEqual(await after(2000), [own, -HOUR])
    skews.push(0)
    confirmed.add(3)
    setBrokers()
    assert.deepEqual(await after(1), [0, 0])
  }
})

test('the time of the last run does not count once a peer has answered', async () => {
  const { after, skews } = await begin([0], YEAR, { downMs: -YEAR })
  await after(1)
  skews.fill(null)
  assert.deepEqual(await after(60_000), [YEAR, 0])
})

test('expiry goes on while the peers are down', async () => {
  const { after, skews } = await begin([0, 0])
  await after(1)
  skews.fill(null)
  assert.deepEqual(await after(HOUR), [0, 0])
})

test('two clocks that are 90 s apart delay expiry by 90 s', async () => {
  const { after, made } = await begin([-90_000])
  assert.deepEqual(await after(5000), [0, -90_000])
  assert.equal(made.expiryLagMs, 90_000)
})

test('of three clocks that all disagree, the second latest counts', async () => {
  assert.deepEqual(await (await begin([90_000, 180_000])).after(1), [90_000, 90_000])
})

test('clocks that are ahead one after the other do not confirm each other', async () => {
  const { after, skews, setOwn, errors } = await begin([YEAR, 0])
  await after(1)
  skews.fill(0)
  setOwn(YEAR)
  assert.deepEqual(errors(), [YEAR, 0])
  assert.deepEqual(await after(1), [0, 0])
})

test('a leader accepts the timestamps of its own clock while the other brokers are still behind', async t => {
  const c = await DamagedCluster.start(t)
  c.node(1).skewMs = 8 * HOUR
  await c.cluster.until(() => c.status(1).clockSkewMs > HOUR)
  const isAccepted = async (aheadMs: number) => {
    const batch = batchOf({ values: ['v'], timestamp: c.cluster.clock.wallTime() + aheadMs })
    return (await c.cluster.produce(1, 't', 0, 5000, batch)) === 0
  }
  assert.deepEqual(
    { theirs: await isAccepted(0), own: await isAccepted(8 * HOUR), later: await isAccepted(10 * HOUR) },
    { theirs: true, own: true, later: false },
  )
})

test('a node reads the time of its last run from the metadata log', async t => {
  const c = await DamagedCluster.start(t)
  const stoppedMs = c.cluster.clock.wallTime()
  await c.restart(3, () => (c.node(3).skewMs = YEAR))
  assert.ok(Math.abs(c.node(3).broker.parts!.quorum.lastRunMs! - stoppedMs) < 10_000)
})

test('a broker that is alone, or only with Kafka or with brokers that have left, believes its clock', async () => {
  for (const made of [
    await begin([]),
    await begin([0], 0, { name: 'kraft.version' }),
    await begin([0], 0, { fenced: true, replicas: [1] }),
  ]) {
    made.setOwn(YEAR)
    assert.deepEqual([await made.after(1), made.asked], [[YEAR, YEAR], []])
  }
  assert.deepEqual(await (await begin([0], 0, { fenced: true })).after(1), [0, -Infinity])
  const shrunk = await begin([0])
  await shrunk.after(1)
  shrunk.setBrokers(1)
  shrunk.setOwn(YEAR)
  shrunk.setBrokers(2)
  assert.deepEqual(shrunk.errors(), [YEAR, 0])
})

test('a leader whose clock is a year ahead deletes nothing, and says so', async t => {
  const c = await DamagedCluster.start(t, {}, { 'log.retention.check.interval.ms': '500' })
  c.node(1).skewMs = YEAR
  await c.cluster.clock.advance(3000)
  await c.produce('next')
  const { clockSkewMs, isExpirySuspended } = c.status(1)
  assert.deepEqual([c.values(1), c.values(2).length, isExpirySuspended], [[...ALL, 'next'], 13, false])
  assert.ok(Math.abs(clockSkewMs - YEAR) < 1000)
  for (const id of [2, 3]) c.node(id).skewMs = YEAR
  await c.cluster.until(() => c.log(1).logStartOffset === 13)
})

test('a clock that is behind at the start stamps no record, even if there is only one other broker', async () => {
  const { made, after, confirmed } = await begin([0], -YEAR)
  assert.deepEqual([await after(1), made.describe().confirmedTime], [[0, -YEAR], -1])
  confirmed.add(2)
  assert.deepEqual([await after(1000), made.describe().confirmedTime], [[0, 0], made.port.wallTime()])
  const ahead = await begin([0], YEAR)
  ahead.confirmed.add(2)
  assert.deepEqual([await ahead.after(1), ahead.made.skewMs], [[0, 0], YEAR])
})

test('a broker that hangs delays neither a corrected clock nor the verdict', async () => {
  const { setOwn, errors, after } = await begin([Infinity, 0], -YEAR)
  await after(1)
  setOwn(0)
  assert.deepEqual(
    [errors(), await after(2000)],
    [
      [0, -YEAR],
      [0, 0],
    ],
  )
})

test('a broker that starts with a wrong clock takes the first confirmed time, although another broker hangs', async () => {
  const { confirmed, after } = await begin([0, Infinity], -YEAR)
  confirmed.add(2)
  assert.deepEqual(await after(1), [0, 0])
})

test('a closed clock asks nobody', async () => {
  const { made, after, asked, setOwn, clock } = await begin([0, 0])
  made.close()
  setOwn(YEAR)
  await after(1)
  await after(60_000)
  assert.deepEqual([asked, clock.timerCount], [[], 0])
})

test('a broker without peers reports no lag and no skew, even if it had them before', async () => {
  const { made, after, setBrokers, clock } = await begin([0, 0], YEAR, { replicas: [1] })
  await after(1)
  made.port.wallTime()
  setBrokers(1)
  assert.deepEqual([made.expiryLagMs, made.machineAheadMs, made.skewMs, clock.timerCount], [0, 0, 0, 0])
  const alone = await begin([])
  assert.equal(alone.made.expiryLagMs, 0)
})

test('a clock that is closed during a comparison reports nothing', async () => {
  const { made, after, lines } = await begin([Infinity, 0], YEAR)
  await after(1)
  made.close()
  await after(5000)
  assert.deepEqual(lines(), [])
})

test('a disagreement is logged again every five minutes', async () => {
  const { after, lines } = await begin([0, 0], YEAR)
  await after(299_999)
  assert.equal(lines().length, 1)
  await after(1)
  assert.equal(lines().length, 1)
})

test('a timestamp is refused for good only by a broker that has compared its clock', async t => {
  const c = await DamagedCluster.start(t)
  const send = () => {
    const batch = batchOf({ values: ['v'], timestamp: c.cluster.clock.wallTime() + YEAR })
    return c.cluster.produce(1, 't', 0, 1000, batch)
  }
  assert.equal(await send(), ErrorCode.INVALID_TIMESTAMP)
  t.mock.getter(ClusterClock.prototype, 'expiryLagMs', () => Infinity)
  assert.equal(await send(), ErrorCode.REQUEST_TIMED_OUT)
})
