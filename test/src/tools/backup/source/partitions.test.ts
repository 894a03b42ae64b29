import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { COPY_WRITER_OPTION } from '#src/config/copy-writer.js'
import type { BackupManifest } from '#src/tools/backup/format/manifest.js'
import type { MarkState } from '#src/tools/backup/mark.js'
import type { SavedPartition } from '#src/tools/transfer/saved.js'
import type { SavedLog } from '#src/tools/transfer/source/saved-log.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { write } from '../../mirror/verifying.js'
import { ModelCluster, type ModelLog } from '../model-cluster.js'
import { answer, editMetadata, fill, partsOf, refused } from './parts.js'

const namesOf = (all: Iterable<{ readonly name: string }>) => [...all].map(({ name }) => name).join(' ')
const COMPACT = { 'cleanup.policy': 'compact' }

/** Discovers the topics of a cluster. 'half' is being restored, 'other' is not selected, and 'new' does not exist. */
async function discoverMixedTopics() {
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
  const missing = async () => partitions.findMissing((await cluster.client.metadata(null)).topics).sort()
  return { cluster, partitions, restoring, missing }
}

test('internal topics, unfinished restores and topics without partitions are not saved', async () => {
  const { partitions, missing } = await discoverMixedTopics()
  assert.equal(namesOf(partitions.logs), 't-0 t-1 copy-0')
  assert.deepEqual([...partitions.mirrored], ['copy'])
  assert.equal(partitions.topics[0]!.replicationFactor, 2)
  assert.deepEqual(partitions.findMissing([]), ['failing'])
  assert.deepEqual(await missing(), ['failing'])
})

test('topics that are new, created again or grown are missing, and the next discovery adds them', async () => {
  const { cluster, partitions, restoring, missing } = await discoverMixedTopics()
  cluster.create('new')
  cluster.create('copy')
  cluster.topics.get('t')!.logs.push(...cluster.create('other'))
  assert.deepEqual(await missing(), ['copy', 'failing', 'new', 't'])
  restoring[COPY_WRITER_OPTION] = ''
  const added = await partitions.rediscover(partitions.logs)
  assert.equal(namesOf(added), 't-2 half-0 copy-0 new-0')
  assert.deepEqual(
    added.map(({ leader }) => leader),
    [1, 1, 1, 1],
  )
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
  assert.equal(namesOf(partitions.topics), 'shrunk')
  assert.equal(partitions.unavailable.size, 0)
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
  const retentionMs = () => partitions.topics[0]!.options['retention.ms']
  const refusals = () => [...partitions.refusedOptions.values()]
  assert.equal(retentionMs(), '1')
  assert.match(refusals()[0]!, /^The options of topic 't' cannot be read: TOPIC_AUTH/)

  options['retention.ms'] = '2'
  errorCode = 0
  await partitions.discover()
  assert.equal(retentionMs(), '1', 'only the end of an attempt reads the options of known topics')
  assert.match(refusals()[0]!, /^The options/)
  await partitions.rediscover([])
  assert.equal(retentionMs(), '2')
  assert.deepEqual(refusals(), [])

  errorCode = ErrorCode.INVALID_REQUEST
  await partitions.rediscover([])
  assert.equal(retentionMs(), '2')
  assert.deepEqual(refusals(), ["The options of topic 't' cannot be read."])

  cluster.create('t')
  await partitions.discover()
  assert.equal(retentionMs(), undefined, 'a topic that is created again has no known options')
})

/** Fails requests for offsets until the partition is given up. `stateAfter` changes the source, and discovers again. */
async function givenUp(errorCode: number) {
  const cluster = new ModelCluster()
  const [source] = cluster.create('t')
  const { partitions } = await partsOf(cluster)
  const log = partitions.logs[0]!
  let requests = 0
  cluster.before = api => api === 'ListOffsets' && ++requests && assert.fail(refused(errorCode))
  assert.equal((await partitions.offsets([log], -1)).size, 0)
  const state = () => ({ usedLogs: partitions.logs.length, isUnreachable: partitions.isUnreachable(log) })
  const stateAfter = (change: { leader?: number; epoch?: number }) => {
    Object.assign(source!, change)
    return partitions.discover().then(state)
  }
  return { requests, state, stateAfter }
}

