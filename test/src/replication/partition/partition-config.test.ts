import assert from 'node:assert/strict'
import { test } from 'node:test'
import { INFLATED_AT_ONCE_BYTES_MAX } from '#protocol/records/compression/compression.js'
import { buildAppendPolicy } from '#src/replication/partition/partition-config.js'
import { defaultLogConfig } from '#storage/log/log-config.js'

test('a batch may not inflate to more than compaction and timestamp lookups can read', () => {
  const policy = buildAppendPolicy({ ...defaultLogConfig, minInsyncReplicas: 1, maxDecompressedMessageBytes: 1 })
  assert.ok(policy.inflatedBytesMax <= INFLATED_AT_ONCE_BYTES_MAX)
})
