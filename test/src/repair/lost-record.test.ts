import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { skipLostStart } from '#src/repair/lost-record.js'
import { examineAll, filled, reopen } from '../../storage/integrity/support.js'
import { fileOf } from '../../storage/log/support.js'
import { type Answering, amongPeers } from './mock-peers.js'
import { ALL, DamagedCluster } from './support.js'

const RECORD = '/a/t-0/integrity-checkpoint'
const remove = (c: DamagedCluster, id: number, ...paths: string[]) => paths.map(path => c.node(id).disk.remove(path))
const isDoubted = (c: DamagedCluster, id: number) => c.log(id).state.integrity.isStartDoubted

test('a replica that has lost its first segments together with its record gets them back', async t => {
  for (const deletedBelow of [0, 2]) {
    const c = await DamagedCluster.start(t)
    c.partition(1).deleteRecords(deletedBelow)
    await c.produce('next')
    await c.restart(2, () => remove(c, 2, RECORD, c.fileOf(0), c.fileOf(4)))
    await c.whenRepaired(2)
    await c.scrub(2)
    const expected = [[`${deletedBelow}-7 from 1`], [...ALL.slice(deletedBelow), 'next'], 0]
    assert.deepEqual([c.repairs(2), c.values(2), c.log(2).epochOf(deletedBelow)], expected)
  }
})

test('a leader tells no follower and no consumer a start that is in doubt', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1, 2])
  await c.stop(2)
  await c.restart(1, () => remove(c, 1, RECORD, c.fileOf(0)))
  await c.cluster.until(() => c.partition(1).isLeader)
  await c.cluster.clock.advance(3000)
  assert.deepEqual(
    [isDoubted(c, 1), await c.fetchError(1, 3), await c.fetchError(1, 4)],
    [true, ErrorCode.KAFKA_STORAGE_ERROR, 0],
  )
  assert.throws(() => c.log(1).requireUndamaged(), /must first be compared/, 'a move waits too')
  const errorAt = async (timestamp: number) => {
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, timestamp }] }]
    return (await c.cluster.ask(1, [ListOffsets, 5], { replicaId: -1, topics })).topics[0]!.partitions[0]!.errorCode
  }
  const unavailable = ErrorCode.OFFSET_NOT_AVAILABLE
  assert.deepEqual([await errorAt(-2), await errorAt(0), await errorAt(-1)], [unavailable, unavailable, 0])
  await c.cluster.finish(c.node(2).start())
  await c.whenRepaired(1)
  assert.deepEqual([c.values(1), c.values(2)], [ALL, ALL])
})

test('a start that the other replicas share, or that somebody has asked for, is no damage', async t => {
  for (const replicas of [[1], [1, 2, 3]]) {
    const c = await DamagedCluster.start(t, {}, { 'log.retention.check.interval.ms': '500' }, replicas)
    if (replicas.length > 1) await c.stop(3)
    c.partition(1).deleteRecords(4)
    await c.produce('next')
    await c.cluster.clock.advance(1500)
    await c.restart(1, () => remove(c, 1, RECORD))
    await c.cluster.clock.advance(1000)
    assert.deepEqual([isDoubted(c, 1), c.log(1).logStartOffset, c.repairs(1)], [false, 4, []])
  }
})

test('lost first records that all other replicas have deleted are given up without a person', async t => {
  const c = await DamagedCluster.start(t)
  await c.restart(1, () => remove(c, 1, c.fileOf(0), c.fileOf(4)))
  await c.whenRepaired(1)
  await c.cluster.until(() => c.cluster.state('t').endsWith('1,2,3'))
  const others = [1, 2, 3].filter(id => !c.partition(id).isLeader)
  const { leader } = c.cluster.partition('t')
  for (const id of others) {
    c.log(id).advanceStart(4)
    c.log(id).deleteOldSegments(c.cluster.clock.wallTime(), 12)
  }
  c.flip(leader, 0)
  await c.scrub(leader)
  assert.deepEqual(
    [c.values(leader), c.status(leader).damagedCount, c.lines(leader, /no replica has/)],
    [ALL.slice(1), 0, []],
  )
})

test('a hole in a log without a record is filled at the start, also if the topic is compacted', async t => {
  for (const policy of ['delete', 'compact']) {
    const c = await DamagedCluster.start(t, { 'cleanup.policy': policy })
    await c.restart(3, () => remove(c, 3, RECORD))
    await c.restart(2, () => remove(c, 2, RECORD, c.fileOf(4)))
    await c.whenRepaired(2)
    assert.deepEqual(
      [c.repairs(2), c.values(2), c.repairs(3), c.log(3).state.integrity.isDoubted],
      [['4-7 from 1'], ALL, [], false],
    )
  }
})

