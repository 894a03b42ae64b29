import assert from 'node:assert/strict'
import { test } from 'node:test'
import { INFLATED_AT_ONCE_BYTES_MAX } from '#protocol/records/compression/compression.js'
import { buildAppendPolicy, type PartitionConfig } from '#src/replication/partition/partition-config.js'
import { defaultLogConfig } from '#storage/log/log-config.js'

test('a batch may not inflate to more than compaction and timestamp lookups can read', () => {
  const policy = buildAppendPolicy({ ...defaultLogConfig, minInsyncReplicas: 1, maxDecompressedMessageBytes: 1 })
  assert.ok(policy.inflatedBytesMax <= INFLATED_AT_ONCE_BYTES_MAX)
})

test('compression.type selects the codec and its own level', () => {
  const codecOf = (compressionType: PartitionConfig['compressionType']) => {
    const policy = buildAppendPolicy({ ...defaultLogConfig, minInsyncReplicas: 1, compressionType })
    return `${policy.compression} ${policy.compressionLevel ?? 'without a level'}`
  }
  const codecs = (['uncompressed', 'producer', 'gzip', 'lz4', 'zstd'] as const).map(codecOf)
  assert.deepEqual(codecs, ['none without a level', 'producer without a level', 'gzip -1', 'lz4 9', 'zstd 3'])
})
