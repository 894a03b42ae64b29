import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { COPY_WRITER_OPTION } from '#src/config/copy-writer.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import type { SavedPartition } from '#src/tools/transfer/saved.js'
import type { SavedLog } from '#src/tools/transfer/source/saved-log.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { write } from '../../mirror/verifying.js'
import { ModelCluster, type ModelLog } from '../model-cluster.js'
import { answer, editMetadata, fill, partsOf, refused } from './parts.js'

const namesOf = (all: Iterable<{ readonly name: string }>) => [...all].map(({ name }) => name).join(' ')
const COMPACT = { 'cleanup.policy': 'compact' }

test('internal topics, unfinished restores and topics without partitions are not saved', async () => {
  const cluster = new ModelCluster()
  for (const name of ['t', 'internal', 'failing', 'other']) cluster.create(name, 2)
  const restoring = { [COPY_WRITER_OPTION]: 'restore:1:n:x' }
  cluster.create('half', 1, restoring)
  cluster.create('copy', 1, { [COPY_WRITER_OPTION]: 'mirror:1:n:x' })
  editMetadata(cluster, topic => {
    topic.isInternal = topic.name === 'internal'
    if (topic.name === 't') topic.partitions[1]!.replicaNodes.push(3)
    if (topic.name === 'failing') Object.assign(topic, { partitions: [], errorCode: ErrorCode.LEADER_NOT_AVAILABLE })
  })
  const { partitions } = await partsOf(cluster, { topics: ['t', 'internal', 'failing', 'half', 'copy', 'new'] })
  assert.deepEqual([namesOf(partitions.logs), [...partitions.mirrored]], ['t-0 t-1 copy-0', ['copy']])
  assert.equal(partitions.topics[0]!.replicationFactor, 2)
  const missing = async () => partitions.findMissing((await cluster.client.metadata(null)).topics).sort()
  assert.deepEqual([partitions.findMissing([]), await missing()], [['failing'], ['failing']])
  cluster.create('new')
  cluster.create('copy')
  cluster.topics.get('t')!.logs.push(...cluster.create('other'))
  assert.deepEqual(await missing(), ['copy', 'failing', 'new', 't'])
  restoring[COPY_WRITER_OPTION] = ''
  const added = await partitions.rediscover(partitions.logs)
  assert.deepEqual([namesOf(added), added.map(({ leader }) => leader)], ['t-2 half-0 copy-0 new-0', [1, 1, 1, 1]])
})

test('a topic that is deleted, created again, shrunk or forbidden is no longer used', async () => {
  const cluster = new ModelCluster()
  for (const name of ['deleted', 'again', 'shrunk', 'forbidden']) cluster.create(name, 2)
  const { partitions } = await partsOf(cluster)
  const { logs } = partitions
  cluster.topics.delete('deleted')
  cluster.create('again', 2)
  cluster.topics.get('shrunk')!.logs.pop()
  cluster.errorOf = (_, topic) => (topic === 'forbidden' ? ErrorCode.TOPIC_AUTHORIZATION_FAILED : 0)
  await partitions.refresh([])
  assert.equal(namesOf((await partitions.offsets(logs, -1)).keys()), 'shrunk-0')
  assert.equal(namesOf(logs.filter(log => partitions.isUsable(log))), 'shrunk-0')
  assert.deepEqual([namesOf(partitions.topics), partitions.unavailable.size], ['shrunk', 0])
  assert.deepEqual(partitions.findMissing((await cluster.client.metadata(null)).topics), ['again'])
})

test('options that cannot be read stay as they were last known, until they can be read again', async () => {
  const cluster = new ModelCluster()
  const options = { 'retention.ms': '1' }
  cluster.create('t', 1, options)
  const base = await cluster.backUp(new MemoryStore())
  let errorCode: number = ErrorCode.TOPIC_AUTHORIZATION_FAILED
  const results = () => [{ resourceName: 't', errorCode }]
  answer(cluster, 'DescribeConfigs', (_, pass) => (errorCode === 0 ? pass() : { results: results() }))
  const { partitions } = await partsOf(cluster, { base })
  const state = () => `${partitions.topics[0]!.options['retention.ms']} ${[...partitions.refusedOptions.values()]}`
  assert.match(state(), /^1 The options of topic 't' cannot be read: TOPIC_AUTH/)
  options['retention.ms'] = '2'
  errorCode = 0
  await partitions.discover()
  assert.match(state(), /^1 The options/, 'only the end of an attempt reads the options of known topics')
  await partitions.rediscover([])
  assert.equal(state(), '2 ')
  errorCode = ErrorCode.INVALID_REQUEST
  await partitions.rediscover([])
  assert.equal(state(), "2 The options of topic 't' cannot be read.")
  cluster.create('t')
  await partitions.discover()
  assert.match(state(), /^undefined /)
})

