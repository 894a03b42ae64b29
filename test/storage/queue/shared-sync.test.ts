import assert from 'node:assert/strict'
import { test } from 'node:test'
import { withMethods } from '#src/base/objects.js'
import { SharedSync } from '#storage/queue/shared-sync.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { configOf, put, rig, startMs, topicId, values } from '../support.js'
import { queueOn } from './support.js'

function held() {
  const syncs: PromiseWithResolvers<boolean>[] = []
  return { syncs, shared: new SharedSync(() => syncs[syncs.push(Promise.withResolvers<boolean>()) - 1]!.promise) }
}

test('callers share a sync that begins after their call', async () => {
  const { syncs, shared } = held()
  const ended: number[] = []
  const callers = [0, 1, 2].map(caller => shared.join().then(() => ended.push(caller)))
  syncs[0]!.resolve(true)
  await callers[0]
  assert.deepEqual([ended, syncs.length], [[0], 2])
  syncs[1]!.resolve(true)
  await Promise.all(callers)
  assert.equal(syncs.length, 2)
})

test('after a failure, no caller relies on a shared sync again', async () => {
  const { syncs, shared } = held()
  const callers = [shared.join(), shared.join()]
  syncs[0]!.resolve(false)
  assert.deepEqual([...(await Promise.all(callers)), await shared.join(), syncs.length], [false, false, false, 1])
})

/** Stops a directory with many new logs, and returns the disk and how many syncs it got. */
async function stop(logs: number, isSuccess: boolean) {
  const disk = new SimDisk('posix')
  const counts = { shared: 0, folders: 0 }
  const [threads, syncDirectory] = [disk.threads()!, disk.syncDirectoryAsync.bind(disk)]
  const syncTree = (folder: string): void => {
    for (const { name, isDirectory } of disk.list(folder)) {
      if (isDirectory) syncTree(`${folder}/${name}`)
      else disk.open(`${folder}/${name}`).syncNow()
    }
    disk.syncDirectory(folder)
  }
  const syncAll = async () => {
    counts.shared++
    if (isSuccess) syncTree('/data')
    return isSuccess
  }
  disk.threads = () => withMethods(threads, { fileSystemSync: async () => syncAll })
  disk.syncDirectoryAsync = path => syncDirectory(path).then(() => void counts.folders++)

  const { directory, log } = rig({}, disk, startMs, 'queued')
  for (let partition = 1; partition < logs; partition++)
    directory.create({ topic: 'events', partition, topicId, config: configOf(), nowMs: startMs })
  put(log, ['kept'])
  await directory.close(1, () => 0)

  const again = rig({}, disk.crashed(1))
  const named = [...again.directory.logs()].filter(each => each.topicId === topicId)
  assert.deepEqual([again.directory.wasCleanShutdown, named.length, values(again.log)], [true, logs, ['kept']])
  return counts
}

test('a stop with many new logs shares its syncs, and everything survives a power failure', async () => {
  const { shared, folders } = await stop(500, true)
  assert.ok(shared > 0 && shared < 50 && folders < 10, `${shared} shared syncs, ${folders} of folders`)
})

test('each log syncs itself if there are few, or if the shared sync fails', async () => {
  assert.equal((await stop(20, true)).shared, 0)
  assert.equal((await stop(500, false)).shared, 1)
})

/** Syncs 40 files at once, and returns how many syncs of the file system and of single files that has taken. */
async function syncMany(isLate: boolean, isSuccess: boolean) {
  const disk = new SimDisk()
  const threads = disk.threads()!
  let shared = 0
  disk.threads = () => withMethods(threads, { fileSystemSync: async () => async () => ++shared > 0 && isSuccess })
  const { io } = queueOn(disk)
  io.isCheckpointLate = () => isLate
  const files = Array.from({ length: 40 }, (_, index) => io.disk.open(`/data/${index}`, { create: true }))
  await Promise.all(files.map(file => file.sync()))
  return { shared, single: disk.trace.filter(line => line.startsWith('sync')).length }
}

test('a running node shares syncs only while a checkpoint is late, and only those that would wait long', async () => {
  assert.deepEqual(await syncMany(false, true), { shared: 0, single: 40 })
  assert.deepEqual(await syncMany(true, true), { shared: 2, single: 12 })
  assert.deepEqual(await syncMany(true, false), { shared: 1, single: 40 })
})
