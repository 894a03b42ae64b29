import assert from 'node:assert/strict'
import { test } from 'node:test'
import { decodeRecord } from '#src/serde/registry/stored/decode.js'
import type { RegistryRecord } from '#src/serde/registry/stored/records.js'
import { avroRecord, RegistryApi, schemaRecord } from '../../../../support/registry/registry-api.js'

const GLOBAL = ':.__GLOBAL:'
const INT = { schema: '"int"' }

test('the mode of the global context applies to each context and subject that has none', async () => {
  const api = new RegistryApi()
  const register = (subject: string) => api.code(`POST /subjects/${subject}/versions`, INT)
  const modeAt = async (path: string) => (await api.ok(`GET /mode${path}`)).mode
  assert.equal(await modeAt(`/${GLOBAL}`), 'READWRITE')
  await api.ok(`PUT /mode/${GLOBAL}`, { mode: 'READONLY' })
  assert.deepEqual([await register('a'), await register(':.eu:a')], [42205, 42205])
  assert.deepEqual([await modeAt(''), await modeAt('?defaultToGlobal=true')], ['READWRITE', 'READONLY'])
  assert.equal(await modeAt('/:.eu:a?defaultToGlobal=true'), 'READONLY')
  assert.equal(await api.code('GET /mode/:.eu:'), 40409)

  for (const path of ['', '/:.eu:', '/:.us:a']) await api.ok(`PUT /mode${path}`, { mode: 'READWRITE' })
  assert.deepEqual(await Promise.all(['a', ':.eu:a', ':.us:a', ':.us:b'].map(register)), [200, 200, 200, 42205])
  assert.deepEqual(await api.ok('DELETE /mode'), { mode: 'READWRITE' })
  assert.equal(await register('b'), 42205)
  await api.ok(`PUT /mode/${GLOBAL}`, { mode: 'READONLY_OVERRIDE' })
  assert.equal(await register(':.eu:b'), 42205)
  await api.ok(`DELETE /mode/${GLOBAL}`)
  assert.deepEqual([await register(':.us:b'), await register(`${GLOBAL}a`)], [200, 42208])
})

test('the config of the global context applies to each context and subject that has none', async () => {
  const api = new RegistryApi()
  const levelAt = async (path: string) => (await api.ok(`GET /config${path}`)).compatibilityLevel
  assert.equal(await levelAt(`/${GLOBAL}`), 'BACKWARD')
  await api.ok(`PUT /config/${GLOBAL}`, { compatibility: 'FULL' })
  for (const subject of ['a', ':.eu:a']) {
    await api.register(subject, '"int"')
    assert.equal(await api.code(`POST /subjects/${subject}/versions`, { schema: '"long"' }), 409)
  }
  assert.deepEqual([await levelAt(''), await levelAt('?defaultToGlobal=true')], ['BACKWARD', 'FULL'])
  await api.ok('PUT /config', { compatibility: 'NONE' })
  assert.equal(await levelAt('/a?defaultToGlobal=true'), 'NONE')
  assert.equal(await levelAt('/:.eu:a?defaultToGlobal=true'), 'FULL')
  assert.deepEqual(await api.ok(`DELETE /config/${GLOBAL}`), { compatibilityLevel: 'FULL' })
  assert.equal(await levelAt('/:.eu:a?defaultToGlobal=true'), 'BACKWARD')
})

test('a recursive deletion removes the modes in one context, however many they are', async () => {
  const api = new RegistryApi()
  const many = Array.from({ length: 100 }, (_, index) => `:.eu:${'x'.repeat(3000)}${index}`)
  for (const subject of [...many, 'a', 'ab', ':.us:', ':.us:a', ':.europe:a', GLOBAL]) {
    api.state.replay({ type: 'MODE', subject, value: { mode: 'READONLY' } })
  }
  assert.deepEqual(await api.ok('DELETE /mode/:.eu:?recursive=true'), {})
  assert.deepEqual(await api.ok('DELETE /mode/:.us:?recursive=true'), { mode: 'READONLY' })
  await api.ok('DELETE /mode/a?recursive=true')
  assert.deepEqual([...api.state.modes.keys()], ['ab', ':.europe:a', GLOBAL])
  await api.ok('DELETE /mode?recursive=true')
  assert.deepEqual([...api.state.modes.keys()], [':.europe:a', GLOBAL])
})

