import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LogDirectory } from '#storage/directory/log-directory.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { configOf, put, restarted, rig, startMs, values } from '../support.js'

const bytes = (text: string): Buffer => Buffer.from(text)
const otherId = 'AAAAAAAAAAAAAAAAAAAAAg'

function withOpenFile() {
  const disk = new SimDisk('windows')
  disk.makeDirectory('/a')
  const file = disk.open('/a/file', { create: true })
  file.append([bytes('old')])
  return { disk, file, rules: disk.windows! }
}

function create(directory: LogDirectory, topic: string, isFuture = false) {
  return directory.create({ topic, partition: 0, topicId: otherId, config: configOf(), nowMs: startMs, isFuture })
}

test('the simulated Windows itself refuses what Windows refuses', () => {
  const { disk, file, rules } = withOpenFile()
  rules.open('/a/other', { create: true }).close()
  assert.throws(() => rules.rename('/a', '/b'), { code: 'EPERM' })
  assert.throws(() => rules.rename('/a/other', '/a/FILE'), { code: 'EPERM' })
  assert.throws(() => rules.removeDirectory('/a'), { code: 'ENOTEMPTY' })
  assert.throws(() => rules.open('/a/other', { readOnly: true }).syncNow(), { code: 'EPERM' })
  rules.remove('/a/file')
  assert.equal(disk.list('/a').length, 2)
  assert.throws(() => rules.open('/a/file', { create: true }), { code: 'EPERM' })
  file.close()
  assert.equal(disk.list('/a').length, 1)
})

test('an open file follows the rename of its folder', () => {
  const { disk, file } = withOpenFile()
  disk.rename('/a', '/b')
  file.append([bytes(' and new')])
  assert.deepEqual([file.path, String(disk.readFile('/b/file'))], ['/b/file', 'old and new'])
})

test('a folder can be renamed during the sync of a closed file, and the sync keeps its promise', async () => {
  const { disk, file } = withOpenFile()
  const release = disk.holdSyncs()
  const synced = file.sync()
  file.close()
  disk.rename('/a', '/b')
  // The first sync will find its handle closed, so the second one does its work.
  assert.deepEqual(disk.trace.slice(-3), ['sync /a/file', 'sync /a/file', 'rename /a to /b'])
  release()
  await synced
})

test('an open file can be replaced or removed, and its handle never reaches the next file of that name', () => {
  for (const isRemovedFirst of [false, true]) {
    const { disk, file } = withOpenFile()
    if (isRemovedFirst) disk.remove('/a/file')
    disk.replaceFile('/a/file', bytes('new'))
    assert.throws(() => file.append([bytes('late')]), { code: 'ENOENT' })
    assert.equal(String(disk.readFile('/a/file')), 'new')
  }
})

test('a file that another program keeps open is awaited for two seconds, and stays as it was', () => {
  const { disk, file, rules } = withOpenFile()
  rules.held.add('/a/file')
  assert.throws(() => disk.replaceFile('/a/file', bytes('new')), { code: 'EPERM' })
  assert.equal(Math.round(rules.pausedMs / 1000), 2)
  assert.equal(String(file.read(0, 3)), 'old')
})

test('a topic is deleted and created again while its log is being synced', async () => {
  const { disk, directory, log, failures } = rig({}, new SimDisk('windows'))
  put(log, ['old'])
  const release = disk.holdSyncs()
  const synced = log.sync().catch(() => {})
  directory.deleteLog(log, startMs)
  const next = create(directory, 'events')
  put(next, ['new'])
  release()
  await Promise.all([synced, next.sync()])
  assert.deepEqual([values(next), failures], [['new'], []])
})

test('the removal of a deleted topic waits for a program that has one of its files open', async () => {
  const { disk, directory, log, failures } = rig({ fileDeleteDelayMs: 0 }, new SimDisk('windows'))
  directory.deleteLog(log, startMs)
  disk.windows!.held.add(`${log.directoryPath}/partition.metadata`)
  await directory.removals.removeDue(startMs)
  assert.deepEqual([disk.exists(log.directoryPath), failures], [true, []])
  disk.windows!.held.clear()
  await directory.removals.removeDue(directory.removals.nextDueMs)
  assert.equal(disk.exists(log.directoryPath), false)
})

test('where case is ignored, a log never opens the folder of another topic, and the directory stays online', async () => {
  const first = rig({}, new SimDisk('windows'))
  put(first.log, ['kept'])
  create(first.directory, 'moving', true)
  const message =
    /cannot store (Events-0 beside events-0|Moving-0 beside moving-0), because its file system ignores case/
  for (const topic of ['Events', 'Moving']) {
    for (const isFuture of [false, true]) assert.throws(() => create(first.directory, topic, isFuture), { message })
    assert.equal(first.directory.get(topic, 0), undefined)
  }
  assert.deepEqual(first.failures, [])
  const { directory, log } = await restarted(first)
  assert.deepEqual(values(log), ['kept'])
  directory.deleteLog(log, startMs)
  assert.deepEqual(values(create(directory, 'Events')), [])
})
