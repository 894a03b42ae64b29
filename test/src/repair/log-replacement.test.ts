import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { PartitionLog } from '#storage/log/log.js'
import { flip } from '../../storage/integrity/support.js'
import { ALL, DamagedCluster } from './support.js'

const COMPACTED = { 'cleanup.policy': 'compact', 'delete.retention.ms': '0', 'min.cleanable.dirty.ratio': '0' }
const CLEANING = { 'log.cleaner.backoff.ms': '500' }
const NO_HOLD = { ...CLEANING, 'log.cleaner.tombstone.hold.ms': '0' }
/** The values that are left when the key of offset 1 is deleted, and its tombstone is purged. */
const LEFT = [...ALL.toSpliced(1, 1), 'x', 'y']

/** Deletes the key of offset 1, and lets these nodes compact three times. */
async function deleteKey(c: DamagedCluster, ids: readonly number[]): Promise<void> {
  for (const value of [null, 'x', 'y']) {
    await c.produce(value, value ?? 'b')
    c.roll(ids)
    await c.cluster.clock.advance(2000)
  }
}

/** Returns a cluster in which the other nodes have purged the tombstone for a value that is damaged on node `id`. */
async function withDamagedValue(t: TestContext, id: number, config = {}, options = {}) {
  const c = await DamagedCluster.start(t, { ...COMPACTED, ...config }, { ...CLEANING, ...options })
  c.replicas(id).cleaner.close()
  await deleteKey(c, [1, 2, 3])
  c.flip(id, 1)
  return c
}

const whenInSync = (c: DamagedCluster) => c.cluster.until(() => c.cluster.state('t') === '1: 1,2,3')
const setAside = (c: DamagedCluster, id: number) => c.partition(id).directory.setAside.entries

test('tombstones stay while a replica is away, and go when it has caught up', async t => {
  const c = await DamagedCluster.start(t, COMPACTED, CLEANING)
  await c.restart(2, () => deleteKey(c, [1, 3]))
  await whenInSync(c)
  for (const id of [1, 2, 3]) assert.deepEqual(c.values(id, 12), ['null', 'x', 'y'])
  assert.deepEqual(c.lines(2, /again|damage/), [])

  await c.produce('z', 'z')
  c.roll([1])
  await c.cluster.until(() => !c.values(1).includes('null'))
})

test('a follower that has missed a tombstone fetches its log again, without free space or an alert', async t => {
  const c = await DamagedCluster.start(t, COMPACTED, NO_HOLD)
  await c.restart(2, async () => {
    await deleteKey(c, [1, 3])
    c.setFreeBytes(2, 0)
  })
  await whenInSync(c)
  assert.deepEqual(c.values(2), LEFT)
  assert.equal(c.lines(2, /^fetching a log again/).length, 1)
  assert.deepEqual([...c.repairs(2), ...c.lines(2, /damage/), ...setAside(c, 2)], [])
})

test('a follower keeps its outdated log while the leader cannot verify its own', async t => {
  const c = await DamagedCluster.start(t, COMPACTED, NO_HOLD)
  const answer = t.mock.method(c.repairer(1), 'answer', () => ({ kind: 'damaged', nextOffset: 4 }))
  await c.restart(2, () => deleteKey(c, [1, 3]))
  await c.cluster.clock.advance(5000)
  assert.deepEqual(c.values(2), ALL)
  assert.equal(c.lines(2, /waits, because node 1 cannot supply/).length, 1)

  answer.mock.restore()
  await whenInSync(c)
  assert.deepEqual(c.values(2), LEFT)
})

test('without repairs, a follower that has missed a tombstone catches up as in Kafka, and warns', async t => {
  const c = await DamagedCluster.start(t, COMPACTED, { ...NO_HOLD, 'log.repair.enable': 'false' })
  await c.restart(2, () => deleteKey(c, [1, 3]))
  await whenInSync(c)
  assert.deepEqual(c.values(2), [...ALL, 'x', 'y'])
  assert.equal(c.lines(2, /may keep deleted keys/).length, 1)
})

test('a purged segment is patched if that restores its digest', async t => {
  const c = await DamagedCluster.start(t, COMPACTED, CLEANING)
  await deleteKey(c, [1, 2, 3])
  c.flip(1, 0)
  await c.scrub(1)
  assert.deepEqual(c.repairs(1), ['0-1 from 2'])
  assert.deepEqual(c.values(1), LEFT)
  assert.deepEqual(c.lines(1, /handing over/), [])
})

test('a leader that cannot be patched drops its log only outside the ISR, and rejoins it', async t => {
  const c = await withDamagedValue(t, 1)
  c.setFreeBytes(1, 0)
  const statesAtDrop: string[] = []
  const partition = c.partition(1)
  const restartAt = partition.restartAt.bind(partition)
  partition.restartAt = start => {
    statesAtDrop.push(c.cluster.state('t'))
    restartAt(start)
  }
  await c.scrub(1)
  await c.whenRepaired(1)
  assert.deepEqual(c.values(1), LEFT)
  await c.cluster.until(() => c.cluster.state('t') === '2: 1,2,3')
  assert.deepEqual({ statesAtDrop, repairs: c.repairs(1) }, { statesAtDrop: ['2: 2,3'], repairs: ['1 from 2'] })
})

