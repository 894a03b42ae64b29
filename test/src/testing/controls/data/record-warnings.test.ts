import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'

test('produce warns once for each topic that would soon delete its records', async t => {
  const emitted = t.mock.method(process, 'emitWarning', () => {})
  await using kafka = await startBroker({ clock: 'virtual', topics: { kept: { config: { 'retention.ms': -1 } } } })
  await kafka.clock.advance('30d')
  await kafka.produce('recent', { value: 'a', timestamp: Date.now() })
  await kafka.produce('kept', { value: 'a', timestamp: 5 })
  await kafka.produce('orders', ['a', { value: 'b', timestamp: '2025-01-31T12:00:00Z' }])
  await kafka.produce('orders', { value: 'c', timestamp: 5 })
  assert.match(
    emitted.mock.calls.map(call => call.arguments[0]).join('\n'),
    /^produce\('orders'\): records\[1\]: the timestamp is 2025-01-31.*7 days.*use records without a timestamp$/,
  )
})
