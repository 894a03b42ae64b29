import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { modelBackups } from './model-backups.js'
import { HOUR_MS } from './model-cluster.js'
import { savedRecords } from './saved-records.js'

const COMPACTED = { 'cleanup.policy': 'compact', 'delete.retention.ms': String(100 * HOUR_MS) }
const WITH_DEADLINE = { ...COMPACTED, 'max.compaction.lag.ms': '5000' }
const LARGE = `big=${'x'.repeat(33 * 1024 * 1024)}`

/** Two tables that share an object. The backup has a secret, and the record that will make compaction remove it. */
async function setUp({ options = COMPACTED, last = 'a=', large = '' } = {}) {
  const parts = modelBackups()
  const { cluster, store, bucket, pruneAll } = parts
  const table = cluster.create('table', 1, options)[0]!
  const other = cluster.create('other', 1, COMPACTED)[0]!
  table.write(['a=secret'])
  other.write(['x=1'])
  if (large !== '') cluster.topics.get(large)!.logs[0]!.write([LARGE])
  await cluster.backUp(store)
  for (const text of [last, 'b=1']) table.write([text])
  other.write(['y=1'])
  await cluster.backUp(store)
  const backUpAndPrune = async (more = {}) => {
    cluster.nowMs += 1000
    const manifest = await cluster.backUp(store, more)
    await pruneAll()
    return manifest
  }
  const hasSecret = () => [...bucket.objects.values()].some(({ bytes }) => bytes.includes('secret'))
  return { ...parts, table, other, backUpAndPrune, hasSecret }
}

for (const [last, rows] of [
  ['a=', ['2:b=1']],
  ['a=redacted', ['1:a=redacted', '2:b=1']],
] as const) {
  test(`a value that ${last} has replaced leaves the store once the source has compacted it`, async () => {
    const { store, table, backUpAndPrune, hasSecret } = await setUp({ last })
    assert.equal((await backUpAndPrune()).addedBytes, 0)
    assert(hasSecret())
    table.compact()
    assert.deepEqual((await backUpAndPrune()).problems, [])
    assert(!hasSecret())
    assert.deepEqual(await savedRecords(store), { 'table-0': rows, 'other-0': ['0:x=1', '1:y=1'] })
  })
}

test('the next backup after an erasure uploads no records', async () => {
  const { bucket, table, backUpAndPrune } = await setUp()
  table.compact()
  await backUpAndPrune()
  const dataKeys = () => bucket.keys().filter(key => key.startsWith('data/'))
  const before = dataKeys()
  await backUpAndPrune()
  assert.deepEqual(dataKeys(), before)
})

test('a deleted table leaves the objects that it has shared', async () => {
  const { cluster, store, backUpAndPrune, hasSecret } = await setUp()
  cluster.topics.delete('table')
  await backUpAndPrune()
  assert(!hasSecret())
  assert.deepEqual(await savedRecords(store), { 'other-0': ['0:x=1', '1:y=1'] })
})

test('repacked chunks keep their order among objects that stay', async () => {
  const { cluster, store, table, other, backUpAndPrune } = await setUp()
  for (const number of [2, 3, 4]) {
    other.write([`k${number}=1`])
    if (number === 3) table.write(['c=1'])
    await cluster.backUp(store)
  }
  table.compact()
  await backUpAndPrune()
  assert.deepEqual((await savedRecords(store))['other-0'], ['0:x=1', '1:y=1', '2:k2=1', '3:k3=1', '4:k4=1'])
})

test('a large table without max.compaction.lag.ms is neither read nor uploaded again', async () => {
  const { cluster, table, backUpAndPrune, hasSecret } = await setUp({ options: WITH_DEADLINE, large: 'other' })
  table.compact()
  cluster.fetchedBytes = 0
  const { addedBytes } = await backUpAndPrune()
  assert(!hasSecret())
  assert(cluster.fetchedBytes < 1000 && addedBytes < 1000)
})

test('max.compaction.lag.ms counts in the first backup after it was set', async () => {
  const { cluster, table, backUpAndPrune, hasSecret } = await setUp({ large: 'other' })
  Object.assign(cluster.topics.get('table')!, { options: WITH_DEADLINE })
  table.compact()
  await backUpAndPrune()
  assert(!hasSecret())
})

for (const backupsBetween of [0, 1]) {
  test(`a topic that became compacted ${backupsBetween} backups ago leaves the objects of other topics`, async () => {
    const { cluster, store, bucket, pruneAll } = modelBackups()
    const table = cluster.create('table', 1)[0]!
    for (const text of ['a=secret', 'a=', 'b=1']) table.write([text])
    cluster.create('events', 1)[0]!.write(['x=1'])
    await cluster.backUp(store)
    Object.assign(cluster.topics.get('table')!, { options: COMPACTED })
    if (backupsBetween > 0) await cluster.backUp(store)
    table.compact()
    cluster.nowMs += 1000
    await cluster.backUp(store)
    await pruneAll()
    assert(![...bucket.objects.values()].some(({ bytes }) => bytes.includes('secret')))
    assert.deepEqual(await savedRecords(store), { 'table-0': ['2:b=1'], 'events-0': ['0:x=1'] })
  })
}

test('a large table with max.compaction.lag.ms is checked once a day', async () => {
  const { cluster, table, backUpAndPrune, hasSecret } = await setUp({ options: WITH_DEADLINE, large: 'table' })
  table.compact()
  assert.equal((await backUpAndPrune()).addedBytes, 0)
  cluster.nowMs += 24 * HOUR_MS
  await backUpAndPrune({ trustsObjects: true })
  assert(!hasSecret())
})

test('a table that the source cannot read again stays as it is saved', async () => {
  const { cluster, store, backUpAndPrune } = await setUp()
  const before = await savedRecords(store)
  cluster.errorOf = api => (api === 'Fetch' ? ErrorCode.CORRUPT_MESSAGE : ErrorCode.NONE)
  await backUpAndPrune()
  assert.deepEqual(await savedRecords(store), before)
})

test('values that the source has lost stay in the backup, with a note', async () => {
  const { store, other, backUpAndPrune } = await setUp()
  other.batches.shift()
  assert.match((await backUpAndPrune()).notes.join(), /other-0 lacks saved values that no later record replaces/)
  assert.deepEqual((await savedRecords(store))['other-0'], ['0:x=1', '1:y=1'])
})

for (const type of ['ABORT', 'COMMIT'] as const) {
  test(`a vanished record of a transaction with ${type} counts as ${type === 'ABORT' ? 'compacted' : 'lost'}`, async () => {
    const { table, backUpAndPrune } = await setUp()
    const producer = { producerId: 7, producerEpoch: 0 }
    table.write(['t=1'], { ...producer, baseSequence: 0, isTransactional: true })
    table.append(buildEndTransactionMarker({ ...producer, type, coordinatorEpoch: 0, timestamp: 1 }))
    await backUpAndPrune()
    table.batches.splice(-2, 1)
    assert.equal((await backUpAndPrune()).notes.length, type === 'ABORT' ? 0 : 1)
  })
}

test('a damaged object is not repacked, and a note says so', async () => {
  const { cluster, store, bucket, table } = await setUp()
  const { bytes } = [...bucket.objects.values()].find(one => one.bytes.includes('secret'))!
  bytes.fill(0)
  table.compact()
  assert.match((await cluster.backUp(store)).notes.join(), /stay in the backup: .*checksum.*--full/)
})
