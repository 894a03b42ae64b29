import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { batchOf, records } from '../../storage/support.js'
import { range } from '../../support/fixtures/scrub-status.js'
import { ALL, DamagedCluster } from './support.js'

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
  await c.restart(1, () => c.node(1).disk.writeFile(c.fileOf(4), Buffer.alloc(4 * c.batchBytes)))
  await c.scrub(1)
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
  assert.equal(c.status(1).damagedCount, 1)
  await c.ask(1, { action: 'give-up', topic: 't', partition: 0, ranges: c.status(1).damaged[0]!.missing })
  await c.whenRepaired(1)
  assert.deepEqual(c.values(1), ALL.toSpliced(5, 1))
  assert.deepEqual(c.status(1).repairs[0]!.givenUp, [range(5, 6)])
})

test('the only replica skips a lost middle segment as Kafka does, and serves it again if it is put back', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  const saved = c.node(1).disk.readFile(c.fileOf(4))
  await c.restart(1, () => {
    removeSegments(c, 1, 4)
    c.setFreeBytes(1, 0)
  })
  await c.whenRepaired(1)
  assert.deepEqual(c.values(1), ALL.toSpliced(4, 4))
  assert.deepEqual(c.status(1).repairs[0]!.givenUp, [range(4, 8)])
  assert.equal(c.lines(1, /has lost records, which consumers now skip/)[0]!.level, 'error')

  await c.restart(1, () => c.node(1).disk.writeFile(c.fileOf(4), saved))
  await c.whenRepaired(1)
  assert.deepEqual(c.values(1), ALL)
})

test('the only replica skips the end of a segment that was cut within a batch, and sets that batch aside', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  await c.restart(1, () =>
    c
      .node(1)
      .disk.open(c.fileOf(4))
      .truncate(2 * c.batchBytes + 30),
  )
  await c.whenRepaired(1)
  const setAside = c.partition(1).directory.setAside.entries.map(({ kind, bytes }) => ({ kind, bytes }))
  assert.deepEqual(c.values(1), ALL.toSpliced(6, 2))
  assert.deepEqual(setAside, [{ kind: 'loss', bytes: 30 }])
})

test('if three replicas have lost the same middle segment, they wait for a person', async t => {
  const c = await DamagedCluster.start(t)
  for (const id of [1, 2, 3]) {
    removeSegments(c, id, 4)
    for (const segment of c.log(id).state.segments) segment.closeIdleFiles()
  }
  await c.scrub(1, 2, 3)
  await c.cluster.clock.advance(3000)
  assert.deepEqual(c.status(1).damaged[0]!.missing, [range(4, 8)])
})

test('a search by time in a damaged segment gets an error that clients retry, until no replica can help', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1, 2])
  const topics = [{ name: 't', partitions: [{ partitionIndex: 0, timestamp: 1 }] }]
  const search = async () =>
    (await c.cluster.ask(1, [ListOffsets, 5], { replicaId: -1, topics })).topics[0]!.partitions[0]!
  await c.stop(2)
  for (const id of [1, 2]) c.flip(id, 0)
  await c.scrub(1)
  assert.equal((await search()).errorCode, ErrorCode.KAFKA_STORAGE_ERROR)

  await c.cluster.finish(c.node(2).start())
  await c.cluster.until(() => c.partition(1).isBeyondRepair)
  assert.equal((await search()).errorCode, ErrorCode.CORRUPT_MESSAGE)
})

for (const [place, at] of Object.entries({ 'base offset': 6, length: 11, magic: 16, checksum: 18, value: 70 })) {
  test(`the only replica flips a bit of the ${place} back only when an operator chooses that`, async t => {
    const c = await DamagedCluster.start(t, {}, {}, [1])
    const intact = c.node(1).disk.readFile(c.fileOf(5))
    c.flip(1, 5, at, 4)
    const damaged = c.node(1).disk.readFile(c.fileOf(5))
    await c.scrub(1)
    assert.deepEqual(c.node(1).disk.readFile(c.fileOf(5)), damaged)
    assert.deepEqual(c.status(1).damaged[0]!.missing, [range(5, 6)])
    assert.match(c.guesses(1)[0]!.id, new RegExp(`^bit 2 of byte ${at} of the batch at offset 5 `))

    c.choose(1)
    await c.whenRepaired(1)
    assert.deepEqual(c.node(1).disk.readFile(c.fileOf(5)), intact)
  })
}