test('a partition is retried until its timeout, and again only under a new leader', async () => {
  for (const [code, isRetried, isUnreachable] of [
    [ErrorCode.UNKNOWN_SERVER_ERROR, false, false],
    [ErrorCode.KAFKA_STORAGE_ERROR, true, false],
    [ErrorCode.NETWORK_EXCEPTION, true, true],
    [ErrorCode.REQUEST_TIMED_OUT, true, true],
  ] as const) {
    for (const change of [{}, { leader: -1 }, { leader: 2 }, { epoch: 1 }]) {
      const cluster = new ModelCluster()
      const [source] = cluster.create('t')
      const { partitions } = await partsOf(cluster)
      const log = partitions.logs[0]!
      let count = 0
      cluster.before = api => api === 'ListOffsets' && ++count && assert.fail(refused(code))
      assert.equal((await partitions.offsets([log], -1)).size, 0)
      const state = () => [partitions.logs.length, partitions.isUnreachable(log)]
      assert.deepEqual([count, ...state()], [isRetried ? 21 : 1, 0, isUnreachable])
      Object.assign(source!, change)
      await partitions.discover()
      const isBack = isRetried && (source!.leader === 2 || source!.epoch === 1)
      assert.deepEqual(state(), [Number(isBack), isUnreachable && !isBack])
    }
  }
})

test('progress restarts the timeout, and an interruption or an unknown error ends the retries', async () => {
  const cluster = new ModelCluster()
  cluster.create('t')
  const { partitions, stop } = await partsOf(cluster)
  const { logs } = partitions
  let count = 0
  const failing = (error: Error, during = () => false) =>
    partitions.atLeaders(logs, async ([log], fail) => {
      const hasProgress = during()
      if (++count < 50) fail(log!, error)
      return hasProgress
    })
  await failing(refused(ErrorCode.NOT_LEADER_OR_FOLLOWER), () => true)
  assert.deepEqual([count, partitions.unavailable.size], [50, 0])
  count = 0
  await assert.rejects(failing(new TypeError('bug')), TypeError)
  await assert.rejects(
    failing(refused(ErrorCode.UNKNOWN_SERVER_ERROR), () => Boolean(stop.abort('stop'))),
    /UNKNOWN/,
  )
  await assert.rejects(failing(new TypeError('bug')), /^stop$/)
  assert.deepEqual([count, partitions.unavailable.size], [2, 0])
})

test('broker 0 can be a leader', async () => {
  const cluster = new ModelCluster()
  cluster.create('t')[0]!.leader = 0
  assert.equal((await partsOf(cluster)).partitions.logs[0]!.leader, 0)
})

test('an offset of -1 is not taken for an offset', async () => {
  const cluster = new ModelCluster()
  cluster.create('t', 2)[0]!.end = -1
  const { partitions } = await partsOf(cluster)
  assert.equal(namesOf((await partitions.offsets(partitions.logs, -1)).keys()), 't-1')
  assert.match(String([...partitions.unavailable.values()]), /^t-0: OFFSET_NOT_AVAILABLE/)
})

test('the logs of __consumer_offsets are none if it is absent, and null if it is forbidden', async () => {
  const cluster = new ModelCluster()
  const { partitions } = await partsOf(cluster)
  assert.deepEqual(await partitions.offsetLogs(), [])
  cluster.create('__consumer_offsets', 2)
  const logs = (await partitions.offsetLogs())!
  assert.deepEqual(
    logs.map(log => `${log.leader} ${log.isCompacted} ${partitions.isUsable(log)}`),
    ['1 true true', '2 true true'],
  )
  partitions.forbidden.add('__consumer_offsets')
  assert.equal(await partitions.offsetLogs(), null)
  partitions.forbidden.clear()
  editMetadata(cluster, topic => Object.assign(topic, { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED }))
  assert.equal(await partitions.offsetLogs(), null)
})

/** Backs up topic t with one record. The returned function `changed` copies the manifest and edits its partition. */
async function saved(options: Record<string, string> = {}, isModern = true) {
  const cluster = Object.assign(new ModelCluster(), { isModern })
  const source = fill(cluster.create('t', 1, options)[0], 'a=1')
  const base = await cluster.backUp(new MemoryStore())
  const changed = (changes: Partial<SavedPartition>): BackupManifest => ({
    ...base,
    topics: base.topics.map(topic => ({ ...topic, partitions: [{ ...topic.partitions[0]!, ...changes }] })),
  })
  return { cluster, source, base, changed }
}

