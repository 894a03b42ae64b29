import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compact } from '#storage/compaction/compaction.js'
import { planCompaction } from '#storage/compaction/compaction-plan.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import { offsetName } from '#storage/file-names.js'
import type { SimDisk } from '../../../support/disks/sim-disk.js'
import { names, put, restarted, rig, startMs, values } from '../../support.js'

const config = { cleanupPolicy: { delete: false, compact: true }, fileDeleteDelayMs: 1000 }
const folder = '/data/events-0'
const leftoversOf = (disk: SimDisk) => names(disk, folder).filter(name => /deleted|cleaned|swap/.test(name))

/** Returns the disk of a killed node, with two closed segments and the files in `leftovers`. */
async function killedWith(leftovers: readonly string[]): Promise<SimDisk> {
  const { log, disk } = rig(config)
  for (const value of ['old', 'new']) {
    put(log, [value], { keys: ['key'] })
    log.roll(startMs)
  }
  await log.sync()
  for (const name of leftovers) disk.writeFile(`${folder}/${name}`, Buffer.from('left over'))
  return disk.killed()
}

test('a write does not wait for the removal of left-over files and folders', async () => {
  const deleted = Array.from({ length: 536 }, (_, index) => `${offsetName(index)}.log.deleted`)
  const disk = await killedWith([...deleted, `${offsetName(0)}.log.cleaned`])
  disk.makeDirectory(`/data/events-1.${'0'.repeat(32)}-delete`)
  const stall = Promise.withResolvers<void>()
  for (const method of ['removeAsync', 'removeDirectoryAsync'] as const) {
    disk[method] = path => stall.promise.then(() => disk.remove(path))
  }
  const { log, directory } = rig(config, disk, startMs, 'queued')
  const removed = directory.removals.removeDue(startMs)
  put(log, ['next'], { keys: ['key'] })
  await new Promise(resolve => setImmediate(resolve))
  assert.equal(log.isWritten, true)

  stall.resolve()
  await removed
  assert.deepEqual(leftoversOf(disk), [])
  assert.equal(names(disk, '/data').filter(name => name.endsWith('-delete')).length, 0)
})

test('the removal of left-over files spares newer files with the same names', async () => {
  for (const mode of ['inline', 'queued'] as const) {
    const disk = await killedWith(['.log.deleted', '.log.cleaned', '.log.swap'].map(kind => offsetName(0) + kind))
    const now = rig(config, disk, startMs, mode)
    const { log, directory } = now
    const plan = planCompaction(log, undefined, log.logEndOffset, startMs)
    // Remove the leftovers just when the running compaction has created its own `.cleaned` files.
    const pace = async () => {
      if (log.io.disk.exists(`${folder}/${offsetName(0)}.index.cleaned`)) await directory.removals.removeDue(startMs)
    }
    await compact(log, plan, { nowMs: startMs, map: new OffsetMap(1 << 16, 0.9), pace })
    await directory.removals.removeDue(startMs)
    assert.ok(leftoversOf(disk).includes(`${offsetName(0)}.log.deleted`), 'readers of the old segment get their delay')
    await directory.removals.removeDue(startMs + 1000)
    assert.deepEqual(leftoversOf(disk), [])
    assert.deepEqual(values((await restarted(now, config)).log), ['new'])
  }
})
