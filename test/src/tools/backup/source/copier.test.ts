import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import { Copier, reportUnsaved } from '#src/tools/backup/source/copier.js'
import { restartRepaired, skipUnreadable } from '#src/tools/backup/source/unreadable.js'
import { Report } from '#src/tools/transfer/report.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { textsOf } from '../../problems.js'
import { HOUR_MS, ModelCluster } from '../model-cluster.js'
import { answer, fill, partsOf, refused } from './parts.js'

type FetchRequest = { maxWaitMs: number; topics: { partitions: { fetchOffset: number }[] }[] }

/**
 * Begins a backup attempt, and samples the end offsets.
 * The returned `fetches` lists the offset of each later fetch.
 */
async function sampled(cluster: ModelCluster, choices?: Parameters<typeof partsOf>[1]) {
  const parts = await partsOf(cluster, choices)
  const copier = new Copier(parts)
  const { logs } = parts.partitions
  const fetches: number[] = []
  answer<FetchRequest>(cluster, 'Fetch', ({ topics, maxWaitMs }, pass) => {
    if (maxWaitMs > 0) fetches.push(topics[0]!.partitions[0]!.fetchOffset)
    return pass()
  })
  await copier.beginCut(logs)
  await copier.sample(logs, 0)
  const reasons = () => String([...parts.partitions.unavailable.values()])
  const volatile = () => copier.volatileLogs.map(({ name }) => name)
  return { ...parts, copier, logs, log: logs[0]!, fetches, reasons, volatile, copy: () => copier.copy(logs) }
}

/** Returns a cluster with one partition, which sends only one batch per fetch. */
function clusterWith(texts: string, options: Record<string, string> = {}) {
  const cluster = Object.assign(new ModelCluster(), { responseBytes: 1 })
  return { cluster, source: fill(cluster.create('t', 1, options)[0], ...texts.split(' ')) }
}

test('urgent copies are held until the next ordinary copy, and progress is told after each response', async () => {
  const { cluster, source } = clusterWith('a b')
  const parts = await partsOf(cluster)
  let count = 0
  const copier = new Copier({ ...parts, onProgress: () => count++ })
  const { logs } = parts.partitions
  copier.markVolatile(logs[0]!)
  let requests = 0
  cluster.before = api => api === 'ListOffsets' && requests++
  await copier.catchUp()
  assert.deepEqual(parts.written, [])
  assert.equal(count, 2)
  assert.equal(requests, 2)
  assert.equal(logs[0]!.holes.digest, null)
  fill(source, 'c')
  await copier.copy(logs)
  assert.deepEqual(parts.written, ['t-0 0..1', 't-0 1..2'])
})

test('a partition that is truncated during each catch-up is given up after four', async () => {
  const { cluster, source } = clusterWith('a b c d e f')
  const { copier, log, report } = await sampled(cluster)
  copier.markVolatile(log)
  cluster.errorOf = api => (api === 'Fetch' && source.end-- ? ErrorCode.OFFSET_OUT_OF_RANGE : 0)
  await copier.catchUp()
  assert.equal(source.end, 2)
  assert.equal(log.sampleCount, 0)
  assert.deepEqual(report.notes, [])
})

test('a log whose end has moved back starts anew, and is not sampled again in that attempt', async () => {
  for (const isCopied of [true, false]) {
    const { cluster, source } = clusterWith('a b')
    const { copier, logs, log, copy, report } = await sampled(cluster)
    if (isCopied) await copy()
    await copier.sample(logs, 1)
    assert.equal(log.sampleCount, 2)
    source.end = 1
    for (const slot of [2, 3]) await copier.sample(logs, slot)
    await copy()
    const notes = isCopied ? ['t-0 no longer has the records before offset 2 that were saved.'] : []
    assert.equal(log.offset, 0)
    assert.equal(log.sampleCount, 0)
    assert.deepEqual(report.notes, notes)
  }
})

for (const { title, isFirst = false, start, problems = [], volatile = [] } of [
  { title: 'records that are deleted after a backup has them are no loss', start: 1 },
  { title: 'records that are deleted before the first backup are no loss', isFirst: true, start: 2 },
  {
    title: 'records that are deleted before a later backup has them are reported, and make their topic urgent',
    start: 2,
    problems: ['t-0: offsets 1 to 1 were deleted before they were saved.'],
    volatile: ['t-0'],
  },
]) {
  test(title, async () => {
    const { cluster, source } = clusterWith('a')
    const base = await cluster.backUp(new MemoryStore())
    fill(source, 'b', 'c').start = start
    const found = await sampled(cluster, isFirst ? {} : { base })
    assert.deepEqual(textsOf(found.report.problems), problems)
    assert.deepEqual(found.volatile(), volatile)
    assert.equal(found.log.startOffset, start)
  })
}

