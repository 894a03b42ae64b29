import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { text } from 'node:stream/consumers'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { keepingLogger } from '../../../support/quiet-logger.js'
import { startBrokerFor } from '../../../support/system/started-nodes.js'
import { fieldsAt, startMockCollector } from './mock-collector.js'

const pairOf = (attribute: Buffer): string => `${fieldsAt(attribute, 1)}=${fieldsAt(attribute, 2, 1)}`

test('a collector gets counters and gauges, also after it has refused some', async t => {
  const collector = await startMockCollector()
  t.after(collector.close)
  collector.status = 400
  process.env.OTEL_EXPORTER_OTLP_HEADERS = 'x-key=secret'
  process.env.OTEL_RESOURCE_ATTRIBUTES = 'stage=test'
  const logger = keepingLogger()
  const options = { 'metrics.otlp.endpoint': collector.url, 'metrics.otlp.interval.ms': 100 }
  const broker = await startBrokerFor(t, { options, logger, records: { orders: ['a', 'b', 'c'] } })
  assert.equal(broker.httpUrl, null)
  await collector.next()
  await collector.next()
  collector.status = 200
  const [{ url, headers }, body] = await collector.next()
  const warnings = logger.lines.map(({ message }) => message).filter(message => message.includes('export'))
  assert.deepEqual(warnings, [`cannot export metrics to ${collector.url}: Bad Request`])
  assert.deepEqual(
    [url, headers['content-type'], headers['x-key']],
    ['/v1/metrics', 'application/x-protobuf', 'secret'],
  )
  assert.deepEqual(fieldsAt(body, 1, 1, 1).map(pairOf).sort(), [
    'service.instance.id=1',
    'service.name=ottla',
    'stage=test',
  ])
  const pointsOf = (name: string, kind: number): string[] =>
    fieldsAt(body, 1, 2, 2)
      .filter(metric => String(fieldsAt(metric, 1)) === name)
      .flatMap(metric => fieldsAt(metric, kind, 1))
      .map(point => `${fieldsAt(point, 7).map(pairOf)} ${fieldsAt(point, 4)[0]!.readDoubleLE()}`)
  const [gauge, sum] = [5, 7]
  assert.ok(pointsOf('kafka_server_brokertopicmetrics_messagesin_total', sum).includes('topic=orders 3'))
  assert.ok(pointsOf('kafka_log_log_logendoffset', gauge).includes('topic=orders,partition=0 3'))
  assert.doesNotMatch(Object.getOwnPropertySymbols(globalThis).map(String).join(), /opentelemetry/)
})

test('closing ends an export that the collector does not answer', async t => {
  const collector = await startMockCollector()
  t.after(collector.close)
  collector.status = 0
  process.env.OTEL_EXPORTER_OTLP_TIMEOUT = '600000'
  const first = collector.next()
  const options = { 'metrics.otlp.endpoint': `${collector.url}/own`, 'metrics.otlp.interval.ms': 100 }
  const broker = await startBroker({ options })
  const [{ socket, url }] = await first
  await Promise.all([once(socket, 'close', { signal: AbortSignal.timeout(20_000) }), broker.close()])
  assert.equal(url, '/own')
})

test('a node ends cleanly while the library waits to retry an export', async t => {
  const collector = await startMockCollector()
  t.after(collector.close)
  collector.status = 503
  const overrides = [`--override=metrics.otlp.endpoint=${collector.url}`, '--override=metrics.otlp.interval.ms=100']
  const args = ['dist/bundle/main.js', 'start', '--ephemeral', '--host', '127.0.0.1', '--port', '0', ...overrides]
  const node = spawn(process.execPath, args, { stdio: ['ignore', 'ignore', 'pipe'] })
  t.after(() => node.kill('SIGKILL'))
  await collector.next()
  node.kill()
  assert.deepEqual(await Promise.all([text(node.stderr), once(node, 'exit')]), ['', [0, null]])
})
