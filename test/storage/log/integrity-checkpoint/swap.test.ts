import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compact } from '#storage/compaction/compaction.js'
import { planCompaction } from '#storage/compaction/compaction-plan.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'
import { damageOf, examineAll, open, stored } from '../../integrity/support.js'
import { put, startMs } from '../../support.js'
import { fileOf, folder } from '../support.js'

const COMPACTED = { config: { cleanupPolicy: { compact: true, delete: false } } }

function copyOf(disk: SimDisk): SimDisk {
  const copy = new SimDisk()
  copy.makeDirectory(folder)
  for (const { name } of disk.list(folder)) copy.writeFile(`${folder}/${name}`, disk.readFile(`${folder}/${name}`))
  return copy
}

/** Compacts three segments into one. Returns the disks that a kill leaves after each change while the swap is noted. */
async function killedDuringSwap(keyCount: number): Promise<SimDisk[]> {
  const { log, disk } = open(undefined, COMPACTED)
  for (let offset = 0; offset < 16; offset++) {
    if (offset % 4 === 0) log.roll(startMs)
    put(log, ['value'], { keys: [String(offset % keyCount)] })
  }
  await log.sync()

  const disks: SimDisk[] = []
  disk.machine = {
    changed: () => void disks.push(copyOf(disk)),
    beforeIo: () => {},
    beforeRead: () => {},
    blockOnDevice: () => {},
    waitForDevice: async () => {},
    wallTime: () => startMs,
  }
  await compact(log, planCompaction(log, 0, 16, startMs), {
    nowMs: startMs,
    map: new OffsetMap(4096, 0.9),
    pace: async () => {},
  })
  assert.equal(stored(disk).swap, undefined)
  const swapping = disks.filter(one => stored(one).swap !== undefined)
  assert.ok(swapping.length > 10)
  return swapping
}

test('a kill at any point of a swap is no damage, also if the new segment has the size of the first old one', async () => {
  for (const disk of [...(await killedDuringSwap(6)), ...(await killedDuringSwap(4))])
    assert.deepEqual(await examineAll(open(disk, COMPACTED).log), [])
})

test('a segment that is emptied just before or after its swap is found after a kill', async () => {
  const disks = await killedDuringSwap(6)
  const damageIn = (disk: SimDisk, baseOffset: number) => {
    disk.open(fileOf(baseOffset, '.log')).truncate(0)
    return damageOf(open(disk, COMPACTED).log)
  }
  assert.deepEqual(damageIn(disks[0]!, 4), ['unexamined 4-8'])
  assert.deepEqual(damageIn(disks.at(-1)!, 0), ['unexamined 0-4', 'unexamined 4-8', 'unexamined 8-12'])
})
