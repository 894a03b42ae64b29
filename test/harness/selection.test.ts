import assert from 'node:assert/strict'
import { test } from 'node:test'
import { matchesAny, requireMatches, takeEvery } from './selection.js'

test('texts select checks by name, and a text that selects nothing is refused', () => {
  assert.equal(matchesAny('bun: tls', []), true)
  assert.equal(matchesAny('bun: tls', ['lock', 'tls']), true)
  assert.equal(matchesAny('bun: tls', ['lock']), false)
  assert.throws(() => requireMatches([{ name: 'bun: tls' }], ['tls', 'lock']), /no check has "lock"/)
})

test('a sample begins with the first item, and a step that would select nothing is refused', () => {
  assert.deepEqual(takeEvery([1, 2, 3]), [1, 2, 3])
  assert.deepEqual(takeEvery([1, 2, 3, 4, 5], '3'), [1, 4])
  for (const every of ['0', '', 'few', '1.5']) assert.throws(() => takeEvery([1], every), /positive whole number/)
})
