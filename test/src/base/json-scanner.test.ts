import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compact, countOutsideStrings, quote } from '#src/base/json-scanner.js'
import { randomFor } from '../../support/random.js'

test('white space and punctuation count only outside strings, also in a text of many pieces', () => {
  const items = Array.from({ length: 10_000 }, (_, index) => `${index}", \\`)
  const json = JSON.stringify(items, null, 2)
  const isComma = (character: string) => character === ','
  assert.equal(compact(json), JSON.stringify(items))
  assert.equal(countOutsideStrings(json, isComma), 9999)
  assert.equal(countOutsideStrings(json, isComma, 5), 6)
})

test('random texts are quoted as JSON.stringify does it', context => {
  const random = randomFor(context)
  const odd = ['"', '\\', '\0', '\x1f', ' ', '\x7f', 'ä', '\ud7ff', '\ud800', '\udfff', '😀']
  for (let round = 0; round < 2000; round++) {
    const text = 'x'.repeat(random.below(45)) + random.pick(odd) + random.pick(['', 'x', ...odd])
    assert.equal(quote(text), JSON.stringify(text))
  }
})
