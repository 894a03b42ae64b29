import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { test } from 'node:test'
import type { PartitionLog } from '#storage/log/log.js'
import { HeldThreads } from '../../queue/support.js'
import { append, batchOf, marker, put, rig, startMs, topicId, values } from '../../support.js'
import {
  fileOf,
  gather,
  inTransaction,
  isPending,
  killedAndOpened,
  offline,
  segmentsOf,
  settled,
  takeOffline,
  watched,
} from '../support.js'

function syncs(trace: readonly string[]): number {
  return trace.filter(name => name === 'sync /data/events-0/00000000000000000000.log').length
}

test('those who wait together share a sync, and those who come meanwhile share the next one', async () => {
  const { disk, log } = rig()
  put(log, ['a'])
  await log.sync()
  const before = syncs(disk.trace)
  const release = disk.holdSyncs()
  put(log, ['b'])
  const order: string[] = []
  const first = log.sync().then(() => order.push('first'))
  put(log, ['c'])
  const second = log.sync().then(() => order.push('second'))
  put(log, ['d'])
  const third = log.sync().then(() => order.push('third'))
  assert.equal(syncs(disk.trace) - before, 1)
  assert.equal(log.recoveryPoint, 1)
  release()
  await Promise.all([first, second, third])
  assert.deepEqual(order, ['first', 'second', 'third'])
  assert.equal(syncs(disk.trace) - before, 2)
  assert.equal(log.recoveryPoint, 4)
})

test('the rest is synced at once where it is batches of the active segment, and nothing is where there is more', async () => {
  const { disk, log } = rig()
  put(log, ['a'])
  assert.equal(log.syncRest(), false, 'its epoch is new')
  await log.sync()
  put(log, ['b'])
  assert.deepEqual([log.syncRest(), log.recoveryPoint], [true, 2])
  put(log, ['c'])
  log.roll(startMs)
  put(log, ['d'])
  assert.deepEqual([log.syncRest(), log.recoveryPoint], [false, 2])
  for (let seed = 1; seed <= 50; seed++) {
    assert.deepEqual(values(rig({}, disk.crashed(seed)).log).slice(0, 2), ['a', 'b'])
  }
})

test('a log that is on the device has nothing to sync', async () => {
  const { disk, log } = rig()
  put(log, ['a'])
  await log.sync()
  const before = disk.ioCount
  await log.sync()
  assert.equal(disk.ioCount, before)
})

test('what is cut off while a sync runs is not taken for durable', async () => {
  const { disk, log } = rig()
  put(log, ['a'])
  await log.sync()
  put(log, ['b'])
  put(log, ['c'])
  const release = disk.holdSyncs()
  const done = log.sync()
  log.truncateTo(1)
  put(log, ['B'])
  release()
  await done
  assert.equal(log.recoveryPoint, 1)
  await log.sync()
  assert.equal(log.recoveryPoint, 2)
})

test('a sync that fails rejects for all who wait, and the directory is offline', async () => {
  const { disk, directory, log } = rig()
  put(log, ['a'])
  await log.sync()
  put(log, ['b'])
  const release = disk.holdSyncs()
  disk.failAt(1, 'EIO')
  const first = log.sync()
  const second = log.sync()
  release()
  for (const waiting of [first, second, log.sync()]) {
    await assert.rejects(waiting, { name: 'LogError', code: 'KAFKA_STORAGE_ERROR' })
  }
  assert.ok(directory.offline !== null)
  assert.equal(log.recoveryPoint, 1)
})

test('rolled segments go to the device by themselves', async () => {
  const { disk, log } = rig({ segmentBytes: 150 })
  put(log, ['a'.repeat(50)])
  put(log, ['b'.repeat(50)])
  assert.equal(log.segmentCount, 2)
  for (let turn = 0; turn < 50 && log.recoveryPoint === 0; turn++) await Promise.resolve()
  assert.equal(log.recoveryPoint, 1)
  assert.equal(syncs(disk.trace), 1)
})

