import assert from 'node:assert/strict'
import { test } from 'node:test'
import { runToEnd } from '#storage/control-flow.js'
import { open } from '../storage/integrity/support.js'
import { put } from '../storage/support.js'
import { SimDisk } from '../support/disks/sim-disk.js'

/** The file of a directory whose only log has one batch of producer 1, in an open transaction. */
const SAMPLE =
  '1 a boot\nevents-0 {"topicId":"AAAAAAAAAAAAAAAAAAAAAQ","endOffset":1,' +
  '"segments":[[0,72,{"count":0,"checksum":0}]],"lastPosition":0,"maxTimestamp":[1700000000000,0],"epochs":[[0,0]],' +
  '"producers":{"entries":[[1,0,-1,1700000000000,0,0,0,0,1700000000000]],"decided":[]}}\n89e661b5\n'
/** The same file since 0.26.0. */
const CURRENT = SAMPLE.replace('"segments"', '"durableEnd":0,"segments"').replace('89e661b5', 'ddec756a')

test('a stored resume-checkpoint spares the check of its batches, and restores their producer', async () => {
  const { log, disk, directory } = open(new SimDisk(), { pageCacheId: 'boot' })
  put(log, ['open'], { producerId: 1, producerEpoch: 0, baseSequence: 0, isTransactional: true })
  runToEnd(directory.checkpointResumePoints())
  await new Promise(resolve => setImmediate(resolve))
  assert.equal(disk.readFile('/data/resume-checkpoint').toString(), CURRENT)

  for (const content of [SAMPLE, CURRENT]) {
    const killed = disk.killed()
    killed.writeFile('/data/resume-checkpoint', Buffer.from(content))
    const again = open(killed, { pageCacheId: 'boot', wasKilled: true })
    assert.deepEqual([again.report.recoveries, again.log.logEndOffset, again.log.lastStableOffset(1)], [[], 1, 0])
  }
})
