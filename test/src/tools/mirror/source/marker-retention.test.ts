import assert from 'node:assert/strict'
import { test } from 'node:test'
import { batchesOf } from '../../transfer/batches.js'
import { logAt } from './sources.js'

test('delete.retention.ms protects markers during a short pause, even if the topic is no longer compacted', () => {
  const producerId = 7
  const log = logAt(10, { isCompacted: false, open: [producerId] })
  const afterGap = { records: batchesOf('20'), gaps: [] }
  const producersAtRisk = (pauseMs: number) => log.findTransactionsAtRisk(afterGap, pauseMs).map(one => one.producerId)
  const halfRetentionMs = log.compaction.tombstoneMs / 2

  assert.deepEqual(producersAtRisk(halfRetentionMs - 1), [])
  assert.deepEqual(producersAtRisk(halfRetentionMs), [producerId])
})
