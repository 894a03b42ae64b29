import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Partition } from '#src/replication/partition/partition.js'
import { countLostBytes } from '#src/replication/repair/obstacles.js'
import { BATCH_BYTES, filled, reopen } from '../../../storage/integrity/support.js'
import { fileOf } from '../../../storage/log/support.js'

test('only a replica that has lost files needs room for all lost files of its directory', async () => {
  const withLostFile = async () => (await reopen(await filled(), disk => disk.remove(fileOf(0, '.log')))).log
  const logs = [await withLostFile(), await withLostFile(), (await filled()).log]
  const counts = logs.map(log => countLostBytes({ log, directory: { logs: () => logs } } as unknown as Partition))
  assert.deepEqual(counts, [8 * BATCH_BYTES, 8 * BATCH_BYTES, 0])
})
