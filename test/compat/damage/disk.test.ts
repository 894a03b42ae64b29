/** Gives the suite's check of the `.txnindex` right and wrong indexes. */

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { stamp } from '#protocol/records/batch.js'
import { buildBatch } from '#protocol/records/build.js'
import { buildEndTransactionMarker } from '#protocol/records/control.js'
import { scratchFolder } from '../../support/system/scratch-folder.js'
import { checkIndexes, readSegments } from './disk.js'

const PRODUCER = { producerId: 7, producerEpoch: 0 }
const TIMESTAMP = 1000
const ABORTED = { firstOffset: 0, lastOffset: 1 }

function int64s(...values: number[]): Buffer {
  const bytes = Buffer.alloc(8 * values.length)
  for (const [index, value] of values.entries()) bytes.writeBigInt64BE(BigInt(value), 8 * index)
  return bytes
}

/** Checks a segment with a record, its abort marker and a repeated marker, whose `.txnindex` has these entries. */
function checkWith(context: TestContext, entries: (typeof ABORTED)[]): void {
  const folder = scratchFolder(context)
  const write = (suffix: string, parts: Uint8Array[]) =>
    writeFileSync(join(folder, '0'.repeat(20) + suffix), Buffer.concat(parts))

  const records = [{ timestamp: TIMESTAMP, key: null, value: Buffer.from('a') }]
  const abort = () =>
    buildEndTransactionMarker({ ...PRODUCER, type: 'ABORT', coordinatorEpoch: 0, timestamp: TIMESTAMP })
  const batches = [buildBatch({ records, ...PRODUCER, isTransactional: true, baseSequence: 0 }), abort(), abort()]
  for (const [offset, bytes] of batches.entries()) stamp(bytes, 0, offset, 0)
  write('.log', batches)
  write('.timeindex', [int64s(TIMESTAMP), Buffer.alloc(4)])
  const version = Buffer.alloc(2)
  write(
    '.txnindex',
    entries.flatMap(one => [version, int64s(PRODUCER.producerId, one.firstOffset, one.lastOffset, one.lastOffset + 1)]),
  )
  checkIndexes(readSegments(folder), true)
}

// Kafka's `ProducerAppendInfo.appendEndTxnMarker` completes a transaction only if it has records.
test('a repeated abort marker has no entry', context => {
  assert.doesNotThrow(() => checkWith(context, [ABORTED]))
  assert.throws(() => checkWith(context, [ABORTED, { firstOffset: 2, lastOffset: 2 }]), /\.txnindex/)
})

test('a missing entry is found', context => {
  assert.throws(() => checkWith(context, []), /\.txnindex/)
})

test('an entry with a wrong first offset is found', context => {
  assert.throws(() => checkWith(context, [{ ...ABORTED, firstOffset: 1 }]), /\.txnindex/)
})
