import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { describeBatch } from '#protocol/records/reader.js'
import { batchRecords } from '#src/services/console/api/messages/batch-records.js'

function read(mebibytes: number) {
  const records = [{ key: null, value: Buffer.alloc(mebibytes * 1024 * 1024), timestamp: 0 }]
  const bytes = buildBatch({ compression: 'gzip', records })
  const batch = { topic: 't', partition: 0, bytes, header: describeBatch(bytes, 0), transaction: undefined }
  return [...batchRecords(batch, 0, 1)]
}

test('a small node does not decompress large batches for the console', () => {
  process.env.OTTLA_MEMORY_MIB = '256'
  assert.equal(read(3).length, 1)
  assert.throws(() => read(5), { message: /4194304/ })
})
