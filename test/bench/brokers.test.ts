import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DEFAULT_SYNCS, withoutSyncs } from './brokers.js'

test('a broker of a benchmark does not sync, unless its options ask for a value or for the default', () => {
  assert.deepEqual(withoutSyncs(), { 'log.flush.interval.messages': '9223372036854775807' })
  assert.deepEqual(withoutSyncs({ 'log.flush.interval.messages': '1' }), { 'log.flush.interval.messages': '1' })
  assert.deepEqual(withoutSyncs({ ...DEFAULT_SYNCS, 'num.partitions': '3' }), { 'num.partitions': '3' })
})