test('records that Kafka Streams has purged are not reported', () => {
  const report = new Report()
  reportUnsaved(report, { topic: 'app-x-repartition', partition: 0 }, 0, 5)
  assert.deepEqual(report.problems, [])
})

for (const { title, ageMs = 0, start, isFailing = false, losses } of [
  { title: 'has no loss if it starts at offset 0', start: 0, losses: 0 },
  { title: 'has no loss if its first record is older than the last backup', start: 1, ageMs: 1, losses: 0 },
  { title: 'has a loss if its first record is as new as the last backup', start: 1, losses: 1 },
  { title: 'has a loss if all its records are deleted', start: 2, ageMs: 1, losses: 1 },
  { title: 'has a loss if the age of its first record is unknown', start: 1, ageMs: 1, isFailing: true, losses: 1 },
]) {
  test(`a new partition ${title}`, async () => {
    const cluster = new ModelCluster()
    const base = await cluster.backUp(new MemoryStore())
    fill(Object.assign(cluster.create('t')[0]!, { timestamp: base.timeMs - ageMs }), 'a', 'b').start = start
    let requests = 0
    cluster.before = api => api === 'ListOffsets' && ++requests === 2 && isFailing && assert.fail(refused(-1))
    const { report } = await sampled(cluster, { base })
    assert.equal(report.problems.length, losses)
    assert.equal(requests, start === 0 ? 2 : 3)
  })
}

/** Copies a partition of two records, whose source changes after the sample and answers each fetch as out of range. */
async function copyOutOfRange(changes: { start?: number; end?: number; epoch?: number }) {
  const { cluster, source } = clusterWith('a b')
  const { log, copy, reasons, volatile } = await sampled(cluster)
  cluster.errorOf = api => {
    Object.assign(source, changes)
    return api === 'Fetch' ? ErrorCode.OFFSET_OUT_OF_RANGE : 0
  }
  await copy()
  const { offset, sampleCount, isOvertaken } = log
  return { offset, sampleCount, isOvertaken, volatile: volatile(), reasons: reasons() }
}

test('after a fetch out of range, a log skips the deleted records and becomes urgent', async () => {
  const skipped = { offset: 2, sampleCount: 1, isOvertaken: true, volatile: ['t-0'], reasons: '' }
  assert.deepEqual(await copyOutOfRange({ start: 2 }), skipped)
})

test('after a fetch out of range, a log starts anew if the source is shorter or has a new leader epoch', async () => {
  const restarted = { offset: 0, sampleCount: 0, isOvertaken: false, volatile: [], reasons: '' }
  assert.deepEqual(await copyOutOfRange({ end: 0 }), restarted)
  assert.deepEqual(await copyOutOfRange({ epoch: 1 }), restarted)
})

for (const [condition, changes] of Object.entries({
  'its offsets are unchanged': {},
  'its start is unknown': { start: -1 },
  'its end is unknown': { end: -1 },
})) {
  test(`after a fetch out of range, a partition is unavailable if ${condition}`, async () => {
    const { reasons, ...log } = await copyOutOfRange(changes)
    assert.deepEqual(log, { offset: 0, sampleCount: 1, isOvertaken: false, volatile: [] })
    assert.match(reasons, /^t-0: OFFSET_NOT_AVAILABLE/)
  })
}

test('a log is not given up under a new leader that cannot tell its end', async () => {
  const { cluster, source } = clusterWith('a b')
  const { log, copy } = await sampled(cluster)
  cluster.errorOf = api =>
    api === 'Fetch' && Object.assign(source, { end: -1, epoch: 1 }) ? ErrorCode.OFFSET_OUT_OF_RANGE : 0
  await copy()
  assert.equal(log.sampleCount, 1)
})

