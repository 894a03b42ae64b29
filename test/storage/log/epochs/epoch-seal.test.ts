import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { SimDisk } from '../../../support/disks/sim-disk.js'
import { filled, recordPath, reopen } from '../../integrity/support.js'
import { names, type Rig, startMs } from '../../support.js'
import { tiered } from '../../tiered-support.js'
import { folder } from '../support.js'

/** Returns a log whose records below offset 12 are only in the object store. */
async function mostlyRemote(): Promise<Rig> {
  const made = await filled({ config: tiered({ localRetentionBytes: 1 }) })
  made.log.noteUploaded(11)
  made.log.deleteOldSegments(startMs, 16)
  assert.match(String(made.disk.readFile(recordPath)), /"hasEpochSeal":true/)
  return made
}

function removeSeals(disk: SimDisk): void {
  for (const name of names(disk, folder)) if (name.endsWith('.crc')) disk.remove(`${folder}/${name}`)
}

test('a tiered log that has lost the seal of its epochs keeps only those that its batches confirm', async () => {
  const { log } = await reopen(await mostlyRemote(), removeSeals)
  assert.deepEqual(log.epochEntries(), [[0, 12]])
})

test('the epochs that Kafka has left without a seal are believed at later starts too', async () => {
  const adopted = await reopen(await mostlyRemote(), removeSeals, { id: 'b', isNew: true })
  assert.deepEqual(adopted.log.epochEntries(), [[0, 0]])
  assert.deepEqual((await reopen(adopted, () => {}, { id: 'b' })).log.epochEntries(), [[0, 0]])
})

test('a lost seal is noticed even if the integrity record is lost with it', async () => {
  const { log } = await reopen(await mostlyRemote(), disk => [removeSeals(disk), disk.remove(recordPath)])
  assert.deepEqual(log.epochEntries(), [[0, 12]])
})
