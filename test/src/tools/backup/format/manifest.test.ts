/** Tests which documents the readers of the backup format accept, and which they refuse. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setImmediate } from 'node:timers/promises'
import { StoreFailure } from '#src/object-store/object-store.js'
import { encodeDocument, nullIfDamaged } from '#src/tools/backup/format/document.js'
import { checksumOf, DATA_OBJECT, neededPart, readPage } from '#src/tools/backup/format/index-pages.js'
import { dataKey, indexKey, isNamedBy, manifestKey, parseManifestKey } from '#src/tools/backup/format/keys.js'
import { listDataSizes } from '#src/tools/backup/format/listing.js'
import { findBackup, listSequences, NewerFormatError, readManifest } from '#src/tools/backup/format/manifest.js'
import { ahead, neededObjects, readBatches, readChunks } from '#src/tools/backup/format/read-batches.js'
import { readReceipt } from '#src/tools/backup/format/receipt.js'
import { count, integer, listOf, mapOf, nullable, optional, recordOf, text } from '#src/tools/backup/format/shape.js'
import { listBatches } from '../../../../support/copied-batches.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { data, marker, saveBackup, THEN } from '../restore/saved.js'

const ID = '1-0123456789ab'
const { signal } = new AbortController()

async function all<T, R = T>(items: AsyncIterable<T>, map = (item: T) => item as unknown as R): Promise<R[]> {
  const found: R[] = []
  for await (const item of items) found.push(map(item))
  return found
}

const chunk = (baseOffset: number, endOffset: number, position = 0, log = 't-0') => ({
  ...{ log, baseOffset, endOffset, position },
  ...{ size: 1, maxTimestamp: 0, crc: 0 },
})

async function putPage(store: MemoryStore, page: object, level = 0) {
  const bytes = await encodeDocument({ children: [], objects: [], ...page })
  await store.put(indexKey(ID, 9), bytes)
  return { key: indexKey(ID, 9), crc: checksumOf(bytes), level, chunks: 0 }
}

test('each guard accepts only its shape', () => {
  for (const [guard, good, bad] of [
    [count, [0, 2 ** 53 - 1], [-1, 0.5, '1', 2 ** 53]],
    [integer, [-1], [0.5]],
    [nullable(text), [null, ''], [undefined, 1]],
    [optional(text), [undefined, ''], [null, 1]],
    [listOf(text), [[], ['a']], ['a', ['a', 1], {}]],
    [mapOf(text), [{}, { a: 'a' }], [null, 'a', ['a'], { a: 1 }]],
    [recordOf({ a: optional(text) }), [{ a: 'a', unknown: 1 }], [null, 1, [], { a: 1 }]],
  ] as const) {
    assert.deepEqual([good.filter(value => !guard(value)), bad.filter(value => guard(value))], [[], []])
  }
})

test('a manifest is refused if it is of another kind, shape or backup, and a newer version is no damage', async () => {
  const store = new MemoryStore()
  const manifest = await saveBackup(store, { t: { partitions: [{}] } })
  const name = (await findBackup(store, () => true))!
  const read = async (changes: object) => {
    await store.put(name.key, await encodeDocument({ format: 'ottla-backup', version: 1, ...manifest, ...changes }))
    return readManifest(store, name)
  }
  assert.equal((await read({ later: 1 })).id, ID)
  await assert.rejects(read({ version: 2 }), NewerFormatError)
  for (const changes of [{ format: 'other' }, { version: '1' }]) await assert.rejects(read(changes), /not a manifest/)
  await assert.rejects(read({ id: '2-0123456789ab' }), /belongs to another backup/)
  for (const name of ['..', 'a/b', 7]) {
    await assert.rejects(read({ topics: [{ ...manifest.topics[0], name }] }), /has a wrong type/)
  }
  await assert.rejects(readReceipt(store, name.key, signal), /it is not a receipt/)
  assert.equal(nullIfDamaged(new StoreFailure('missing', '')), null)
  for (const error of [new StoreFailure('full', ''), Object.assign(new Error(), { kind: 'missing' })]) {
    assert.throws(() => nullIfDamaged(error), error)
  }
})

test('backups are listed by sequence, the newest first, and foreign keys are ignored', async () => {
  const store = new MemoryStore()
  store.bucket.pageSize = 2
  assert.deepEqual(await all(listSequences(store)), [])
  const ids = [ID, '2-0123456789ab', '2-ba9876543210', '1000-0123456789ab']
  const impossible = manifestKey(ID, THEN).replace('20200101', '20201301')
  const keys = [...ids.map((id, at) => manifestKey(id, THEN + at)), impossible, 'data/notes', dataKey(ID, 0)]
  for (const key of keys) await store.put(key, Buffer.from('x'))
  const listed = await all(listSequences(store), names => names.map(({ id }) => ids.indexOf(id)))
  assert.deepEqual(listed, [[3], [2, 1], [0]])
  assert.equal((await findBackup(store, ({ timeMs }) => timeMs < THEN + 2))?.id, ids[1])
  assert.deepEqual([...(await listDataSizes(store, signal))], [[dataKey(ID, 0), 1]])
  const isNamed = (text: string) => isNamedBy(parseManifestKey(keys[0]!)!, text)
  assert.deepEqual([ID, '1', '1-0', '10'].map(isNamed), [true, true, false, false])
})

test('an index page is refused if it could loop, points outside the backup, or has overlapping chunks', async () => {
  const store = new MemoryStore()
  const child = await putPage(store, {})
  await assert.rejects(readPage(store, { ...child, crc: child.crc + 1 }), /its checksum is wrong/)
  assert.deepEqual((await readPage(store, await putPage(store, { children: [child] }, 1))).children, [child])
  for (const page of [{ children: [child] }, { objects: null }]) {
    await assert.rejects(readPage(store, await putPage(store, page)), /it is not an index page/)
  }
  const object = { key: dataKey(ID, 0), size: 2, chunks: [chunk(0, 1), chunk(1, 2, 1)] }
  const good = [{}, { size: 2 ** 31 - 1 }]
  const keys = [{ key: 'data/notes' }, { key: [object.key] }]
  const bad = [...keys, { size: 1 }, { size: 2 ** 31 }, { chunks: [chunk(0, 1), chunk(1, 2)] }]
  assert.deepEqual(
    [...good, ...bad].filter(changes => DATA_OBJECT({ ...object, ...changes })),
    good,
  )
  const needed = (start: number) => neededPart(object, new Map([['t-0', start]]))?.chunks.length
  assert.deepEqual([0, 1, 2].map(needed), [2, 1, undefined])
})

test('an index with a gap, an overlap or a short end is damaged, and nothing after a gap is used', async () => {
  const store = new MemoryStore()
  const partitions = [{ batches: [data(0, ['a', 'b', 'c'])], startOffset: 1 }, { batches: [data(0, ['a'])] }]
  const manifest = await saveBackup(store, { s: { partitions: [{}] }, t: { partitions } })
  const other = chunk(0, 1, 0, 't-1')
  for (const [chunks, used, lacking] of [
    [[chunk(0, 1), chunk(1, 2), other, chunk(2, 3)], 3, null],
    [[chunk(0, 3), other], 2, null],
    [[chunk(2, 3), other], 0, 't-0'],
    [[other, chunk(0, 2), chunk(1, 3)], 2, 't-0'],
    [[other, chunk(0, 2)], 2, 't-0'],
    [[chunk(0, 3)], 1, 't-1'],
    [[other, other, chunk(0, 3)], 1, 't-1'],
  ] as const) {
    const objects = chunks.map((one, at) => ({ key: dataKey(ID, at), size: 1, chunks: [one] }))
    const index = [await putPage(store, { objects })]
    let count = 0
    const error = await all(neededObjects(store, { ...manifest, index }), () => count++).then(() => null, String)
    assert.deepEqual([count, error?.split('lacks records of ')[1] ?? null], [used, lacking])
  }
})

test('chunks are read into the given buffer if they fit, and are checked', async () => {
  const store = new MemoryStore()
  const key = dataKey(ID, 0)
  const chunks = [1, 3].map(at => ({ ...chunk(0, 1, at), crc: checksumOf(Buffer.from('abcd'[at]!)) }))
  const read = async (content: string, buffer?: Buffer) => {
    await store.put(key, Buffer.from(content))
    return `${await readChunks(store, { key, size: 4, chunks }, signal, buffer)} ${buffer}`
  }
  for (const given of ['..', '...', '....']) {
    assert.equal(await read('abcd', Buffer.from(given)), `b,d ${given.replace('...', 'bcd')}`)
  }
  await assert.rejects(read('abc'), /it is too short/)
  await assert.rejects(read('abcx'), /the checksum of the bytes from 3 on is wrong/)
})

test('late commits are read as aborts, also at the edges of a chunk, and large objects share few buffers', async () => {
  const store = new MemoryStore()
  const batches = [0, 1, 2].map(offset => marker(offset, 'COMMIT', { producer: [offset, 0] }))
  const late = await saveBackup(store, { t: { partitions: [{ batches, lateCommits: [0, 2, 3] }] } })
  assert.deepEqual(await all(readBatches(store, late), ({ bytes }) => listBatches(bytes).join()), [
    '0 ABORT,1 COMMIT,2 ABORT',
  ])
  const large = Array.from({ length: 12 }, (_, at) => ({ batches: [data(at, ['x'.repeat(40_000)])] }))
  const manifest = await saveBackup(store, { t: { partitions: large } })
  const buffers = await all(readBatches(store, manifest), ({ bytes, partition }) => {
    assert.ok(bytes.equals(large[partition]!.batches[0]!))
    return bytes.buffer
  })
  assert.equal(new Set(buffers).size, 5)
})

test('`ahead` works on five items at most, keeps their order, and waits for the rest after a failure', async () => {
  let [started, finished] = [0, 0]
  const work = async (item: number) => {
    started++
    for (let turns = item === 3 ? 0 : item + 1; turns > 0; turns--) await setImmediate()
    finished++
    return item === 3 ? assert.fail('failed') : item
  }
  const seen: string[] = []
  const items = Array.from({ length: 20 }, (_, at) => at)
  await assert.rejects(
    all(ahead(items, work), item => seen.push(`${item} of ${started}`)),
    /failed/,
  )
  assert.deepEqual([seen, started, finished], [['0 of 5', '1 of 6', '2 of 7'], 8, 8])
})
