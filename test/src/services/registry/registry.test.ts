import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { test } from 'node:test'
import { promisify } from 'node:util'
import { startBroker } from '#src/index.js'
import { askRegistry, numberedSchema, registryJson } from '../../../support/registry/registry-request.js'
import { startNodes } from '../../../support/registry/schemas-topic.js'
import { testFolder } from '../../cli/admin/folder.js'
import { commandsFor } from '../../cli/admin/run.js'

test('schemas and their validation follow the virtual clock, restarts, snapshots and resets', async t => {
  const topics = { t: { config: { 'confluent.value.schema.validation': true } } }
  const { cluster, nodes } = await startNodes(t, { registry: true, clock: 'virtual', topics })
  const url = `${cluster.registryUrl}/subjects/t-value/versions`
  const register = async (number: number) =>
    (await registryJson<{ id: number }>(url, { schema: numberedSchema(number) })).id
  const produce = (id: number) => cluster.produce('t', { value: Uint8Array.of(0, 0, 0, 0, id) })
  assert.equal(await register(1), 1)
  const snapshot = await cluster.snapshot()
  await cluster.clock.advance('30d')
  assert.equal(await register(2), 2)
  nodes[0]!.kill()
  await nodes[0]!.start()
  await produce(2)
  assert.deepEqual(await registryJson(url), [1, 2])
  await cluster.restore(snapshot)
  await assert.rejects(produce(2), /Schema id 2 of the value is not registered/)
  assert.deepEqual(await registryJson(url), [1])
  await cluster.reset()
  assert.equal((await askRegistry(url)).status, 404)
  assert.equal(await register(3), 1)
})

test('a large schema is parsed on a thread', async t => {
  const { cluster } = await startNodes(t, { registry: true })
  const onWorker = t.mock.fn()
  process.on('worker', onWorker)
  t.after(() => process.off('worker', onWorker))
  const schema = JSON.stringify({ type: 'enum', name: 'E', symbols: Array.from({ length: 5000 }, (_, at) => `S${at}`) })
  await registryJson(`${cluster.registryUrl}/subjects/s/versions`, { schema })
  assert.equal((await registryJson<{ schema: string }>(`${cluster.registryUrl}/schemas/ids/1`)).schema, schema)
  assert.equal(onWorker.mock.callCount(), 1)
})

test('a registry does not keep the process alive', async () => {
  const script = `const { startBroker } = await import('#src/index.js')
    console.log((await startBroker({ registry: true, keepAlive: false })).registryUrl)`
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', script], {
    timeout: 60_000,
  })
  assert.match(stdout, /^http:/)
})

test('the ids of deleted records of the schemas topic are not assigned again', async () => {
  const dataDirectory = testFolder().path
  const register = async (url: string, subject: string, type: string) => {
    const body = JSON.stringify({ schema: JSON.stringify(type) })
    const headers = { 'content-type': 'application/json' }
    const response = await fetch(`${url}/subjects/${subject}/versions`, { method: 'POST', headers, body })
    return ((await response.json()) as { id: number }).id
  }
  const first = await startBroker({ dataDirectory, registry: true })
  const lostId = await register(first.registryUrl!, 'old', 'int').finally(() => first.close())
  assert.equal(lostId, 1)
  {
    await using unprotected = await startBroker({ dataDirectory })
    const { ok } = commandsFor(unprotected)
    await ok('configs set --topic _schemas cleanup.policy=compact,delete --yes')
    await ok('topics empty _schemas --yes --force')
    await ok('configs set --topic _schemas cleanup.policy=compact --yes')
  }
  await using second = await startBroker({ dataDirectory, registry: true })
  assert.ok((await register(second.registryUrl!, 'new', 'long')) > lostId)
  assert.ok((await register(second.registryUrl!, ':.other:new', 'long')) > lostId)
})
