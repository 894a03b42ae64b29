import assert from 'node:assert/strict'
import { test } from 'node:test'
import { checkFolder } from '#storage/integrity/offline-check.js'
import { formatRecord } from '#storage/log/integrity-checkpoint/record-format.js'
import type { SimDisk } from '../../support/disks/sim-disk.js'
import { fileOf, folder } from '../log/support.js'
import { batchOf } from '../support.js'
import { BATCH_BYTES, examineAll, filled, flip, overwrite, recordPath, stored } from './support.js'

const other = batchOf({ values: ['bad'], baseOffset: 4, partitionLeaderEpoch: 0 })

test('a stopped folder is checked against its checksums and its record', async () => {
  const cases: [(disk: SimDisk) => unknown, string[]][] = [
    [() => {}, []],
    [disk => flip(disk, recordPath, 20), []],
    [disk => disk.remove(recordPath), []],
    [
      disk => disk.writeFile(recordPath, formatRecord({ ...stored(disk), log: 'other-0', segments: [[2, 9, 0, 0]] })),
      [],
    ],
    [disk => flip(disk, fileOf(4, '.log'), 2 * BATCH_BYTES - 2), ['5-6']],
    [disk => flip(disk, fileOf(12, '.log'), 4 * BATCH_BYTES - 2), ['15-Infinity']],
    [disk => disk.open(fileOf(4, '.log')).truncate(BATCH_BYTES), ['5-8']],
    [disk => disk.remove(fileOf(0, '.log')), ['0-4']],
    [disk => disk.remove(fileOf(12, '.log')), ['8-Infinity']],
    [disk => [8, 12].map(base => disk.remove(fileOf(base, '.log'))), ['8-Infinity']],
    [disk => overwrite(disk, fileOf(4, '.log'), 0, other), ['4-8']],
  ]
  for (const [edit, expected] of cases) {
    const { disk, log, directory } = await filled()
    await examineAll(log)
    await log.sync()
    await directory.close(7, () => 16)
    edit(disk)
    let bytes = 0
    const found = await checkFolder(disk, folder, count => (bytes += count))
    assert.deepEqual(
      found.map(({ fromOffset, toOffset }) => `${fromOffset}-${toOffset}`),
      expected,
      String(edit),
    )
    if (expected.length === 0) assert.equal(bytes, 16 * BATCH_BYTES)
  }
})
