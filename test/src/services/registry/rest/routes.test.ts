import assert from 'node:assert/strict'
import { test } from 'node:test'
import { StoreError } from '#src/services/registry/store/log.js'
import { randomFor, type SeededRandom } from '../../../../support/random.js'
import { avroRecord, RegistryApi, schemaRecord } from '../../../../support/registry/registry-api.js'

test('a context in the path applies to subjects, ids, lists and settings', async () => {
  const api = new RegistryApi()
  await api.register('a', '"string"')
  await api.ok('POST /contexts/x/subjects/a/versions/', { schema: '"int"' })
  await api.ok('PUT /contexts/.x/config/', { compatibility: 'none' })
  assert.equal(await api.ok('GET /contexts/:.x:/schemas/ids/1/schema'), 'int')
  assert.deepEqual(await api.ok('GET /contexts/.x/subjects'), [':.x:a'])
  assert.deepEqual(await api.ok('GET /contexts/:.:/subjects'), ['a'])
  assert.deepEqual(await api.ok('GET /config/:.x:a?defaultToGlobal=true'), { compatibilityLevel: 'NONE' })
  assert.deepEqual(await api.ok('GET /config'), { compatibilityLevel: 'BACKWARD' })
})

test('pages and bodies are limited', async () => {
  const api = new RegistryApi()
  const schema = ' '.repeat(1_000_000)
  for (let id = 1; id <= 1040; id++) api.state.replay(schemaRecord('a', id, id, id > 1000 ? { schema } : {}))
  assert.equal((await api.ok('GET /schemas?limit=2000')).length, 1000)
  assert.match(String((await api.send('GET /schemas?offset=1000')).body), /422.*set limit=33/)
  assert.equal(await api.code('POST /subjects/b/versions', { schema: schema.repeat(5) }), 42209)
  assert.equal(await api.code('POST /subjects/b/versions', { metadata: { sensitive: Array(20_001).fill('') } }), 42209)
})

test('each problem of the store has its error code', async () => {
  const api = new RegistryApi()
  for (const [problem, code] of [
    ['timeout', 50002],
    ['unavailable', 50001],
    ['full', 50001],
    ['too-large', 42209],
  ] as const) {
    api.log.write = () => Promise.reject(new StoreError(problem, problem))
    assert.equal(await api.code('POST /subjects/a/versions', { schema: '"int"' }), code)
  }
})

function damaged(random: SeededRandom, value: unknown): unknown {
  if (random.below(40) === 0) return random.pick([null, '', '__proto__', -1, 0, 1.5, 2 ** 31, true, [], [null], {}])
  if (Array.isArray(value)) return value.map(item => damaged(random, item))
  if (typeof value !== 'object' || value === null) return value
  return Object.fromEntries(Object.entries(value).map(([name, item]) => [name, damaged(random, item)]))
}

test('random requests cause no internal error, and an id never stands for two schemas', async context => {
  const random = randomFor(context)
  const api = new RegistryApi()
  const subject = () => random.pick(['a', 'a', 'b', 'b', ':.x:a', ':.:a', ':.x:', ':*:a', ':.::.x:a', '__proto__'])
  const tags = [{ schemaEntity: { entityPath: 'R.a', entityType: 'sr_field' }, tags: ['PII'] }]
  const lines = [
    ...Array<string>(6).fill('POST /subjects/$S/versions'),
    ...['', '/versions/$V/tags'].map(path => `POST /subjects/$S${path}`),
    ...['', '/versions/$V'].map(path => `DELETE /subjects/$S${path}`),
    ...['/metadata', '/versions/$V', '/versions/$V/referencedby'].map(path => `GET /subjects/$S${path}`),
    ...['', '/ids/$V', '/ids/$V/versions', '/guids/$V'].map(path => `GET /schemas${path}`),
    ...['GET', 'PUT', 'DELETE'].flatMap(method => [`${method} /config/$S`, `${method} /mode/$S`]),
    'POST /compatibility/subjects/$S/versions/$V',
  ]
  const flags = ['deleted=true', 'permanent=true', 'normalize=true', 'format=resolved', 'findTags=*', 'offset=-1', '']
  for (let step = 0; step < 4000; step++) {
    const line = random
      .pick(lines)
      .replace('$S', subject())
      .replace('$V', random.pick(['1', '2', 'latest', '0', 'x']))
    const extra = random.pick<object>([
      {},
      { schema: '["R"]', references: [{ name: 'R', subject: subject(), version: -1 }], alias: subject() },
      { metadata: { tags: { a: ['x'] }, properties: { p: 'q' }, sensitive: ['p'] }, compatibilityGroup: 'p' },
      { ruleSet: { domainRules: [{ name: 'r', type: 'CEL', params: { p: 'q' }, disabled: true }] } },
      { schemaTagsToAdd: tags, tagsToRemove: tags, propagateSchemaTags: true },
      { version: -1, compatibility: 'FULL_TRANSITIVE', mode: 'READWRITE', schemaType: 'AVRO' },
    ])
    const body = damaged(random, { schema: avroRecord(random.pick(['a?', 'b?', 'c'])), ...extra })
    assert.ok((await api.send(`${line}?${random.pick(flags)}`, body)).status < 500, line)
  }
  const contents = new Map<string, object>()
  for (const record of api.log.records) {
    if (record.type !== 'SCHEMA' || record.value === null || record.value.deleted) continue
    const key = `${record.subject.startsWith(':.x:')} ${record.value.id}`
    const content = JSON.parse(JSON.stringify(record.value))
    assert.deepEqual(content, contents.get(key) ?? content)
    contents.set(key, content)
  }
  assert.ok(contents.size > 10)
})
