import assert from 'node:assert/strict'
import { test } from 'node:test'
import { optionsOf } from '#src/config/options.js'
import { withoutUnit } from '#src/config/units.js'

function outcomeOf(pair: string): string {
  const result = withoutUnit(...(pair.split('=') as [string, string]))
  return result.ok ? result.text : result.message
}

test('times and sizes become numbers in the unit of their option', () => {
  for (const [pair, expected] of Object.entries({
    'retention.ms=7d': '604800000',
    'retention.ms= 2 w ': '1209600000',
    'retention.ms=1h30m': '5400000',
    'retention.ms=6min': '360000',
    'segment.ms=1.1s': '1100',
    'segment.ms=15m': '900000',
    'log.retention.hours=7d': '168',
    'offsets.retention.minutes=1.5h': '90',
    'quota.window.size.seconds=2min': '120',
    'retention.bytes=10GiB': '10737418240',
    'retention.bytes=8388607.5TiB': '9223371487098961920',
    'log.cleaner.dedupe.buffer.size=1.5KiB': '1536',
    'producer_byte_rate=1MiB/s': '1048576',
    'leader.replication.throttled.rate=2MiB': '2097152',
  })) {
    assert.equal(outcomeOf(pair), expected, pair)
  }
})

test('numbers, and the values of other options, stay as they are', () => {
  for (const pair of ['retention.ms=-1', 'segment.ms= 007', 'log.cleaner.io.max.bytes.per.second=1.7E308']) {
    assert.equal(outcomeOf(pair), pair.split('=')[1])
  }
  for (const name of ['ssl.key.password', 'group.max.size', 'flush.messages'])
    assert.equal(outcomeOf(`${name}=7d`), '7d')
  for (const scope of ['broker', 'topic', 'group'] as const) {
    for (const [name, { type }] of Object.entries(optionsOf(scope))) {
      if (!/INT|LONG|SHORT|DOUBLE/.test(type)) assert.equal(outcomeOf(`${name}=7d`), '7d', name)
    }
  }
})

test('what is ambiguous, does not divide or has the wrong unit is refused', () => {
  for (const [pair, expected] of Object.entries({
    'retention.bytes=10GB': /1000 or of 1024; write 10GiB/,
    'segment.bytes=100m': /write 100MiB/,
    'retention.ms=6m': /minutes or months; write 6min/,
    'segment.ms=6M': /minutes or months/,
    'log.retention.hours=90min': /no whole number of hours/,
    'segment.ms=0.5ms': /no whole number of milliseconds/,
    'segment.bytes=0.1KiB': /no whole number of bytes/,
    'retention.ms=1GiB': /allowed is a number of milliseconds/,
    'retention.bytes=7d': /units B, KiB/,
    'retention.bytes=1MiB/s': /allowed/,
    'retention.ms=1,5h': /allowed/,
    'retention.ms=-1d': /allowed/,
    'retention.ms=7d7d': /allowed/,
    'retention.ms=7d1': /allowed/,
    'retention.ms=1x': /allowed/,
    'retention.ms=1y': /write days, such as 365d/,
    'retention.ms=6mo': /write days, such as 180d/,
  })) {
    assert.match(outcomeOf(pair), expected, pair)
  }
})
