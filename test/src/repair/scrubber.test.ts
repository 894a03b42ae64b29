import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Examiner } from '#src/repair/examiner.js'
import { formatRecord, type RecordContent, readRecord } from '#storage/log/integrity-checkpoint/record-format.js'
import { LogError } from '#storage/log-error.js'
import { overwrite } from '../../storage/integrity/support.js'
import { batchOf } from '../../storage/support.js'
import { ALL, DamagedCluster } from './support.js'

const POSITION = '/a/scrub-checkpoint'

test('the background scrubber finds damage in its next pass, and only if it is on', async t => {
  const off = await DamagedCluster.start(t)
  const c = await DamagedCluster.start(
    t,
    {},
    { 'log.scrub.bytes.per.second': '4194304', 'log.scrub.interval.ms': '10000' },
  )
  const { lastPassMs } = c.status(2)
  c.flip(2, 9)
  const tookMs = await c.whenRepaired(2)
  assert.ok(tookMs > 3000 && tookMs < 11_000, String(tookMs))
  await c.cluster.clock.advance(500)
  assert.deepEqual([c.repairs(2), c.values(2), c.node(2).disk.exists(POSITION)], [['9 from 1'], ALL, false])
  assert.ok(lastPassMs > 0 && c.status(2).lastPassMs > lastPassMs + 9000)
  assert.deepEqual([off.status(2).lastPassMs, off.status(2).checkedBytes], [-1, 0])
})

test('a slow pass keeps its rate, and goes on after a restart where it was', async t => {
  // The scrubber counts each segment as 128 KiB, so at this rate a segment takes about 8 s.
  const c = await DamagedCluster.start(
    t,
    {},
    { 'log.scrub.bytes.per.second': '16384', 'log.scrub.interval.ms': '1', 'log.initial.task.delay.ms': '8000' },
  )
  const { cluster } = c
  await cluster.until(() => c.node(2).disk.exists(POSITION))
  await cluster.clock.advance(1000)
  assert.deepEqual([String(c.node(2).disk.readFile(POSITION)), c.status(2).checkedBytes], ['t-0 4\n', 8 * c.batchBytes])
  await c.restart(2, () => {})
  await cluster.until(() => !c.node(2).disk.exists(POSITION))
  assert.equal(c.status(2).checkedBytes, 8 * c.batchBytes)
})

test('a requested scrub covers one topic or all, and reports its progress', async t => {
  const c = await DamagedCluster.start(t)
  await c.cluster.createTopic('u', [[1, 2, 3]])
  await c.cluster.produce(1, 'u')
  const { scrubber } = c.repairer(1)
  const scrub = async (...topics: (string | null)[]) => {
    for (const topic of topics) scrubber.request(topic)
    const { totalBytes } = scrubber.requested
    assert.deepEqual(scrubber.requested, { isRunning: true, checkedBytes: 0, totalBytes })
    await c.cluster.until(() => !scrubber.requested.isRunning)
    assert.deepEqual(scrubber.requested, { isRunning: false, checkedBytes: totalBytes, totalBytes })
    return totalBytes
  }
  const [inT, inU] = [c.log(1).size, c.replicas(1).partitionOf('u', 0).log.size]
  assert.deepEqual([await scrub('u'), await scrub(null), await scrub('u', 't', 't')], [inU, inT + inU, inT + inU])
  assert.equal(c.status(1).checkedBytes, 3 * inU + 2 * inT)
  c.flip(1, 0)
  await c.ask(1, { action: 'scrub' })
  await c.whenRepaired(1)
})

test('a valid batch with other records is replaced if two replicas agree, and reported if there is only one', async t => {
  for (const replicas of [
    [1, 2, 3],
    [1, 2],
  ]) {
    const c = await DamagedCluster.start(t, {}, {}, replicas)
    // A running node would know the digest of the batches that it has appended.
    const batch = batchOf({ values: ['bad'], keys: ['k'], baseOffset: 8, partitionLeaderEpoch: 0 })
    await c.restart(2, () => overwrite(c.node(2).disk, c.fileOf(8), 0, batch))
    await c.cluster.until(() => c.cluster.partition('t').isr.length === replicas.length)
    await c.scrub(...replicas)
    const isDecided = replicas.length === 3
    assert.deepEqual([c.repairs(1), c.repairs(2)], [[], isDecided ? ['8-11 from 1'] : []])
    assert.deepEqual([c.values(2)[8], c.lines(2, /no majority/).length], isDecided ? ['v08', 0] : ['bad', 1])
    assert.equal(c.status(2).doubts.length, isDecided ? 0 : 1)
  }
})