test('a patch that has no room gives way to a refetch if the log is compacted', async t => {
  const c = await DamagedCluster.start(t, COMPACTED, CLEANING)
  await deleteKey(c, [1, 2, 3])
  c.setFreeBytes(2, 0)
  c.flip(2, 0)
  await c.scrub(2)
  await c.whenRepaired(2)
  assert.deepEqual(c.values(2), LEFT)
})

test('a replica that the ISR cannot spare copies the log beside its own, once there is room', async t => {
  const c = await withDamagedValue(t, 2, { 'min.insync.replicas': '3' })
  c.setFreeBytes(2, 0)
  await c.scrub(2)
  assert.match(c.status(2).damaged[0]!.obstacle, /^it needs 17 MiB of free space/)

  c.setFreeBytes(2, 500_000_000)
  await c.whenRepaired(2)
  assert.deepEqual(c.values(2), LEFT)
  assert.deepEqual(c.lines(2, /handing over/), [])
})

test('a replica keeps its log if the leader finds damage in its own', async t => {
  const c = await withDamagedValue(t, 2)
  const last = c.log(1).state.segments.at(-2)!
  for (const id of [1, 3]) flip(c.node(id).disk, last.pathOf('.log'), last.size - 2)
  await c.scrub(2)
  await c.whenRepaired(2)
  await c.scrub(1, 3)
  for (const id of [1, 2, 3]) assert.deepEqual(c.values(id), LEFT)
})

test('a replica that has copied a compacted log is not repaired when the topic is no longer compacted', async t => {
  const c = await DamagedCluster.start(t, COMPACTED, CLEANING)
  c.replicas(3).cleaner.close()
  await c.restart(2, async () => {
    await deleteKey(c, [1, 3])
    c.node(2).disk.removeDirectory('/a/t-0')
  })
  await whenInSync(c)
  for (const id of [1, 2, 3]) {
    c.partition(id).updateConfig({ ...c.partition(id).config, cleanupPolicy: { compact: false, delete: true } })
  }
  await c.scrub(1, 2, 3)
  assert.deepEqual(
    [1, 2, 3].flatMap(id => c.repairs(id)),
    [],
  )
})

test('tombstones that make up most of a log are not held for a replica that is away', async t => {
  const c = await DamagedCluster.start(t, COMPACTED, CLEANING)
  await c.stop(2)
  for (const letter of 'ABCDEF') await c.produce(null, letter.repeat(30_000))
  await deleteKey(c, [1, 3])
  assert.equal(Math.floor(c.log(1).size / 30_000), 2)
})

/** Returns a cluster in which a purge has overtaken the refetch of node 2. The refetch waits for `resume`. */
async function withOvertakenRefetch(t: TestContext) {
  const c = await DamagedCluster.start(t, COMPACTED, {
    ...NO_HOLD,
    'replica.fetch.max.bytes': '1',
    'replica.lag.time.max.ms': '3000',
  })
  // Let the refetch pause after offset 0, whose key is deleted next.
  const { prepare } = PartitionLog.prototype
  const { promise: paused, resolve } = Promise.withResolvers<void>()
  const pausing = t.mock.method(PartitionLog.prototype, 'prepare', function (this: PartitionLog) {
    return this.topic === 't' && this.logEndOffset === 1 ? paused : prepare.call(this)
  })
  await c.restart(2, () => deleteKey(c, [1, 3]))
  await c.cluster.until(() => c.log(2).logEndOffset === 1)
  await c.produce(null, 'a')
  await deleteKey(c, [1, 3])
  const resume = () => {
    pausing.mock.restore()
    resolve()
  }
  return { c, resume }
}

test('a slow refetch that a purge overtakes does not start again, and keeps no deleted key', async t => {
  const { c, resume } = await withOvertakenRefetch(t)
  resume()
  await whenInSync(c)
  await c.cluster.clock.advance(2000)
  assert.deepEqual(c.values(2), LEFT.slice(1))
  assert.equal(c.lines(2, /^fetching a log again/).length, 1)
  assert.deepEqual([...c.repairs(2), ...c.lines(2, /damage|deleted keys/), ...setAside(c, 2)], [])
})

test('a refetch that a purge has overtaken keeps no deleted key, although the node restarts', async t => {
  const { c, resume } = await withOvertakenRefetch(t)

  // The follower passes the purged tombstone, but its repair does not get to remove the key.
  c.repairer(2).close()
  resume()
  await c.cluster.until(() => c.log(2).logEndOffset === c.log(1).logEndOffset)
  await c.restart(2, () => {})
  await whenInSync(c)
  await c.cluster.clock.advance(2000)
  assert.deepEqual([c.values(2), c.log(2).integrity.hasDeletedKeys], [LEFT.slice(1), false])
})
