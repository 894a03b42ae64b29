/** What happens to a destination: failures, backups and prunes at the same time, and the files of others. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { StoreFailure } from '#src/object-store/object-store.js'
import { encodeDocument } from '#src/tools/backup/format/document.js'
import { manifestKey } from '#src/tools/backup/format/keys.js'
import { readManifest } from '#src/tools/backup/format/manifest.js'
import { LEASE_MS } from '#src/tools/backup/lease.js'
import { allBackups, isEmptyPlan, planPrune, prune } from '#src/tools/backup/prune.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { modelBackups } from './model-backups.js'
import { DEFAULTS, HOUR_MS, ModelCluster } from './model-cluster.js'
import { data, saveBackup, THEN } from './restore/saved.js'
import { savedRecords } from './saved-records.js'

const { signal } = DEFAULTS
const OUTAGE = new StoreFailure('unavailable', 'outage')

function setUp() {
  const { cluster, store, bucket, pruneAll } = modelBackups()
  const log = cluster.create('t')[0]!
  return {
    cluster,
    log,
    store,
    bucket,
    write: () => log.write([String(log.end)]),
    pruneAll,
    kinds: () => store.bucket.keys().map(key => key.split('/')[0]),
  }
}

/** Each backup must have all of its offsets. Returns their number. */
async function expectUsable(store: MemoryStore, message?: string): Promise<number> {
  const names = await allBackups(store, signal)
  for (const name of names) {
    const manifest = await readManifest(store, name)
    const { startOffset, endOffset } = manifest.topics[0]!.partitions[0]!
    const records = await savedRecords(store, manifest).catch(error => assert.fail(`${message}: ${error.message}`))
    const offsets = Array.from({ length: endOffset - startOffset }, (_, at) => startOffset + at)
    assert.deepEqual(records, { 't-0': offsets.map(offset => `${offset}:${offset}`) }, message)
  }
  return names.length
}

for (const mode of ['once', 'from then on', 'after its effect', 'long before its effect'] as const) {
  test(`all backups stay usable if any call of a backup or prune fails ${mode}`, async () => {
    for (let failing = 0, hasFailed = true; hasFailed; failing++) {
      const { cluster, log, store, bucket, write, pruneAll, kinds } = setUp()
      for (let round = 0; round < 2; round++) {
        write()
        await cluster.backUp(store)
      }
      log.start = 1
      for (let count = 0; count < 3; count++) write()
      cluster.responseBytes = 1
      let calls = 0
      let late = () => {}
      bucket[mode.endsWith('effect') ? 'after' : 'before'] = ({ name, key }) => {
        const number = calls++
        if (mode === 'from then on' ? number < failing : number !== failing) return
        const object = bucket.objects.get(key)
        if (mode === 'long before its effect' && name === 'put') {
          bucket.objects.delete(key)
          late = () => bucket.objects.set(key, object!)
        }
        throw OUTAGE
      }
      await cluster.backUp(store, { objectBytes: 100 }).catch(error => assert.equal(error, OUTAGE))
      await pruneAll().catch(error => assert.equal(error, OUTAGE))
      hasFailed = calls > failing
      bucket.before = bucket.after = () => {}
      assert.ok((await expectUsable(store, `call ${failing}`)) > 0)

      log.start = log.end
      write()
      cluster.nowMs += HOUR_MS
      await cluster.backUp(store)
      await pruneAll()
      late()
      await expectUsable(store, `call ${failing}`)
      cluster.nowMs += 7 * HOUR_MS
      log.start = log.end
      write()
      await cluster.backUp(store)
      await pruneAll()
      assert.deepEqual(
        kinds().filter(kind => kind !== 'index'),
        ['data', 'manifests'],
        `call ${failing}`,
      )
      assert.equal(await expectUsable(store), 1)
    }
  })
}

