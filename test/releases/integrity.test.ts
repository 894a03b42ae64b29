import assert from 'node:assert/strict'
import { test } from 'node:test'
import { damageOf, examineAll, filled, recordPath, reopen } from '../storage/integrity/support.js'
import { fileOf, folder } from '../storage/log/support.js'
import { names } from '../storage/support.js'

/** The record of a log with three closed segments, after a scrub. */
const SAMPLE =
  '{"version":1,"lineage":"a","log":"events-0","firstOffset":0,"deletedBelow":0,"purgedBelow":0,' +
  '"compactedBelow":0,"gapsBelow":0,"doubtedStart":-1,"segments":[[0,284,1700000000003,2374727631],' +
  '[4,284,1700000000007,1194133561],[8,284,1700000000011,2928105812]],"damaged":[]}\ndc28b91e\n'
const SEAL = 'leader-epoch-checkpoint.c1d04330-7051871e.crc'

test('a stored integrity record accepts its segments, and reveals the loss of one', async () => {
  const made = await filled()
  await examineAll(made.log)
  await made.log.sync()
  assert.equal(made.disk.readFile(recordPath).toString(), SAMPLE)
  assert.deepEqual(
    names(made.disk, folder).filter(name => name.endsWith('.crc')),
    [SEAL],
  )

  const { log, restored } = await reopen(made, disk => {
    disk.writeFile(recordPath, Buffer.from(SAMPLE))
    disk.remove(fileOf(4, '.log'))
  })
  assert.deepEqual([damageOf(log), await examineAll(log), restored], [['unexamined 4-8'], ['batches 4-8'], []])
})
