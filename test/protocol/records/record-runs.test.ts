import assert from 'node:assert/strict'
import { test } from 'node:test'
import { gzipSync } from 'node:zlib'
import { BATCH_HEADER_BYTES, writeInt32 } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { RecordRuns } from '#protocol/records/record-runs.js'

const records = [0, 200, 5].map(bytes => ({ timestamp: 0, key: null, value: Buffer.alloc(bytes, 0xff) }))
const plain = buildBatch({ records }).subarray(BATCH_HEADER_BYTES)

/** Returns the runs, except empty ones, of a batch that is decompressed in these pieces. */
function runsOf(pieces: readonly Buffer[], recordBytesMax = Infinity): Buffer[] {
  const header = buildBatch({ records, compression: 'gzip' }).subarray(0, BATCH_HEADER_BYTES)
  const bytes = Buffer.concat([header, ...pieces.map(piece => gzipSync(piece))])
  writeInt32(bytes, 8, bytes.length - 12)
  return Array.from(new RecordRuns().read(bytes, 0, recordBytesMax), run => Buffer.from(run)).filter(
    run => run.length > 0,
  )
}

test('runs end where records end, wherever the pieces do', () => {
  for (let cut = 1; cut < plain.length; cut++) {
    const runs = runsOf([plain.subarray(0, cut), plain.subarray(cut)])
    assert.ok(Buffer.concat(runs).equals(plain))
    assert.equal(runs[0]!.length, [216, 7].find(end => end <= cut) ?? plain.length, `cut at ${cut}`)
  }
})

test('an incomplete record is the last run', () => {
  assert.deepEqual(runsOf([plain.subarray(0, 8)]), [plain.subarray(0, 7), plain.subarray(7, 8)])
})

test('a record whose length is too large or negative is refused', () => {
  assert.equal(runsOf([plain], 207).length, 1)
  assert.throws(() => runsOf([plain.subarray(0, 9)], 206), /207 exceeds/)
  assert.throws(() => runsOf([Buffer.of(1)]), /-1 is negative/)
})
