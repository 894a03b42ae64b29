import assert from 'node:assert/strict'
import { test } from 'node:test'
import { skipLostEnd } from '#storage/integrity/lost-files.js'
import { formatRecord } from '#storage/log/integrity-checkpoint/record-format.js'
import type { SimDisk } from '../../support/disks/sim-disk.js'
import { fileOf } from '../log/support.js'
import { startMs } from '../support.js'
import { examineAll, filled, recordPath, recover, stored } from './support.js'

/** Leaves the files that an old copy of the folder gives beside the live ones, after retention has deleted 8 to 11. */
function mixWithOldCopy(disk: SimDisk): void {
  const record = stored(disk)
  disk.writeFile(recordPath, formatRecord({ ...record, segments: record.segments.slice(0, 1) }))
  for (const suffix of ['.log', '.index', '.timeindex']) disk.remove(fileOf(8, suffix))
  disk.remove('/data/recovery-point-offset-checkpoint')
}

test('after a kill, the only replica keeps its segments behind a gap, and can skip the gap', async () => {
  const { log } = await recover(await filled(), mixWithOldCopy, { wasKilled: true, isOnlyReplica: () => true })
  assert.deepEqual({ end: log.logEndOffset, damage: await examineAll(log) }, { end: 16, damage: ['batches 8-12'] })
  const [skipped] = await skipLostEnd(log, log.state.segments[1]!, startMs)
  assert.deepEqual({ from: skipped?.fromOffset, to: skipped?.toOffset }, { from: 8, to: 12 })
})
