/** The source removes or changes things between the moment of a backup and its copy. */

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import type { Api } from '#protocol/schema.js'
import { refusal } from '#src/kafka-client/failure.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { textsOf } from '../problems.js'
import { ModelCluster } from './model-cluster.js'
import { savedRecords } from './saved-records.js'

const offsetOf = (topic: string, offset: number) => ({ topic, partition: 0, offset, leaderEpoch: -1, metadata: '' })

/** Runs `change` before the `count`th request of an API. */
function onceBefore(cluster: ModelCluster, name: string, change: () => void, count = 1): void {
  let seen = 0
  cluster.before = api => api === name && ++seen === count && change()
}

/** Each step moves the records of `topic` to 'out', commits, purges them, and writes the next one. */
function startPipeline(topic: string) {
  const cluster = new ModelCluster()
  const store = new MemoryStore()
  const [bulk, middle, out] = ['bulk', topic, 'out'].map(name => cluster.create(name)[0]!)
  const step = () => {
    while (out!.end < middle!.end) out!.write([String(out!.end)])
    cluster.groups.set('app', [offsetOf(topic, middle!.end)])
    middle!.start = middle!.end
    middle!.write([String(middle!.end)])
  }
  const expectRight = async () => {
    const { problems, groups, topics } = await cluster.backUp(store, { objectBytes: 100 })
    const { startOffset } = topics.find(({ name }) => name === topic)!.partitions[0]!
    const { offset } = groups[0]!.offsets[0]!
    assert.ok(startOffset <= offset, `the group is at ${offset}, but the records start at ${startOffset}`)
    assert.ok((await savedRecords(store))['out-0']!.length >= offset)
    assert.deepEqual(problems, [])
  }
  step()
  return { cluster, store, bulk: bulk!, step, expectRight }
}

test('a group does not point at records that were purged during a first or a later backup', async () => {
  for (const topic of ['app-x-repartition', 'app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic']) {
    for (const count of [1, 2]) {
      const { cluster, step, expectRight } = startPipeline(topic)
      for (let round = 0; round < 3; round++) {
        step()
        onceBefore(cluster, 'Fetch', step, count)
        await expectRight()
      }
    }
  }
})

test('a backup is right although a topic is purged whenever it waits for the store', async () => {
  const { cluster, store, bulk, step, expectRight } = startPipeline('queue')
  cluster.responseBytes = 1
  cluster.before = api => api === 'ListGroups' && [...'abcdefgh'].map(value => bulk.write([value]))
  const put = store.put.bind(store)
  store.put = (...parameters) => put(...parameters).finally(step)
  await expectRight()
})

test('a backup is right although a topic is purged several times in each series of samples', async () => {
  const { cluster, bulk, step, expectRight } = startPipeline('app-x-repartition')
  // A silent open transaction asks for the longest series.
  bulk.write(['open'], { producerId: 7, producerEpoch: 0, isTransactional: true })
  let samples = 0
  cluster.before = api => {
    if (api !== 'ListOffsets') return
    cluster.nowMs += 500
    if (++samples % 7 === 0) step()
  }
  await expectRight()
})

test('records that are purged before each fetch are a problem', async () => {
  const { cluster, store, step } = startPipeline('app-x-repartition')
  cluster.before = api => api === 'Fetch' && step()
  const { problems } = await cluster.backUp(store)
  assert.match(
    textsOf(problems).join(),
    /^app-x-repartition-0: records before offset \d+ were deleted during the backup/,
  )
})

test('a backup moves its moment if records are replaced or their topic is deleted before the copy', async () => {
  for (const change of ['truncate', 'create', 'delete']) {
    const cluster = new ModelCluster()
    const store = new MemoryStore()
    const log = cluster.create('t')[0]!
    const out = cluster.create('out')[0]!
    log.write(['a'])
    onceBefore(cluster, 'Fetch', () => {
      out.write(['A'])
      if (change === 'truncate') log.truncate(0)
      else if (change === 'create') cluster.create('t')
      else cluster.topics.delete('t')
      cluster.topics.get('t')?.logs[0]?.write(['x'])
    })
    assert.deepEqual((await cluster.backUp(store)).problems, [])
    assert.deepEqual(await savedRecords(store), { 'out-0': ['0:A'], ...(change !== 'delete' && { 't-0': ['0:x'] }) })
  }
})

test('the output of a pipeline is saved although each attempt meets a new topic', async () => {
  const cluster = new ModelCluster()
  const store = new MemoryStore()
  cluster.create('in')[0]!.write(['a'])
  cluster.before = api => {
    if (api !== 'ListGroups') return
    cluster.create(`out${cluster.topics.size}`)[0]!.write(['A'])
    cluster.groups.set('app', [offsetOf('in', 1)])
  }
  assert.deepEqual((await cluster.backUp(store)).problems, [])
  assert.deepEqual((await savedRecords(store))['out1-0'], ['0:A'])
})

test('the options of a topic are those at the last cut, and its chunks stay in order when they change', async () => {
  const cluster = new ModelCluster()
  const store = new MemoryStore()
  const options = { 'cleanup.policy': 'compact' }
  cluster.create('first')[0]!.write(['x'])
  const log = cluster.create('t', 1, options)[0]!
  for (const text of ['a=1', 'a=2']) log.write([text])
  log.compact()
  onceBefore(cluster, 'Fetch', () => {
    options['cleanup.policy'] = 'delete'
    log.write(['a=3'])
  })
  assert.deepEqual((await cluster.backUp(store)).topics[1]!.options, { 'cleanup.policy': 'delete' })
  assert.deepEqual((await savedRecords(store))['t-0'], ['1:a=2', '2:a=3'])
})

