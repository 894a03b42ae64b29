import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ALL, DamagedCluster } from './support.js'

const range = (fromOffset: number, toOffset: number) => ({ fromOffset, toOffset })

function removeSegments(c: DamagedCluster, id: number, ...offsets: number[]): void {
  for (const offset of offsets) c.node(id).disk.remove(c.fileOf(offset))
}

test('segments that were deleted from a full disk come back only when there is room', async t => {
  const c = await DamagedCluster.start(t)
  await c.restart(2, () => {
    removeSegments(c, 2, 0, 4)
    c.setFreeBytes(2, 8 * c.batchBytes)
  })
  await c.cluster.clock.advance(5000)
  assert.equal(c.log(2).size, 4 * c.batchBytes)
  assert.equal(c.status(2).damaged[0]!.obstacle, 'it needs 17 MiB of free space, and /a has 0 MiB')
  assert.equal(c.lines(2, /waits, because it needs/).length, 1)

  c.setFreeBytes(2, 17 * 2 ** 20)
  await c.whenRepaired(2)
  assert.deepEqual(c.values(2), ALL)
})

test('a patch on a rather full disk does not keep the damaged file', async t => {
  const c = await DamagedCluster.start(t)
  c.setFreeBytes(2, 299_000_000)
  c.setFreeBytes(3, 300_000_000)
  for (const id of [2, 3]) c.flip(id, 5)
  await c.scrub(2, 3)
  const kept = [2, 3].map(id => c.partition(id).directory.setAside.entries.length)
  assert.deepEqual({ kept, values: c.values(2) }, { kept: [0, 1], values: ALL })
})

test('if all nodes have lost their first segments, the log starts at the first offset that one has', async t => {
  const c = await DamagedCluster.start(t, { 'min.insync.replicas': '2' })
  for (const id of [1, 2, 3]) {
    removeSegments(c, id, ...(id === 3 ? [0] : [0, 4]))
    c.log(id).state.segments.map(segment => segment.closeIdleFiles())
    c.setFreeBytes(id, 0)
  }
  await c.scrub(1, 2, 3)
  await c.cluster.until(() => c.partition(3).isLeader && c.cluster.partition('t').isr.length === 2)
  await c.produce('next')
  assert.deepEqual(c.values(3), [...ALL.slice(4), 'next'])
  const { leaderEpoch } = c.cluster.partition('t')
  await c.cluster.clock.advance(10_000)
  assert.equal(c.cluster.partition('t').leaderEpoch, leaderEpoch)
})

test('a lost beginning is not skipped while a replica is silent', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1, 2])
  await c.stop(2)
  await c.restart(1, () => removeSegments(c, 1, 0))
  await c.cluster.clock.advance(3000)
  assert.equal(c.log(1).logStartOffset, 0)
})

test('the only replica serves what is left after its first segment, and that segment if it is put back', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  const saved = c.node(1).disk.readFile(c.fileOf(0))
  await c.restart(1, () => removeSegments(c, 1, 0))
  await c.whenRepaired(1)
  assert.deepEqual(c.values(1), ALL.slice(4))
  assert.deepEqual(c.status(1).repairs[0]!.givenUp, [range(0, 4)])

  await c.restart(1, () => c.node(1).disk.writeFile(c.fileOf(0), saved))
  await c.scrub(1)
  assert.deepEqual({ values: c.values(1), repairs: c.repairs(1) }, { values: ALL, repairs: [] })
})

test('a segment that was given up does not hold back retention', async t => {
  const c = await DamagedCluster.start(
    t,
    { 'retention.ms': '10000' },
    { 'log.retention.check.interval.ms': '500' },
    [1],
  )
  const expiresAt = c.cluster.clock.now() + 10_000
  await c.restart(1, () => removeSegments(c, 1, 4))
  await c.cluster.clock.advance(5000)
  assert.equal(await c.fetchError(1, 4), ErrorCode.CORRUPT_MESSAGE)
  await c.ask(1, { action: 'give-up', topic: 't', partition: 0, ranges: [range(4, 8)] })
  await c.cluster.clock.advance(expiresAt + 1000 - c.cluster.clock.now())
  assert.equal(c.log(1).logStartOffset, 12)
})

test('the only replica sorts the batches of swapped files', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  await c.restart(1, () => {
    const { disk } = c.node(1)
    const [first, second] = [0, 4].map(offset => disk.readFile(c.fileOf(offset)))
    disk.writeFile(c.fileOf(0), second!)
    disk.writeFile(c.fileOf(4), first!)
  })
  await c.scrub(1)
  await c.whenRepaired(1)
  assert.deepEqual(c.values(1), ALL)
})

test('giving up a segment keeps its valid batches, and reports only the real gap', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  await c.restart(1, () => {
    const { disk } = c.node(1)
    const bytes = disk.readFile(c.fileOf(4))
    disk.writeFile(c.fileOf(4), Buffer.concat([bytes.subarray(0, c.batchBytes), bytes.subarray(2 * c.batchBytes)]))
  })
  await c.scrub(1)
  await c.ask(1, { action: 'give-up', topic: 't', partition: 0, ranges: c.status(1).damaged[0]!.missing })
  await c.whenRepaired(1)
  assert.deepEqual(c.values(1), ALL.toSpliced(5, 1))
  assert.deepEqual(c.status(1).repairs[0]!.givenUp, [range(5, 6)])
})

test('with repairs disabled, damage is reported, and no segment changes', async t => {
  const c = await DamagedCluster.start(t, {}, { 'log.repair.enable': 'false' })
  c.flip(2, 5)
  const damaged = c.node(2).disk.readFile(c.fileOf(5))
  await c.scrub(2)
  await c.cluster.clock.advance(5000)
  assert.equal(c.status(2).damaged[0]!.obstacle, 'log.repair.enable is false')
  assert.deepEqual(c.node(2).disk.readFile(c.fileOf(5)), damaged)
})
