import assert from 'node:assert/strict'
import { test } from 'node:test'
import { toLabel } from '#src/services/metrics/catalog.js'
import { PrometheusText } from '#src/services/metrics/prometheus-text.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { parseSeries } from './scrape.js'

test('the series of a metric stand together', () => {
  const text = new PrometheusText()
  text.report('kafka_consumergroup_members', 2, 'a"b\\c')
  text.report('process_cpu_seconds_total', 0.5)
  text.report('kafka_consumergroup_members', 0, 'bücher')
  assert.deepEqual(String(Buffer.concat(text.finish())).split('\n'), [
    '# HELP kafka_consumergroup_members Members of a group.',
    '# TYPE kafka_consumergroup_members gauge',
    'kafka_consumergroup_members{consumergroup="a\\"b\\\\c"} 2',
    'kafka_consumergroup_members{consumergroup="bücher"} 0',
    '# HELP process_cpu_seconds_total CPU time.',
    '# TYPE process_cpu_seconds_total counter',
    'process_cpu_seconds_total 0.5',
    '',
  ])
})

const seed = testSeed()
test(`any names give valid and different series (SEED=${seed})`, () => {
  const random = new SeededRandom(seed)
  const pieces = ['\n', '\\', 'n', '"', '} 1', '\u001b', '\u202e', '😀', '\0', 'x'.repeat(241)]
  const nameOf = () => Array.from({ length: random.below(6) }, () => random.pick(pieces)).join('')
  const names = new Set(Array.from({ length: 3000 }, nameOf))
  const text = new PrometheusText()
  for (const name of names) {
    assert.ok(toLabel(name).length <= 255)
    text.report('kafka_consumergroup_members', 1, toLabel(name))
  }
  const written = String(Buffer.concat(text.finish()))
  assert.doesNotMatch(written, /[\ufffd\u202e]/)
  assert.equal(parseSeries(written).size, names.size)
})
