import assert from 'node:assert/strict'
import { test } from 'node:test'
import { escapeCell, unescapeCell } from '#src/serde/files/cells.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { randomText } from './texts.js'

test('text that a spreadsheet would run or convert is marked, and other text is not', () => {
  const risky = ['=1+1', '+1', '-1', '@A1', '＝1', '007', '1.50', '1e5', '123456789012', '2025-01-31', '1/2', '12:30']
  for (const text of [...risky, '(5)', '$5', '5%', 'TRUE', 'MARCH1', 'Sep 2', 'EUR 5', '#N/A']) {
    assert.equal(escapeCell(text), `'${text}`)
  }
  for (const text of ['Müller', 'order-1', '0', '12345678901', '{"a":-1}', '2025-01-31T12:00:00.000Z', 'null']) {
    assert.equal(escapeCell(text), text)
  }
  assert.deepEqual([null, '', '\t=1', 'a;=1', 'a\u202e'].map(escapeCell), [
    '',
    '""',
    '"\\t=1"',
    '"a\\u003b=1"',
    '"a\\u202e"',
  ])
})

test('a cell gives its text again, also if a spreadsheet has dropped the apostrophe or trimmed it', () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 2000; round++) {
    const text = randomText(random)
    const cell = escapeCell(text)
    for (const saved of [cell, cell.replace(/^'/, ''), cell.trim()])
      assert.equal(unescapeCell(saved), text, `seed ${random.seed}`)
  }
  assert.throws(() => unescapeCell(escapeCell('x'.repeat(40_000)).slice(0, 32_767)), /may have cut it/)
})
