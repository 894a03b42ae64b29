import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ParsedSchemas } from '#src/services/registry/operations/parsed-schemas.js'
import { avroRecord, RegistryApi, schemaRecord } from '../../../../support/registry/registry-api.js'

test('a schema is found in the formatting of another registry, and with inlined references', async () => {
  const api = new RegistryApi()
  api.state.replay(schemaRecord('base', 1, 7, { schema: '{"fields": [], "name": "R", "type": "record"}' }))
  assert.equal((await api.register('base', avroRecord())).id, 7)
  await api.register('a', '["R"]', { references: [{ name: 'R', subject: 'base', version: -1 }] })
  assert.equal((await api.ok('POST /subjects/a', { schema: `[${avroRecord()}]` })).id, 8)
})

test('a version number that is used again does not match its old schema', async () => {
  const api = new RegistryApi()
  for (const field of ['a?', 'b?']) await api.register('a', avroRecord(field))
  assert.equal(await api.code('POST /subjects/a', { schema: '"int"' }), 40403)
  await api.ok('DELETE /subjects/a/versions/2')
  await api.ok('DELETE /subjects/a/versions/2?permanent=true')
  assert.equal((await api.register('a', avroRecord('c?'))).version, 2)
  assert.equal(await api.code('POST /subjects/a', { schema: avroRecord('b?') }), 40403)
})

test('the work of a registration does not grow with the versions of the subject', async context => {
  const api = new RegistryApi()
  const { mock } = context.mock.method(ParsedSchemas.prototype, 'parse')
  const counts = []
  for (let index = 0; index < 50; index++) {
    mock.resetCalls()
    await api.register('a', avroRecord(`f${index}?`))
    counts.push(mock.callCount())
  }
  assert.equal(counts[49], counts[2])
})
