import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { Produce } from '#protocol/messages/produce.js'
import { MetadataScrubber } from '#src/raft/repair/metadata-scrubber.js'
import { ReplicaRepair } from '#src/repair/replica-repair.js'
import { suspectOffset } from '#storage/integrity/checked-batches.js'
import { DamageError } from '#storage/segment/damage.js'
import { batchOf } from '../../storage/support.js'
import { range } from '../../support/fixtures/scrub-status.js'
import { produceRequest } from '../handlers/replica-support.js'
import { pretendHighWatermark } from '../replication/partition/support.js'
import { ALL, DamagedCluster } from './support.js'

test('three replicas that are damaged in different places repair each other, and keep their roles', async t => {
  const c = await DamagedCluster.start(t)
  await c.scrub(1, 2, 3)
  assert.deepEqual([c.repairs(1), c.status(1).checkedBytes, c.lines(1, /damage|repair/)], [[], 12 * c.batchBytes, []])
  for (const [id, offset] of [
    [1, 4],
    [1, 5],
    [1, 9],
    [2, 5],
    [2, 6],
    [3, 6],
    [3, 4],
  ] as const)
    c.flip(id, offset)
  const { leaderEpoch } = c.cluster.partition('t')
  await c.scrub(1, 2, 3)
  assert.deepEqual([c.values(1), c.values(2), c.values(3)], [ALL, ALL, ALL])
  assert.deepEqual([c.cluster.state('t'), c.cluster.partition('t').leaderEpoch], ['1: 1,2,3', leaderEpoch])
  assert.deepEqual(
    c.status(1).repairs.flatMap(({ ranges }) => ranges),
    [range(4, 6), range(9, 10)],
  )
  assert.equal(c.lines(2, /^found damage|^repaired a replica/).length, 2)
  await c.produce('next')
  await c.restart(2, () => {})
  await c.scrub(2)
  assert.deepEqual([c.repairs(2), c.values(2)], [[], [...ALL, 'next']])
})

test('a leader that has lost its first segments gets them back, and no follower deletes them', async t => {
  const c = await DamagedCluster.start(t)
  await c.restart(1, () => [0, 4].map(offset => c.node(1).disk.remove(c.fileOf(offset))))
  await c.whenRepaired(1)
  assert.deepEqual([c.repairs(1), c.values(1), c.values(2)], [['0-7 from 2'], ALL, ALL])
})

test('a follower that refuses a batch makes its leader repair it', async t => {
  // Damage in turn the batch's value, base offset, length and leader epoch.
  for (const at of [undefined, 6, 10, 14]) {
    const c = await DamagedCluster.start(t)
    await c.restart(2, () => {
      c.flip(1, 5, at)
      for (const offset of [4, 8]) c.node(2).disk.remove(c.fileOf(offset))
    })
    await c.cluster.until(() => c.cluster.state('t') === '1: 1,2,3' && c.log(2).logEndOffset === 12)
    assert.deepEqual([c.repairs(1), c.values(2)], [['5 from 3'], ALL])
  }
})

test('a repair waits for the only intact replica, and consumers get an error that they retry', async t => {
  const c = await DamagedCluster.start(t)
  await c.stop(2)
  for (const id of [1, 3]) c.flip(id, 5)
  await c.scrub(1)
  await c.cluster.clock.advance(20_000)
  const { reason, ...damaged } = c.status(1).damaged[0]!
  assert.deepEqual(damaged, {
    topic: 't',
    partition: 0,
    ranges: [range(5, 6)],
    missing: [range(5, 6)],
    unreachable: [2],
    obstacle: '',
  })
  assert.match(reason, /04\.log is damaged at byte/)
  assert.deepEqual([await c.fetchError(1, 5), await c.fetchError(1, 6)], [ErrorCode.KAFKA_STORAGE_ERROR, 0])
  assert.deepEqual([c.cluster.state('t'), c.lines(1, /no replica has/)], ['1: 1,3', []])
  await c.cluster.finish(c.node(2).start())
  assert.ok((await c.whenRepaired(1)) < 2000)
  await c.whenRepaired(3)
  assert.deepEqual([c.values(1), c.values(3)], [ALL, ALL])
})

