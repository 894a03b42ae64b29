import assert from 'node:assert/strict'
import { test } from 'node:test'
import { avroRecord, type Json, RegistryApi } from '../../../../support/registry/registry-api.js'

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