test('the only replica restores a leader epoch by itself, because its epoch history has the right one', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  const intact = c.node(1).disk.readFile(c.fileOf(5))
  c.flip(1, 5, 15, 4)
  await c.scrub(1)
  assert.deepEqual(c.node(1).disk.readFile(c.fileOf(5)), intact)
  assert.deepEqual(c.repairs(1), ['5 from '])
})

test('the choice of one guess does not apply another one', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  for (const offset of [1, 5]) c.flip(1, offset, undefined, 1)
  await c.scrub(1)
  c.choose(1, c.guesses(1).slice(1))
  await c.cluster.clock.advance(1000)
  assert.deepEqual(c.status(1).damaged[0]!.missing, [range(1, 2)])
})

test('a chosen guess is applied even if repairs are disabled', async t => {
  const c = await DamagedCluster.start(t, {}, { 'log.repair.enable': 'false' }, [1])
  c.flip(1, 5, undefined, 1)
  await c.scrub(1)
  c.choose(1)
  await c.whenRepaired(1)
  assert.deepEqual(c.values(1), ALL)
})

test('a chosen guess waits for a silent replica, unless the operator gives that replica up', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1, 2])
  await c.stop(2)
  c.flip(1, 5, undefined, 1)
  await c.scrub(1)
  c.choose(1)
  await c.cluster.clock.advance(1000)
  assert.deepEqual(c.status(1).damaged[0]!.unreachable, [2])

  c.choose(1, c.guesses(1), [2])
  await c.whenRepaired(1)
  assert.deepEqual(c.values(1), ALL)
})

test('other damaged replicas copy the batch that one replica has guessed', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1, 2])
  for (const id of [1, 2]) c.flip(id, 5, undefined, id)
  await c.scrub(1, 2)
  c.choose(1)
  await c.whenRepaired(2)
  assert.deepEqual({ values: c.values(2), repairs: c.repairs(2) }, { values: ALL, repairs: ['5 from 1'] })
})

async function withWrongOffset(t: TestContext): Promise<DamagedCluster> {
  const c = await DamagedCluster.start(t, { 'cleanup.policy': 'compact' }, { 'log.cleaner.enable': 'false' }, [1])
  c.flip(1, 3, 7, 4)
  await c.scrub(1)
  return c
}

test('a wrong base offset that waits for an operator is not taken for a gap of compaction', async t => {
  const c = await withWrongOffset(t)
  const [before, after] = c.guesses(1)[0]!.changes
  assert.match(`${before} ${after}`, /^Before: offset 7, .* After: {2}offset 3, /)
  assert.deepEqual(c.lines(1, /segments have changed/), [])
})

test('giving up drops a batch that has a guess, and does not apply the guess', async t => {
  const c = await withWrongOffset(t)
  await c.ask(1, { action: 'give-up', topic: 't', partition: 0, ranges: c.status(1).damaged[0]!.missing })
  await c.whenRepaired(1)
  assert.deepEqual(c.values(1), ALL.toSpliced(3, 1))
})