test('backups and prunes that run at the same time destroy no completed backup', async () => {
  const seed = testSeed()
  for (let run = 0; run < 30; run++) {
    const random = new SeededRandom(seed + run)
    const { cluster, log, store, bucket, write, pruneAll } = setUp()
    const delay = async () => {
      for (let turns = random.pick([0, 0, 0, 1, 5, 60]); turns > 0; turns--) await new Promise(setImmediate)
    }
    bucket.before = bucket.after = delay
    let busy = 2
    const backUp = async () => {
      for (let round = 0; round < 4; round++) {
        write()
        await cluster.backUp(store, { isFull: random.below(3) === 0 })
        // The reader has no lease, so it reads a copy.
        const copy = new MemoryStore()
        for (const [key, object] of bucket.objects) copy.bucket.objects.set(key, object)
        assert.ok((await expectUsable(copy, `SEED=${seed + run}`)) > 0)
        if (random.below(4) === 0) log.start = log.end
      }
    }
    const keepPruning = async () => {
      // The other prune may delete what this one wants to read.
      while (busy > 0) await pruneAll().catch(error => assert.equal(error.kind, 'missing'))
    }
    const backups = [backUp(), backUp()].map(one => one.finally(() => busy--))
    await Promise.all([...backups, keepPruning(), keepPruning()]).catch(error => {
      assert.fail(`SEED=${seed + run}: ${error.stack}`)
    })
  }
})

test('a backup does not continue one that was pruned before its lease was written', async () => {
  const { cluster, store, bucket, write, pruneAll } = setUp()
  write()
  await cluster.backUp(store)
  bucket.before = async ({ key }) => {
    if (!key.endsWith('.lease')) return
    bucket.before = () => {}
    await cluster.backUp(store, { isFull: true })
    await pruneAll()
  }
  const { id, addedBytes } = await cluster.backUp(store)
  assert.deepEqual([id.split('-')[0], addedBytes, await expectUsable(store)], ['3', 0, 2])
})

test('a backup that was suspended until its lease had expired does not complete', async () => {
  const { cluster, store, write } = setUp()
  write()
  cluster.before = api => api === 'DescribeAcls' && (cluster.nowMs += 7 * HOUR_MS)
  await assert.rejects(cluster.backUp(store), /suspended for hours/)
  assert.deepEqual(store.bucket.keys(), [])
})

test('prune keeps the recent backups, the newest one, and the files of others', async () => {
  const { cluster, log, store, bucket, write, pruneAll } = setUp()
  const foreign = ['data/1-photo.batches', 'data/notes', 'index/index.html', 'manifests/a.json.gz', 'running/x.lease']
  for (const key of foreign) await store.put(key, Buffer.from('mine'))
  for (const key of ['data/upload', 'data/1-0123456789ab-0.batches']) {
    bucket.unfinished.set(key, { key, id: key, startedMs: cluster.nowMs })
  }
  for (let day = 0; day < 5; day++) {
    log.start = log.end
    write()
    await cluster.backUp(store)
    cluster.nowMs += 24 * HOUR_MS
  }
  await pruneAll(60 * HOUR_MS)
  assert.equal(await expectUsable(store), 2)
  await pruneAll()
  assert.equal(await expectUsable(store), 1)
  assert.equal(bucket.keys().filter(key => key.startsWith('data/') && !foreign.includes(key)).length, 1)
  assert.ok(foreign.every(key => bucket.objects.has(key)))
  assert.deepEqual([...bucket.unfinished.keys()], ['data/upload'])
})

test('topics with short retention can be pruned although others are kept for ever', async () => {
  const { cluster, store, write, pruneAll } = setUp()
  const brief = cluster.create('u', 1, { 'retention.ms': '1000' })[0]!
  write()
  brief.write(['secret'])
  await cluster.backUp(store)
  brief.start = 1
  await cluster.backUp(store)
  await pruneAll()
  assert.ok([...store.bucket.objects.values()].every(({ bytes }) => !bytes.includes('secret')))
})