test('what goes wrong in a sync that nobody waits for is passed over if a disk has failed, and only then', () => {
  const support = new URL('../../support.js', import.meta.url).href
  const run = (error: string) => {
    const script = `
      import { put, rig } from '${support}'
      const { disk, directory, log } = rig({ segmentBytes: 150 })
      disk.syncDirectoryAsync = async () => { throw Object.assign(new Error('it broke'), ${error}) }
      put(log, ['a'.repeat(50)])
      put(log, ['b'.repeat(50)])
      setImmediate(() => console.log(directory.offline === null ? 'online' : 'offline'))`
    return spawnSync(process.execPath, ['--input-type=module', '--eval', script], { encoding: 'utf8' })
  }
  const ofDisk = run(`{ code: 'EIO' }`)
  assert.deepEqual([ofDisk.status, ofDisk.stdout, ofDisk.stderr], [0, 'offline\n', ''])
  const ofOurs = run('{}')
  assert.equal(ofOurs.status, 1)
  assert.match(ofOurs.stderr, /it broke/)
})

test('waiting for a log that is deleted ends with an error that says so, and harms nobody', async () => {
  const { disk, directory, log } = rig()
  put(log, ['a'])
  const release = disk.holdSyncs()
  const first = log.sync()
  const second = log.sync()
  directory.deleteLog(log, startMs)
  release()
  await assert.rejects(second, { code: 'UNKNOWN_TOPIC_OR_PARTITION' })
  await first.catch((error: unknown) => assert.match(String(error), /was closed/))
  assert.equal(directory.offline, null)
  assert.throws(() => put(log, ['b']), { code: 'UNKNOWN_TOPIC_OR_PARTITION' })
})

test('a sync writes nothing into the folder of a log that is deleted at any point of it', async () => {
  for (let steps = 0, hasEnded = false; !hasEnded; steps++) {
    const { disk, directory, log } = rig()
    put(log, ['a'])
    const synced = log.sync().then(
      () => (hasEnded = true),
      () => {},
    )
    for (let step = 0; step < steps; step++) await null
    directory.deleteLog(log, startMs)
    const before = disk.trace.length
    await synced
    const changes = disk.trace.slice(before).filter(call => call.includes('-delete/') && !call.startsWith('sync'))
    assert.deepEqual([changes, directory.offline], [[], null], `after ${steps} steps`)
  }
})

test('the recovery point waits for each file, then for the names, and then for the epochs', async () => {
  const files = ['0.log', '0.index', '0.timeindex', '0.txnindex', '2.log', '2.snapshot', 'partition.metadata']
  const stages = [files, ['folder'], ['/data'], ['leader-epoch-checkpoint.async.tmp']]
  for (const [stage, held] of stages.entries()) {
    for (const name of held) {
      const old = watched({ indexIntervalBytes: 0 })
      put(old.log, ['a'], inTransaction(1))
      marker(old.log, 'ABORT', 1)
      old.log.roll(startMs)
      put(old.log, ['b'])
      await settled()
      const { log, device } = killedAndOpened(old)
      const release = device.hold(name)
      device.takeChanges()

      const syncing = log.sync()
      assert.deepEqual([await isPending(syncing), log.recoveryPoint], [true, 0], name)
      const early = device.takeChanges().filter(change => stages[stage + 1]?.includes(change.replace('sync ', '')))
      assert.deepEqual(early, [], name)
      release()
      await syncing
      assert.equal(log.recoveryPoint, 3)
    }
  }
})