test('records that no replica has are kept until an operator gives up exactly those', async t => {
  const c = await DamagedCluster.start(t)
  for (const id of [1, 2, 3]) for (const offset of [5, 6]) c.flip(id, offset)
  await c.scrub(1, 2, 3)
  await c.cluster.clock.advance(5000)
  assert.deepEqual([await c.fetchError(1, 5), c.cluster.state('t')], [ErrorCode.CORRUPT_MESSAGE, '1: 1,2,3'])
  assert.deepEqual(c.lines(1, /^no replica has.*give-up-damaged --topic t --partition 0/).length, 1)
  const giveUp = (id: number, to: number) =>
    c.ask(id, { action: 'give-up', topic: 't', partition: 0, ranges: [range(5, to)] })
  await giveUp(1, 6)
  await c.cluster.clock.advance(500)
  assert.equal(c.status(1).damagedCount, 1)
  for (const id of [1, 2, 3]) await giveUp(id, 7)
  for (const id of [1, 2, 3]) await c.whenRepaired(id)
  await c.scrub(1, 2, 3)
  for (const id of [1, 2, 3]) assert.deepEqual([c.values(id), c.status(id).repairCount], [ALL.toSpliced(5, 2), 1])
  assert.deepEqual([c.status(1).repairs[0]!.givenUp, await c.fetchError(1, 5)], [[range(5, 7)], 0])
  assert.deepEqual([c.partition(1).directory.setAside.entries[0]!.kind, c.partition(1).isBeyondRepair], ['loss', false])
  assert.deepEqual(
    [typeof (await giveUp(1, 7)), await c.ask(1, { action: 'melt' })],
    ['object', ErrorCode.INVALID_REQUEST],
  )
})

test('a leader whose repair takes long is handed over, and rejoins the ISR afterwards', async t => {
  const c = await DamagedCluster.start(t)
  const { promise: held, resolve: release } = Promise.withResolvers<void>()
  const repairs = c.repairer(2)
  const answer = repairs.answer.bind(repairs)
  repairs.answer = question => (question.action === 'read' ? held.then(() => answer(question)) : answer(question))
  c.flip(1, 5)
  await c.scrub(1)
  assert.deepEqual([c.cluster.state('t'), c.status(1).damaged[0]!.missing], ['1: 1,2,3', []])
  await c.cluster.until(() => c.cluster.state('t') === '2: 2,3', 2000)
  await c.produce('next')
  release()
  await c.cluster.until(() => c.cluster.state('t') === '2: 1,2,3' && c.values(1).length > ALL.length)
  assert.deepEqual([c.values(1), c.lines(1, /because of damage/).length], [[...ALL, 'next'], 1])
})

test('a damaged leader is handed over only when its followers have its records with acks=1', async t => {
  const c = await DamagedCluster.start(t)
  const followers = [2, 3].map(id => ({ replicas: c.replicas(id), partition: c.partition(id) }))
  for (const { replicas, partition } of followers) {
    c.repairer(replicas.nodeId).answer = () => new Promise(() => {})
    replicas.cluster!.fetchers.stop(partition)
  }
  const batch = batchOf({ values: ['only here'], keys: ['k'], timestamp: c.cluster.clock.wallTime() })
  await c.cluster.ask(1, [Produce, 9], produceRequest(batch, { acks: 1 }))
  c.flip(1, 5)
  c.log(1).state.environment.suspect(c.fileOf(5))
  await c.cluster.until(() => c.repairer(1).isOut(c.partition(1)))
  await c.cluster.clock.advance(3000)
  assert.equal(c.cluster.partition('t').leader, 1)

  for (const { replicas, partition } of followers) replicas.cluster!.follow([partition], replicas.image!)
  await c.cluster.until(() => c.cluster.partition('t').leader === 2, 2000)
  assert.equal(c.values(2).at(-1), 'only here')
})

test('a damaged replica is not handed over again and again once its directory has failed', async t => {
  const c = await DamagedCluster.start(t)
  for (const id of [2, 3]) c.repairer(id).answer = () => new Promise(() => {})
  c.flip(1, 5)
  c.log(1).state.environment.suspect(c.fileOf(5))
  await c.cluster.until(() => c.repairer(1).damaged().length > 0)
  // Take the replica offline locally, before the controller has heard of the failure.
  Object.defineProperty(c.partition(1), 'isOffline', { value: true })
  await c.cluster.clock.advance(3000)
  assert.deepEqual([c.repairer(1).damaged().length, c.lines(1, /because of damage/)], [1, []])
})

