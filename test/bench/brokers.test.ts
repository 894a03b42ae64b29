import assert from 'node:assert/strict'
import { existsSync, mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { test } from 'node:test'
import { DEFAULT_SYNCS, type Discardable, discardAtEnd, withoutSyncs } from './brokers.js'

test('a broker of a benchmark does not sync, unless its options ask for a value or for the default', () => {
  assert.deepEqual(withoutSyncs(), { 'log.flush.interval.messages': '9223372036854775807' })
  assert.deepEqual(withoutSyncs({ 'log.flush.interval.messages': '1' }), { 'log.flush.interval.messages': '1' })
  assert.deepEqual(withoutSyncs({ ...DEFAULT_SYNCS, 'num.partitions': '3' }), { 'num.partitions': '3' })
})

test('a measurement that fails still kills its brokers and removes their files', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'ottla-bench-'))
  const signals: unknown[] = []
  await assert.rejects(async () => {
    await using brokers = discardAtEnd<Discardable[]>([])
    brokers.push({ directory, stop: async signal => void signals.push(signal) })
    throw new Error('the load has failed')
  }, /the load has failed/)
  assert.deepEqual({ signals, hasFiles: existsSync(directory) }, { signals: ['SIGKILL'], hasFiles: false })
})
