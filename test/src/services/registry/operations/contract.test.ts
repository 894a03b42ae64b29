import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { guidOfDigest } from '#src/serde/registry/state/content.js'
import { avroRecord, type Json, RegistryApi, schemaRecord } from '../../../../support/registry/registry-api.js'

const rules = (expr: string, ...names: string[]) => ({ domainRules: names.map(name => ({ name, type: 'CEL', expr })) })
const rulesOf = ({ ruleSet }: Json) => ruleSet.domainRules.map(({ name, expr }: Json) => `${name} ${expr}`)

test('rules are merged from defaults, the request and overrides, and pass to the next version', async () => {
  const api = new RegistryApi()
  await api.ok('PUT /config/a', { defaultRuleSet: rules('default', 'x', 'y'), overrideRuleSet: rules('override', 'z') })
  const merged = ['x default', 'y own', 'z override']
  assert.deepEqual(rulesOf(await api.register('a', '"int"', { ruleSet: rules('own', 'z', 'y') })), merged)
  assert.deepEqual(rulesOf(await api.register('a', '"long"')), merged)
  assert.equal((await api.ok('POST /subjects/a', { schema: '"int"' })).version, 1)
  await api.register('b', '"int"')
  assert.deepEqual(
    (await api.ok('GET /schemas?ruleType=CEL')).map(({ id }: Json) => id),
    [1, 2],
  )
})

test('single rules can be merged and removed', async () => {
  const api = new RegistryApi()
  await api.register('a', avroRecord('f'), { ruleSet: rules('old', 'x', 'y', 'z') })
  const edit = { newVersion: 2, rulesToMerge: rules('new', 'x'), rulesToRemove: ['y'] }
  assert.equal(await api.code('POST /subjects/a/versions/1/tags', { ...edit, ruleSet: {} }), 42210)
  assert.deepEqual(rulesOf(await api.ok('POST /subjects/a/versions/1/tags', edit)), ['z old', 'x new'])
})

test('invalid rules are refused', async () => {
  const api = new RegistryApi()
  const names = [null, '', '1a', 'a b', 'a'.repeat(257), 'first'].map(name => ({ name }))
  for (const flaw of [...names, { type: null }, { mode: 'UPGRADE' }, { mode: 'READ', onFailure: 'ERROR,NONE' }]) {
    const ruleSet = {
      domainRules: [
        { name: 'first', type: 'CEL' },
        { name: 'second', type: 'CEL', ...flaw },
      ],
    }
    assert.equal(await api.code('POST /subjects/a/versions', { schema: '"int"', ruleSet }), 42210)
    assert.equal(await api.code('PUT /config', { overrideRuleSet: ruleSet }), 42210)
  }
})

test('__proto__ is an ordinary property', async () => {
  const api = new RegistryApi()
  await api.register('a', '"int"', { version: 1, metadata: JSON.parse('{"properties":{"__proto__":"x"}}') })
  const { metadata } = await api.ok('GET /subjects/a/metadata?key=__proto__&value=x')
  assert.equal(JSON.stringify(metadata), '{"properties":{"__proto__":"x","confluent:version":"1"}}')
})

test('an empty rule set ends the inheritance of rules, and otherwise equals none', async () => {
  const api = new RegistryApi()
  await api.register('a', '"int"', { ruleSet: rules('own', 'x') })
  const plain = await api.register('a', '"long"', { ruleSet: {} })
  assert.equal(plain.ruleSet, undefined)
  assert.equal((await api.register('b', '"long"')).id, plain.id)
  assert.equal((await api.ok('POST /subjects/b', { schema: '"long"', ruleSet: {} })).id, plain.id)
})

const ENCRYPT = { name: 'e', kind: 'TRANSFORM', mode: 'WRITEREAD', type: 'ENCRYPT_PAYLOAD', disabled: false }
const guidOf = (hashed: string) => guidOfDigest(createHash('md5').update(hashed).digest('binary'))

