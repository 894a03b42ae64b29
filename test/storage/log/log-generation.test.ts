import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readGeneration, writeGeneration } from '#storage/log/log-generation.js'
import type { SimDisk } from '../../support/disks/sim-disk.js'
import { names, rig } from '../support.js'
import { folder, segmentsOf } from './support.js'

const generationsIn = (disk: SimDisk) => names(disk, folder).filter(name => name.startsWith('generation'))

test('a log has generation 0 until one is written, and keeps only the file that was written last', async () => {
  const { log, disk, device } = await segmentsOf([0])
  assert.deepEqual(readGeneration(log), { number: 0, isCopy: false })
  for (const [number, isCopy, name] of [
    [3, true, 'generation-3.copied'],
    [3, true, 'generation-3.copied'],
    [4, false, 'generation-4.created'],
  ] as const) {
    writeGeneration(log, { number, isCopy })
    assert.deepEqual([readGeneration(log), generationsIn(disk)], [{ number, isCopy }, [name]])
    await log.sync()
    assert.equal(device.takeChanges().at(-1), 'sync folder')
  }
})

test('of several generation files, the one with the highest number counts', () => {
  const { log, disk } = rig()
  disk.writeFile(`${folder}/generation-0.copied`, Buffer.alloc(0))
  assert.deepEqual(readGeneration(log), { number: 0, isCopy: false })
  for (const name of ['generation-10.copied', 'generation-9.created', 'generation-11.other']) {
    disk.writeFile(`${folder}/${name}`, Buffer.alloc(0))
  }
  assert.deepEqual(readGeneration(log), { number: 10, isCopy: true })
})
