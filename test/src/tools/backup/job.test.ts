import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseKeep } from '#src/cli/flag-values.js'
import { StoreFailure } from '#src/object-store/object-store.js'
import { BackupJob, PruneError } from '#src/tools/backup/job.js'
import { modelBackups } from './model-backups.js'
import { DEFAULTS, HOUR_MS } from './model-cluster.js'
import { savedRecords } from './saved-records.js'

function setUp(objectsMax = Infinity) {
  const { cluster, store, bucket, count } = modelBackups()
  const log = cluster.create('t')[0]!
  const wallTime = () => cluster.nowMs
  bucket.after = ({ name, key }) => {
    if (name !== 'put' || !key.startsWith('data/') || count('data/') <= objectsMax) return
    bucket.objects.delete(key)
    throw new StoreFailure('full', 'no space')
  }
  cluster.responseBytes = 1
  /** Adds one record, which fills an object, and runs the job `hours` later. */
  const run = (hours: number, keep?: string, isFull = false) => {
    log.write(['x'.repeat(100)])
    cluster.nowMs += hours * HOUR_MS
    const options = { ...DEFAULTS, wallTime, isFull, objectBytes: 200, keep: keep ? parseKeep(keep) : undefined }
    return new BackupJob(cluster.client, store, options).next()
  }
  return { cluster, log, store, count, run }
}

for (const [keep, hours, advice] of [
  ['30', 1, /30 needs a unit; write 30d for days, or 30ms/],
  ['0', 1, /0 needs a unit/],
  ['2592000000', 721, /2592000000 needs a unit/],
  ['6m', 23, /write 6min, or days such as 180d/],
  ['6m', 2, /write 6min/],
  [' 6 m ', 72, /write 6min/],
  ['1m15d', 400, /write 1min/],
] as const) {
  test(`--keep '${keep}' makes the backup, but deletes none that is ${hours} hours old`, async () => {
    const { count, run } = setUp()
    await run(0)
    await assert.rejects(run(hours, keep), advice)
    assert.equal(count('manifests'), 2)
  })
}

test('the clear spellings of --keep delete what is older', async () => {
  const hoursByKeep = { '30d': 721, '30min': 2, '6min': 72, '30ms': 72, '1h30m': 72, '1440m': 72 }
  for (const [keep, hours] of Object.entries(hoursByKeep)) {
    const { count, run } = setUp()
    await run(0)
    await run(hours, keep)
    assert.equal(count('manifests'), 1, keep)
  }
})

test('a destination that is full of expired backups is pruned first, but keeps its newest', async () => {
  const { log, store, count, run } = setUp(3)
  for (let day = 0; day < 3; day++) {
    await run(24)
    log.start = log.end
  }
  await assert.rejects(run(24, '6m'), /no space/)
  assert.equal(count('manifests'), 3)
  assert.deepEqual((await run(24, '1d')).problems, [])
  log.write(['a'.repeat(100)])
  await assert.rejects(run(100, '1d'), /no space. Add space/)
  assert.equal((await savedRecords(store))['t-0']!.length, 2)
})

test('a full backup that does not fit leaves room for the scheduled ones', async () => {
  const { store, run } = setUp(6)
  for (let count = 0; count < 3; count++) await run(1)
  await assert.rejects(run(0, undefined, true), /no space/)
  await run(0)
  assert.equal((await savedRecords(store))['t-0']!.length, 5)
})

test('a job prunes nothing if an object was lost since its last check, and its next backup repairs that', async () => {
  const { cluster, log, store, count } = setUp()
  const job = new BackupJob(cluster.client, store, {
    ...DEFAULTS,
    wallTime: () => cluster.nowMs,
    keep: parseKeep('1ms'),
  })
  log.write(['a'])
  await job.next()
  await store.delete(store.bucket.keys().filter(key => key.startsWith('data/')))
  cluster.nowMs += 1000
  await assert.rejects(job.next(), /not pruned.*cannot be restored.*does not exist.*--full/)
  assert.equal(count('manifests'), 2)
  cluster.nowMs += 1000
  await job.next()
  assert.deepEqual([count('manifests'), await savedRecords(store)], [1, { 't-0': ['0:a'] }])
})

test('a job is full only at first, prunes twenty times in a --keep, and checks its objects once an hour', async () => {
  const { cluster, log, store } = setUp()
  const events: string[] = []
  const options = { ...DEFAULTS, wallTime: () => cluster.nowMs, isFull: true, keep: parseKeep('40h') }
  const onBackup = async ({ addedBytes }: { addedBytes: number }) => {
    await new Promise(setImmediate)
    events.push(addedBytes > 0 ? 'copy' : 'backup')
  }
  const job = new BackupJob(cluster.client, store, options, { onBackup, onPruned: () => events.push('prune') })
  log.write(['a'])
  for (const ms of [0, HOUR_MS - 1, 1, HOUR_MS - 1, 1, -3 * HOUR_MS]) {
    cluster.nowMs += ms
    store.bucket.before = ({ name, key }) => name === 'list' && key === 'data/' && events.push('list')
    await job.next()
  }
  assert.equal(
    events.join(' '),
    'copy list prune backup list backup backup list backup list prune list backup list prune',
  )
})

test('only the first backup of a job may take over the destination of another cluster', async () => {
  const { cluster, store, run } = setUp()
  await run(0)
  const job = new BackupJob(cluster.client, store, { ...DEFAULTS, takesOver: true })
  cluster.clusterId = 'second'
  await job.next()
  cluster.clusterId = 'third'
  await assert.rejects(job.next(), /add --take-over/)
})

test('a failed prune is told apart from a failed backup, and only a full store is pruned for room', async () => {
  const { store, run } = setUp()
  const failing = (call: string, error: Error) => {
    store.bucket.before = ({ name }) => name === call && assert.fail(error)
    return run(1, '1d')
  }
  const outage = new StoreFailure('unavailable', 'outage')
  await assert.rejects(failing('listUnfinished', outage), PruneError)
  await assert.rejects(failing('listUnfinished', new TypeError('bug')), TypeError)
  store.bucket.calls.length = 0
  for (const error of [outage, Object.assign(new Error('odd'), { kind: 'full' })])
    await assert.rejects(failing('put', error), error)
  assert.ok(!store.bucket.calls.some(({ name }) => name === 'listUnfinished'))
})
