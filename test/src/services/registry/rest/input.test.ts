import assert from 'node:assert/strict'
import { test } from 'node:test'
import { avroRecord, RegistryApi } from '../../../../support/registry/registry-api.js'

test('contextPrefix filters the contexts before they are paged', async () => {
  const api = new RegistryApi()
  for (const context of ['.asia', '.eu', '.europe']) await api.register(`:${context}:a`, '"int"')
  assert.deepEqual(await api.ok('GET /contexts?contextPrefix=.eu&offset=1'), ['.europe'])
})

test('referenceFormat, deletedAsNegative and deleted referrers take effect', async () => {
  const api = new RegistryApi()
  await api.register(':.eu:a', avroRecord('f'))
  await api.register(':.eu:b', '["null","R"]', { references: [{ name: 'R', subject: 'a', version: 1 }] })
  for (const path of ['/subjects/:.eu:b/versions/1?', '/schemas/ids/2?subject=:.eu:&']) {
    assert.equal((await api.ok(`GET ${path}`)).references[0].subject, 'a')
    assert.equal((await api.ok(`GET ${path}referenceFormat=qualified`)).references[0].subject, ':.eu:a')
  }
  await api.ok('POST /subjects/:.eu:b/versions?force=true', { schema: '"int"' })
  await api.ok('DELETE /subjects/:.eu:b/versions/1')
  assert.deepEqual(await api.ok('GET /subjects/:.eu:b/versions?deletedAsNegative=true'), [-1, 2])
  assert.deepEqual(await api.ok('GET /subjects/:.eu:a/versions/1/referencedby'), [])
  assert.deepEqual(await api.ok('GET /subjects/:.eu:a/versions/1/referencedby?deleted=true'), [2])
})

test('force skips the compatibility check', async () => {
  const api = new RegistryApi()
  await api.register('a', '"int"')
  assert.equal(await api.code('POST /subjects/a/versions?force=false', { schema: '"string"' }), 409)
  assert.equal(await api.code('POST /subjects/a/versions?force=true', { schema: '"string"' }), 200)
})

test('parameters of missing features are refused before anything is stored', async () => {
  const api = new RegistryApi()
  for (const query of ['resourceType=topic', 'associationType=value', 'lifecycle=STRONG']) {
    assert.equal(await api.code(`GET /schemas?${query}`), 422)
  }
  assert.equal(await api.code('POST /subjects/a/versions?format=logical', { schema: '"int"' }), 422)
  assert.deepEqual(await api.ok('GET /schemas?resourceType=&format='), [])
})
