import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { BatchScan, SCAN_BYTES, type ScanRange } from '#storage/integrity/batch-scan.js'
import { baseOffsetAt } from '#storage/segment/any-batch.js'
import { batchOfSize } from '../log/support.js'
import { batchOf } from '../support.js'
import { BATCH_BYTES, batchAt } from './support.js'

function scanOf(file: Buffer, range: Partial<ScanRange> = {}, reads: number[] = []): BatchScan {
  const read = async (target: Buffer, position: number) => {
    reads.push(target.length)
    assert.equal(file.copy(target, 0, position), target.length)
  }
  const whole = { position: 0, endPosition: file.length, fromOffset: 0, toOffset: 100 }
  return new BatchScan({ name: 'f', ...whole, read, epochOf: () => 0, ...range })
}

/** Scans a file, and returns the offsets of the intact batches and the damaged ranges as text. */
async function scanned(file: Buffer, range: Partial<ScanRange> = {}, reads?: number[]): Promise<string> {
  const scan = scanOf(file, range, reads)
  const offsets: number[] = []
  assert.equal(await scan.run(({ buffer, at }) => offsets.push(baseOffsetAt(buffer, at)) > 0), true)
  return `${offsets} / ${scan.damage.map(({ fromOffset, toOffset }) => `${fromOffset}-${toOffset}`)}`
}

const fileOf = (...offsets: number[]) => Buffer.concat(offsets.map(offset => batchAt(offset)))

test('any changed bit costs exactly its batch', async () => {
  for (const damaged of [0, 1, 3]) {
    const expected = `${[0, 1, 2, 3].filter(offset => offset !== damaged)} / ${damaged}-${damaged + 1}`
    for (let bit = 0; bit < 8 * BATCH_BYTES; bit++) {
      const file = fileOf(0, 1, 2, 3)
      file[damaged * BATCH_BYTES + (bit >> 3)]! ^= 1 << (bit & 7)
      assert.equal(await scanned(file, { toOffset: 4 }), expected, `bit ${bit} of batch ${damaged}`)
    }
  }
})

test('damage has its bytes and its first reason', async () => {
  const file = fileOf(0, 1, 2, 3, 4, 5)
  file[2 * BATCH_BYTES - 1]! ^= 1
  file.fill(0, 2 * BATCH_BYTES, 3 * BATCH_BYTES).fill(0, 5 * BATCH_BYTES)
  const scan = scanOf(file)
  await scan.run(() => true)
  const places = scan.damage.map(({ position, endPosition }) => [position / BATCH_BYTES, endPosition / BATCH_BYTES])
  assert.deepEqual([String(places), scan.nextOffset, scan.damage[1]!.toOffset], ['1,3,5,6', 5, 100])
  assert.match(scan.damage[0]!.reason, /^f is damaged at byte \d+: the checksum/)
  assert.match(scan.damage[1]!.reason, /no valid batch header/)
})

test('gaps are no damage, but a jump that the next batch contradicts is', async () => {
  assert.equal(await scanned(fileOf(2, 5, 6, 99)), '2,5,6,99 / ')
  assert.equal(await scanned(fileOf(0, 100)), '0 / 1-100')
  assert.equal(await scanned(fileOf(0, 9, 2, 3)), '0,2,3 / 1-2')
  // The scan cannot tell whether offset 9 is too high or the next offset is too low, so it reports both as damaged.
  assert.equal(await scanned(fileOf(0, 9, 4, 20)), '0,20 / 1-20')
  assert.equal(await scanned(fileOf(0, 9, 9, 20)), '0,20 / 1-20')
  assert.equal(await scanned(fileOf(0, 9, 1, 20)), '0,20 / 1-20')
  assert.equal(await scanned(fileOf(0, 9, 0, 20)), '0,9,20 / 10-20')
  assert.equal(await scanned(fileOf(0, 1, 1, 3)), '0,1,3 / 2-3')
})

test('only a single batch with an unexpected leader epoch is damage', async () => {
  const withEpochs = (...epochs: number[]) => Buffer.concat(epochs.map((epoch, offset) => batchAt(offset, epoch)))
  assert.equal(await scanned(withEpochs(0, 3, 3, 0)), '0,1,2,3 / ')
  assert.equal(await scanned(withEpochs(0, 3, 0, 3), { toOffset: 4 }), '0,2 / 1-2,3-4')
  assert.equal(await scanned(withEpochs(0, 3, 4, 0)), '0,2,3 / 1-2')
  assert.equal(await scanned(withEpochs(0, 3, 3), { epochOf: offset => (offset < 2 ? 0 : 3) }), '0,2 / 1-2')
  assert.equal(await scanned(withEpochs(0, 3, 0), { epochOf: () => -1 }), '0,1,2 / ')
})