test('a sync of a log whose records are durable still covers each kind of small change, and no more', async () => {
  const onlyTopicId = async ({ state }: PartitionLog) => {
    state.folder.writeTopicId(topicId)
    await state.folder.syncNames()
  }
  const cases: [(log: PartitionLog) => unknown, string[]][] = [
    [log => log.state.folder.namesChanged(), ['sync folder']],
    [log => log.state.folder.folderChanged(), ['sync /data']],
    [log => log.state.snapshots.markUnsynced(), ['sync 1.snapshot']],
    [onlyTopicId, ['sync partition.metadata', 'sync folder']],
  ]
  for (const [change, expected] of cases) {
    const { log, device } = await segmentsOf([0, 0])
    const before = device.openFiles
    log.assignEpoch(1)
    await change(log)
    device.takeChanges()
    await log.sync()
    assert.deepEqual([device.takeChanges(), device.openFiles], [expected, before])
  }
})

test('a durable log starts no sync, but says if it is closed or its directory offline', async context => {
  const { log } = await segmentsOf([0])
  const { mock } = context.mock.method(log.state.active, 'sync')
  await log.sync()
  assert.equal(mock.callCount(), 0)
  log.release()
  await assert.rejects(log.sync(), { code: 'UNKNOWN_TOPIC_OR_PARTITION' })
  takeOffline(log)
  await assert.rejects(log.sync(), offline)
})

test('a sync waits for a truncation that is being synced, which leaves the recovery point at the log end', async () => {
  const { log, device } = await segmentsOf([0])
  put(log, ['a'])
  await log.sync()
  const release = device.hold('0.log')
  log.truncateTo(1)
  await settled()
  const syncing = log.sync()
  assert.deepEqual([await isPending(syncing), log.syncRest()], [true, false])
  release()
  await syncing

  put(log, ['b'])
  log.truncateTo(1)
  await settled()
  assert.equal(log.recoveryPoint, 1)
})

test('a sync waits for writes that are still in the queue', async () => {
  const { log, disk } = watched({}, 'queued')
  put(log, ['a'])
  await log.sync()
  const threads = new HeldThreads(disk)
  log.state.epochFile.store()
  const syncing = log.sync()
  assert.deepEqual([await isPending(syncing), log.isWritten], [true, false])
  await threads.release()
  await syncing
})

test('a name that changes during the sync of the folder is synced too', async () => {
  const { log, device } = await segmentsOf([0])
  log.state.folder.namesChanged()
  device.before(/syncDirectory folder/, () => log.state.folder.namesChanged())
  await log.sync()
  assert.deepEqual(device.takeChanges(), ['sync folder', 'sync folder'])
})

test('a snapshot that was removed before its sync is no failure', async () => {
  const { log, disk } = await segmentsOf([0, 0])
  log.state.snapshots.markUnsynced()
  disk.remove(fileOf(1, '.snapshot'))
  await log.sync()
  assert.equal(log.failure, null)
})

test('the sync after a roll covers the indexes of the rolled segment, and leaves the active segment alone', async () => {
  const { log, device } = watched({ indexIntervalBytes: 1 })
  for (const value of ['first', 'indexed']) put(log, [value])
  await log.sync()
  const release = device.hold('folder')
  log.state.folder.namesChanged()
  const running = log.sync()
  log.roll(startMs)
  put(log, ['a'])
  device.takeChanges()
  await settled()
  assert.deepEqual(device.takeChanges(), [], 'one sync runs at a time')
  release()
  await running
  await settled()
  const files = device.takeChanges().filter(change => change !== 'sync folder')
  assert.deepEqual([files.sort(), log.recoveryPoint], [['sync 0.index', 'sync 0.timeindex', 'sync 2.snapshot'], 2])
})

test('a roll does not narrow a pending background sync of the whole log', async () => {
  const { log } = await segmentsOf([0])
  put(log, ['a'])
  const running = log.sync()
  log.syncInBackground()
  log.roll(startMs)
  put(log, ['b'])
  await running
  await settled()
  assert.equal(log.recoveryPoint, 3)
})

test('a waiting sync fails without I/O if the directory goes offline or the log is closed meanwhile', async () => {
  for (const [end, expected] of [
    [takeOffline, offline],
    [(log: PartitionLog) => log.release(), { code: 'UNKNOWN_TOPIC_OR_PARTITION' }],
  ] as const) {
    const { log, device } = await segmentsOf([0])
    put(log, ['a'])
    const running = log.sync()
    put(log, ['b'])
    const waiting = log.sync()
    end(log)
    await Promise.all([running, assert.rejects(waiting, expected)])
    assert.equal(device.takeChanges().filter(change => change === 'sync 0.log').length, 1)
  }
})

