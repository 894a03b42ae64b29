import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readGeneration } from '#storage/log/log-generation.js'
import { NOWHERE, readMoveTarget } from '#storage/log/move-target.js'
import { restarted, rig } from '../storage/support.js'

/** The files are empty, so their names are the whole sample. */
const SAMPLES = {
  'generation-3.copied': { number: 3, isCopy: true },
  'generation-12.created': { number: 12, isCopy: false },
}

test('the stored generations of logs keep their meaning', async () => {
  for (const [name, generation] of Object.entries(SAMPLES)) {
    const old = rig()
    old.disk.writeFile(`${old.log.directoryPath}/${name}`, Buffer.alloc(0))
    assert.deepEqual(readGeneration((await restarted(old)).log), generation)
  }
})

test('the stored targets of moves keep their meaning', async () => {
  const samples = { 'move-to.nowhere': NOWHERE, 'move-to.q1Sh-9_ISia_zwGINzRvyQ': 'q1Sh-9_ISia_zwGINzRvyQ' }
  for (const [name, target] of Object.entries(samples)) {
    const old = rig()
    old.disk.writeFile(`${old.log.directoryPath}/${name}`, Buffer.alloc(0))
    assert.equal(readMoveTarget((await restarted(old)).log), target)
  }
})