test('the backups of another cluster are continued only on request, and then by a full copy', async () => {
  const { cluster, store, bucket, write } = setUp()
  write()
  const { addedBytes } = await cluster.backUp(store)
  const keys = bucket.keys()
  cluster.clusterId = 'restored'
  await assert.rejects(cluster.backUp(store, { isFull: true }), /backups of cluster model.*--take-over/)
  assert.deepEqual(bucket.keys(), keys)
  assert.equal((await cluster.backUp(store, { takesOver: true })).addedBytes, addedBytes)
  assert.equal((await cluster.backUp(store)).addedBytes, 0)
  assert.equal(await expectUsable(store), 3)
})

test('of two clusters that start on an empty destination, the slower one is refused', async () => {
  const { cluster, store } = setUp()
  const other = Object.assign(new ModelCluster(), { clusterId: 'other' })
  cluster.before = api => api === 'DescribeAcls' && other.backUp(store)
  await assert.rejects(cluster.backUp(store), /backups of cluster other/)
})

test('a newer format is refused, and a damaged manifest stops prunes but not backups', async () => {
  const { cluster, store, bucket, write, pruneAll } = setUp()
  write()
  const { addedBytes } = await cluster.backUp(store)
  const key = manifestKey('2-0123456789ab', cluster.nowMs)
  await store.put(key, await encodeDocument({ format: 'ottla-backup', version: 2 }))
  const keys = bucket.keys()
  for (const work of [() => cluster.backUp(store), () => pruneAll()]) {
    await assert.rejects(work(), /has format version 2, and this version of Ottla reads only 1/)
  }
  await store.put(key, Buffer.from('damaged'))
  await assert.rejects(pruneAll(), /is damaged/)
  assert.deepEqual(bucket.keys(), keys)
  const next = await cluster.backUp(store)
  assert.match(next.notes.join(), /Backup 2-0123456789ab cannot be continued/)
  assert.equal(next.addedBytes, addedBytes)
})

for (const harm of ['missing', 'damaged']) {
  test(`the last usable backup stays while a data object of the newest is ${harm}`, async () => {
    const { cluster, store, bucket, write, pruneAll } = setUp()
    write()
    const usable = await cluster.backUp(store)
    write()
    const { id } = await cluster.backUp(store)
    const key = bucket.keys().find(one => one.startsWith(`data/${id}`))!
    await (harm === 'missing' ? store.delete([key]) : store.put(key, Buffer.alloc(1)))
    await assert.rejects(pruneAll(), { kind: harm, message: new RegExp(key) })
    assert.deepEqual(await savedRecords(store, usable), { 't-0': ['0:0'] })
    await cluster.backUp(store, { isFull: true })
    await pruneAll(HOUR_MS)
    await pruneAll()
    assert.equal(await expectUsable(store), 1)
  })
}

const DAY_MS = 24 * HOUR_MS
const NOW = THEN + 100 * DAY_MS

/**
 * Plans a prune of a store with the old backups 1 and 2. `others` adds more objects: it maps each key to the object's
 * age and content. In a key, `#` stands for the random part of a backup id.
 */
async function planWith(others: Record<string, readonly [ageMs: number, content?: string]>, isStoreFull = false) {
  const store = new MemoryStore()
  const expand = (text: string) => text.replaceAll('#', '-ba9876543210')
  store.bucket.wallTime = () => THEN
  const topics = { t: { partitions: [{ batches: [data(0, ['a'])] }] } }
  for (const id of ['1-0123456789ab', '2-0123456789ac']) await saveBackup(store, topics, { id, timeMs: THEN })
  for (const [name, [ageMs, content = '']] of Object.entries(others)) {
    const key = expand(name.replace('upload ', ''))
    if (name.startsWith('upload')) store.bucket.unfinished.set(key, { key, id: key, startedMs: NOW - ageMs })
    else store.bucket.objects.set(key, { bytes: Buffer.from(expand(content)), modifiedMs: NOW - ageMs })
  }
  const plan = await planPrune(store, 0, NOW, signal, { isStoreFull })
  const keys = [...plan.expired, ...plan.objects, ...plan.uploads].map(({ key }) => key.replace(/(s\/9|-).*/, ''))
  return { store, plan, deleted: keys.join(' ').replace('manifest data/1 index/1', 'first') }
}

