import assert from 'node:assert/strict'
import { test } from 'node:test'
import { StorageFormatError } from '#src/metadata/format/format-error.js'
import { expectNeverRan } from '#src/metadata/format/node-format.js'
import { SimDisk } from '../../../support/disks/sim-disk.js'

test('a directory with logs but without meta.properties is not formatted automatically', () => {
  const disk = new SimDisk()
  const paths = ['/none', '/new', '/used']
  for (const path of ['/new/lost+found', '/new/__cluster_metadata-0', '/new/letters-0', '/used/letters-0']) {
    disk.makeDirectory(path)
  }
  // Left by an interrupted formatting.
  disk.replaceFile('/new/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint', Buffer.from('x'))
  disk.replaceFile('/new/lost+found/a.log', Buffer.from('x'))
  disk.replaceFile('/new/letters-0/._00000000000000000000.log', Buffer.from('x'))
  expectNeverRan(disk, paths)
  disk.replaceFile('/used/letters-0/00000000000000000000.log', Buffer.from('x'))
  assert.throws(
    () => expectNeverRan(disk, paths),
    (error: unknown) => {
      assert.ok(error instanceof StorageFormatError)
      assert.match(
        error.message,
        /^\/used contains logs \(letters-0\) but no meta\.properties\. Restore that file.*log\.dirs/,
      )
      return true
    },
  )
})