test('a topic that stale metadata hides is saved or reported', async () => {
  for (const staleAt of [1, 2, 3, 4, 'always']) {
    const cluster = new ModelCluster()
    const store = new MemoryStore()
    const log = cluster.create('t')[0]!
    log.write(['a'])
    await cluster.backUp(store)
    log.write(['b'])
    const toAny = cluster.client.toAny
    let count = 0
    Object.assign(cluster.client, {
      async toAny(api: Api, request: { topics?: null }) {
        const isStale = api.name === 'Metadata' && !request.topics && (++count === staleAt || staleAt === 'always')
        return { ...(await toAny(api, request as never)), ...(isStale && { topics: [] }) }
      },
    })
    const { problems } = await cluster.backUp(store)
    if (staleAt === 'always') assert.match(textsOf(problems).join(), /Topic 't' may be left out/)
    else assert.deepEqual([problems, await savedRecords(store)], [[], { 't-0': ['0:a', '1:b'] }])
  }
})

test('a coordinator that is stuck between two COMMIT markers is a problem', async () => {
  const cluster = new ModelCluster()
  const logs = cluster.create('t', 2)
  const producer = { producerId: 7, producerEpoch: 0 }
  for (const log of logs) log.write(['x'], { ...producer, isTransactional: true })
  logs[0]!.append(buildEndTransactionMarker({ ...producer, type: 'COMMIT', coordinatorEpoch: 0, timestamp: 1 }))
  cluster.transactions.set(7, 'PrepareCommit')
  cluster.before = () => (cluster.nowMs += 1000)
  assert.match(
    textsOf((await cluster.backUp(new MemoryStore())).problems).join(),
    /producer 7 is not proven to be whole/,
  )
})

test('a silent transaction is a problem if a coordinator is away, but not if some requests are lost', async () => {
  for (const period of [1, 8]) {
    const cluster = new ModelCluster()
    cluster.create('t')[0]!.write(['x'], { producerId: 7, producerEpoch: 0, isTransactional: true })
    let count = 0
    cluster.before = api => {
      cluster.nowMs += 300
      if (api !== 'ListTransactions' || count++ % period > 0) return
      throw refusal({ errorCode: ErrorCode.NETWORK_EXCEPTION }, 'broker')
    }
    assert.equal((await cluster.backUp(new MemoryStore())).problems.length, Number(period === 1))
  }
})

test('a partition that was offline in one attempt is saved by the next', async () => {
  const cluster = new ModelCluster()
  const store = new MemoryStore()
  const [offline, purged] = cluster.create('t', 2)
  for (const log of [offline!, purged!]) log.write(['a'])
  offline!.leader = -1
  onceBefore(cluster, 'Fetch', () => {
    offline!.leader = 1
    purged!.start = 1
  })
  assert.deepEqual((await cluster.backUp(store)).problems, [])
  assert.deepEqual(await savedRecords(store), { 't-0': ['0:a'], 't-1': [] })
})

/** A topic with one record for each letter, of which fetches at the offsets in `bad` fail. */
function createDamaged(letters: string, bad: Set<number>, errorCode: number) {
  const cluster = new ModelCluster()
  const log = cluster.create('t')[0]!
  for (const letter of letters) log.write([letter])
  cluster.responseBytes = 1
  const toBroker = cluster.client.toBroker
  Object.assign(cluster.client, {
    toBroker(id: number, api: Api, request: { topics: { partitions: { fetchOffset: number }[] }[] }) {
      const isBad = api.name === 'Fetch' && bad.has(request.topics[0]!.partitions[0]!.fetchOffset)
      cluster.errorOf = name => (name === 'Fetch' && isBad ? errorCode : 0)
      return toBroker(id, api, request as never)
    },
  })
  return { cluster, log, store: new MemoryStore() }
}

test('a first copy has the records around unreadable segments, and gets the others after their repair', async () => {
  for (const errorCode of [ErrorCode.UNKNOWN_SERVER_ERROR, ErrorCode.OFFSET_OUT_OF_RANGE]) {
    const bad = new Set([0, 1, 4])
    const { cluster, log, store } = createDamaged('abcdef', bad, errorCode)
    await cluster.backUp(store)
    log.write(['g'])
    const { problems, topics, addedBytes } = await cluster.backUp(store)
    assert.deepEqual(await savedRecords(store), { 't-0': ['2:c', '3:d', '5:f', '6:g'] })
    assert.deepEqual(textsOf(problems), ['t-0 cannot be read at offsets 0 to 4, and lacks records there.'])
    assert.deepEqual([topics[0]!.partitions[0]!.isStale, addedBytes], [true, log.batches[6]!.bytes.length])
    if (errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) log.start = 5
    else bad.clear()
    assert.deepEqual((await cluster.backUp(store)).problems, [])
    assert.equal((await savedRecords(store))['t-0']!.length, log.end - log.start)
  }
})

test('a first copy that cannot reach the end keeps its records, and the next backup continues it', async () => {
  const bad = new Set([2])
  const { cluster, log, store } = createDamaged('abc', bad, ErrorCode.KAFKA_STORAGE_ERROR)
  const first = await cluster.backUp(store)
  assert.deepEqual(await savedRecords(store), { 't-0': ['0:a', '1:b'] })
  assert.match(textsOf(first.problems).join(), /^t-0 cannot be read, and is saved only before offset 2/)
  bad.clear()
  const { problems, addedBytes, topics } = await cluster.backUp(store)
  assert.deepEqual([problems, addedBytes], [[], log.batches[2]!.bytes.length])
  assert.equal(topics[0]!.partitions[0]!.isStale, undefined)
})
