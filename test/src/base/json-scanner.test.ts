import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compact, countOutsideStrings } from '#src/base/json-scanner.js'

test('white space and punctuation count only outside strings, also in a text of many pieces', () => {
  const items = Array.from({ length: 10_000 }, (_, index) => `${index}", \\`)
  const json = JSON.stringify(items, null, 2)
  const isComma = (character: string) => character === ','
  assert.equal(compact(json), JSON.stringify(items))
  assert.equal(countOutsideStrings(json, isComma), 9999)
  assert.equal(countOutsideStrings(json, isComma, 5), 6)
})
