import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseJson, printJson } from '#src/serde/formats/json-text.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { damaged, orNull, refused } from './examples.js'
import { randomPair } from './random-schemas.js'

test('digits and the order of keys are kept, also after a BOM and with CRLF', () => {
  const text = '{"b":9223372036854775807,"2":1.50,"1":[],"__proto__":{}}'
  assert.equal(printJson(parseJson(`\ufeff${text.replaceAll(',', ',\r\n')}`)), text)
})

test('errors name the position or the limit', () => {
  refused(() => parseJson('{\n  "a" 1}'), /line 2, column 7: expected a colon/)
  refused(() => parseJson('/* 1', { comments: true }), /closed comment/)
  refused(() => parseJson('['.repeat(100_000)), /deeper than 500/)
  refused(() => parseJson('1'.repeat(1001)), /at most 1000/)
  refused(() => parseJson(`[${'null,'.repeat(1_000_000)}0]`), /too large/)
})

const seed = testSeed()
test(`damaged texts mean what they mean to JSON.parse (seed ${seed})`, () => {
  const random = new SeededRandom(seed)
  for (let round = 0; round < 2000; round++) {
    const text = damaged(randomPair('JSON', seed + round)[0], random)
    const printed = orNull(() => printJson(parseJson(text)))
    if (printed === null) assert.throws(() => JSON.parse(text), SyntaxError, text)
    else assert.deepEqual(JSON.parse(printed), JSON.parse(text))
  }
})
