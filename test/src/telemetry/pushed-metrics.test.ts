import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ProtocolError } from '#protocol/errors.js'
import { reportClients } from '#src/services/metrics/collector.js'
import { PrometheusText } from '#src/services/metrics/prometheus-text.js'
import { PushedMetrics, SERIES_PER_CLIENT_MAX } from '#src/telemetry/pushed-metrics.js'
import { SeededRandom, testSeed } from '../../support/random.js'
import { parseSeries } from '../services/metrics/scrape.js'
import { metricsData, type TestPoint } from './support.js'

const PUSH = { instanceId: 'i', clientId: 'c', prefixes: ['*'], expiresAt: 60_000 }
const valuesOf = (metrics: PushedMetrics, now = 0) =>
  [...metrics.series(now)].map(({ name, value }) => `${name.slice('kafka_client_'.length)} ${value}`)
const gauges = (count: number, value = 1) =>
  metricsData(Array.from({ length: count }, (_, index) => ({ name: `m${index}`, value })))

function scraped(metrics: PushedMetrics): string[] {
  const text = new PrometheusText()
  text.report('ottla_ready', 1)
  Array.from(reportClients(metrics.series(0), text.report))
  return [...parseSeries(Buffer.concat(text.finish()).toString()).keys()].slice(1)
}

test('deltas add up, other values are replaced, and only subscribed metrics are kept', () => {
  const metrics = new PushedMetrics()
  const points: TestPoint[] = [
    { name: 'a.sent', value: 2n, sum: 'delta' },
    { name: 'a.time.total', value: 3, sum: 'cumulative' },
    { name: 'a.sent.total', value: -1.5 },
    { name: 'a.average', value: Number.NaN },
    { name: 'b', value: 1 },
  ]
  for (const now of [0, 1]) metrics.add({ ...PUSH, prefixes: ['a.'], bytes: metricsData(points) }, now)
  assert.deepEqual(valuesOf(metrics), ['a_sent_total 4', 'a_time_total 3', 'a_sent_total_value -1.5'])
  metrics.add({ ...PUSH, bytes: metricsData([]) }, 2)
  assert.deepEqual([valuesOf(metrics), valuesOf(metrics, 60_000)], [['a_sent_total 4'], []])
})

test('at a limit, known series continue, and new ones wait until others expire', () => {
  const large = new PushedMetrics()
  large.add({ ...PUSH, bytes: gauges(SERIES_PER_CLIENT_MAX + 7) }, 0)
  large.add({ ...PUSH, instanceId: 'j', bytes: metricsData([{ name: 'm', value: 1 }], { a: 'x'.repeat(256) }) }, 0)
  assert.deepEqual([valuesOf(large).length, large.dropped], [SERIES_PER_CLIENT_MAX, 8])
  const small = new PushedMetrics(1600)
  const other = { ...PUSH, instanceId: 'j', bytes: gauges(1, 9), expiresAt: 120_000 }
  for (const push of [{ ...PUSH, bytes: gauges(2) }, other, { ...PUSH, bytes: gauges(3, 2) }]) small.add(push, 0)
  assert.deepEqual([valuesOf(small), small.dropped], [['m0 2', 'm1 2'], 2])
  small.add(other, 60_000)
  assert.deepEqual(valuesOf(small, 60_000), ['m0 9'])
})

test('texts of clients stay text, and random damage gives an error or valid series', () => {
  const attributes = { 'client-id': 'other', __name__: 'up', 1: 'x', 'a.b': '"}', empty: '' }
  const valid = metricsData(
    [
      { name: 'x 1\nup', value: 1, attributes },
      { name: 'x.1.up', value: 2n, attributes },
    ],
    { rack: 'r' },
  )
  const metrics = new PushedMetrics()
  metrics.add({ ...PUSH, bytes: valid }, 0)
  assert.deepEqual(scraped(metrics), [
    'kafka_client_x_1_up{client_id="c",client_instance_id="i",a_b="\\"}",key_1="x",key___name__="up",rack="r"}',
  ])
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 3000; round++) {
    const bytes = round % 10 === 0 ? random.bytes(random.below(30)) : Buffer.from(valid)
    for (let count = random.below(3); count >= 0; count--) bytes[random.below(bytes.length)] = random.below(256)
    try {
      metrics.add({ ...PUSH, clientId: 'a\n"', bytes }, 0)
      scraped(metrics)
    } catch (error) {
      assert.ok(error instanceof ProtocolError, `SEED=${random.seed}: ${error}`)
    }
  }
})
