import assert from 'node:assert/strict'
import { test } from 'node:test'
import { MetadataPartition } from '#src/tiered/metadata/metadata-partition.js'
import { batchOf } from '../../../storage/support.js'

const ignore = (): void => {}
const batchesAt = (...offsets: number[]) =>
  Buffer.concat(offsets.map(baseOffset => batchOf({ values: ['v'], baseOffset, partitionLeaderEpoch: 0 })))

test('a damaged base offset makes the reader skip no record', () => {
  const partition = new MetadataPartition(0, { onPartition: ignore, onChange: ignore, onUnreadable: ignore })
  assert.throws(() => partition.replay(batchesAt(0, 2, 2), 3), /is damaged/)
  partition.replay(batchesAt(0, 2), 3)
  assert.equal(partition.offset, 1)
})

test('a damaged base offset of the last batch does not move the reader beyond the high watermark', () => {
  const partition = new MetadataPartition(0, { onPartition: ignore, onChange: ignore, onUnreadable: ignore })
  const highWatermark = 1
  assert.throws(() => partition.replay(batchesAt(1), highWatermark), /is damaged/)
  assert.equal(partition.offset, 0)
})
