import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { Copier, reportUnsaved } from '#src/tools/backup/source/copier.js'
import { restartRepaired, skipUnreadable } from '#src/tools/backup/source/unreadable.js'
import { Report } from '#src/tools/transfer/report.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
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
  assert.deepEqual([parts.written, count, requests, logs[0]!.holes.digest], [[], 2, 2, null])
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
  assert.deepEqual([source.end, log.sampleCount, report.notes], [2, 0, []])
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
    assert.deepEqual([log.offset, log.sampleCount, report.notes], [0, 0, notes])
  }
})

test('records that are deleted before a later backup has them are reported, and make their topic urgent', async () => {
  for (const [isFirst, start, problems, volatile] of [
    [false, 1, [], []],
    [false, 2, ['t-0: offsets 1 to 1 were deleted before they were saved.'], ['t-0']],
    [true, 2, [], []],
  ] as const) {
    const { cluster, source } = clusterWith('a')
    const base = await cluster.backUp(new MemoryStore())
    fill(source, 'b', 'c').start = start
    const found = await sampled(cluster, isFirst ? {} : { base })
    assert.deepEqual([found.report.problems, found.volatile(), found.log.startOffset], [problems, volatile, start])
  }
  const report = new Report()
  reportUnsaved(report, { topic: 'app-x-repartition', partition: 0 }, 0, 5)
  assert.deepEqual(report.problems, [])
})

test('the missing start of a new partition is a loss, unless its first record is older than the last backup', async () => {
  for (const [ageMs, start, isFailing, count] of [
    [1, 1, false, 0],
    [0, 1, false, 1],
    [1, 2, false, 1],
    [1, 1, true, 1],
    [0, 0, false, 0],
  ] as const) {
    const cluster = new ModelCluster()
    const base = await cluster.backUp(new MemoryStore())
    fill(Object.assign(cluster.create('t')[0]!, { timestamp: base.timeMs - ageMs }), 'a', 'b').start = start
    let requests = 0
    cluster.before = api => api === 'ListOffsets' && ++requests === 2 && isFailing && assert.fail(refused(-1))
    const { report } = await sampled(cluster, { base })
    assert.deepEqual([report.problems.length, requests], [count, start === 0 ? 2 : 3])
  }
})

test('a fetch out of range means deleted records, a lost tail, or a lost segment', async () => {
  for (const [changes, expected, reason] of [
    [{ start: 2 }, [2, 1, true, ['t-0']], /^$/],
    [{ end: 0 }, [0, 0, false, []], /^$/],
    [{ epoch: 1 }, [0, 0, false, []], /^$/],
    [{}, [0, 1, false, []], /^t-0: OFFSET_NOT_AVAILABLE/],
    [{ start: -1 }, [0, 1, false, []], /^t-0: OFFSET_NOT_AVAILABLE/],
    [{ end: -1 }, [0, 1, false, []], /^t-0: OFFSET_NOT_AVAILABLE/],
  ] as const) {
    const { cluster, source } = clusterWith('a b')
    const { log, copy, reasons, volatile } = await sampled(cluster)
    cluster.errorOf = api => {
      Object.assign(source, changes)
      return api === 'Fetch' ? ErrorCode.OFFSET_OUT_OF_RANGE : 0
    }
    await copy()
    assert.deepEqual([log.offset, log.sampleCount, log.isOvertaken, volatile()], expected, JSON.stringify(changes))
    assert.match(reasons(), reason)
  }
})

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
  assert.deepEqual([fetches.length, written], [36, ['t-0 0..1', 't-0 1..2']])
})

test('an empty response counts only for the first partition of its request', async () => {
  const { cluster } = clusterWith('a b c d e')
  fill(cluster.create('u')[0], 'x')
  const { copy, written } = await sampled(cluster)
  cluster.before = api => assert.equal(api, 'Fetch')
  await copy()
  assert.equal(written.at(-1), 'u-0 0..1')
})

test('after three empty responses, the high watermark tells a lost tail from a silent one', async () => {
  for (const [highWatermark, sampleCount, reason] of [
    [0, 0, /^$/],
    [1, 1, /sends no records at offset 0/],
    [-1, 1, /sends no records at offset 0/],
  ] as const) {
    const { cluster } = clusterWith('a')
    cluster.isKafka4 = true
    const partitions = [{ partitionIndex: 0, errorCode: 0, highWatermark, divergingEpoch: {} }]
    answer(cluster, 'Fetch', () => ({ responses: [{ topic: 't', partitions }] }))
    const { copy, log, reasons, fetches } = await sampled(cluster)
    await copy()
    assert.deepEqual([log.sampleCount, fetches.length], [sampleCount, sampleCount === 0 ? 3 : 23])
    assert.match(reasons(), reason)
  }
})

test('a tail without batches is believed in Kafka 4 only if the user allows gaps', async () => {
  for (const allowGaps of [[], ['t']]) {
    const { cluster, source } = clusterWith('a')
    source.end = 5
    const manifest = await Object.assign(cluster, { isKafka4: true }).backUp(new MemoryStore(), { allowGaps })
    assert.equal(manifest.topics[0]!.partitions[0]!.endOffset, allowGaps.length > 0 ? 5 : 1)
  }
})