test('a compacted partition is copied anew when its saved size has more than doubled', async () => {
  const limit = 2 * 1000 + 256 * 1024
  for (const [options, changes, isAnew] of [
    [COMPACT, { bytes: limit }, false],
    [COMPACT, { bytes: limit + 1 }, true],
    [COMPACT, { bytes: limit + 1, isStale: true }, false],
    [{}, { bytes: limit + 1 }, false],
  ] as const) {
    const { cluster, changed } = await saved(options)
    const { partitions } = await partsOf(cluster, { base: changed({ firstBytes: 1000, ...changes }) })
    assert.deepEqual([partitions.logs[0]!.isFirstCopy, partitions.logs[0]!.createdAfterMs], [isAnew, null])
  }
})

test('a saved log is checked after a change of its leader epoch, without epochs, and if its mark is gone', async () => {
  for (const [mark, isModern, epoch, changes, expected] of [
    ['found', true, 0, {}, [false, false]],
    ['found', true, 1, {}, [true, false]],
    ['found', false, 0, {}, [true, false]],
    ['missing', true, 0, { isUnfinished: true }, [true, true]],
    ['unknown', true, 0, {}, [false, true]],
    ['unknown', true, 0, { isUnfinished: true }, [false, false]],
  ] as const) {
    const { cluster, source, changed } = await saved({}, isModern)
    source.epoch = epoch
    const [log] = (await partsOf(cluster, { base: changed(changes), mark })).partitions.logs
    assert.deepEqual([log!.needsCheck, log!.mayBeRolledBack], expected, `${mark} ${isModern} ${epoch}`)
  }
})

test('a partition counts as new only if the previous backup would have had it', async () => {
  const { cluster, base } = await saved()
  cluster.create('new')
  cluster.create('unselected')
  cluster.create('new-copy', 1, { [COPY_WRITER_OPTION]: 'mirror:1:n:x' })
  const selection = { topics: ['t', 'new*'], exclude: [], without: [] }
  const { partitions, report } = await partsOf(cluster, { base: { ...base, selection } })
  assert.deepEqual([namesOf(partitions.logs.filter(log => log.createdAfterMs !== null)), report.notes], ['new-0', []])
})

test('a topic with another id, or with fewer partitions, does not continue its previous backup', async () => {
  for (const isModern of [true, false]) {
    const cluster = Object.assign(new ModelCluster(), { isModern })
    cluster.create('t', 2)
    const base = await cluster.backUp(new MemoryStore())
    cluster.create('t', isModern ? 2 : 1)
    const { partitions, report } = await partsOf(cluster, { base })
    assert.deepEqual([partitions.topics[0]!.previous, report.notes], [undefined, ["Topic 't' was created again."]])
  }
})

test('a log remembers the shortest life of tombstones, and whether its topic was compacted', async () => {
  for (const [before, now] of [
    ['5', '9'],
    ['9', '5'],
  ] as const) {
    const options = { ...COMPACT, 'delete.retention.ms': String(before) }
    const { cluster, base } = await saved(options)
    Object.assign(options, { 'cleanup.policy': 'delete', 'delete.retention.ms': now })
    cluster.create('new')
    const [log, other] = (await partsOf(cluster, { base })).partitions.logs
    assert.deepEqual([log!.holes.progress.tombstoneMs, log!.wasCompacted, other!.wasCompacted], [5, true, false])
  }
})

test('a retry goes to the new leader', async () => {
  const cluster = new ModelCluster()
  const [source] = cluster.create('t')
  const { partitions } = await partsOf(cluster)
  const leaders: unknown[] = []
  source!.leader = 2
  await partitions.atLeaders(partitions.logs, async ([log], fail) => {
    if (leaders.push(log!.leader) === 1) fail(log!, refused(ErrorCode.NOT_LEADER_OR_FOLLOWER))
    return false
  })
  assert.deepEqual(leaders, [1, 2])
})

test('without topic ids, a saved log is checked even in the same leader epoch', async () => {
  const cluster = new ModelCluster()
  fill(cluster.create('t')[0], 'a')
  editMetadata(cluster, topic => Object.assign(topic, { topicId: ZERO_UUID }))
  const { partitions } = await partsOf(cluster, { base: await cluster.backUp(new MemoryStore()) })
  assert.ok(partitions.logs[0]!.needsCheck)
})

test('the partitions of a source count the regular gaps of transactions together', async () => {
  const cluster = new ModelCluster()
  for (const name of ['a', 'b']) cluster.create(name, 1, COMPACT)
  const [a, b] = (await partsOf(cluster)).partitions.logs
  const [first, second] = ['a', 'b'].map(name => cluster.topics.get(name)!.logs[0]!)
  const takeTransactions = (saved: SavedLog, log: ModelLog, count: number) => {
    write(log, '_ +k=v COMMIT '.repeat(count))
    saved.setSample(0, log.end)
    saved.take(Buffer.concat(log.batches.map(({ bytes }) => bytes)), 0, 0)
    return saved.holes.areNew
  }
  assert.deepEqual([takeTransactions(a!, first!, 5), takeTransactions(b!, second!, 1)], [true, false])
})
