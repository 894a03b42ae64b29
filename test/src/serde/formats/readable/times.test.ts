import assert from 'node:assert/strict'
import { test } from 'node:test'
import { timeCount, timeText } from '#src/serde/formats/readable/times.js'
import { randomFor } from '../../../../support/random.js'

test('the calendar is that of JavaScript, for a whole cycle of leap years', () => {
  const type = { name: 'date', digits: 0 } as const
  for (let days = -25_567; days <= -25_567 + 146_097; days++) {
    const text = new Date(days * 86_400_000).toISOString().slice(0, 10)
    assert.equal(timeText(type, days), text)
    assert.equal(timeCount(type, text), days)
  }
})

test('random timestamps are printed as JavaScript prints them', context => {
  const random = randomFor(context)
  const [first, end] = [Date.parse('0000-01-01T00:00:00Z'), Date.parse('+010000-01-01T00:00:00Z')]
  for (let round = 0; round < 10_000; round++) {
    const ms = first + random.below((end - first) / 86_400_000) * 86_400_000 + random.below(86_400_000)
    assert.equal(timeText({ name: 'timestamp', digits: 3 }, ms), new Date(ms).toISOString().replace('.000', ''))
  }
})