test('after UNKNOWN_SERVER_ERROR, a partition is not retried, even under a new leader', async () => {
  const { requests, state, stateAfter } = await givenUp(ErrorCode.UNKNOWN_SERVER_ERROR)
  const unused = { usedLogs: 0, isUnreachable: false }
  assert.equal(requests, 1)
  assert.deepEqual(state(), unused)
  for (const change of [{}, { leader: -1 }, { leader: 2 }, { leader: 1, epoch: 1 }]) {
    assert.deepEqual(await stateAfter(change), unused)
  }
})

for (const { error, isUnreachable } of [
  { error: 'KAFKA_STORAGE_ERROR', isUnreachable: false },
  { error: 'NETWORK_EXCEPTION', isUnreachable: true },
  { error: 'REQUEST_TIMED_OUT', isUnreachable: true },
] as const) {
  test(`after ${error}, a partition is retried until its timeout, and then waits for a new leader`, async () => {
    const { requests, state, stateAfter } = await givenUp(ErrorCode[error])
    const unused = { usedLogs: 0, isUnreachable }
    assert.equal(requests, 21)
    assert.deepEqual(state(), unused)
    assert.deepEqual(await stateAfter({}), unused)
    assert.deepEqual(await stateAfter({ leader: -1 }), unused)
  })

  test(`after ${error}, a partition is used again under a new leader or leader epoch`, async () => {
    for (const change of [{ leader: 2 }, { epoch: 1 }]) {
      const { stateAfter } = await givenUp(ErrorCode[error])
      assert.deepEqual(await stateAfter(change), { usedLogs: 1, isUnreachable: false })
    }
  })
}

/** `failWith` runs a task that fails until its 50th attempt. Each attempt calls `work`, which reports any progress. */
async function withFailingTask() {
  const cluster = new ModelCluster()
  cluster.create('t')
  const { partitions, stop } = await partsOf(cluster)
  let attempts = 0
  const failWith = (error: Error, work = () => false) =>
    partitions.atLeaders(partitions.logs, async ([log], fail) => {
      const hasProgress = work()
      if (++attempts < 50) fail(log!, error)
      return hasProgress
    })
  return { failWith, stop, outcome: () => ({ attempts, unavailable: partitions.unavailable.size }) }
}

test('progress restarts the timeout', async () => {
  const { failWith, outcome } = await withFailingTask()
  await failWith(refused(ErrorCode.NOT_LEADER_OR_FOLLOWER), () => true)
  assert.deepEqual(outcome(), { attempts: 50, unavailable: 0 })
})

test('an error that does not come from the source ends the retries', async () => {
  const { failWith, outcome } = await withFailingTask()
  await assert.rejects(failWith(new TypeError('bug')), TypeError)
  assert.deepEqual(outcome(), { attempts: 1, unavailable: 0 })
})

