import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import type { Partitions } from '#src/tools/backup/source/partitions.js'
import { SourceSnapshotter } from '#src/tools/backup/source/snapshot.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { ModelCluster, type ModelLog } from '../model-cluster.js'
import { fill, partsOf } from './parts.js'

const OFFSETS = '__consumer_offsets'
const PRODUCER = { producerId: 7, producerEpoch: 0 }
const begin = (log: ModelLog) => log.write(['x'], { ...PRODUCER, isTransactional: true })
const commit = (log: ModelLog) =>
  log.append(buildEndTransactionMarker({ ...PRODUCER, type: 'COMMIT', coordinatorEpoch: 0, timestamp: 1 }))
const consume = (cluster: ModelCluster, topic: string) =>
  cluster.groups.set('g', [{ topic, partition: 0, offset: 0, leaderEpoch: -1, metadata: '' }])

/**
 * Takes a snapshot of the cluster, which may need several attempts, and calls `during` before each request. The
 * argument `attempt` counts the attempts that have sent ListGroups so far.
 */
async function take(
  cluster: ModelCluster,
  during: (api: string, attempt: number, partitions: Partitions) => unknown = () => {},
) {
  const parts = await partsOf(cluster)
  let lists = 0
  cluster.before = api => {
    // Each attempt sends ListGroups to two brokers, so count every second request.
    if (api === 'ListGroups' && ++lists % 2 === 1) return
    return during(api, Math.floor(lists / 2), parts.partitions)
  }
  const snapshot = await new SourceSnapshotter(parts, true).take()
  const ends = snapshot.topics.flatMap(({ logs }) => logs.map(({ name, offset }) => `${name}:${offset}`)).join(' ')
  const problems = parts.report.problems.map(({ kind, topic, producerId }) => `${kind} ${topic ?? producerId}`)
  return { ...snapshot, ...parts, attempts: lists / 2, ends, problems }
}

test('offsets beside transactions are exact only if __consumer_offsets can be read, or there are no groups', async () => {
  const cases: [exact: boolean, prepare: (cluster: ModelCluster, offsets: ModelLog) => unknown][] = [
    [true, () => {}],
    [false, cluster => cluster.topics.delete(OFFSETS)],
    [true, cluster => cluster.topics.delete(OFFSETS) && cluster.groups.clear()],
    [false, (_, offsets) => Object.assign(offsets, { leader: -1 })],
    [false, cluster => (cluster.errorOf = (_, topic) => (topic === OFFSETS ? ErrorCode.UNKNOWN_SERVER_ERROR : 0))],
    [false, cluster => (cluster.errorOf = api => (api === 'ListGroups' ? ErrorCode.UNKNOWN_SERVER_ERROR : 0))],
    // The backup must not read all of a long `__consumer_offsets` log. In the first case, all of the log's records are
    // committed. In the second, they follow a hanging transaction.
    [true, (_, offsets) => Object.assign(offsets, { end: 600_000 })],
    [false, (_, offsets) => Object.assign(offsets, { end: 500_001 }).open.set(7, 0)],
    [false, (_, offsets) => offsets.write(['\0\x01=cut off'], { ...PRODUCER, isTransactional: true })],
  ]
  for (const [at, [isExact, prepare]] of cases.entries()) {
    const cluster = new ModelCluster()
    const log = cluster.create('t')[0]!
    begin(log)
    commit(log)
    consume(cluster, 't')
    cluster.isKafka4 = true
    cluster.unstableGroups.add('g')
    prepare(cluster, cluster.create(OFFSETS)[0]!)
    const { hasExactOffsets, written } = await take(cluster, () => (cluster.nowMs += 5000))
    assert.deepEqual([hasExactOffsets, written], [isExact, ['t-0 0..2']], `case ${at}`)
    if (at < 8) assert.equal(cluster.fetchedBytes, Buffer.concat(log.batches.map(({ bytes }) => bytes)).length)
  }
})