test('the batches before a damaged one are kept, and damage beyond the sample does not matter', async () => {
  for (const isSampled of [true, false]) {
    const { cluster, source } = clusterWith(isSampled ? 'a b' : 'a')
    cluster.responseBytes = Infinity
    const { copy, reasons, written, fetches } = await sampled(cluster)
    if (!isSampled) fill(source, 'b')
    source.batches[1]!.bytes.fill(1, 65)
    await copy()
    assert.deepEqual(
      [written, reasons().startsWith('t-0'), fetches],
      [['t-0 0..1'], isSampled, isSampled ? [0, 1] : [0]],
    )
  }
})

test('a fetch that has failed is repeated, after a check of the log if the source has no leader epochs', async () => {
  for (const isModern of [true, false]) {
    const { cluster } = clusterWith('a b')
    const { copy, fetches, written } = await sampled(Object.assign(cluster, { isModern }))
    cluster.before = api => api === 'Fetch' && fetches.length === 2 && assert.fail(refused(ErrorCode.NETWORK_EXCEPTION))
    await copy()
    assert.deepEqual([fetches, written.length], [isModern ? [0, 1, 1] : [0, 1, 0, 1], 2])
  }
})

test('each response with records restarts the timeout, and an interruption stops the copy', async () => {
  const { cluster } = clusterWith([...'x'.repeat(30)].join(' '))
  const { copy, fetches, written, stop } = await sampled(cluster)
  cluster.errorOf = () => (fetches.length % 2 === 0 && written.length < 25 ? ErrorCode.KAFKA_STORAGE_ERROR : 0)
  cluster.before = () => fetches.at(-1) === 28 && stop.abort(new Error('stopped'))
  await assert.rejects(copy(), /stopped/)
  assert.deepEqual([written.length, new Set(fetches).size], [28, 29])
})

test('a first copy that may lack tombstones is read twice, and starts anew at most three times', async () => {
  const { cluster, source } = clusterWith('a=1 b=1 b=2', { 'cleanup.policy': 'compact' })
  source.compact()
  cluster.before = api => api === 'Fetch' && (cluster.nowMs += 24 * HOUR_MS)
  const calm = await sampled(cluster)
  await calm.copy()
  // The extra fetch at offset 2 checks that the batch after the compaction gap has a correct base offset.
  assert.deepEqual(
    [calm.fetches.join(), calm.written.length, calm.log.holes.mayLackTombstones],
    ['0,1,2,0,1,2', 2, false],
  )

  const { copier, logs, log, copy, fetches, volatile, reasons } = await sampled(cluster)
  cluster.errorOf = api => (api === 'Fetch' && fetches.length % 4 === 0 ? ErrorCode.UNKNOWN_SERVER_ERROR : 0)
  const offsets: number[] = []
  for (let count = 0; count < 5; count++) {
    await copier.sample(logs, 0)
    await copy()
    offsets.push(log.offset)
  }
  assert.deepEqual([offsets, fetches.length, volatile(), reasons()], [[0, 0, 0, 3, 3], 16, ['t-0'], ''])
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

test('a first copy skips up to four unreadable ranges, but nothing that could hide a tombstone or a marker', async () => {
  const producer = { producerId: 7, producerEpoch: 0 }
  for (const [kind, bad, expected] of [
    ['plain', [1, 2, 3, 4, 6], '0 5 7 8 9 10'],
    ['plain', [9], '0 1 2 3 4 5 6 7 8 10'],
    ['plain', [1, 3, 5, 7, 9], '0 2 4 6 8'],
    ['plain', [1, 10], '0'],
    ['compacted', [1], '0'],
    ['open', [1], '0'],
    ['closed', [2], '0 1 3 4 5 6 7 8 9 10'],
    ['unreachable', [1], '0'],
    ['continued', [1], ''],
  ] as const) {
    const cluster = Object.assign(new ModelCluster(), { responseBytes: 1 })
    const [source] = cluster.create('t', 1, kind === 'compacted' ? { 'cleanup.policy': 'compact' } : {})
    source!.write(['a'], kind === 'open' || kind === 'closed' ? { ...producer, isTransactional: true } : {})
    const marker = buildEndTransactionMarker({ ...producer, type: 'COMMIT', coordinatorEpoch: 0, timestamp: 1 })
    if (kind === 'closed') source!.append(marker)
    const choices = kind === 'continued' ? { base: await cluster.backUp(new MemoryStore()) } : {}
    while (source!.end < 11) source!.write(['x'])
    damage(cluster, bad, kind === 'unreachable' ? ErrorCode.NETWORK_EXCEPTION : undefined)
    const { copy, written } = await sampled(cluster, choices)
    await copy()
    assert.equal(written.map(text => Number(text.split('..')[1]) - 1).join(' '), expected, `${kind} ${bad}`)
  }
})

test('nothing is skipped if the offset can be read on the third attempt, or while the log is being checked', async () => {
  for (const [failures, isChecking, unread] of [
    [2, false, null],
    [3, false, { startOffset: 1, endOffset: 2 }],
    [3, true, null],
  ] as const) {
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
  }
})

test('a fetch names at most 500 partitions', async () => {
  const cluster = new ModelCluster()
  for (const log of cluster.create('t', 501)) fill(log, 'a').leader = 1
  const { copy, fetches, written } = await sampled(cluster)
  await copy()
  assert.deepEqual([fetches.length, written.length], [2, 501])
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
  assert.deepEqual([log.offset, reasons()], [0, ''])
})
