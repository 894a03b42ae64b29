import assert from 'node:assert/strict'
import { test } from 'node:test'
import { avroRecord, RegistryApi, schemaRecord } from '../../../../support/registry/registry-api.js'

test('equal schemas share an id within a context, also if they are registered at the same time', async () => {
  const api = new RegistryApi()
  await api.register('first', '"int"')
  const results = await Promise.all(['a', 'a', 'b', ':.x:a'].map(subject => api.register(subject, avroRecord('f'))))
  assert.deepEqual(
    results.map(({ id, version }) => `${id} ${version}`),
    ['2 1', '2 1', '2 1', '1 1'],
  )
})

test('contents with the same GUID get different ids', async () => {
  const api = new RegistryApi()
  const first = await api.register('a', '"int"', { metadata: { properties: { ab: 'c' } } })
  const second = await api.register('a', '"int"', { metadata: { properties: { a: 'bc' } } })
  assert.equal(first.guid, second.guid)
  assert.deepEqual([first.id, second.id], [1, 2])
})

test('a known schema needs no write', async () => {
  const api = new RegistryApi()
  await api.ok('PUT /config', { defaultMetadata: { properties: { team: 'shop' } } })
  const first = await api.register('a', '"int"')
  api.log.write = () => assert.fail('a write')
  assert.deepEqual(await api.register('a', '{"type": "int"}'), first)
})

test('an import keeps ids and versions, and replaces neither', async () => {
  const api = new RegistryApi()
  const path = 'POST /subjects/a/versions'
  const imported = { schema: '"int"', id: 50, version: 7 }
  assert.equal(await api.code(path, imported), 42205)
  await api.ok('PUT /mode', { mode: 'IMPORT' })
  assert.deepEqual(await api.ok(path, imported), await api.ok(path, imported))
  assert.equal(await api.code(path, { schema: '"long"', id: 50, version: 8 }), 42205)
  assert.equal(await api.code(path, { schema: '"long"', id: 51, version: 7 }), 42205)
  await api.ok('PUT /mode', { mode: 'READWRITE' })
  const { id, version } = await api.register('a', '"long"')
  assert.deepEqual([id, version], [51, 8])
})

test('ids and versions do not overflow', async () => {
  const api = new RegistryApi()
  api.state.replay(schemaRecord('a', 2 ** 31 - 1, 1))
  api.state.replay(schemaRecord(':.x:a', 1, 2 ** 31 - 1))
  for (const subject of ['a', ':.x:a']) {
    assert.equal(await api.code(`POST /subjects/${subject}/versions`, { schema: avroRecord() }), 42205)
  }
})

test('a registration neither removes nor replaces what a soft-deleted schema refers to', async () => {
  const api = new RegistryApi()
  await api.register('part', avroRecord('f'))
  await api.register('whole', '["null","R"]', { references: [{ name: 'R', subject: 'part', version: 1 }] })
  for (const subject of ['whole', 'part']) await api.ok(`DELETE /subjects/${subject}`)
  await api.register('part', avroRecord('f'))
  assert.equal(await api.code('GET /schemas/ids/2?format=resolved'), 200)
  for (const query of ['', '?permanent=true']) await api.ok(`DELETE /subjects/part${query}`)
  assert.equal((await api.register('part', avroRecord('other'))).version, 2)
})

test('names are limited, and a change of tags stays in its context', async () => {
  const api = new RegistryApi()
  assert.equal(await api.code(`POST /subjects/${'s'.repeat(4097)}/versions`, { schema: '"int"' }), 42208)
  assert.equal(await api.code('PUT /config/a', { alias: `:.${'c'.repeat(256)}:a` }), 422)
  await api.register(':.c:z', '"int"')
  assert.equal(await api.code('POST /subjects/z/versions/1/tags', {}), 40402)
})

test('a serializer finds its version although the subject has a contract with a version number', async () => {
  const ruleSet = { domainRules: [{ name: 'r', type: 'CEL' }] }
  for (const contract of [{ metadata: { properties: { team: 'shop' } } }, { ruleSet }]) {
    const api = new RegistryApi()
    const first = await api.register('a', avroRecord('f'), { version: 1, ...contract })
    assert.deepEqual(await api.register('a', avroRecord('f')), first)
    const second = await api.register('a', avroRecord('f', 'g?'))
    await api.ok('PUT /mode', { mode: 'READONLY' })
    for (const { id, schema } of [first, second]) {
      assert.equal((await api.register('a', schema)).id, id)
      assert.equal((await api.ok('POST /subjects/a', { schema })).id, id)
    }
  }
})