test('a throttled response is no error, and two empty ones in a row raise no question', async () => {
  const { cluster, source } = clusterWith('a b')
  const { copy, fetches, written } = await sampled(cluster)
  cluster.errorOf = () => (fetches.length <= 30 ? ErrorCode.THROTTLING_QUOTA_EXCEEDED : 0)
  source.isSilent = () => fetches.length % 3 > 0
  cluster.before = api => assert.equal(api, 'Fetch')
  await copy()
  assert.equal(fetches.length, 36)
  assert.deepEqual(written, ['t-0 0..1', 't-0 1..2'])
})

test('an empty response counts only for the first partition of its request', async () => {
  const { cluster } = clusterWith('a b c d e')
  fill(cluster.create('u')[0], 'x')
  const { copy, written } = await sampled(cluster)
  cluster.before = api => assert.equal(api, 'Fetch')
  await copy()
  assert.equal(written.at(-1), 'u-0 0..1')
})

for (const { title, highWatermark, startsAnew, fetchCount } of [
  { title: 'a lower high watermark shows a lost tail', highWatermark: 0, startsAnew: true, fetchCount: 3 },
  { title: 'the same high watermark shows a silent source', highWatermark: 1, startsAnew: false, fetchCount: 23 },
  { title: 'an unknown high watermark shows no lost tail', highWatermark: -1, startsAnew: false, fetchCount: 23 },
]) {
  test(`after three empty responses, ${title}`, async () => {
    const { cluster } = clusterWith('a')
    cluster.isKafka4 = true
    const partitions = [{ partitionIndex: 0, errorCode: 0, highWatermark, divergingEpoch: {} }]
    answer(cluster, 'Fetch', () => ({ responses: [{ topic: 't', partitions }] }))
    const { copy, log, reasons, fetches } = await sampled(cluster)
    await copy()
    assert.equal(log.sampleCount, startsAnew ? 0 : 1)
    assert.equal(fetches.length, fetchCount)
    assert.match(reasons(), startsAnew ? /^$/ : /sends no records at offset 0/)
  })
}

test('a tail without batches is believed in Kafka 4 only if the user allows gaps', async () => {
  for (const allowGaps of [[], ['t']]) {
    const { cluster, source } = clusterWith('a')
    source.end = 5
    const manifest = await Object.assign(cluster, { isKafka4: true }).backUp(new MemoryStore(), { allowGaps })
    assert.equal(manifest.topics[0]!.partitions[0]!.endOffset, allowGaps.length > 0 ? 5 : 1)
  }
})

test('the batches before a damaged one are kept', async () => {
  const { cluster, source } = clusterWith('a b')
  cluster.responseBytes = Infinity
  const { copy, reasons, written, fetches } = await sampled(cluster)
  source.batches[1]!.bytes.fill(1, 65)
  await copy()
  assert.deepEqual(written, ['t-0 0..1'])
  assert.deepEqual(fetches, [0, 1])
  assert.match(reasons(), /^t-0/)
})

test('a batch that overlaps the saved ones is damaged, even if the source has deleted those', async () => {
  const { cluster, source } = clusterWith('a b c')
  source.write(['d', 'e', 'f'])
  fill(source, 'g')
  const { copy, reasons, written, fetches } = await sampled(cluster)
  source.batches[3]!.bytes.writeBigInt64BE(1n)
  cluster.before = () => fetches.includes(3) && Object.assign(source, { start: 3 })
  await copy()
  assert.deepEqual(written, ['t-0 0..1', 't-0 1..2', 't-0 2..3'])
  assert.match(reasons(), /the batch at offset 3 has a wrong base offset/)
})

test('damage beyond the sample does not matter', async () => {
  const { cluster, source } = clusterWith('a')
  cluster.responseBytes = Infinity
  const { copy, reasons, written, fetches } = await sampled(cluster)
  fill(source, 'b').batches[1]!.bytes.fill(1, 65)
  await copy()
  assert.deepEqual(written, ['t-0 0..1'])
  assert.deepEqual(fetches, [0])
  assert.equal(reasons(), '')
})

test('a fetch that has failed is repeated, after a check of the log if the source has no leader epochs', async () => {
  for (const isModern of [true, false]) {
    const { cluster } = clusterWith('a b')
    const { copy, fetches, written } = await sampled(Object.assign(cluster, { isModern }))
    cluster.before = api => api === 'Fetch' && fetches.length === 2 && assert.fail(refused(ErrorCode.NETWORK_EXCEPTION))
    await copy()
    assert.deepEqual(fetches, isModern ? [0, 1, 1] : [0, 1, 0, 1])
    assert.equal(written.length, 2)
  }
})

