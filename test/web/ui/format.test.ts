import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  formatBytes,
  formatCount,
  formatDuration,
  formatNumber,
  formatRate,
  formatTime,
  NONE,
} from '../../../web/ui/format.js'

test('numbers get separators, and 64-bit integers keep all digits', () => {
  assert.deepEqual([0, -0.01, 12.34, 99.96, 1234.5, -123_456].map(formatNumber), [
    '0',
    '0',
    '12.3',
    '100',
    '1,235',
    '-123,456',
  ])
  assert.equal(formatNumber('9223372036854775807'), '9,223,372,036,854,775,807')
  assert.deepEqual(
    [0, 1, 2000].map(count => formatCount(count, 'topic')),
    ['0 topics', '1 topic', '2,000 topics'],
  )
})

test('sizes and durations use the largest unit that fits', () => {
  assert.deepEqual([0, 1023, 1024, 1.5 * 2 ** 30, 2 ** 62].map(formatBytes), [
    '0 B',
    '1,023 B',
    '1 KiB',
    '1.5 GiB',
    '4,096 PiB',
  ])
  assert.deepEqual([0, 999, 1000, -90_000, 604_800_000].map(formatDuration), [
    '0 ms',
    '999 ms',
    '1 s',
    '-1.5 min',
    '7 d',
  ])
})

test('an unknown value is a dash, not zero', () => {
  for (const format of [formatNumber, formatBytes, formatRate, formatDuration, formatTime]) {
    assert.deepEqual([format(null), format(undefined)], [NONE, NONE])
  }
})

test('any timestamp that a producer can write is shown', () => {
  assert.equal(formatTime(86_400_007, { isUtc: true, withMs: true }), '1970-01-02 00:00:00.007')
  assert.equal(formatTime(new Date(2026, 6, 1, 14, 5, 9).getTime()), '2026-07-01 14:05:09')
  assert.equal(formatTime(-1), NONE)
  assert.equal(formatTime(9e15), '9000000000000000')
})