test('a damaged replica stays in the ISR if producers need it, unless it blocks their commits', async t => {
  const c = await DamagedCluster.start(t, { 'min.insync.replicas': '3' })
  for (const id of [2, 3]) c.repairer(id).answer = () => new Promise(() => {})
  c.flip(1, 5)
  c.log(1).state.environment.suspect(c.fileOf(5))
  await c.cluster.clock.advance(3000)
  const repairs = c.repairer(1)
  assert.deepEqual([c.cluster.state('t'), repairs.damaged().length], ['1: 1,2,3', 1])
  const outAt = (highWatermark: number) => repairs.isOut(pretendHighWatermark(c.partition(1), highWatermark))
  assert.deepEqual([outAt(5), outAt(6), outAt(12)], [true, false, false])
})

test('a wrong suspicion is no repair, and a deleted topic ends its repair', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  const suspect = () => c.log(1).state.environment.suspect(c.fileOf(4))
  for (let round = 0; round < 10; round++) {
    suspect()
    await c.cluster.clock.advance(100)
  }
  assert.deepEqual(
    [c.status(1).checkedBytes, c.status(1).damagedCount, c.repairer(1).damaged()],
    [4 * c.batchBytes, 0, []],
  )
  await c.cluster.clock.advance(5000)
  assert.deepEqual([c.status(1).checkedBytes, c.status(1).repairCount], [8 * c.batchBytes, 0])
  c.flip(1, 5)
  await c.scrub(1)
  assert.equal(c.status(1).damagedCount, 1)
  await c.cluster.ask(3, [DeleteTopics, 5], { topicNames: ['t'], timeoutMs: 1000 })
  await c.cluster.until(() => c.status(1).damagedCount === 0)
})

test('a bit that reads wrong only once needs no other replica', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  c.flip(1, 5)
  await c.scrub(1)
  c.flip(1, 5)
  await c.whenRepaired(1)
  assert.deepEqual([c.values(1), c.partition(1).directory.setAside.entries], [ALL, []])
})

test('a move to another directory starts again after a repair', async t => {
  const c = await DamagedCluster.start(t, {}, { 'log.dirs': '/a,/b' })
  const { directories, futures } = c.replicas(2)
  const from = c.partition(2).directory
  const to = directories.find(directory => directory !== from)!
  c.node(2)
    .disk.open(c.fileOf(5).replace('/a', from.path))
    .writeAt(c.batchBytes + 70, Buffer.from('?'))
  futures.move(c.partition(2), to)
  await c.cluster.until(() => c.partition(2).directory === to)
  assert.deepEqual([c.repairs(2), c.values(2)], [['5 from 1'], ALL])
})

test('the status lists only the last 100 repairs', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  const report = { topic: 't', reason: '', ranges: [], sources: [], givenUp: [], timeMs: 0 }
  for (let partition = 0; partition <= 100; partition++) c.repairer(1).addReport({ ...report, partition })
  const { repairs, repairCount } = c.status(1)
  assert.deepEqual([repairCount, repairs.length, repairs[0]!.partition], [101, 100, 1])
})

test('new damage is repaired at once, although other damage of the replica has to wait', async t => {
  const c = await DamagedCluster.start(t)
  for (const id of [1, 2, 3]) c.flip(id, 5)
  await c.scrub(1)
  await c.cluster.clock.advance(60_000)
  c.flip(1, 1)
  await c.scrub(1)
  const missing = () => c.status(1).damaged.map(one => [one.ranges, one.missing])
  assert.deepEqual(missing(), [[[range(5, 6)], [range(5, 6)]]])
  c.repairer(1).retry()
  assert.deepEqual(missing(), [[[range(5, 6)], []]])
})

test('a scrub restores a damaged topic id, which would make the log a stray at the next start', async t => {
  const c = await DamagedCluster.start(t)
  const path = '/a/t-0/partition.metadata'
  const { disk } = c.node(2)
  const intact = disk.readFile(path)
  disk.open(path).writeAt(30, Buffer.from('????'))
  await c.scrub(2)
  assert.deepEqual(disk.readFile(path), intact)
})

