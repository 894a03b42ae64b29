import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ALL, DamagedCluster } from './support.js'

const LEADER = 1
const STALE_OFFSET = 1_000_000
/** Flipping the lowest bit of this byte of a batch adds 256 to its base offset. */
const BASE_OFFSET_BYTE = 6
const RAISE = 256

/** Fetches an offset that is out of range, and returns how many bytes of whole segments the leader then checks. */
async function overrun(c: DamagedCluster, offset: number, waitMs = 6000): Promise<number> {
  const before = c.status(LEADER).checkedBytes
  assert.equal(await c.fetchError(LEADER, offset), ErrorCode.OFFSET_OUT_OF_RANGE)
  await c.cluster.clock.advance(waitMs)
  return c.status(LEADER).checkedBytes - before
}

function pretendTerabyte(c: DamagedCluster): void {
  Object.defineProperty(c.log(LEADER), 'size', { value: 2 ** 40 })
}

test('a fetch beyond the end of a small log finds any damage', async t => {
  const c = await DamagedCluster.start(t)
  c.flip(LEADER, 5)
  await overrun(c, STALE_OFFSET)
  assert.deepEqual(c.values(LEADER), ALL)
})

const PLACES = { 'first in a segment': 4, 'inside a segment': 5, 'last in a segment': 7, 'in the active segment': 9 }
for (const [place, offset] of Object.entries(PLACES)) {
  test(`in a large log, the fetch offset leads to a raised batch that is ${place}`, async t => {
    const c = await DamagedCluster.start(t)
    pretendTerabyte(c)
    c.flip(LEADER, offset, BASE_OFFSET_BYTE)
    await overrun(c, offset + RAISE + 1)
    assert.equal(c.status(LEADER).repairCount, 1)
    assert.deepEqual(c.values(LEADER), ALL)
  })
}

test('a stale offset makes the broker read no segment of a large log', async t => {
  const c = await DamagedCluster.start(t)
  pretendTerabyte(c)
  assert.equal(await overrun(c, ALL.length + 1), 0)
})

test('a consumer that repeats a stale offset makes the broker read a small log only once', async t => {
  const c = await DamagedCluster.start(t)
  assert.equal(await overrun(c, STALE_OFFSET), ALL.length * c.batchBytes)
  assert.equal(await overrun(c, STALE_OFFSET), 0)
  assert.equal(c.status(LEADER).repairCount, 0)
})

test('a log is not checked twice within a few seconds', async t => {
  const c = await DamagedCluster.start(t)
  await overrun(c, STALE_OFFSET, 1000)
  c.flip(LEADER, 5, BASE_OFFSET_BYTE)
  assert.equal(await overrun(c, 6 + RAISE), 0)
  await overrun(c, 6 + RAISE)
  assert.equal(c.status(LEADER).repairCount, 1)
})

test('a fetch below the start of the log causes no check', async t => {
  const c = await DamagedCluster.start(t)
  assert.equal(await overrun(c, -1), 0)
})

test('only offsets that the log has are looked up', async t => {
  const c = await DamagedCluster.start(t)
  pretendTerabyte(c)
  const { mock } = t.mock.method(c.log(LEADER).state.active, 'find')
  // The powers of two below this offset lead to 13, 12, 10 and 6.
  await overrun(c, 15)
  assert.deepEqual(
    mock.calls.map(call => call.arguments[0]),
    [10],
  )
})