test('a running node notices a valid batch with other records by itself, before any scrub has seen the right one', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1, 2])
  const batch = batchOf({ values: ['bad'], keys: ['k'], baseOffset: 8, partitionLeaderEpoch: 0 })
  overwrite(c.node(2).disk, c.fileOf(8), 0, batch)
  await c.scrub(2)
  assert.deepEqual({ repairs: c.repairs(2), values: c.values(2) }, { repairs: ['8-11 from 1'], values: ALL })
})

test('a rebuilt index counts as a repair, and a segment that cannot be checked is named', async t => {
  const c = await DamagedCluster.start(t)
  c.node(1).disk.remove('/a/t-0/00000000000000000004.timeindex')
  await c.scrub(1)
  assert.deepEqual(
    [c.status(1).repairs.map(({ reason }) => reason), c.status(1).doubts],
    [['00000000000000000004.timeindex is damaged or missing'], []],
  )
  const { file } = c.log(1).state.active
  const { mock } = t.mock.method(file, 'readIntoAsync', async () => c.log(1).state.noteTruncation(12))
  await c.scrub(1)
  assert.deepEqual([c.status(1).doubts, mock.callCount()], [['could not check t-0 from offset 8'], 5])
  mock.restore()
  await c.scrub(1)
  assert.deepEqual(c.status(1).doubts, [])
})

test('a hole from before the first integrity record is filled', async t => {
  const c = await DamagedCluster.start(t)
  await c.restart(2, () => {
    const { disk } = c.node(2)
    const record = readRecord(disk, '/a/t-0') as RecordContent
    disk.writeFile('/a/t-0/integrity-checkpoint', formatRecord({ ...record, gapsBelow: 12, segments: [] }))
    disk.remove(c.fileOf(4))
  })
  await c.cluster.until(() => c.cluster.state('t') === '1: 1,2,3')
  assert.equal(c.values(2).length, 8)
  await c.scrub(2)
  assert.deepEqual(c.values(2), ALL)
})

test('a scrub that keeps failing ends, names at most ten doubts, and logs only unexpected errors', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  for (let count = 0; count < 9; count++) {
    c.roll([1])
    await c.produce('x')
  }
  c.roll([1])
  const { mock } = t.mock.method(Examiner.prototype, 'examine', () => Promise.reject(new Error('a bug')))
  await c.scrub(1)
  assert.deepEqual([c.status(1).doubts.length, mock.callCount(), c.lines(1, /scrubbing failed/).length], [10, 65, 65])
  c.log(1).state.environment.suspect(c.fileOf(0))
  await c.cluster.clock.advance(50)
  assert.equal(c.lines(1, /repair of a replica was interrupted/)[0]?.level, 'error')
  mock.mockImplementation(() => Promise.reject(new LogError('OFFSET_OUT_OF_RANGE', 'changed')))
  await c.cluster.clock.advance(1000)
  assert.equal(c.lines(1, /repair of a replica was interrupted/).at(-1)?.level, 'debug')
})

test('a pass that could not check a segment does not count as a full scrub', async t => {
  const examine = t.mock.method(Examiner.prototype, 'examine')
  const c = await DamagedCluster.start(
    t,
    {},
    { 'log.scrub.bytes.per.second': '40000000', 'log.scrub.interval.ms': '500' },
  )
  examine.mock.mockImplementation(() => Promise.reject(new Error('unreadable')))
  await c.cluster.clock.advance(500)
  const { lastPassMs } = c.status(1)
  await c.cluster.clock.advance(2000)
  assert.equal(c.status(1).lastPassMs, lastPassMs)

  examine.mock.restore()
  await c.cluster.until(() => c.status(1).lastPassMs > lastPassMs)
})
