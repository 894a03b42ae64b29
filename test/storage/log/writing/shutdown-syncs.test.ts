import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Disk } from '#storage/disk.js'
import { put, type Rig, restarted, rig, values } from '../../support.js'

const FOLDER = '/data/events-0'
const CRASH_SEEDS = 6

/** A log with one synced record, and an unsynced one of a new leader epoch. */
async function written(): Promise<Rig> {
  const made = rig()
  put(made.log, ['synced'])
  await made.log.sync()
  put(made.log, ['new'], { producerId: 7, producerEpoch: 0, baseSequence: 0 }, 1)
  return made
}

/** A log whose start has just removed the snapshot of the first stop, at offset 2. */
async function afterTwoStops(): Promise<Rig> {
  const second = await restarted(await written())
  put(second.log, ['later'], {}, 1)
  return restarted(second)
}

function stop({ directory }: Rig): Promise<void> {
  return directory.close(1, log => log.logEndOffset)
}

/** Stops the directory, and returns what was synced in the log's folder, in order and without offsets. */
async function syncsOfStop(made: Rig): Promise<string[]> {
  const before = made.disk.trace.length
  await stop(made)
  const syncs = made.disk.trace.slice(before).filter(line => line.startsWith('sync') && line.includes(FOLDER))
  return syncs.map(line => line.split(FOLDER)[1]!.replace(/^\/\d*/, '') || 'folder')
}

function filesOf(disk: Disk): Record<string, Buffer> {
  return Object.fromEntries(disk.list(FOLDER).map(({ name }) => [name, disk.readFile(`${FOLDER}/${name}`)]))
}

test('a stop syncs the folder of a log once, and no empty index', async () => {
  const syncs = await syncsOfStop(await written())
  assert.deepEqual(syncs, ['.log', '.snapshot', 'leader-epoch-checkpoint.async.tmp', 'folder', '.timeindex'])
})

test('a stop syncs other changes of names before the leader epochs', async () => {
  const made = await written()
  made.log.state.folder.namesChanged()
  const syncs = await syncsOfStop(made)
  assert.deepEqual(syncs.slice(2, 5), ['folder', 'leader-epoch-checkpoint.async.tmp', 'folder'])
})

test('a stop syncs nothing of an unchanged log', async () => {
  assert.deepEqual(await syncsOfStop(await afterTwoStops()), [])
})

test('the snapshot of an earlier stop does not come back after a truncation below it', async () => {
  const { disk, log } = await afterTwoStops()
  log.truncateTo(1)
  for (let seed = 1; seed <= CRASH_SEEDS; seed++) {
    assert.equal(disk.crashed(seed).exists(`${FOLDER}/00000000000000000002.snapshot`), false, `seed ${seed}`)
  }
})

test('after a power failure during a stop, a clean-shutdown marker means that all files are whole', async () => {
  const undisturbed = await written()
  await stop(undisturbed)

  for (let step = 1, isFinished = false; !isFinished; step++) {
    const made = await written()
    made.disk.failAt(step, 'crash')
    await stop(made).catch(() => {})
    isFinished = !made.disk.isDead

    for (let seed = 1; seed <= CRASH_SEEDS; seed++) {
      const disk = made.disk.crashed(seed)
      const where = `step ${step}, seed ${seed}`
      if (isFinished || disk.exists('/data/.kafka_cleanshutdown')) {
        assert.deepEqual(filesOf(disk), filesOf(undisturbed.disk), where)
      }
      const { log } = rig({}, disk)
      const hasNew = log.logEndOffset === 2
      assert.deepEqual(values(log), hasNew ? ['synced', 'new'] : ['synced'], where)
      assert.equal(log.state.epochs.latestEpoch, hasNew ? 1 : 0, where)
    }
  }
})