test('a false suspicion ends although the scrubber examines its segment all the time', async t => {
  const c = await DamagedCluster.start(
    t,
    {},
    { 'log.scrub.bytes.per.second': '4000000', 'log.scrub.interval.ms': '500' },
  )
  c.log(2).state.environment.suspect(c.fileOf(4))
  c.flip(2, 1)
  await c.whenRepaired(2)
  assert.deepEqual(c.repairs(2), ['1 from 1'])
})

test('a follower complains about one partition at most every 5 s', async t => {
  const c = await DamagedCluster.start(t)
  const answer = t.mock.method(c.repairer(1), 'answer')
  const counts: number[] = []
  for (const ms of [1000, 3999, 1, 100]) {
    c.repairer(2).complain(c.partition(2))
    await c.cluster.clock.advance(ms)
    counts.push(answer.mock.calls.filter(call => call.arguments[0].action === 'check').length)
  }
  assert.deepEqual(counts, [1, 1, 1, 2])
})

test('at most two replicas of a directory are repaired at a time', async t => {
  const c = await DamagedCluster.start(t)
  await c.cluster.createTopic('u', [[1], [1], [1]])
  const ends: (() => void)[] = []
  const attempt = () => new Promise<boolean>(resolve => ends.push(() => resolve(true)))
  t.mock.method(ReplicaRepair.prototype, 'attempt', attempt)
  for (const index of [0, 1, 2]) suspectOffset(c.replicas(1).partitionOf('u', index).log, 0)
  await c.cluster.clock.advance(100)
  assert.equal(ends.length, 2)
  ends[0]!()
  await c.cluster.clock.advance(10)
  assert.equal(ends.length, 3)
})

test('a follower that has given up fetches again after its repair', async t => {
  const c = await DamagedCluster.start(t)
  const { cluster } = c.replicas(2)
  t.mock.method(cluster!.fetchers, 'hasFailed', () => true, { times: 1 })
  const [stop, follow] = [t.mock.method(cluster!.fetchers, 'stop'), t.mock.method(cluster!, 'follow')]
  c.flip(2, 5)
  await c.scrub(2)
  assert.deepEqual([stop.mock.callCount(), follow.mock.callCount()], [1, 1])
})

test('no segment is replaced while the log is compacted', async t => {
  const c = await DamagedCluster.start(t)
  c.log(2).state.beginCompacting()
  c.flip(2, 5)
  await c.scrub(2)
  assert.deepEqual([c.repairs(2), c.status(2).damagedCount], [[], 1])
  c.log(2).state.endCompacting()
  await c.whenRepaired(2)
})

test('the status has the damage of the metadata log, and the doubts of a scrub that could not check it', async t => {
  const c = await DamagedCluster.start(t)
  const repairs = c.repairer(1)
  t.mock.getter(MetadataScrubber.prototype, 'damage', () => 'it is torn')
  t.mock.method(MetadataScrubber.prototype, 'scrub', () => Promise.reject(new Error('unreadable')))
  repairs.scrubber.request(null)
  await c.cluster.until(() => !c.status(1).requested.isRunning)
  const { damaged, doubts } = c.status(1)
  assert.deepEqual(
    [damaged.map(({ topic, reason }) => `${topic}: ${reason}`), doubts],
    [['__cluster_metadata: it is torn'], ['could not check its metadata log']],
  )
})

test('a scrub says so if no other replica answers', async t => {
  const c = await DamagedCluster.start(t)
  for (const id of [2, 3]) c.node(id).kill()
  await c.scrub(1)
  assert.deepEqual(c.status(1).doubts, ['could not compare t-0, because no other replica answered'])
})

test('a producer is told to retry, not that its batch is corrupt, if a file of the log is damaged', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  t.mock.method(c.log(1), 'prepare', () =>
    Promise.reject(c.log(1).state.environment.failRead('', new DamageError('', ''))),
  )
  assert.equal(await c.cluster.produce(1, 't', 0, 1000, batchOf({ values: ['v'] })), ErrorCode.KAFKA_STORAGE_ERROR)
})
