import assert from 'node:assert/strict'
import { test } from 'node:test'
import { stamp } from '#protocol/records/batch.js'
import { runJobNow } from '#storage/file-job.js'
import { rewriteRange } from '#storage/segment/rewrite-range.js'
import { SimDisk } from '../../support/disks/sim-disk.js'
import { batchOf } from '../support.js'

const PATH = '/segment'
const FIRST_OFFSET = 70_000
const CHUNK_BYTES = 4 * 1024 * 1024

function batchesOf(...valueSizes: number[]): Buffer[] {
  return valueSizes.map((size, index) => {
    const batch = batchOf({ values: ['x'.repeat(size)] })
    stamp(batch, 0, FIRST_OFFSET + index, 1)
    return batch
  })
}

/** Rewrites a file whose write-back has failed, and returns what a power failure leaves of it. */
function rewritten(content: Buffer, end = content.length): Buffer {
  const disk = new SimDisk()
  disk.open(PATH, { create: true }).append([content])
  disk.syncDirectory('')
  disk.failWriteBack(PATH)
  runJobNow(disk, calls => rewriteRange(calls, PATH, { position: 0, end, offset: FIRST_OFFSET }))
  return disk.crashed(1).readFile(PATH)
}

const OVERHEAD_BYTES = batchesOf(CHUNK_BYTES)[0]!.length - CHUNK_BYTES
const LAYOUTS = {
  'a batch that is larger than a chunk': [10, CHUNK_BYTES + 1000, 10],
  'a batch that ends with a chunk': [CHUNK_BYTES - OVERHEAD_BYTES, 10],
  'a header that a chunk cuts': [CHUNK_BYTES - OVERHEAD_BYTES - 9, 10],
  'records that a chunk cuts': [CHUNK_BYTES - OVERHEAD_BYTES - 100, 1000, 10],
}

for (const [layout, sizes] of Object.entries(LAYOUTS))
  test(`a range with ${layout} is stored`, () => {
    const content = Buffer.concat(batchesOf(...sizes))
    assert.ok(rewritten(content).equals(content))
  })

const LOSSES: Record<string, (batch: Buffer) => void> = {
  'all bytes': batch => batch.fill(0),
  'the records': batch => batch.fill(0, 70),
  'only the high bytes of the offset': batch => batch.fill(0, 0, 6),
}

for (const [lost, lose] of Object.entries(LOSSES))
  for (const index of [0, 2])
    test(`a range is refused if batch ${index} has lost ${lost}`, () => {
      const batches = batchesOf(100, 100, 100)
      lose(batches[index]!)
      const message = new RegExp(`lost what was written at byte ${index * batches[0]!.length},`)
      assert.throws(() => rewritten(Buffer.concat(batches)), { code: 'EIO', message })
    })

test('a range is refused if the file has lost its end', () => {
  const [first, second] = batchesOf(100, 100)
  assert.throws(() => rewritten(first!, first!.length + second!.length), { code: 'EIO' })
})

test('the descriptor is closed after a refusal', t => {
  const disk = new SimDisk()
  const file = disk.open(PATH, { create: true })
  t.mock.method(disk, 'open', () => file)
  const close = t.mock.method(file, 'close')
  assert.throws(() => runJobNow(disk, calls => rewriteRange(calls, PATH, { position: 0, end: 1 })), { code: 'EIO' })
  assert.equal(close.mock.callCount(), 1)
})

test('a range is refused if it ends within a header', () => {
  const [first, second] = batchesOf(100, 100)
  assert.throws(() => rewritten(Buffer.concat([first!, second!.subarray(0, 20)])), { code: 'EIO' })
})

test('a range is refused if a batch has the offset of the one before it', () => {
  const [first] = batchesOf(100)
  assert.throws(() => rewritten(Buffer.concat([first!, first!])), { code: 'EIO' })
})
