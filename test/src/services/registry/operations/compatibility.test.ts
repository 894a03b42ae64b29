import assert from 'node:assert/strict'
import { test } from 'node:test'
import { COMPATIBILITY_LEVELS } from '#src/config/broker-options/registry.js'
import { createNodeClock } from '#src/runtime/node/clock.js'
import { avroRecord, RegistryApi, schemaRecord } from '../../../../support/registry/registry-api.js'

async function acceptingLevels(history: readonly string[], schema: string): Promise<string> {
  const api = new RegistryApi()
  for (const [index, old] of history.entries())
    api.state.replay(schemaRecord('a', index + 1, index + 1, { schema: old }))
  const levels = []
  for (const compatibility of COMPATIBILITY_LEVELS) {
    await api.ok('PUT /config', { compatibility })
    if ((await api.ok('POST /compatibility/subjects/a/versions', { schema })).is_compatible) levels.push(compatibility)
  }
  return levels.join(' ')
}

test('each level has its directions and its versions', async () => {
  const [none, optional, required] = [avroRecord(), avroRecord('f?'), avroRecord('f')]
  assert.equal(await acceptingLevels([required], none), 'NONE BACKWARD BACKWARD_TRANSITIVE')
  assert.equal(await acceptingLevels([none], required), 'NONE FORWARD FORWARD_TRANSITIVE')
  assert.equal(await acceptingLevels([none, optional], required), 'NONE BACKWARD FORWARD FORWARD_TRANSITIVE FULL')
  assert.equal(await acceptingLevels([required, optional], none), 'NONE BACKWARD BACKWARD_TRANSITIVE FORWARD FULL')
})

test('a long check yields to the event loop, and ends when the client disconnects', async () => {
  const clock = createNodeClock()
  let time = 0
  let pauses = 0
  const soon = (wake: () => void): void => {
    if (++pauses === 20) api.connection.abort()
    clock.soon(wake)
  }
  const api = new RegistryApi({ ...clock, now: () => time++, soon })
  for (let id = 1; id <= 200; id++) api.state.replay(schemaRecord('a', id, id))
  await api.ok('PUT /config', { compatibility: 'FULL_TRANSITIVE' })
  const checked = api.send('POST /compatibility/subjects/a/versions', { schema: avroRecord() })
  await assert.rejects(checked, { name: 'AbortError' })
  assert.equal(pauses, 20)
})

test('a stored schema that cannot be parsed fails the check, but not the level NONE', async () => {
  const api = new RegistryApi()
  api.state.replay(schemaRecord('a', 1, 1, { schema: '{' }))
  assert.match(String((await api.send('POST /subjects/a/versions', { schema: '"int"' })).body), /42201.*with version 1/)
  await api.ok('PUT /config/a', { compatibility: 'NONE' })
  assert.equal((await api.register('a', '"int"')).version, 2)
})
