import assert from 'node:assert/strict'
import { test } from 'node:test'
import { LogError } from '#storage/log-error.js'

test('an error has a cause only if one is given', () => {
  const cause = new Error('the cause')
  assert.equal(new LogError('CORRUPT_MESSAGE', 'text', { cause }).cause, cause)
  assert.equal('cause' in new LogError('CORRUPT_MESSAGE', 'text'), false)
})
