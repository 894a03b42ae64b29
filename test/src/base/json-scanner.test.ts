import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compact, countOutsideStrings, JsonScanner } from '#src/base/json-scanner.js'

test('strings of any length are read, and the scanner stops at their first mistake', () => {
  for (let length = 0; length < 140; length++) {
    const plain = 'x'.repeat(length)
    for (const text of [plain, `${plain}"\n${plain}\\`]) {
      assert.equal(new JsonScanner(JSON.stringify(text)).readString(), text)
    }
    for (const mistake of ['', '\n"', '\\x"', '\\u12"']) {
      const scanner = new JsonScanner(`"${plain}${mistake}`)
      assert.deepEqual([scanner.takeString(), scanner.at], [false, 1 + length])
    }
  }
})

test('white space and punctuation count only outside strings, also in a text of many pieces', () => {
  const items = Array.from({ length: 10_000 }, (_, index) => `${index}", \\`)
  const json = JSON.stringify(items, null, 2)
  const isComma = (character: string) => character === ','
  assert.equal(compact(json), JSON.stringify(items))
  assert.equal(countOutsideStrings(json, isComma), 9999)
  assert.equal(countOutsideStrings(json, isComma, 5), 6)
})
