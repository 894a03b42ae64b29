import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RegistryState } from '#src/serde/registry/state/registry-state.js'
import { StoreError } from '#src/services/registry/store/log.js'
import { avroRecord, RegistryApi, schemaRecord } from '../../../../support/registry/registry-api.js'

test('the id of a hard-deleted schema is not used again', async () => {
  const api = new RegistryApi()
  await api.register('a', '"int"')
  await api.ok('DELETE /subjects/a')
  assert.equal(await api.code('GET /schemas/ids/1'), 200)
  await api.ok('DELETE /subjects/a?permanent=true')
  assert.equal((await api.register('a', '"string"')).id, 2)
  assert.equal(await api.code('GET /schemas/ids/1'), 40403)
})

test('a version stays until the last subject that refers to it is deleted', async () => {
  const api = new RegistryApi()
  await api.register('base', avroRecord())
  const references = [{ name: 'R', subject: 'base', version: 1 }]
  for (const subject of ['a', 'b']) await api.register(subject, '["R"]', { references })
  for (const subject of ['a', 'b']) {
    assert.equal(await api.code('DELETE /subjects/base'), 42206)
    assert.equal(await api.code('DELETE /subjects/base/versions/1'), 42206)
    await api.ok(`DELETE /subjects/${subject}`)
  }
  assert.deepEqual(await api.ok('DELETE /subjects/base'), [1])
})

test('the last deletion of a subject covers the earlier ones, which compaction removes', async () => {
  const api = new RegistryApi()
  const versions = [schemaRecord('a', 5, 1), schemaRecord('a', 2, 2)]
  for (const record of versions) {
    api.state.replay(record)
    await api.ok('DELETE /subjects/a')
  }
  const compacted = new RegistryState()
  for (const record of [...versions, api.log.records.at(-1)!]) compacted.replay(record)
  assert.equal(compacted.hasSubject('a', false), false)
})

for (const request of ['DELETE /subjects/a?permanent=true', 'PUT /mode']) {
  test(`${request} removes many versions in batches, and can be repeated after each of them fails`, async () => {
    for (const failing of [0, 1, 2]) {
      const api = new RegistryApi()
      for (let id = 1; id <= 4000; id++) api.state.replay(schemaRecord('a', id, id, { deleted: true }))
      const write = api.log.write.bind(api.log)
      let writes = 0
      api.log.write = decide =>
        writes++ === failing ? Promise.reject(new StoreError('timeout', 'no leader')) : write(decide)
      assert.equal(await api.code(request, { mode: 'IMPORT' }), 50002)
      assert.deepEqual(await api.ok('GET /subjects?deletedOnly=true'), ['a'])
      assert.deepEqual(await api.ok('GET /mode'), { mode: 'READWRITE' })
      await api.ok(request, { mode: 'IMPORT' })
      assert.deepEqual(await api.ok('GET /subjects?deleted=true'), [])
    }
  })
}
