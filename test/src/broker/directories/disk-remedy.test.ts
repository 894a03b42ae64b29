import assert from 'node:assert/strict'
import { test } from 'node:test'
import { remedyOf } from '#src/broker/directories/disk-remedy.js'

test('the remedy for a failed log directory depends on the error code', () => {
  const remedy = (code: string) => remedyOf(new Error('failed', { cause: Object.assign(new Error(code), { code }) }))
  assert.match(remedy('ENOSPC'), /Free space/)
  assert.match(remedy('EMFILE'), /ulimit -n/)
  assert.match(remedy('EROFS'), /write/)
  assert.match(remedy('EIO'), /Repair the disk/)
  assert.match(remedyOf(new Error('failed')), /Repair the disk/)
})