test('a snapshot without groups asks for neither groups nor their topic, and takes two samples', async () => {
  const cluster = new ModelCluster()
  cluster.create('t')
  begin(cluster.create(OFFSETS)[0]!)
  const parts = await partsOf(cluster)
  cluster.before = api => assert.doesNotMatch(api, /Fetch|Groups|Transactions/)
  const { groups, hasExactOffsets } = await new SourceSnapshotter(parts, false).take()
  assert.deepEqual([groups, hasExactOffsets, parts.partitions.logs[0]!.sampleCount], [[], false, 2])
})

test('a topic that appears during an attempt is saved with it, unless it has transactions or deleted records', async () => {
  const cases: [ends: string, attempts: number, write: (log: ModelLog) => unknown][] = [
    ['new-0:1', 1, log => fill(log, 'a')],
    ['new-0:2', 2, log => Object.assign(fill(log, 'a', 'b'), { start: 1 })],
    ['new-0:2', 2, log => [begin(log), commit(log)]],
    ['new-0:0', 1, log => Object.assign(log, { leader: -1 })],
  ]
  for (const [expected, count, write] of cases) {
    const cluster = new ModelCluster()
    const create = (api: string, attempt: number) =>
      api === 'ListGroups' && attempt === 1 && write(cluster.create('new')[0]!)
    const { ends, attempts, problems } = await take(cluster, create)
    assert.deepEqual([ends, attempts, problems], [expected, count, []])
  }
})

test('the schemas are sampled after all other topics, so each saved record has its schema', async () => {
  for (const isNew of [false, true]) {
    const cluster = new ModelCluster()
    const create = () => cluster.create('_schemas')[0]!
    let schemas = isNew ? undefined : create()
    let log: ModelLog | undefined
    const { topics } = await take(cluster, api => {
      if (api === 'ListGroups') [schemas, log] = [schemas ?? create(), cluster.create('t')[0]]
      if (api === 'partition' && log) for (const one of [schemas, log]) fill(one, 'x')
    })
    const [ofSchemas, ofRecords] = topics.map(({ logs }) => logs[0]!.offset)
    assert.ok(ofSchemas! > ofRecords! && ofRecords! > 0, `${ofSchemas} schemas for ${ofRecords} records`)
  }
})

test('the twelfth attempt is the last: it reports what was removed, and fails if a log was truncated', async () => {
  for (const isConsumed of [true, false]) {
    const cluster = new ModelCluster()
    const create = () => fill(cluster.create('t')[0], 'a')
    create()
    if (isConsumed) consume(cluster, 't')
    const { attempts, problems } = await take(cluster, api => api === 'Fetch' && create())
    assert.deepEqual([attempts, problems], [12, isConsumed ? ['topic-not-copied t'] : []])
  }
  const cluster = new ModelCluster()
  const log = fill(cluster.create('t')[0], ...'x'.repeat(20))
  cluster.errorOf = api => (api === 'Fetch' && log.end-- ? ErrorCode.OFFSET_OUT_OF_RANGE : 0)
  await assert.rejects(take(cluster), /truncated during each of 12 attempts/)
})

test('a topic that becomes forbidden does not cause another attempt', async () => {
  const cluster = new ModelCluster()
  fill(cluster.create('t')[0], 'a')
  consume(cluster, 't')
  cluster.errorOf = api => (api === 'Fetch' ? ErrorCode.TOPIC_AUTHORIZATION_FAILED : 0)
  const { attempts, problems, ends } = await take(cluster)
  assert.deepEqual([attempts, problems, ends], [1, [], ''])
})

test('a topic that compaction overtakes twice is copied before the groups are read', async () => {
  const cluster = new ModelCluster()
  const logs = [cluster.create('t', 1, { 'cleanup.policy': 'compact' }), cluster.create('other')].map(([log]) =>
    fill(log, 'a=1'),
  )
  const behind: string[] = []
  let overtaken = 0
  const { problems } = await take(cluster, (api, attempt, { logs: saved }) => {
    if (api === 'ListGroups')
      behind.push(saved.flatMap((log, at) => (log.offset < logs[at]!.end ? log.topic : [])).join())
    if (api !== 'Fetch' || attempt > 2 || attempt === overtaken) return
    overtaken = attempt
    for (const log of logs) fill(log, 'a=2', 'a=3')
    logs[0]!.compact()
  })
  assert.deepEqual([behind.slice(0, 3), problems], [['t,other', 't,other', 'other'], []])
})

