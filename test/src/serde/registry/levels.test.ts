import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Place } from '#src/base/place.js'
import { REAL_TIME } from '#src/runtime/node/real-time.js'
import type { RegistryRecord } from '#src/serde/registry/stored/records.js'
import { registerSubjects } from '#src/testing/controls/schemas/register-subjects.js'
import { readSubjects } from '#src/testing/controls/schemas/subjects.js'
import { SchemaFollower } from '#src/tools/mirror/schema-follower.js'
import { planSchemas } from '#src/tools/transfer/schemas.js'
import { schemaRecord } from '../../../support/registry/registry-api.js'
import { commandsFor } from '../../cli/admin/run.js'
import { callsTo } from '../../services/console/api/messages/console-calls.js'
import { startRegistry } from '../../tools/transfer/registries.js'

const GLOBAL = '/config/:.__GLOBAL:'
const RULE = { name: 'pii', kind: 'TRANSFORM', mode: 'WRITEREAD', type: 'ENCRYPT', tags: ['PII'], disabled: false }
const INHERITED = { normalize: true, overrideRuleSet: { domainRules: [RULE] } }
const FULL = { compatibilityLevel: 'FULL' }

test('the command, the console and a seed keep the inherited settings when they set a level', async t => {
  const { kafka, call, registry } = await startRegistry(t, { console: true })
  const { fails, json } = commandsFor(null, { OTTLA_REGISTRY: kafka.registryUrl! })
  await call('PUT', GLOBAL, { ...INHERITED, alias: 'elsewhere' })
  await fails('schemas level a --set FULL', 0, /inherited settings \(normalize, overrideRuleSet\)/)
  await fails('schemas level :.eu: --set FULL', 0, /inherited settings/)
  assert.deepEqual((await json('schemas level --set FULL --yes')).copied, Object.keys(INHERITED))
  const { ok } = await callsTo(kafka.consoleUrl!)
  assert.match((await ok('PUT /subject/level?subject=b', { level: 'FULL' })).note, /inherited settings/)
  const seed = { c: { schema: '"int"', compatibility: 'FULL' } }
  const history = { has: () => false, add: async () => {}, report: () => assert.fail('the seed has no difference') }
  await registerSubjects(registry, await readSubjects(seed, new Place(['schemas']), '.'), history)
  for (const path of ['', '/a', '/:.eu:', '/b', '/c']) {
    assert.deepEqual(await call('GET', `/config${path}`), { ...INHERITED, ...FULL }, path)
  }

  await call('PUT', '/config/exempt', { compatibility: 'NONE' })
  assert.deepEqual((await json('schemas level exempt --set FULL')).copied, [])
  assert.deepEqual(await call('GET', '/config/exempt'), FULL)
})

test("a restore and a mirror keep the target's inherited settings, unless the source had them too", async t => {
  const [source, target] = await Promise.all([startRegistry(t), startRegistry(t)])
  await target.call('PUT', GLOBAL, INHERITED)
  const backup: RegistryRecord[] = [
    schemaRecord('orders-value', 1, 50),
    { type: 'CONFIG', subject: 'orders-value', value: { compatibilityLevel: 'FULL' } },
    { type: 'CONFIG', subject: ':.__GLOBAL:', value: { normalize: true } },
  ]
  const topics = [{ name: 'orders', as: 'orders' }]
  const plan = await planSchemas(target.client, backup, { ids: new Set(), guids: new Set(), topics }, REAL_TIME)
  await plan.apply()
  assert.deepEqual(await target.call('GET', '/config/orders-value'), {
    overrideRuleSet: INHERITED.overrideRuleSet,
    ...FULL,
  })
  assert.match(plan.notes.join(), /'orders-value'.*\(overrideRuleSet\)/)

  await source.register(':.eu:a', 1)
  await source.call('PUT', '/config/:.eu:', { compatibility: 'FULL', validateFields: true })
  await source.call('PUT', '/config/:.eu:a', { compatibility: 'FULL' })
  const notes: string[] = []
  const from = { client: source.client, registry: null }
  const follower = new SchemaFollower(from, target.client, t.signal, REAL_TIME, note => notes.push(note))
  assert.deepEqual(await follower.sync(), [])
  assert.deepEqual(await target.call('GET', '/config/:.eu:'), { ...INHERITED, ...FULL, validateFields: true })
  assert.deepEqual(await target.call('GET', '/config/:.eu:a'), { ...INHERITED, ...FULL })
  assert.equal(notes.length, 2)
})
