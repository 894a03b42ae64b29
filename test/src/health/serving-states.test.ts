import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ServingStates } from '#src/health/serving-states.js'

function setUp() {
  const make = () => ({ offline: null as Error | null, stalledAt: Infinity })
  const [one, two, metadata] = [make(), make(), make()]
  const quorum = { waitsForDisk: false }
  const servingStates = new ServingStates({
    data: [one, two],
    metadata,
    stalledAt: ({ stalledAt }) => stalledAt,
    stuckMs: () => 0,
    metadataWaitsForDisk: () => quorum.waitsForDisk,
    sessionTimeoutMs: 9000,
  })
  const at = (now: number) => {
    servingStates.update(now)
    return [servingStates.of(one), servingStates.of(two), servingStates.cannotServe]
  }
  return { one, two, metadata, quorum, at }
}

test('only a relapse is held, twice as long each time up to five minutes, until the disk has served for 30 s', () => {
  const { one, at } = setUp()
  let now = 0
  const holdSeconds = (): number => {
    one.stalledAt = now
    assert.deepEqual(at(now), ['out', 'in', false])
    one.stalledAt = Infinity
    const from = now
    while (at(now)[0] === 'held') now += 1000
    return (now - from) / 1000
  }
  assert.deepEqual(Array.from({ length: 9 }, holdSeconds), [0, 5, 10, 20, 40, 80, 160, 300, 300])
  now += 30_000
  assert.equal(holdSeconds(), 0)
})

test('a broker cannot serve when all its working directories have been stalled for a session', () => {
  const { one, two, at } = setUp()
  one.stalledAt = 0
  assert.deepEqual(at(60_000), ['out', 'in', false])
  two.stalledAt = 60_000
  assert.deepEqual(at(68_000), ['out', 'out', false])
  assert.deepEqual(at(69_000), ['out', 'out', true])
  two.stalledAt = Infinity
  two.offline = new Error('failed')
  assert.equal(at(70_000)[2], true)
})

test('a stalled metadata directory matters only when the node can learn no more metadata', () => {
  const { metadata, quorum, at } = setUp()
  metadata.stalledAt = 0
  assert.deepEqual(at(60_000), ['in', 'in', false])
  quorum.waitsForDisk = true
  assert.deepEqual(at(61_000), ['out', 'out', true])
})
