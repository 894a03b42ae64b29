import assert from 'node:assert/strict'
import { test } from 'node:test'
import { duration, position } from '#src/cli/flag-values.js'
import { withoutUnit } from '#src/config/units.js'
import { parseDuration } from '#src/runtime/duration.js'
import { readDuration } from '#src/serde/filter/times.js'
import { SeededRandom, testSeed } from '../../support/random.js'

test('durations are milliseconds, or amounts with units', () => {
  const given = [0, '250', '5ms', '1.5s', '1h30m', ' 1m 1s ', '8d']
  assert.deepEqual(
    given.map(one => parseDuration(one)),
    [0, 250, 5, 1500, 5_400_000, 61_000, 691_200_000],
  )
  for (const wrong of ['', 'd', '8 days', '1M', '1s2', Number.NaN, null, {}]) {
    assert.throws(() => parseDuration(wrong, 'delay'), /^TypeError: delay: .* is not a duration/)
  }
  for (const wrong of [-1, '-1s', Infinity]) assert.throws(() => parseDuration(wrong), RangeError)
})

test('options, flags and filters take the same units', () => {
  const lengths = { '30ms': 30, '6m': 360_000, '6min': 360_000, '180d': 15_552_000_000, '1w 1.5h': 610_200_000 }
  for (const [text, ms] of Object.entries(lengths)) {
    assert.equal(duration(text), ms)
    assert.deepEqual(withoutUnit('segment.ms', text), { ok: true, text: String(ms) })
    assert.equal(readDuration(text)?.nanos, BigInt(ms) * 1_000_000n)
    assert.ok('timeMs' in position(text))
  }
})

test('months and years are refused with their length in days', () => {
  for (const parse of [parseDuration, duration, position]) {
    for (const text of ['6M', '6mo', '6 months']) assert.throws(() => parse(text), /such as 180d/)
    assert.throws(() => parse('1y6m'), /write days, such as 545d/)
  }
})

test('random text gives a duration or a printable error', () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 5000; round++) {
    const text = Array.from({ length: random.below(7) }, () => random.pick([...'019.- msdhe\n\x1b'])).join('')
    let outcome: string
    try {
      outcome = String(parseDuration(text))
    } catch (error) {
      outcome = String(error)
    }
    assert.match(outcome, /^(\d+|(Type|Range)Error: duration: [ -~]+)$/, `SEED=${random.seed}`)
  }
})
