/** `0.34.0.tar.gz` has a backup of one record, from a cluster with a SCRAM user. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { openStore } from '#src/object-store/open-store.js'
import { findBackup, readManifest } from '#src/tools/backup/format/manifest.js'
import { commandsFor } from '../../src/cli/admin/run.js'
import { unpackedFolder } from '../../support/system/scratch-folder.js'

test('a backup of 0.34.0 remembers which of its notes every run has', async t => {
  const backups = join(unpackedFolder(t, 'test/releases/optional-fields/0.34.0.tar.gz'), 'backups')
  assert.deepEqual((await commandsFor(null).json(`backup verify ${backups}`)).faults, [])
  const store = await openStore(backups)
  t.after(() => store.close())
  const { standingNotes } = await readManifest(store, (await findBackup(store, () => true))!)
  assert.match(standingNotes!.join(), /password/)
})