test('a failed sync of a log that was closed meanwhile leaves the directory online', async () => {
  const { log, device } = await segmentsOf([0])
  put(log, ['a'])
  device.fail(/sync 0.log/)
  const syncing = log.sync()
  log.release()
  await assert.rejects(syncing, { code: 'UNKNOWN_TOPIC_OR_PARTITION' })
  assert.equal(log.failure, null)
})

test('the rest is not synced at once if anything but the batches of the active segment is unsynced', async () => {
  const changes: Record<string, (log: PartitionLog) => unknown> = {
    names: log => log.state.folder.namesChanged(),
    epoch: log => log.assignEpoch(1),
    'aborted transaction': log => [put(log, ['a'], inTransaction(1)), marker(log, 'ABORT', 1)],
    'earlier segment': log => (log.state.recoveryPoint = 0),
  }
  for (const [what, change] of Object.entries(changes)) {
    const { log } = await segmentsOf([0, 0])
    change(log)
    assert.equal(log.syncRest(), false, what)
  }
  const { log, device } = await segmentsOf([0], { flushMs: 5 })
  log.roll(startMs)
  await settled()
  put(log, ['a'])
  assert.deepEqual([log.syncRest(), device.takeChanges().at(-1), log.nextFlushDueMs], [true, 'sync 1.log', Infinity])
})

test('flush.ms counts from the first record that a sync has missed, and is announced once for each sync', async () => {
  const { log, directory } = await segmentsOf([0], { flushMs: 100 })
  const due: number[] = []
  directory.watchFlushes(({ nextFlushDueMs }) => due.push(nextFlushDueMs))
  const appendAt = (...times: number[]) => times.map(nowMs => append(log, batchOf(), { nowMs }))
  appendAt(1, 2)
  const syncing = log.sync()
  appendAt(3, 4)
  await syncing
  assert.deepEqual(due, [101, 103])

  // The sync after a roll does not cover the new active segment, so the flush deadline stays the same.
  log.roll(startMs)
  appendAt(5)
  await settled()
  await log.sync()
  assert.deepEqual([due, log.nextFlushDueMs], [[101, 103, 103], Infinity])
})

test('a sync replaces the background sync that still waits for its turn', async context => {
  const { log } = await segmentsOf([0])
  const busy = Promise.withResolvers<void>()
  for (const _ of [1, 2]) log.state.environment.backgroundSyncs.add({ run: () => busy.promise })
  put(log, ['a'])
  log.syncInBackground()
  await log.sync()
  const { mock } = context.mock.method(log.io, 'whenWritten')
  busy.resolve()
  await settled()
  assert.equal(mock.callCount(), 0)
})

test('a flush stays due for a batch that was gathered before a sync began, and written during it', async () => {
  const { log, device } = await segmentsOf([0], { flushMs: 100 })
  put(log, ['a'])
  const first = log.sync()
  put(log, ['b'])
  const second = log.sync()
  gather(log)
  device.before(/sync 0.log/, () => log.writeGathered())
  await Promise.all([first, second])
  assert.deepEqual([log.recoveryPoint, log.logEndOffset, log.nextFlushDueMs], [3, 4, startMs + 100])
})

test('a timed flush overtakes the syncs of rolled segments', async () => {
  const { log } = await segmentsOf([0])
  const [running, waiting] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
  for (const { promise } of [running, running, waiting, waiting])
    log.state.environment.backgroundSyncs.add({ run: () => promise })
  log.roll(startMs)
  put(log, ['a'])
  log.syncInBackground()
  running.resolve()
  await settled()
  assert.equal(log.recoveryPoint, log.logEndOffset)
})
