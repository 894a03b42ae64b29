import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { OverrunCheck } from '#src/repair/overrun-check.js'
import { LogError } from '#storage/log-error.js'
import { wholeDamage } from '#storage/segment/damage.js'
import { filled, open, suspectsOf } from '../../storage/integrity/support.js'
import { keepingLogger } from '../../support/quiet-logger.js'
import { VirtualClock } from '../../support/virtual-clock.js'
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

const MIB = 1024 * 1024

/** Returns a log with the offsets 0 to 15 that pretends to have this size. `fetch` tells what a fetch makes us read. */
async function withSize(t: TestContext, size: number, clock = new VirtualClock(), logger = keepingLogger()) {
  const made = await filled()
  const { log } = made
  const check = new OverrunCheck(clock, logger)
  Object.defineProperty(log, 'size', { value: size, configurable: true })
  const finds = log.state.segments.map(segment => t.mock.method(segment, 'find').mock)
  const fetch = async (offset: number, waitMs = 5000) => {
    for (const mock of finds) mock.resetCalls()
    check.onOutOfRange(log, offset)
    await clock.advance(waitMs)
    const offsets = finds.flatMap(({ calls }) => calls.map(call => call.arguments[0]))
    return suspectsOf(made).length > 0 ? 'all' : String(offsets)
  }
  return { log, check, clock, logger, finds, fetch }
}

test('only offsets that the log has are looked up, and none in a damaged segment', async t => {
  const { log, fetch } = await withSize(t, 2 ** 40)
  assert.deepEqual([await fetch(16), await fetch(17), await fetch(18)], ['', '0,8,15,14,12', '1,9,15,13'])
  const segment = log.state.segments[0]!
  segment.changeDamage('examine', wholeDamage(segment, 4, 'batches', 'test'))
  assert.equal(await fetch(18), '9,15,13')
  Object.defineProperty(log.state.integrity, 'isEnabled', { value: false })
  assert.equal(await fetch(18), '')
})

test('a log is read whole every ten minutes, if that leaves half of the budget', async t => {
  const size = 32 * MIB - 4 * 64 * 1024
  const { fetch } = await withSize(t, size)
  const read = [await fetch(19, 595_000), await fetch(19), await fetch(19)]
  assert.deepEqual(read, ['all', '2,10,14', 'all'])
  assert.equal(await (await withSize(t, size + 1)).fetch(19), '2,10,14')
})

test('an empty log is not read, and lookups stop when the budget is spent', async t => {
  const empty = open()
  const { check, log, clock, finds } = await withSize(t, 2 ** 40)
  check.onOutOfRange(empty.log, 1)
  assert.deepEqual(suspectsOf(empty), [])

  for (let count = 0; count < 300; count++)
    check.onOutOfRange(Object.create(log, { logEndOffset: { value: 16 }, localStartOffset: { value: 0 } }), 17)
  await clock.advance(0)
  assert.equal(
    finds.reduce((sum, mock) => sum + mock.callCount(), 0),
    1024,
  )
})

test('a failed lookup is logged, unless the log has only changed', async t => {
  for (const error of [new Error('odd'), new LogError('OFFSET_OUT_OF_RANGE', 'changed')]) {
    const { log, fetch, logger } = await withSize(t, 2 ** 40)
    t.mock.method(log.state, 'segmentIndexOf', () => assert.fail(error))
    await fetch(17)
    assert.equal(logger.lines.length, error instanceof LogError ? 0 : 1)
  }
})
