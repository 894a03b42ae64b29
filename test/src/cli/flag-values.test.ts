import assert from 'node:assert/strict'
import { test } from 'node:test'
import { InvalidArgumentError } from 'commander'
import { duration, integer, position, timeout } from '#src/cli/flag-values.js'
import { SeededRandom, testSeed } from '../../support/random.js'

test('times are UTC unless they have a zone, and must exist', () => {
  for (const text of ['2025-03-01', '2025-03-01 00:00', '2025-03-01T02:00:00.000+02:00']) {
    assert.deepEqual(position(text), { timeMs: Date.UTC(2025, 2, 1) })
  }
  for (const text of ['', '2025-02-30', '2025-01-01T25:00', '-2h', '1.5', '1e3', '9'.repeat(16), 'end']) {
    assert.throws(() => position(text), InvalidArgumentError, text)
  }
})

test('random text gives a usable number or is refused', () => {
  const random = new SeededRandom(testSeed())
  const parts = [...'019-+:.TZ dhs', 'ms', '2025-01-31', '1969-12-31', '12:00', '99999999', 'latest']
  for (let round = 0; round < 3000; round++) {
    const text = Array.from({ length: random.below(5) }, () => random.pick(parts)).join('')
    try {
      const number = random.pick([integer(0), timeout, (one: string) => Object.values(position(one))[0]!])(text)
      assert.ok(Number.isSafeInteger(number) && number >= 0)
    } catch (error) {
      assert.ok(error instanceof InvalidArgumentError, `seed ${random.seed}: '${text}'`)
    }
  }
})

test('a duration needs a unit, unless it is 0', () => {
  for (const parse of [timeout, duration]) assert.throws(() => parse('30'), /needs a unit, as in 30s or 30ms/)
  assert.deepEqual(['0', '30s', '30ms'].map(duration), [0, 30_000, 30])
})
