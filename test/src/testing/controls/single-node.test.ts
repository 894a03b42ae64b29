import assert from 'node:assert/strict'
import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { createServer } from 'node:net'
import { test } from 'node:test'
import { startBroker, startCluster } from '#src/index.js'
import { joinAndCommit, metadataOf, valuesOf } from '../../../support/plain-requests.js'
import { scratchFolder } from '../../../support/system/scratch-folder.js'

async function post(url: string | null, control: string, body: object = {}): Promise<string> {
  const response = await fetch(`${url}/test/${control}`, { method: 'POST', body: JSON.stringify(body) })
  return `${response.status} ${(await response.text()).trim()}`
}

test('a stopped broker refuses clients, and comes back with its addresses, records and offsets', async () => {
  await using kafka = await startBroker({ records: { orders: ['ink'] }, http: true, registry: true, console: true })
  const { stop, start, bootstrapServers } = kafka
  const statuses = () =>
    Promise.all(
      [`${kafka.httpUrl}/readyz`, `${kafka.registryUrl}/subjects`].map(async url => (await fetch(url)).status),
    )
  await joinAndCommit(bootstrapServers, 'billing', 'orders')
  await Promise.all([stop(), stop()])
  assert.deepEqual([kafka.isRunning, await statuses()], [false, [503, 503]])
  await assert.rejects(metadataOf(bootstrapServers), /ECONNREFUSED/)
  await assert.rejects(kafka.produce('orders', 'lost'), /the broker was stopped/)
  await assert.rejects(kafka.snapshot(), /no node is running/)
  await Promise.all([start(), start()])
  assert.deepEqual([kafka.isRunning, await statuses()], [true, [200, 200]])
  assert.equal((await fetch(kafka.consoleUrl!)).status, 200)
  assert.equal((await metadataOf(bootstrapServers)).brokers[0]!.port, kafka.port)
  await kafka.consumed('billing', { topics: ['orders'], timeout: '60s' })
  await kafka.produce('orders', 'paper')
  assert.deepEqual(await valuesOf(kafka, 'orders'), ['ink', 'paper'])
})

test('reset and restore start a stopped broker on its port, and faults outlast a restart', async () => {
  await using kafka = await startBroker({ records: { orders: ['ink'] } })
  await kafka.produce('orders', 'paper')
  const snapshot = await kafka.snapshot()
  const fault = kafka.fault({ api: 'Metadata', disconnect: true, times: 1 })
  await Promise.all([kafka.stop(), kafka.start()])
  await assert.rejects(metadataOf(kafka.bootstrapServers))
  assert.equal(fault.hits, 1)
  for (const [bringBack, values] of [
    [kafka.reset, ['ink']],
    [() => kafka.restore(snapshot), ['ink', 'paper']],
  ] as const) {
    await Promise.all([kafka.stop(), bringBack()])
    assert.equal((await metadataOf(kafka.bootstrapServers)).brokers[0]!.port, kafka.port)
    assert.deepEqual(await valuesOf(kafka, 'orders'), values)
  }
})

test('records age by the advances of the clock during which the broker is stopped', async () => {
  await using kafka = await startBroker({ clock: 'virtual', records: { orders: ['ink'] } })
  await Promise.all([kafka.stop(), kafka.clock.advance('6d'), kafka.start(), kafka.produce('orders', 'paper')])
  assert.deepEqual(await valuesOf(kafka, 'orders'), ['ink', 'paper'])
  await Promise.all([kafka.stop(), kafka.clock.advance('2d'), kafka.start()])
  assert.deepEqual(await valuesOf(kafka, 'orders'), ['paper'])
})

test('a start fails while another program has the port, and can be repeated', async t => {
  const path = scratchFolder(t)
  await (await startBroker({ dataDirectory: path, records: { orders: ['ink'] } })).close()
  await using kafka = await startBroker({ dataDirectory: path })
  await kafka.stop()
  const other = createServer().listen(kafka.port, '127.0.0.1')
  await once(other, 'listening')
  await assert.rejects(kafka.start(), { code: 'OTTLA_START', message: new RegExp(`${kafka.port}.*in use`) })
  assert.equal(kafka.isRunning, false)
  await once(other.close(), 'close')
  await kafka.start()
  assert.deepEqual(await valuesOf(kafka, 'orders'), ['ink'])
  await kafka.stop()
  await kafka.close()
  await assert.rejects(kafka.start(), /start: the broker is closed/)
})

test('the HTTP controls stop, kill and start a broker, and a node of a cluster', async () => {
  await using kafka = await startBroker({ http: true })
  assert.deepEqual([await post(kafka.httpUrl, 'stop'), kafka.isRunning], ['200 {}', false])
  assert.match(await post(kafka.httpUrl, 'start', { node: 2 }), /^400 .*this is node 1/)
  assert.deepEqual([await post(kafka.httpUrl, 'start'), kafka.isRunning], ['200 {}', true])
  assert.deepEqual([await post(kafka.httpUrl, 'kill'), kafka.isRunning], ['200 {}', false])
  await using cluster = await startCluster({ brokers: 1, http: true })
  assert.match(await post(cluster.httpUrl, 'stop'), /^400 .*node: expected one of 1/)
  assert.deepEqual([await post(cluster.httpUrl, 'stop', { node: 1 }), cluster.nodes[0]!.isRunning], ['200 {}', false])
  assert.deepEqual([await post(cluster.httpUrl, 'start', { node: 1 }), cluster.nodes[0]!.isRunning], ['200 {}', true])
  assert.deepEqual([await post(cluster.httpUrl, 'kill', { node: 1 }), cluster.nodes[0]!.isRunning], ['200 {}', false])
})

test('a killed broker has no clean shutdown, and comes back with its records and offsets', async t => {
  const dataDirectory = scratchFolder(t)
  await using kafka = await startBroker({ dataDirectory, records: { orders: ['ink'] } })
  await joinAndCommit(kafka.bootstrapServers, 'billing', 'orders')
  await Promise.all([kafka.kill(), kafka.kill()])
  assert.deepEqual([kafka.isRunning, existsSync(`${dataDirectory}/.kafka_cleanshutdown`)], [false, false])
  await assert.rejects(metadataOf(kafka.bootstrapServers), /ECONNREFUSED/)
  await kafka.start()
  assert.deepEqual(await kafka.offsets('billing'), [{ topic: 'orders', partition: 0, offset: 1, end: 1, lag: 0 }])
  await kafka.stop()
  assert.ok(existsSync(`${dataDirectory}/.kafka_cleanshutdown`))
})