test("encoding rules and enableAt are kept, inherited and found, and are part of Confluent's GUID", async () => {
  const api = new RegistryApi()
  const ruleSet = { encodingRules: [ENCRYPT], enableAt: 'CLIENT' }
  await api.register('a', '"int"')
  const { guid, version } = await api.register('a', '"int"', { ruleSet })
  assert.deepEqual([guid, version], [guidOf('"int"\x01eTRANSFORMWRITEREADENCRYPT_PAYLOADCLIENT'), 2])
  assert.deepEqual((await api.ok(`GET /schemas/guids/${guid}`)).ruleSet, ruleSet)
  assert.deepEqual((await api.register('a', '"long"')).ruleSet, ruleSet)
  assert.equal((await api.ok('GET /schemas?ruleType=ENCRYPT_PAYLOAD')).length, 2)
  const edited = await api.ok('POST /subjects/a/versions/3/tags', { newVersion: 4, rulesToRemove: ['e'] })
  assert.deepEqual(edited.ruleSet, { enableAt: 'CLIENT' })

  await api.ok('PUT /config/b', { defaultRuleSet: ruleSet, overrideRuleSet: { enableAt: 'ALL' } })
  assert.deepEqual((await api.register('b', '"int"')).ruleSet, { ...ruleSet, enableAt: 'ALL' })
  const refuse = (ruleSet: object) => api.code('POST /subjects/c/versions', { schema: '"int"', ruleSet })
  assert.equal(await refuse({ encodingRules: [{ ...ENCRYPT, mode: 'UPGRADE' }] }), 42210)
  assert.equal(await refuse({ encodingRules: [ENCRYPT], domainRules: [ENCRYPT] }), 42210)
  assert.equal(await refuse({ enableAt: 'SOMEWHERE' }), 400)
})

test('the GUID that 0.10.0 gave to a schema with encoding rules still finds it, without these rules', async () => {
  const api = new RegistryApi()
  api.state.replay(schemaRecord('a', 1, 7, { schema: '"int"', ruleSet: { encodingRules: [ENCRYPT] } }))
  const former = guidOf('"int"\x01')
  const { guid, ruleSet } = await api.ok(`GET /schemas/guids/${former}`)
  assert.deepEqual([guid, ruleSet], [former, {}])
  assert.deepEqual(await api.ok(`GET /schemas/guids/${former}/ids`), [{ context: '.', id: 7 }])
  assert.notEqual((await api.ok('GET /schemas/ids/7')).guid, former)
  await api.ok('DELETE /subjects/a')
  await api.ok('DELETE /subjects/a?permanent=true')
  assert.equal(await api.code(`GET /schemas/guids/${former}`), 40403)
})

test('unknown fields of rules and metadata are kept, but do not distinguish schemas', async () => {
  const api = new RegistryApi()
  const contract = { metadata: { owner: 'x' }, ruleSet: { encodingRules: [{ ...ENCRYPT, order: 1 }], later: [{}] } }
  await api.register('a', '"int"', { metadata: {}, ruleSet: { encodingRules: [ENCRYPT], later: [], other: null } })
  assert.equal((await api.register('a', '"int"', { metadata: {}, ruleSet: { encodingRules: [ENCRYPT] } })).version, 1)
  const { id, guid } = await api.ok('POST /subjects/a', { schema: '"int"', ...contract })
  assert.equal((await api.register('a', '"int"', contract)).version, 1)
  const twin = await api.register('b', '"int"', contract)
  assert.deepEqual([twin.id, twin.guid], [id, guid])
  await api.ok('PUT /config/b', { defaultMetadata: {}, defaultRuleSet: {} })
  const { metadata, ruleSet } = await api.register('b', '"long"')
  assert.deepEqual({ metadata, ruleSet }, contract)
  assert.deepEqual((await api.register('c', '"int"', { ruleSet: { later: [{}] } })).ruleSet, { later: [{}] })
  const deep = JSON.parse(`${'['.repeat(200)}${']'.repeat(200)}`)
  assert.equal(await api.code('POST /subjects/a/versions', { schema: '"long"', ruleSet: { deep } }), 400)
})

test('enableAt ALL finds a version without it, as Ottla 0.10.0 has stored it', async () => {
  const api = new RegistryApi()
  const domainRules = [{ name: 'check', type: 'CEL' }]
  await api.register('a', '"int"', { ruleSet: { domainRules } })
  const find = (enableAt: string) =>
    api.code('POST /subjects/a', { schema: '"int"', ruleSet: { domainRules, enableAt } })
  assert.deepEqual([await find('ALL'), await find('GATEWAY')], [200, 40403])
})
