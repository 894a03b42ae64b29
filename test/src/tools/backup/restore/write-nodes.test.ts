import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RestoreOptions } from '#src/tools/backup/restore/restore.js'
import { markRestoring } from '#storage/meta-properties.js'
import { SimDisk } from '../../../../support/disks/sim-disk.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { nodeWith, prepared } from './restoring.js'
import { data, group, saveBackup } from './saved.js'

const METADATA = '__cluster_metadata-0'
const store = new MemoryStore()
const large = { batches: [data(0, ['x'.repeat(1000)])] }
await saveBackup(store, { t: { partitions: [{ batches: [data(0, ['a'])] }, large] }, u: { partitions: [{}, {}] } })

const foldersIn = (disk: SimDisk, path: string) =>
  disk
    .list(path)
    .flatMap(({ name, isDirectory }) => (isDirectory ? name : []))
    .sort()
    .join(' ')

async function restored(options: Partial<RestoreOptions>, disk = new SimDisk(), from = store) {
  const sizes: number[] = []
  await (await prepared(from, { disk, ...options })).run(bytes => sizes.push(bytes))
  return { disk, sizes }
}

test('each partition goes into the emptiest data directory, and the metadata into its own', async () => {
  const { disk } = await restored({ nodes: [nodeWith({ 'log.dirs': '/a,/b', 'metadata.log.dir': '/meta' })] })
  assert.deepEqual(
    ['/a', '/b', '/meta'].map(path => foldersIn(disk, path)),
    ['t-1', 't-0 u-0 u-1', METADATA],
  )
  assert.ok(disk.list(`/meta/${METADATA}`).some(({ name }) => name.includes('history')))
  assert.ok(disk.lock('/a/.lock') !== null, 'the locks are released')
  const empty = await restored({ nodes: [nodeWith({ 'log.dirs': '/a,/b' })], topics: ['u'] })
  assert.deepEqual(
    ['/a', '/b'].map(path => foldersIn(empty.disk, path)),
    [`${METADATA} u-0`, 'u-1'],
  )
})

test('a broker reads and writes only its own partitions, and only a voter gets the metadata', async () => {
  const voters = { 'controller.quorum.voters': '9@localhost:9093' }
  const broker = nodeWith({ ...voters, 'process.roles': 'broker', listeners: 'PLAINTEXT://localhost:9092' })
  const brokers = [1, 2].map(id => ({ id, rack: null }))
  const { disk, sizes } = await restored({ nodes: [broker], brokers, topics: ['t'], replicationFactor: 1 })
  const folder = foldersIn(disk, '/data')
  assert.match(folder, /^t-\d$/)
  assert.deepEqual(sizes, [disk.fileSize(`/data/${folder}/${'0'.repeat(20)}.log`)])
  const role = { 'process.roles': 'controller', listeners: 'CONTROLLER://localhost:9093' }
  assert.equal(foldersIn((await restored({ nodes: [nodeWith(role)] })).disk, '/data'), METADATA)
  const servers = { 'controller.quorum.bootstrap.servers': 'localhost:9093', 'controller.quorum.voters': '' }
  const joining = { ...nodeWith({ ...role, ...servers }), quorum: { kind: 'noInitialControllers' } as const }
  const files = (await restored({ nodes: [joining] })).disk.list(`/data/${METADATA}`)
  assert.doesNotMatch(files.map(({ name }) => name).join(), /100000000|history/)
  await assert.rejects(prepared(store, { clusterId: 'no id' }), /cannot be a cluster id/)
})

test('the offsets of groups are written, although no object of the backup has them', async () => {
  const other = new MemoryStore()
  await saveBackup(other, { t: { partitions: [large] } }, { groups: [group('the-group', 'classic', [['t', 0, 1]])] })
  const { disk } = await restored({ nodes: [nodeWith({ 'offsets.topic.num.partitions': '1' })] }, undefined, other)
  assert.ok(disk.readFile(`/data/__consumer_offsets-0/${'0'.repeat(20)}.log`).includes('the-group'))
})

test('an interrupted restore reads no further chunk, and leaves its directory unlocked for the next', async () => {
  const [disk, stop] = [new SimDisk(), new AbortController()]
  let count = 0
  const restore = await prepared(store, { disk, signal: stop.signal })
  await assert.rejects(
    restore.run(() => stop.abort(new Error(`stopped at ${++count}`))),
    /stopped/,
  )
  assert.equal(count, 1)
  disk.writeFile('/data/t-0/00000000000000000007.index', Buffer.alloc(0))
  disk.writeFile('/data/recovery-point-offset-checkpoint.tmp', Buffer.alloc(0))
  await restored({ topics: ['u'] }, disk)
  assert.deepEqual(
    [foldersIn(disk, '/data'), disk.exists('/data/recovery-point-offset-checkpoint.tmp')],
    [`${METADATA} u-0 u-1`, false],
  )
})

test('a directory is refused at once if it is a file, or has data that is not surely a leftover', async () => {
  const nodes = [nodeWith({ 'log.dirs': '/a,/b' })]
  const finished = async () => {
    const disk = new SimDisk()
    const restore = await prepared(store, { disk, nodes })
    await restore.run()
    return { disk, clusterId: restore.plan.clusterId }
  }
  const failLists = (disk: SimDisk, code: string) =>
    Object.assign(disk, { list: () => assert.fail(Object.assign(new Error(code), { code })) })
  const cases: [change: (disk: SimDisk, clusterId: string) => unknown, message: RegExp][] = [
    [disk => markRestoring(disk, '/a', 'A'.repeat(22)), /\/b is not empty/],
    [(disk, id) => [markRestoring(disk, '/a', id), disk.remove('/b/.kafka_cleanshutdown')], /\/b is not empty/],
    [(disk, id) => [markRestoring(disk, '/a', id), disk.makeDirectory('/b/photos')], /\/b is not empty: it has photos/],
    [(disk, id) => [markRestoring(disk, '/a', id), disk.writeFile('/b/t-9', Buffer.alloc(0))], /it has t-9/],
    [(disk, id) => [markRestoring(disk, '/a', id), disk.writeFile('/a/t-1/t-9', Buffer.alloc(0))], /it has t-9/],
    [disk => failLists(disk, 'ENOTDIR'), /\/a is not a directory/],
    [disk => failLists(disk, 'EACCES'), /EACCES/],
  ]
  for (const [change, message] of cases) {
    const { disk, clusterId } = await finished()
    change(disk, clusterId)
    await assert.rejects(prepared(store, { disk, nodes }), message)
  }
})
