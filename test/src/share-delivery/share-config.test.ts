import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseOffsetReset } from '#src/share-delivery/share-config.js'
import { SeededRandom, testSeed } from '../../support/random.js'

const NOW = 1_800_000_000_000

test('by_duration goes back by days, hours, minutes and seconds', () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 200; round++) {
    const [days, hours, minutes, seconds] = [random.below(999), random.below(99), random.below(99), random.below(99)]
    const text = `by_duration:P${days}DT${hours}H${minutes}M${seconds}${random.pick(['.', ','])}5S`
    const expected = NOW - (((days * 24 + hours) * 60 + minutes) * 60 + seconds) * 1000 - 500
    assert.equal(parseOffsetReset(random.pick([text, text.toLowerCase()]), NOW), expected, text)
  }
})

test('a duration that reaches before 1970 begins at the first record', () => {
  assert.equal(parseOffsetReset(`by_duration:P${'9'.repeat(400)}D`, NOW), 0)
})