test('each response with records restarts the timeout, and an interruption stops the copy', async () => {
  const { cluster } = clusterWith([...'x'.repeat(30)].join(' '))
  const { copy, fetches, written, stop } = await sampled(cluster)
  cluster.errorOf = () => (fetches.length % 2 === 0 && written.length < 25 ? ErrorCode.KAFKA_STORAGE_ERROR : 0)
  cluster.before = () => fetches.at(-1) === 28 && stop.abort(new Error('stopped'))
  await assert.rejects(copy(), /stopped/)
  assert.equal(written.length, 28)
  assert.equal(new Set(fetches).size, 29)
})

/** Returns a cluster whose compacted partition has a gap at offset 1. Each fetch takes a day. */
function slowCompactedCluster(): ModelCluster {
  const { cluster, source } = clusterWith('a=1 b=1 b=2', { 'cleanup.policy': 'compact' })
  source.compact()
  cluster.before = api => api === 'Fetch' && (cluster.nowMs += 24 * HOUR_MS)
  return cluster
}

test('a first copy that may lack tombstones is read twice', async () => {
  const { copy, fetches, written, log } = await sampled(slowCompactedCluster())
  await copy()
  // The extra fetch at offset 2 checks that the batch after the compaction gap has a correct base offset.
  assert.deepEqual(fetches, [0, 1, 2, 0, 1, 2])
  assert.equal(written.length, 2)
  assert.equal(log.holes.mayLackTombstones, false)
})

test('a first copy whose second read fails starts anew at most three times', async () => {
  const cluster = slowCompactedCluster()
  const { copier, logs, log, copy, fetches, volatile, reasons } = await sampled(cluster)
  cluster.errorOf = api => (api === 'Fetch' && fetches.length % 4 === 0 ? ErrorCode.UNKNOWN_SERVER_ERROR : 0)
  const offsets: number[] = []
  for (let count = 0; count < 5; count++) {
    await copier.sample(logs, 0)
    await copy()
    offsets.push(log.offset)
  }
  assert.deepEqual(offsets, [0, 0, 0, 3, 3])
  assert.equal(fetches.length, 16)
  assert.deepEqual(volatile(), ['t-0'])
  assert.equal(reasons(), '')
  assert.ok(log.holes.mayLackTombstones && log.holes.digest !== null)
})

/** Makes fetches at the offsets in `bad` fail with `errorCode`. */
function damage(cluster: ModelCluster, bad: readonly number[], errorCode: number = ErrorCode.UNKNOWN_SERVER_ERROR) {
  answer<FetchRequest>(cluster, 'Fetch', ({ topics }, pass) => {
    const isBad = bad.includes(topics[0]!.partitions[0]!.fetchOffset)
    cluster.errorOf = api => (api === 'Fetch' && isBad ? errorCode : 0)
    return pass()
  })
}

/** Fills the partition up to offset 10, and copies it while some offsets are unreadable. Returns the saved offsets. */
async function savedOffsets(
  cluster: ModelCluster,
  { unreadable, errorCode, ...choices }: { unreadable: number[]; errorCode?: number; base?: BackupManifest },
) {
  const source = cluster.topics.get('t')!.logs[0]!
  while (source.end < 11) source.write(['x'])
  damage(cluster, unreadable, errorCode)
  const { copy, written } = await sampled(cluster, choices)
  await copy()
  return written.map(text => Number(text.split('..')[1]) - 1)
}

for (const { title, unreadable, saved } of [
  { title: 'skips unreadable ranges', unreadable: [1, 2, 3, 4, 6], saved: [0, 5, 7, 8, 9, 10] },
  { title: 'can skip to the last offset', unreadable: [9], saved: [0, 1, 2, 3, 4, 5, 6, 7, 8, 10] },
  { title: 'stops at the fifth unreadable range', unreadable: [1, 3, 5, 7, 9], saved: [0, 2, 4, 6, 8] },
  { title: 'skips nothing if the last offset is unreadable too', unreadable: [1, 10], saved: [0] },
]) {
  test(`a first copy ${title}`, async () => {
    assert.deepEqual(await savedOffsets(clusterWith('a').cluster, { unreadable }), saved)
  })
}

