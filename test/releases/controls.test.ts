/** Programs of the first release with test controls. Never change them to make them pass. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { createInterface } from 'node:readline'
import { test } from 'node:test'
import { type Fault, type Snapshot, startBroker, startCluster, type TestControls, type Trace } from '#src/index.js'
import { joinAndCommit, metadataOf } from '../support/plain-requests.js'
import { scratchFolder } from '../support/system/scratch-folder.js'

async function post(url: string | null, control: string, body: object = {}): Promise<string> {
  const response = await fetch(`${url}/test/${control}`, { method: 'POST', body: JSON.stringify(body) })
  const text = await response.text()
  assert.ok(response.ok, text)
  return text
}

test('release with test controls: a broker', async () => {
  await using kafka = await startBroker({
    topics: { orders: 3, state: { partitions: 1, config: { 'cleanup.policy': 'compact' } } },
    records: { orders: ['first'] },
    clock: 'virtual',
  })
  const { createTopics, produce, records, consumed, groupStable, clock, reset, snapshot, restore }: TestControls = kafka
  await createTopics(['events'])
  const event = { key: 'k', value: { id: 1 }, headers: { source: 'test' } }
  assert.deepEqual(await produce('events', [event]), [{ partition: 0, offset: 0 }])
  const saved: Snapshot = await snapshot()
  await joinAndCommit(kafka.bootstrapServers, 'jobs', 'events')
  await consumed('jobs', { topics: ['events'] })
  await clock.advance('8d')
  assert.ok(clock.now() > Date.now())
  assert.deepEqual((await groupStable('jobs', { members: 0 })).members, [])
  assert.deepEqual(await records('events'), [])
  await restore(saved)
  assert.deepEqual(await records('events', { count: 1, format: 'json', timeout: '30s' }), [event])
  const fault: Fault = kafka.fault({ api: 'Metadata', disconnect: true, times: 1 })
  await assert.rejects(metadataOf(kafka.bootstrapServers))
  fault.remove()
  const trace: Trace = kafka.trace({ api: 'Metadata' })
  assert.deepEqual([fault.hits, trace.requests[0]!.fault], [1, 'disconnect'])
  await reset()
  assert.deepEqual(await records('orders'), [{ key: null, value: 'first' }])
  assert.equal(kafka.httpUrl, null)
})

test('release with test controls: a cluster with HTTP', async () => {
  await using kafka = await startCluster({ topics: { orders: 1 }, http: true })
  kafka.partition([1], [2, 3])
  kafka.heal()
  await kafka.produce('orders', 'first')
  await post(kafka.httpUrl, 'reset')
  assert.deepEqual(await kafka.records('orders'), [])
  for (const { httpUrl } of kafka.nodes) assert.equal((await fetch(`${httpUrl}/readyz`)).status, 200)
})

test('release with test controls: the command start', async t => {
  const path = scratchFolder(t)
  writeFileSync(`${path}/seed.yaml`, 'topics: { orders: 1 }\nrecords: { orders: [first] }\n')
  const flags = '--ephemeral --host 127.0.0.1 --port 0 --dev --http 0 --controls --clock virtual'.split(' ')
  const node = spawn(process.execPath, ['dist/bundle/main.js', 'start', ...flags, '--seed', `${path}/seed.yaml`])
  t.after(() => node.kill())
  let url: string | null = null
  for await (const line of createInterface(node.stdout)) {
    url = /HTTP on (http:\/\/[\d.:]+)/.exec(line)?.[1] ?? null
    if (url !== null) break
  }
  await post(url, 'clock/advance', { duration: '8d' })
  assert.doesNotMatch(await post(url, 'records', { topic: 'orders' }), /first/)
  await post(url, 'reset')
  assert.match(await post(url, 'records', { topic: 'orders' }), /first/)
  node.kill()
  assert.deepEqual(await once(node, 'exit'), [0, null])
})