test('a prune spares what a live lease, a receipt or a recent upload may need, and nothing else', async () => {
  const [lease, object, receipt] = ['running/3#.lease', 'data/3#-0.batches', 'progress/3#-0.json.gz']
  // A prune takes the store's current time from its newest object, so add an object of age 0.
  const now = { 'data/9#-0.batches': [0] } as const
  const first = manifestKey('1-0123456789ab', THEN)
  const cases: [others: Parameters<typeof planWith>[0], deleted: string, isStoreFull?: boolean][] = [
    [{}, 'first'],
    [{ ...now, [lease]: [LEASE_MS - 1], [object]: [DAY_MS] }, 'first'],
    [{ ...now, [lease]: [LEASE_MS], [object]: [DAY_MS] }, 'manifest data/1 data/3 index/1 running/3'],
    [{ [lease]: [2 * DAY_MS] }, 'first'],
    [{ [lease]: [DAY_MS - 1] }, 'first', true],
    [{ [lease]: [DAY_MS] }, 'first running/3', true],
    [{ 'running/2#.lease': [0] }, ''],
    [{ [lease]: [0, first] }, ''],
    [{ [lease]: [0, 'manifests/'] }, 'manifest'],
    [{ 'running/4#.lease': [0, '3#'], [object]: [DAY_MS] }, 'first'],
    [{ ...now, [object]: [LEASE_MS - 1] }, 'first'],
    [{ ...now, [object]: [LEASE_MS] }, 'manifest data/1 data/3 index/1'],
    [{ [object]: [0] }, 'manifest data/1 data/3 index/1', true],
    [{ 'data/2#-0.batches': [0] }, 'manifest data/1 data/2 index/1'],
    [{ ...now, [object]: [DAY_MS], [receipt]: [14 * DAY_MS + LEASE_MS] }, 'first'],
    [{ ...now, [object]: [DAY_MS], [receipt]: [14 * DAY_MS + LEASE_MS + 1] }, 'first progress/3'],
    [{ 'progress/2-0123456789ac-0.json.gz': [0] }, 'first progress/2'],
    [{ ...now, [`upload ${object}`]: [LEASE_MS] }, 'first'],
    [{ ...now, [`upload ${object}`]: [LEASE_MS + 1] }, 'first data/3'],
    [{ [lease]: [0], [`upload ${object}`]: [DAY_MS] }, 'first'],
  ]
  for (const [others, expected, isStoreFull] of cases) {
    const { store, plan, deleted } = await planWith(others, isStoreFull)
    assert.deepEqual([deleted, isEmptyPlan(plan)], [expected, expected === ''], JSON.stringify(others))
    const count = () => store.bucket.objects.size + store.bucket.unfinished.size
    const before = count()
    await prune(store, plan, signal)
    assert.equal(before - count(), plan.expired.length + plan.objects.length + plan.uploads.length)
  }
})

test('a backup expires only after --keep, and a stale listing of a needed object does not stop the prune', async () => {
  const { store } = await planWith({})
  const expired = async (keepMs: number) => (await planPrune(store, keepMs, NOW, signal)).expired.length
  assert.deepEqual([await expired(NOW - THEN), await expired(NOW - THEN - 1)], [0, 1])
  assert.equal(store.bucket.calls.filter(({ name }) => name === 'read').length, 0)
  const key = 'data/2-0123456789ac-0.batches'
  const object = store.bucket.objects.get(key)!
  store.bucket.objects.set(key, { ...object, bytes: object.bytes.subarray(1) })
  await assert.rejects(expired(0), /it is too short/)
  store.bucket.before = ({ name }) => name === 'read' && store.bucket.objects.set(key, object)
  assert.equal(await expired(0), 1)
})
