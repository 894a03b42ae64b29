import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadClientSettings } from '#src/cli/connection/client-settings.js'
import { startBroker } from '#src/index.js'
import { silentLogger } from '#src/runtime/logger.js'
import { startConsole } from '#src/services/console/server.js'
import { callsTo } from './console-calls.js'

test('the list and the dialog for producing work while a remote registry never responds', async t => {
  const records = { typed: [{ value: Buffer.from('000000000102', 'hex') }], plain: ['text'] }
  await using kafka = await startBroker({ records })
  const settings = await loadClientSettings({ bootstrapServer: kafka.brokers[0]!, timeout: 60_000 })
  const connect = async () => ({ settings, registry: { request: () => new Promise<never>(() => {}) } })
  const server = await startConsole({
    host: '127.0.0.1',
    port: 0,
    login: { identity: { name: null, isValid: async () => true, node: () => null, connect }, token: null },
    tls: null,
    hasRegistry: true,
    nodeId: null,
    isReadOnly: false,
    logger: silentLogger,
  })
  t.after(server.close)
  const { ok, step } = await callsTo(server.url)
  const [formats, { messages }] = await Promise.all([ok('GET /messages/formats?topic=plain'), step('typed')])
  assert.match(formats.problem, /did not respond/)
  assert.match(messages[0]!.value!.problem!, /did not respond/)
})