test('an interruption ends the retries, and no later task starts', async () => {
  const { failWith, stop, outcome } = await withFailingTask()
  const interrupt = () => {
    stop.abort('stop')
    return false
  }
  await assert.rejects(failWith(refused(ErrorCode.UNKNOWN_SERVER_ERROR), interrupt), /UNKNOWN/)
  await assert.rejects(failWith(new TypeError('bug')), /^stop$/)
  assert.deepEqual(outcome(), { attempts: 1, unavailable: 0 })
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
    logs.map(log => ({ leader: log.leader, isCompacted: log.isCompacted, isUsable: partitions.isUsable(log) })),
    [1, 2].map(leader => ({ leader, isCompacted: true, isUsable: true })),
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

const FIRST_BYTES = 1000
const BYTES_MAX = 2 * FIRST_BYTES + 256 * 1024
const OVERGROWN = { bytes: BYTES_MAX + 1 }

for (const { title, options = COMPACT, changes, isAnew } of [
  { title: 'a compacted partition is continued until its size doubles', changes: { bytes: BYTES_MAX }, isAnew: false },
  {
    title: 'a compacted partition is copied anew once its size has more than doubled',
    changes: OVERGROWN,
    isAnew: true,
  },
  {
    title: 'a stale partition is continued at any size',
    changes: { ...OVERGROWN, isStale: true as const },
    isAnew: false,
  },
  { title: 'a partition without compaction is continued at any size', options: {}, changes: OVERGROWN, isAnew: false },
]) {
  test(title, async () => {
    const { cluster, changed } = await saved(options)
    const { partitions } = await partsOf(cluster, { base: changed({ firstBytes: FIRST_BYTES, ...changes }) })
    assert.equal(partitions.logs[0]!.isFirstCopy, isAnew)
    assert.equal(partitions.logs[0]!.createdAfterMs, null)
  })
}

/** Returns how far the next backup trusts a saved log. */
async function trustWith(mark: MarkState, { hasEpochs = true, epoch = 0, isUnfinished = false } = {}) {
  const { cluster, source, changed } = await saved({}, hasEpochs)
  source.epoch = epoch
  const { partitions } = await partsOf(cluster, { base: changed(isUnfinished ? { isUnfinished } : {}), mark })
  const { needsCheck, mayBeRolledBack } = partitions.logs[0]!
  return { needsCheck, mayBeRolledBack }
}

test('a saved log is checked after a change of its leader epoch', async () => {
  assert.deepEqual(await trustWith('found'), { needsCheck: false, mayBeRolledBack: false })
  assert.deepEqual(await trustWith('found', { epoch: 1 }), { needsCheck: true, mayBeRolledBack: false })
})

test('a saved log is checked if the source has no leader epochs', async () => {
  assert.deepEqual(await trustWith('found', { hasEpochs: false }), { needsCheck: true, mayBeRolledBack: false })
})

test("even an unfinished log is checked for a rollback if the backup's mark is gone", async () => {
  assert.deepEqual(await trustWith('missing', { isUnfinished: true }), { needsCheck: true, mayBeRolledBack: true })
})

test('if the state of the mark is unknown, only a finished log is suspected of a rollback', async () => {
  assert.deepEqual(await trustWith('unknown'), { needsCheck: false, mayBeRolledBack: true })
  assert.deepEqual(await trustWith('unknown', { isUnfinished: true }), { needsCheck: false, mayBeRolledBack: false })
})

test('a partition counts as new only if the previous backup would have had it', async () => {
  const { cluster, base } = await saved()
  cluster.create('new')
  cluster.create('unselected')
  cluster.create('new-copy', 1, { [COPY_WRITER_OPTION]: 'mirror:1:n:x' })
  const selection = { topics: ['t', 'new*'], exclude: [], without: [] }
  const { partitions, report } = await partsOf(cluster, { base: { ...base, selection } })
  assert.equal(namesOf(partitions.logs.filter(log => log.createdAfterMs !== null)), 'new-0')
  assert.deepEqual(report.notes, [])
})

test('a topic with another id, or with fewer partitions, does not continue its previous backup', async () => {
  for (const isModern of [true, false]) {
    const cluster = Object.assign(new ModelCluster(), { isModern })
    cluster.create('t', 2)
    const base = await cluster.backUp(new MemoryStore())
    cluster.create('t', isModern ? 2 : 1)
    const { partitions, report } = await partsOf(cluster, { base })
    assert.equal(partitions.topics[0]!.previous, undefined)
    assert.deepEqual(report.notes, ["Topic 't' was created again."])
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
    assert.equal(log!.holes.progress.tombstoneMs, 5)
    assert.equal(log!.wasCompacted, true)
    assert.equal(other!.wasCompacted, false)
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
  assert.equal(takeTransactions(a!, first!, 5), true)
  assert.equal(takeTransactions(b!, second!, 1), false)
})
