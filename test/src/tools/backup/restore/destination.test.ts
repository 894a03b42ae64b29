import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NODES_FILE, readNodesFile, writeNodesFile } from '#src/cli/local-cluster/cluster-directory.js'
import { readStoredImage } from '#src/metadata/stored-image.js'
import type { RestoreOptions } from '#src/tools/backup/restore/restore.js'
import { runToEnd } from '#storage/control-flow.js'
import { openLogDirectory } from '#storage/directory/log-directory.js'
import { defaultLogConfig } from '#storage/log/log-config.js'
import { markRestoring, readMetaProperties } from '#storage/meta-properties.js'
import { succeeds } from '../../../../support/assertions/outcomes.js'
import { SimDisk } from '../../../../support/disks/sim-disk.js'
import { MemoryStore } from '../../../../support/stores/memory-store.js'
import { nodeWith, prepared } from './restoring.js'
import { data, saveBackup, THEN } from './saved.js'

const store = new MemoryStore()
await saveBackup(store, { t: { partitions: [{ batches: [data(4, ['a'])] }, { batches: [data(0, ['b', 'c'])] }] } })

const shape = { nodes: 2, machine: 0, voterHosts: [], replicas: 2 }
const voters = { 'controller.quorum.voters': '1@localhost:9093' }
const SETUPS = {
  'a node with two disks': { paths: ['/a', '/b'], options: { nodes: [nodeWith({ 'log.dirs': '/a,/b' })] } },
  'the folder of a cluster': {
    paths: ['/c/node-1', '/c/node-2'],
    options: {
      nodes: [
        nodeWith({ 'log.dirs': '/c/node-1' }),
        nodeWith({
          ...{ 'log.dirs': '/c/node-2', 'node.id': '2', 'process.roles': 'broker', ...voters },
          listeners: 'PLAINTEXT://localhost:9094',
        }),
      ],
      brokers: [1, 2].map(id => ({ id, rack: null })),
      replicationFactor: 1,
      folder: {
        path: '/c',
        fileName: NODES_FILE,
        writeFile: (disk, clusterId) => writeNodesFile(disk, '/c', { clusterId, ...shape }),
      },
    },
  },
} satisfies Record<string, { paths: string[]; options: Partial<RestoreOptions> }>

async function restore(disk: SimDisk, options: Partial<RestoreOptions> = {}): Promise<void> {
  await (await prepared(store, { disk, ...options })).run()
}

/** What a start would find: no restore yet, one that it refuses, or one that it accepts. */
function stateOf(disk: SimDisk, paths: readonly string[]): 'empty' | 'refused' | 'accepted' {
  try {
    if (paths[0]!.startsWith('/c/') && disk.exists('/c')) readNodesFile(disk, '/c')
    const found = paths.map(path => disk.exists(path) && readMetaProperties(disk, path) !== null)
    return found.some(Boolean) ? 'accepted' : 'empty'
  } catch (error) {
    assert.match((error as Error).message, /holds a restore that has not finished/)
    return 'refused'
  }
}

function expectWhole(disk: SimDisk, paths: readonly string[], what: string): void {
  const ends = paths.flatMap(path => {
    const directory = openLogDirectory({ disk, path })
    assert.deepEqual(runToEnd(directory.load(() => defaultLogConfig, THEN)).recoveries, [], what)
    return [...directory.logs()].map(log => `${log.partition}: ${log.logEndOffset}`)
  })
  assert.deepEqual(ends.sort(), ['0: 5', '1: 2'], what)
  assert.ok(readStoredImage(disk, `${paths[0]}/__cluster_metadata-0`).topics.byName('t'), what)
}

