import assert from 'node:assert/strict'
import { test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { decodeBackupMark } from '#src/kafka-client/admin/backup-groups.js'
import { encodeDocument } from '#src/tools/backup/format/document.js'
import { checksumOf } from '#src/tools/backup/format/index-pages.js'
import { parseManifestKey, writerOf } from '#src/tools/backup/format/keys.js'
import { encodeManifest, NewerFormatError } from '#src/tools/backup/format/manifest.js'
import { allBackups } from '#src/tools/backup/prune.js'
import { Verifier } from '#src/tools/backup/verify.js'
import { SavedLog } from '#src/tools/transfer/source/saved-log.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { MemoryStore } from '../../../support/stores/memory-store.js'
import { DEFAULTS, ModelCluster } from './model-cluster.js'
import { savedRecords } from './saved-records.js'

async function setUp() {
  const cluster = new ModelCluster()
  const logs = cluster.create('t', 2)
  const store = new MemoryStore()
  cluster.groups.set('g', [{ topic: 't', partition: 0, offset: 1, leaderEpoch: -1, metadata: '' }])
  for (const log of logs) log.write(['a'])
  await cluster.backUp(store)
  for (const log of logs) log.write(['b'])
  return { store, logs, manifest: await cluster.backUp(store) }
}

async function verified(store: MemoryStore): Promise<Verifier> {
  const verifier = new Verifier(store, DEFAULTS.signal, () => {})
  for (const name of await allBackups(store, DEFAULTS.signal)) await verifier.verify(name)
  return verifier
}

const faultsOf = async (store: MemoryStore) => (await verified(store)).faults.map(({ kind, key }) => `${kind} ${key}`)

test('each object that is missing, cut off or changed is named, and shared chunks are read once', async () => {
  const { store, manifest } = await setUp()
  assert.equal((await verified(store)).bytes, 2 * manifest.addedBytes)
  const seed = testSeed()
  const random = new SeededRandom(seed)
  for (const [key, { bytes }] of [...store.bucket.objects]) {
    const changed = Buffer.from(bytes)
    // The header of gzip has fields without meaning, and its last block has padding.
    changed[key.endsWith('.gz') ? 10 + random.below(bytes.length - 20) : random.below(bytes.length)]! ^= 0xff
    for (const damaged of [changed, bytes.subarray(0, -1), Buffer.alloc(0)]) {
      await store.put(key, damaged)
      assert.deepEqual(await faultsOf(store), [`damaged ${key}`], `SEED=${seed}`)
    }
    await store.delete([key])
    if (!key.startsWith('manifests/')) {
      assert.deepEqual(await faultsOf(store), [`missing ${key}`])
      await assert.rejects(savedRecords(store), (error: Error) => error.message.includes(key))
    }
    await store.put(key, bytes)
  }
  await store.delete(store.bucket.keys().filter(key => key.startsWith('data/')))
  assert.equal((await faultsOf(store)).length, 2)
})

test('an index that lacks chunks is damaged', async () => {
  const { store, manifest } = await setUp()
  const { key } = (await allBackups(store, DEFAULTS.signal))[0]!
  for (const page of manifest.index) {
    await store.put(key, await encodeManifest({ ...manifest, index: [page] }))
    assert.match((await verified(store)).faults[0]!.message, /lacks records of t-0/)
  }
})

const ODD = [null, -1, 0.5, 1e300, 2 ** 31, 3, '', '../x', 'data/1-0123456789ab-0.batches', [], [null], {}, true]

/** Replaces or removes one part of parsed JSON. */
function mutated(value: unknown, random: SeededRandom): unknown {
  const keys = typeof value === 'object' && value !== null ? Object.keys(value) : []
  if (keys.length === 0 || random.below(12) === 0) return random.pick([...ODD, undefined])
  const key = random.pick(keys)
  return Object.assign(structuredClone(value as object), { [key]: mutated((value as never)[key], random) })
}

test('random manifests and index pages with correct checksums are read or reported, and cause no other error', async () => {
  const { store, manifest } = await setUp()
  const seed = testSeed()
  const random = new SeededRandom(seed)
  const { key } = (await allBackups(store, DEFAULTS.signal))[0]!
  const [first, page] = manifest.index
  const [whole, listed] = [key, page!.key].map(one =>
    JSON.parse(String(gunzipSync(store.bucket.objects.get(one)!.bytes))),
  )
  for (let run = 0; run < 200; run++) {
    const bytes = await encodeDocument(run % 2 === 0 ? (mutated(listed, random) ?? 0) : listed)
    await store.put(page!.key, bytes)
    const next = { ...whole, index: [first, { ...page, crc: checksumOf(bytes) }] }
    await store.put(key, await encodeDocument(run % 2 === 0 ? next : (mutated(next, random) ?? 0)))
    await verified(store).catch(error => assert.ok(error instanceof NewerFormatError, `SEED=${seed}: ${error.stack}`))
  }
})

test('random keys, marks and batches are refused in order', async () => {
  const { store, logs } = await setUp()
  const seed = testSeed()
  const random = new SeededRandom(seed)
  const changed = (bytes: Buffer) => Object.assign(bytes, { [random.below(bytes.length)]: random.below(256) })
  for (let run = 0; run < 3000; run++) {
    const key = Buffer.from(random.pick(store.bucket.keys()))
    const text = String(changed(key))
    assert.match(writerOf(text) ?? '1-0123456789ab', /^\d+-[0-9a-f]{12}$/, `SEED=${seed}`)
    assert.ok(Number.isFinite(parseManifestKey(text)?.timeMs ?? 0), `SEED=${seed}`)
    const mark = decodeBackupMark(JSON.stringify(mutated({ completedMs: 1, destination: 'a', problems: 0 }, random)))
    assert.ok(mark === null || (mark.completedMs >= 0 && mark.problems >= 0), `SEED=${seed}`)

    const bytes = Buffer.concat(logs[0]!.batches.map(one => one.bytes))
    const log = new SavedLog({ topic: 't', partition: 0 }, null)
    for (const slot of [0, 1]) log.setSample(slot, 2)
    try {
      log.take(changed(bytes), 0, 0)
    } catch (error) {
      assert.match((error as Error).name, /^(Failure|InvalidRecordError)$/, `SEED=${seed}`)
    }
    assert.ok(Number.isSafeInteger(log.offset) && log.offset >= 0, `SEED=${seed}`)
  }
})
