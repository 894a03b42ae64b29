import assert from 'node:assert/strict'
import { test } from 'node:test'
import { timeCount, timeText } from '#src/serde/formats/readable/times.js'

test('the calendar is that of JavaScript, for a whole cycle of leap years', () => {
  const type = { name: 'date', digits: 0 } as const
  for (let days = -25_567; days <= -25_567 + 146_097; days++) {
    const text = new Date(days * 86_400_000).toISOString().slice(0, 10)
    assert.equal(timeText(type, days), text)
    assert.equal(timeCount(type, text), days)
  }
})