for (const [name, { paths, options }] of Object.entries(SETUPS)) {
  test(`${name}: after a crash or a full disk at any point, a node finds all or refuses, and a restore works`, async () => {
    const counting = new SimDisk()
    await restore(counting, options)
    const seen = new Set<string>()
    for (const fault of ['crash', 'ENOSPC'] as const) {
      for (let at = 1; at <= counting.ioCount; at++) {
        const failing = new SimDisk()
        failing.failAt(at, fault)
        const hasSucceeded = await succeeds(restore(failing, options))
        const what = `${fault} at ${at}: ${counting.trace[at - 1]}`
        const disk = fault === 'crash' || hasSucceeded ? failing.crashed(at) : failing.killed()
        const state = stateOf(disk, paths)
        seen.add(state)
        if (hasSucceeded) assert.equal(state, 'accepted', what)
        if (state !== 'accepted') await restore(disk, { ...options, label: 'again' })
        expectWhole(disk, paths, what)
      }
    }
    assert.deepEqual([...seen].sort(), ['accepted', 'empty', 'refused'])
  })

  test(`${name}: a restore that is killed while it removes an earlier attempt can be run again`, async () => {
    const counting = new SimDisk()
    await restore(counting, options)
    const lastRename = counting.trace.findLastIndex(line => /rename.*meta\.properties/.test(line))
    for (let at = 1; at <= 40; at++) {
      const first = new SimDisk()
      first.failAt(lastRename, 'EIO')
      await assert.rejects(restore(first, options))
      const second = first.killed()
      second.failAt(at, 'crash')
      await assert.rejects(restore(second, { ...options, label: 'second' }))
      const disk = second.crashed(at)
      assert.equal(stateOf(disk, paths), 'refused')
      await restore(disk, { ...options, label: 'third' })
      expectWhole(disk, paths, `crash at ${at}`)
    }
  })

  test(`${name}: a finished restore is data`, async () => {
    const disk = new SimDisk()
    await restore(disk, options)
    const before = disk.ioCount
    await assert.rejects(restore(disk, options), /is not empty.*never overwrites data/)
    assert.equal(disk.ioCount, before)
  })
}

test('a directory may have lost+found, but no other file, also beside an unfinished restore', async () => {
  const disk = new SimDisk()
  disk.makeDirectory('/data/lost+found')
  const unfinished = await prepared(store, { disk })
  store.bucket.before = ({ key }) => assert.ok(!key.startsWith('data/'))
  await assert.rejects(unfinished.run())
  store.bucket.before = () => {}
  disk.writeFile('/data/notes.txt', Buffer.from('mine'))
  await assert.rejects(restore(disk), /\/data is not empty: it has notes.txt/)
  disk.remove('/data/notes.txt')
  await restore(disk)
  assert.ok(disk.exists('/data/lost+found'))
})

test('a directory that is locked, or that got data after the first check, stays as it is', async () => {
  const disk = new SimDisk()
  const [locked, late] = [await prepared(store, { disk }), await prepared(store, { disk })]
  disk.makeDirectory('/data')
  const lock = disk.lock('/data/.lock')!
  await assert.rejects(locked.run(), /another process is using \/data/)
  lock.release()
  disk.makeDirectory('/data/orders-0')
  await assert.rejects(late.run(), /it has orders-0/)
  assert.ok(disk.exists('/data/orders-0') && !disk.exists('/data/meta.properties'))
})

test('a folder beside an unfinished restore stays, even if its name is like that of a partition', async () => {
  for (const folder of ['/data/backup-2025-01-31/manifests', '/data/export-1', '/data/old-1/t-0']) {
    const disk = new SimDisk()
    disk.makeDirectory(folder)
    markRestoring(disk, '/data', 'A'.repeat(22))
    disk.writeFile(`${folder}/only-copy`, Buffer.from('mine'))
    await assert.rejects(restore(disk), /is not empty: it has (manifests|only-copy)/)
    assert.ok(disk.exists(`${folder}/only-copy`))
  }
})

test('a directory counts as empty with the files that systems leave, and keeps them', async () => {
  const disk = new SimDisk()
  const files = ['.DS_Store', '._notes', 'Thumbs.db', 'Desktop.ini', '.Trashes/old'].map(name => `/data/${name}`)
  disk.makeDirectory('/data/.Trashes')
  for (const path of files) disk.writeFile(path, Buffer.from('x'))
  await restore(disk)
  assert.deepEqual(
    files.filter(path => disk.exists(path)),
    files,
  )
})

test('a partition whose topic is named like a file of macOS is data', async () => {
  const disk = new SimDisk()
  disk.makeDirectory('/data/._orders-0')
  await assert.rejects(restore(disk), /is not empty: it has \._orders-0/)
})