test('a batch inside the value of a damaged batch is not taken for a batch of the log', async () => {
  const outer = buildBatch({
    baseOffset: 1,
    partitionLeaderEpoch: 0,
    records: [{ timestamp: 1, key: null, value: batchAt(1) }],
  })
  outer[30]! ^= 1
  assert.equal(await scanned(Buffer.concat([batchAt(0), outer, batchAt(2)])), '0,2 / 1-2')
  assert.equal(await scanned(Buffer.concat([batchAt(0), outer])), '0 / 1-100')
})

test('a wrong length that ends at an older batch skips nothing', async () => {
  const file = Buffer.concat([fileOf(0, 1, 2), batchAt(0), batchAt(3)])
  file.writeInt32BE(2 * BATCH_BYTES - 12, BATCH_BYTES + 8)
  assert.equal(await scanned(file, { toOffset: 4 }), '0,2,3 / 1-2,3-3')
})

test('the file is read in large pieces, and a larger batch in one', async () => {
  const sizes = [SCAN_BYTES - 20, SCAN_BYTES / 4, SCAN_BYTES / 4, 2 * SCAN_BYTES, 200]
  const file = Buffer.concat(
    sizes.map((size, baseOffset) => batchOfSize(size, { baseOffset, partitionLeaderEpoch: 0 })),
  )
  const reads: number[] = []
  assert.equal(await scanned(file, {}, reads), '0,1,2,3,4 / ')
  assert.ok(reads.length <= 5 && reads[0] === SCAN_BYTES, String(reads))
})

test('the visitor can end the scan', async () => {
  const scan = scanOf(Buffer.concat([batchAt(0), batchOf({ baseOffset: 1, partitionLeaderEpoch: 0 })]))
  assert.deepEqual([await scan.run(({ position }) => position === 0), scan.nextOffset], [false, 1])
})

test('a batch after damage does not take the offsets of the damaged batches', async () => {
  const file = fileOf(0, 1, 2, 3).fill(0, 0, 2 * BATCH_BYTES + 8)
  assert.equal(await scanned(file), '3 / 0-3')
})

test('in a log without gaps, a batch after damage must fit one of its neighbours', async () => {
  const range = { toOffset: 6, gapsEnd: 0 }
  const lowered = fileOf(0, 1, 2, 2, 4, 5).fill(0, 0, 3 * BATCH_BYTES)
  assert.equal(await scanned(lowered, range), '4,5 / 0-4')
  assert.equal(await scanned(fileOf(0, 65, 2, 67, 4, 5), range), '0,2,4,5 / 1-2,3-4')
})

test('only batches that share an unexpected epoch where the log has no gaps contradict the epoch history', async () => {
  const contradicts = async (gapsEnd: number | undefined, ...epochs: number[]) => {
    const file = Buffer.concat(epochs.map((epoch, offset) => batchAt(offset, epoch)))
    const scan = scanOf(file, gapsEnd === undefined ? {} : { gapsEnd, toOffset: epochs.length })
    await scan.run(() => true)
    return scan.hasOtherEpochs
  }
  assert.deepEqual([await contradicts(0, 0, 3, 0), await contradicts(1, 0, 3, 3)], [false, true])
  assert.deepEqual([await contradicts(2, 0, 3, 3), await contradicts(undefined, 0, 3, 3)], [false, false])
})

test('a batch after damage is believed if nothing follows that could confirm it', async () => {
  const file = Buffer.concat([batchAt(0), Buffer.alloc(BATCH_BYTES, 0xff), batchAt(5), Buffer.alloc(BATCH_BYTES)])
  assert.equal(await scanned(file, { gapsEnd: 0, toOffset: 7 }), '0,5 / 1-5,6-7')
})

test('a batch after damage may follow a gap up to where the log has gaps', async () => {
  const file = Buffer.concat([batchAt(0), Buffer.alloc(BATCH_BYTES, 0xff), batchAt(5)])
  assert.equal(await scanned(file, { gapsEnd: 5, toOffset: 9 }), '0,5 / 1-5')
  assert.equal(await scanned(file, { gapsEnd: 4, toOffset: 9 }), '0 / 1-9')
})

test('the batch after a jump is trusted only where the log has no gaps', async () => {
  assert.equal(await scanned(fileOf(0, 9, 2, 3), { gapsEnd: 8 }), '0,2,3 / 1-2')
  assert.equal(await scanned(fileOf(0, 9, 2, 3), { gapsEnd: 9 }), '0,3 / 1-3')
})
