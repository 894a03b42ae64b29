/** Timestamps and producer ids beyond 2^53, which a client may put into a batch. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compact } from '#storage/compaction/compaction.js'
import { planCompaction } from '#storage/compaction/compaction-plan.js'
import { OffsetMap } from '#storage/compaction/offset-map.js'
import { batchWithTimes, greatestOf, HARD_TIMES, LONG_MAX, longsOf, NANOS } from '../support/long-values.js'
import { examineAll, open, recover, reopen } from './integrity/support.js'
import { fileOf } from './log/support.js'
import { append, put, rig, startMs } from './support.js'

async function compacted(batch: Buffer, deleteRetentionMs = 1000): Promise<Buffer> {
  const { log, disk } = rig({ cleanupPolicy: { delete: false, compact: true }, deleteRetentionMs })
  append(log, batch)
  log.roll(startMs)
  const plan = planCompaction(log, undefined, log.logEndOffset, startMs)
  await compact(log, plan, { nowMs: startMs, map: new OffsetMap(1 << 20, 0.9) })
  return disk.readFile(fileOf(0, '.log'))
}

for (const [name, times] of Object.entries(HARD_TIMES)) {
  test(`a log with ${name} as timestamps has no damage, also after a restart and a kill`, async () => {
    const made = open()
    for (let segment = 0; segment < 2; segment++) {
      made.log.roll(startMs)
      put(made.log, ['ordinary'])
      append(made.log, batchWithTimes(times, 'abc', NANOS + BigInt(segment) * 1000n))
      put(made.log, ['ordinary'])
    }
    await made.log.sync()
    assert.deepEqual(await examineAll(made.log), [])

    const reopened = await reopen(made)
    assert.deepEqual([await examineAll(reopened.log), reopened.restored], [[], []])
    const { log } = await recover(reopened)
    assert.deepEqual(await examineAll(log), [])
    assert.equal((await log.offsetOfMaxTimestamp())?.exactTimestamp, greatestOf(times))
  })

  for (const [change, keys] of Object.entries({ 'removes a record': 'aab', 'sets a delete horizon': 'aaB' })) {
    test(`compaction that ${change} keeps ${name} as timestamps, and the producer id`, async () => {
      const timestamps = times.slice(1)
      const expected = { timestamps, maxTimestamp: greatestOf(timestamps), producerId: NANOS }
      assert.deepEqual(longsOf(await compacted(batchWithTimes(times, keys, NANOS))), expected)
    })
  }
}

test('the greatest delete.retention.ms keeps a tombstone forever, with its timestamp', async () => {
  const batch = await compacted(batchWithTimes([1_700_000_000_001n], 'A'), 2 ** 63)
  assert.deepEqual([batch.readBigInt64BE(27), longsOf(batch).timestamps], [LONG_MAX, [1_700_000_000_001n]])
})