test('folders of two partitions that were swapped are put aside, and fetched again', async t => {
  const c = await DamagedCluster.start(t)
  await c.cluster.createTopic('u', [
    [1, 2, 3],
    [1, 2, 3],
  ])
  const logOf = (id: number, index: number) => c.replicas(id).partitionOf('u', index).log
  for (const value of ['first', 'second']) {
    for (const index of [0, 1]) {
      const batch = batchOf({ values: [`${value} of ${index}`], timestamp: c.cluster.clock.wallTime() })
      assert.equal(await c.cluster.produce(1, 'u', index, 60_000, batch), 0)
      logOf(2, index).roll(c.cluster.clock.wallTime())
    }
  }
  await c.restart(2, () => {
    const { disk } = c.node(2)
    disk.rename('/a/u-0', '/a/other')
    disk.rename('/a/u-1', '/a/u-0')
    disk.rename('/a/other', '/a/u-1')
  })
  await c.cluster.until(() => [0, 1].every(index => c.cluster.partition('u', index).isr.length === 3))
  assert.deepEqual(
    records(logOf(2, 0)).map(({ value }) => String(value)),
    ['first of 0', 'second of 0'],
  )
  assert.equal(c.lines(2, /stray log/).length, 2)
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

test('a file that is put back after its records were given up heals all replicas', async t => {
  const c = await DamagedCluster.start(t)
  const saved = c.node(2).disk.readFile(c.fileOf(4))
  for (const id of [1, 2, 3]) c.flip(id, 5)
  await c.scrub(1, 2, 3)
  for (const id of [1, 2, 3]) await c.ask(id, { action: 'give-up', topic: 't', partition: 0, ranges: [range(5, 6)] })
  await c.cluster.until(() => [1, 2, 3].every(id => c.status(id).damagedCount === 0))
  assert.deepEqual(c.values(2), ALL.toSpliced(5, 1))

  await c.restart(2, () => c.node(2).disk.writeFile(c.fileOf(4), saved))
  await c.whenRepaired(2)
  await c.cluster.until(() => c.cluster.state('t') === '1: 1,2,3')
  await c.scrub(1, 2, 3)
  for (const id of [1, 2, 3]) assert.deepEqual(c.values(id), ALL)
})

test('a larger file with the right offsets is replaced if the other replicas have all records', async t => {
  const c = await DamagedCluster.start(t)
  const batches = [4, 5, 6, 7].map(baseOffset =>
    batchOf({ values: ['of another log'], baseOffset, partitionLeaderEpoch: 0 }),
  )
  await c.restart(2, () => c.node(2).disk.writeFile(c.fileOf(4), Buffer.concat(batches)))
  await c.whenRepaired(2)
  assert.deepEqual(c.values(2), ALL)
})

test('the only replica skips the end of a file that is cut while it runs, even if repairs are disabled', async t => {
  const c = await DamagedCluster.start(t, {}, { 'log.repair.enable': 'false' }, [1])
  c.node(1)
    .disk.open(c.fileOf(4))
    .truncate(2 * c.batchBytes + 30)
  await c.scrub(1)
  await c.whenRepaired(1)
  assert.deepEqual(c.values(1), ALL.toSpliced(6, 2))
})

test('a leader epoch that waits to be restored is not reported as a loss', async t => {
  const c = await DamagedCluster.start(t, {}, { 'log.repair.enable': 'false' }, [1])
  c.flip(1, 1)
  c.flip(1, 5, 15, 4)
  await c.scrub(1)
  const { missing, obstacle } = c.status(1).damaged[0]!
  assert.deepEqual({ missing, obstacle }, { missing: [range(1, 2)], obstacle: 'log.repair.enable is false' })
})

test('the only replica keeps a damaged batch before the place where its open file is cut', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  const { disk } = c.node(1)
  c.flip(1, 5)
  disk.open(c.fileOf(4)).truncate(2 * c.batchBytes)
  await c.scrub(1)
  assert.deepEqual(c.status(1).damaged[0]?.missing, [range(5, 8)])
  assert.equal(disk.fileSize(c.fileOf(4)), 2 * c.batchBytes)
})

test('the only replica serves a batch with a wrong leader epoch while its repair waits, but no wrong checksum', async t => {
  const c = await DamagedCluster.start(t, {}, { 'log.repair.enable': 'false' }, [1])
  c.flip(1, 1, 15, 4)
  c.flip(1, 2)
  c.flip(1, 5, 15, 4)
  await c.scrub(1)
  assert.deepEqual(c.status(1).damaged[0]?.ranges, [range(1, 3), range(5, 6)])
  assert.deepEqual(c.values(1, 3), ALL.slice(3))
  assert.equal(await c.fetchError(1, 5), ErrorCode.NONE)
  assert.equal(await c.fetchError(1, 2), ErrorCode.CORRUPT_MESSAGE)
})

test('one of several replicas serves no batch with a wrong leader epoch', async t => {
  const c = await DamagedCluster.start(t, {}, { 'log.repair.enable': 'false' })
  c.flip(1, 5, 15, 4)
  await c.scrub(1)
  assert.throws(() => c.values(1, 5), /has the leader epoch 4/)
})

test('a follower goes on after its leader has repaired a base offset that went backwards', async t => {
  const c = await DamagedCluster.start(t)
  await c.restart(3, async () => {
    c.roll([1])
    await c.produce('last')
    c.flip(1, 12, 7, 8)
  })
  await c.whenRepaired(1)
  await c.cluster.clock.advance(3000)
  assert.deepEqual(c.values(3), [...ALL, 'last'])
})

test('three flipped bits that look like a fourth one reach no consumer', async t => {
  const c = await DamagedCluster.start(t, {}, {}, [1])
  c.roll([1])
  await c.produce('x'.repeat(2000))
  for (const bit of [0, 767, 2524]) c.flip(1, 12, 800 + (bit >> 3), 1 << (bit & 7))
  const damaged = c.node(1).disk.readFile(c.fileOf(12))
  await c.scrub(1)
  assert.equal(await c.fetchError(1, 12), ErrorCode.CORRUPT_MESSAGE)
  assert.deepEqual(c.node(1).disk.readFile(c.fileOf(12)), damaged)
})