test('compaction that overtakes each attempt is a problem', async () => {
  const cluster = new ModelCluster()
  const log = fill(cluster.create('t', 1, { 'cleanup.policy': 'compact' })[0], 'a=1')
  const { attempts, problems } = await take(cluster, api => api === 'Fetch' && fill(log, 'a=2', 'a=3').compact())
  assert.deepEqual([attempts, problems], [12, ['unproven-values t']])
})

test('a new topic with an open transaction, or one that is truncated at once, needs another attempt', async () => {
  for (const isOpen of [true, false]) {
    const cluster = new ModelCluster()
    cluster.transactions.set(7, 'Ongoing')
    let log: ModelLog
    const { attempts, topics } = await take(cluster, (api, attempt) => {
      if (api === 'ListGroups' && attempt === 1) log = fill(cluster.create('new')[0], 'a', 'b')
      if (api === 'ListGroups' && attempt === 1 && isOpen) begin(log)
      if (api === 'Fetch' && !isOpen && log.end === 2) log.truncate(1)
    })
    assert.deepEqual([attempts > 1, topics[0]!.logs[0]!.offset], [true, isOpen ? 3 : 1])
  }
})

test('an open transaction gets longer series of samples, within a time limit, until its coordinator tells', async () => {
  for (const [state, stepMs, expected] of [
    ['Ongoing', 0, [2, 12, [], 0]],
    [null, 20_000, [5, 4, [], 1]],
    ['PrepareCommit', 1000, [5, 10, ['unproven-transaction 7'], 0]],
  ] as const) {
    const cluster = new ModelCluster()
    begin(cluster.create('t')[0]!)
    if (state !== null) cluster.transactions.set(7, state)
    const found = await take(cluster, api => api === 'ListOffsets' && (cluster.nowMs += stepMs))
    const actual = [found.attempts, found.partitions.logs[0]!.sampleCount, found.problems, found.report.notes.length]
    assert.deepEqual(actual, expected)
  }
})

test('only the two longest series pause, before every second sample, so that late markers can arrive', async () => {
  const cluster = new ModelCluster()
  begin(cluster.create('t')[0]!)
  const pauses: string[] = []
  let [sample, hasPaused] = [0, false]
  await take(cluster, (api, attempt) => {
    if (api === 'ListGroups') [sample, hasPaused] = [0, false]
    if (api !== 'ListOffsets') return
    // The model cluster responds within one turn of the event loop, so `hasPaused` is set only by a real pause.
    if (hasPaused) pauses.push(`${attempt}:${sample}`)
    hasPaused = false
    sample++
    setImmediate(() => (hasPaused = true))
    cluster.nowMs += 20_000
  })
  assert.deepEqual(pauses, ['4:1', '4:3', '5:1', '5:3'])
})

test('a log that lacks records is copied anew in the first attempt, but only if the source has them again', async () => {
  for (const isRepaired of [true, false]) {
    const cluster = new ModelCluster()
    const log = fill(cluster.create('t')[0], 'a', 'b', 'c')
    const { batches } = log
    log.batches = batches.toSpliced(1, 1)
    const base = await cluster.backUp(new MemoryStore())
    if (isRepaired) log.batches = batches
    const parts = await partsOf(cluster, { base })
    let lists = 0
    cluster.before = api => (api === 'ListGroups' ? lists++ : /Fetch/.test(api) && new Promise(setImmediate))
    await new SourceSnapshotter(parts, true).take()
    assert.deepEqual([parts.written, lists], [isRepaired ? ['t-0 0..3'] : [], 2])
  }
})

test('a new partition whose first records are gone is a loss, also if it appears during the backup', async () => {
  const cluster = new ModelCluster()
  const parts = await partsOf(cluster, { base: await cluster.backUp(new MemoryStore()) })
  cluster.before = api => {
    if (api === 'ListGroups' && cluster.topics.size === 0)
      Object.assign(cluster.create('new')[0]!, { start: 2, end: 2 })
  }
  const { topics } = await new SourceSnapshotter(parts, true).take()
  assert.deepEqual(
    [topics.length, parts.report.problems.map(({ text }) => text)],
    [1, ['new-0: offsets 0 to 1 were deleted before they were saved.']],
  )
})
