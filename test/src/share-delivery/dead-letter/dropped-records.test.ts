import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DroppedRecords } from '#src/share-delivery/dead-letter/dropped-records.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { keyOf } from '../../coordinator/share/support.js'

test('dropped records are all counted, and logged with their offsets up to a limit', () => {
  let now = 0
  const logger = keepingLogger()
  const dropped = new DroppedRecords({ now: () => now }, logger)
  const report = (firstOffset: number, lastOffset = firstOffset) =>
    dropped.report(keyOf(3), 'jobs', { firstOffset, lastOffset, deliveryCount: 5, cause: 'delivery-limit' })
  for (let offset = 0; offset < 2000; offset++) report(offset)
  assert.match(logger.lines[7]!.message, /jobs-3 at offset 7: they reached the delivery limit/)
  assert.equal(logger.lines.length, 1001)
  now += 600_000
  report(2000, 2009)
  assert.match(logger.lines.at(-1)!.message, /at offsets 2000 to 2009/)
  assert.deepEqual(dropped.counts, { rejected: 0, 'delivery-limit': 2010 })
})