test('a first copy skips nothing that could hide a tombstone', async () => {
  const { cluster } = clusterWith('a', { 'cleanup.policy': 'compact' })
  assert.deepEqual(await savedOffsets(cluster, { unreadable: [1] }), [0])
})

const PRODUCER = { producerId: 7, producerEpoch: 0 }

function clusterWithTransaction() {
  const cluster = Object.assign(new ModelCluster(), { responseBytes: 1 })
  const source = cluster.create('t')[0]!
  source.write(['a'], { ...PRODUCER, isTransactional: true })
  return { cluster, source }
}

test('a first copy skips nothing that could hide the marker of an open transaction', async () => {
  assert.deepEqual(await savedOffsets(clusterWithTransaction().cluster, { unreadable: [1] }), [0])
})

test('a first copy skips an unreadable range after a committed transaction', async () => {
  const { cluster, source } = clusterWithTransaction()
  source.append(buildEndTransactionMarker({ ...PRODUCER, type: 'COMMIT', coordinatorEpoch: 0, timestamp: 1 }))
  assert.deepEqual(await savedOffsets(cluster, { unreadable: [2] }), [0, 1, 3, 4, 5, 6, 7, 8, 9, 10])
})

test('a first copy skips nothing after a network error', async () => {
  const { cluster } = clusterWith('a')
  assert.deepEqual(await savedOffsets(cluster, { unreadable: [1], errorCode: ErrorCode.NETWORK_EXCEPTION }), [0])
})

test('a later backup skips nothing', async () => {
  const { cluster } = clusterWith('a')
  const base = await cluster.backUp(new MemoryStore())
  assert.deepEqual(await savedOffsets(cluster, { unreadable: [1], base }), [])
})

for (const { title, failures, isChecking = false, unread } of [
  { title: 'an offset that can be read on the third attempt is not skipped', failures: 2, unread: null },
  { title: 'an offset is skipped after three failures', failures: 3, unread: { startOffset: 1, endOffset: 2 } },
  { title: 'nothing is skipped while the log is being checked', failures: 3, isChecking: true, unread: null },
]) {
  test(title, async () => {
    const { cluster, source } = clusterWith('a')
    const { copier, copy, logs, log, partitions, fetches, stop } = await sampled(cluster)
    await copy()
    fill(source, 'b', 'c')
    await copier.sample(logs, 1)
    log.needsCheck = isChecking
    const isFailing = () => fetches.at(-1) === 1 && fetches.filter(offset => offset === 1).length <= failures
    source.isSilent = isFailing
    cluster.before = () => isFailing() && fetches.length % 2 === 1 && assert.fail(refused(ErrorCode.NETWORK_EXCEPTION))
    await skipUnreadable(partitions, log)
    assert.deepEqual(log.unread, unread)
    stop.abort(new Error('stopped'))
    if (unread !== null) await assert.rejects(restartRepaired(partitions), /stopped/)
  })
}

test('a fetch names at most 500 partitions', async () => {
  const cluster = new ModelCluster()
  for (const log of cluster.create('t', 501)) fill(log, 'a').leader = 1
  const { copy, fetches, written } = await sampled(cluster)
  await copy()
  assert.equal(fetches.length, 2)
  assert.equal(written.length, 501)
})

test('a damaged batch is named as such, even after two empty responses', async () => {
  const { cluster, source } = clusterWith('a')
  const { copy, reasons, fetches } = await sampled(Object.assign(cluster, { isKafka4: true }))
  source.batches[0]!.bytes.fill(1, 65)
  source.isSilent = () => fetches.length < 3
  await copy()
  assert.match(reasons(), /has a wrong checksum/)
})

test('a catch-up waits for the start offsets, however slow they are', async () => {
  const { cluster, source } = clusterWith('a b')
  const { copier, log, fetches } = await sampled(cluster)
  copier.markVolatile(log)
  source.start = 1
  let requests = 0
  cluster.before = () => requests++ === 0 && new Promise(setImmediate)
  await copier.catchUp()
  assert.deepEqual(fetches, [1])
})

test('a log starts anew if the source ends before its position, although not before its sample', async () => {
  const { cluster, source } = clusterWith('a b c d')
  const { log, copy, reasons } = await sampled(cluster)
  await copy()
  Object.assign(log, { needsCheck: true }).setSample(0, 1)
  source.truncate(2)
  source.epoch = log.leaderEpoch
  await copy()
  assert.equal(log.offset, 0)
  assert.equal(reasons(), '')
})