test('the mode FORWARD is refused, and a stored one stops changes', async () => {
  const api = new RegistryApi()
  assert.equal(await api.code(`PUT /mode/${GLOBAL}`, { mode: 'FORWARD' }), 42204)
  const key = JSON.stringify({ keytype: 'MODE', subject: GLOBAL, magic: 0 })
  api.state.replay(decodeRecord(key, '{"mode":"FORWARD"}', 0) as RegistryRecord)
  assert.equal(await api.code('POST /subjects/a/versions', INT), 42205)
  assert.deepEqual(await api.ok(`DELETE /mode/${GLOBAL}`), { mode: 'FORWARD' })
})

test('a config that would have no effect is refused', async () => {
  const api = new RegistryApi()
  for (const flaw of [{ compatibilityPolicy: 'LOGICAL' }, { compatibilityPolicy: 'x' }, { aliasForDeks: 'b' }]) {
    assert.equal(await api.code('PUT /config/a', flaw), 422)
  }
  await api.ok('PUT /config/a', { compatibilityPolicy: 'strict', aliasForDeks: '' })
  assert.deepEqual(await api.ok('GET /config/a'), { compatibilityPolicy: 'STRICT', compatibilityLevel: 'BACKWARD' })
})

test('validateNewSchemas decides whether Avro defaults are checked', async () => {
  const api = new RegistryApi()
  const schema = avroRecord('f?').replace('"default":0', '"default":"x"')
  await api.ok('PUT /config/a', { validateNewSchemas: true })
  assert.equal(await api.code('POST /subjects/a/versions', { schema }), 42201)
  await api.ok('PUT /config/a', { validateNewSchemas: false })
  assert.equal(await api.code('POST /subjects/a/versions', { schema }), 200)
})

test('a config can be set with the field name that GET returns', async () => {
  const api = new RegistryApi()
  const levelAfter = async (body: object) => (await api.ok('PUT /config/a', body)).compatibility
  assert.equal(await levelAfter({ compatibilityLevel: 'NONE' }), 'NONE')
  assert.equal(await levelAfter({ compatibilityLevel: 'NONE', compatibility: 'FULL' }), 'FULL')
  assert.equal(await levelAfter({ compatibilityLevel: null }), 'FULL')
  assert.equal(await api.code('PUT /config/a', { compatibilityLevel: 'SOME' }), 42203)
})

test('a subject in the global context gets no settings, unless Ottla 0.10.0 has registered it', async () => {
  const api = new RegistryApi()
  const set = async () => [
    await api.code(`PUT /config/${GLOBAL}a`, { compatibility: 'NONE' }),
    await api.code(`PUT /mode/${GLOBAL}a`, { mode: 'READONLY' }),
  ]
  assert.deepEqual(await set(), [42208, 42208])
  api.state.replay(schemaRecord(`${GLOBAL}a`, 1, 1))
  assert.deepEqual(await set(), [200, 200])
})

test('READONLY_OVERRIDE overrides every mode within its scope', async () => {
  const api = new RegistryApi()
  const subjects = [':.eu:a', ':.us:a', 'a']
  const register = () => Promise.all(subjects.map(subject => api.code(`POST /subjects/${subject}/versions`, INT)))
  for (const scope of [...subjects, ':.:', ':.us:']) await api.ok(`PUT /mode/${scope}`, { mode: 'READWRITE' })
  await api.ok(`PUT /mode/${GLOBAL}`, { mode: 'READONLY_OVERRIDE' })
  assert.deepEqual(await register(), [42205, 42205, 42205])
  await api.ok(`DELETE /mode/${GLOBAL}`)
  await api.ok('PUT /mode/:.eu:', { mode: 'READONLY_OVERRIDE' })
  assert.deepEqual(await register(), [42205, 200, 200])
  assert.deepEqual(await api.ok('GET /mode/:.eu:a'), { mode: 'READONLY_OVERRIDE' })
})