test('a gap stays in doubt while the other replica is down, and is accepted if there is none', async t => {
  for (const replicas of [[1, 2], [1]]) {
    const c = await DamagedCluster.start(t, {}, {}, replicas)
    await c.stop(2)
    await c.restart(1, () => remove(c, 1, RECORD, c.fileOf(4)))
    await c.cluster.clock.advance(1000)
    assert.deepEqual([c.log(1).state.integrity.isDoubted, c.status(1).damagedCount], [replicas.length > 1, 0])
  }
})

test('the last leader does not lead with an emptied segment, although its checkpoints are gone too', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1, 2])
  await c.stop(2)
  await c.restart(1, () => {
    remove(c, 1, '/a/replication-offset-checkpoint', '/a/recovery-point-offset-checkpoint')
    c.node(1).disk.open(c.fileOf(8)).truncate(0)
  })
  await c.cluster.clock.advance(1000)
  await c.cluster.finish(c.node(2).start())
  await c.cluster.until(() => c.cluster.partition('t').isr.length === 2)
  assert.deepEqual([c.values(1), c.values(2)], [ALL, ALL])
})

test('a replica whose log ends before the doubted start is no reason to wait', async t => {
  const c = await DamagedCluster.start(t, { 'min.insync.replicas': '1' }, {}, [1, 2])
  await c.stop(2)
  for (const offset of [4, 8]) remove(c, 2, c.fileOf(offset))
  await c.restart(1, () => remove(c, 1, RECORD, c.fileOf(0), c.fileOf(4)))
  await c.cluster.finish(c.node(2).start())
  await c.cluster.until(() => c.cluster.state('t') === '1: 1,2')
  assert.deepEqual([isDoubted(c, 1), c.values(2)], [false, ALL.slice(8)])
})

test('a record that is older than the last compaction has the compacted segments replaced, if another replica exists', async t => {
  for (const replicas of [[1, 2], [1]]) {
    const c = await DamagedCluster.start(
      t,
      { 'cleanup.policy': 'compact' },
      { 'log.cleaner.enable': 'false' },
      replicas,
    )
    c.partition(1).directory.checkpointCleanerOffset(c.log(1), 6)
    await c.restart(1, () => {})
    await c.cluster.clock.advance(1000)
    const { isDoubted, compactedBelow } = c.log(1).state.integrity
    const repairs = replicas.length > 1 ? ['0-7 from 2'] : []
    assert.deepEqual([c.repairs(1), c.values(1), isDoubted, compactedBelow], [repairs, ALL, false, 8])
  }
})

test('a log without a record has a segment examined whose end it cannot read', async t => {
  const c = await DamagedCluster.start(t)
  await c.restart(2, () => {
    remove(c, 2, RECORD)
    c.flip(2, 7, 8)
  })
  await c.whenRepaired(2)
  assert.deepEqual([c.repairs(2), c.values(2)], [['7 from 1'], ALL])
})

/** Returns a replica that has lost the offsets 0 to 7. */
async function withLostStart(answer: Answering) {
  const made = await reopen(await filled(), disk => [0, 4].map(offset => disk.remove(fileOf(offset, '.log'))))
  await examineAll(made.log)
  const peers = amongPeers(made, answer)
  return { ...made, ...peers, skip: () => skipLostStart(peers.parts, peers.partition) }
}

test('a lost beginning is skipped as far as the other replica lacks it too', async () => {
  const short = await withLostStart(() => ({ kind: 'absent', nextOffset: 0 }))
  const partly = await withLostStart(() => ({ kind: 'intact', nextOffset: 0, lostBelow: 4 }))
  assert.deepEqual([(await short.skip())?.toOffset, (await partly.skip())?.toOffset], [8, 4])
})

test('nothing is skipped if the log has changed during the questions, or if a replica cannot be asked', async () => {
  type Replica = Awaited<ReturnType<typeof withLostStart>>
  const pretend = (name: string) => (one: Replica) => Object.defineProperty(one.log, name, { value: true })
  for (const meanwhile of [pretend('isClosed'), pretend('isTiered'), (one: Replica) => one.change({ log: null })]) {
    const replica: Replica = await withLostStart(() => {
      meanwhile(replica)
      return { kind: 'absent' }
    })
    assert.equal(await replica.skip(), null)
  }

  const [besideKafka, tiered] = [await withLostStart(() => null), await withLostStart(() => null)]
  besideKafka.parts.image = () => null
  pretend('isTiered')(tiered)
  assert.deepEqual([await besideKafka.skip(), await tiered.skip(), tiered.asked], [null, null, []])
})
