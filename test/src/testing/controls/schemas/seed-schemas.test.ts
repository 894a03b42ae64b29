import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { type StartBrokerOptions, startBroker, startCluster } from '#src/index.js'
import { recordToJson } from '#src/serde/files/json-writer.js'
import { RecordCodec } from '#src/serde/record-codec.js'
import { remoteRegistry } from '#src/serde/registry/remote-registry.js'
import { lookupIn } from '#src/testing/controls/schemas/own-registry.js'
import { parseSeedFile } from '#src/testing/controls/seed/seed-file.js'
import { folderWith } from '../../../../support/system/scratch-folder.js'
import { PATIENT, valuesOf } from '../data/own-nodes.js'
import { askRegistry, COUNT, COUNT_2, hexOf, PAYMENT, PROTO_FILES } from './support.js'

const STRICT = { ...COUNT, fields: [{ name: 'other', type: 'string' }] }

test('subjects get files with imports, texts, objects, references, versions and levels, and outlast a reset', async t => {
  const folder = folderWith(t, PROTO_FILES)
  await using kafka = await startBroker({
    users: { alice: 'secret' },
    acls: [{ user: 'alice', allow: 'all', topic: '*' }],
    schemas: {
      'a-value': pathToFileURL(join(folder, 'order.proto')),
      'b-value': { schema: PROTO_FILES['order.proto'], importPaths: [folder] },
      'c-value': { type: 'object', properties: { n: { type: 'integer' } } },
      counts: { versions: [COUNT, STRICT], compatibility: 'none' },
      'd-value': { schema: ['null', 'Count'], references: [{ name: 'Count', subject: 'counts', version: 1 }] },
    },
    records: {
      a: [{ value: { reason: 'late' }, valueMessage: 'Refund' }],
      b: { valueMessage: 'Refund', records: [{ value: { reason: 'late' } }] },
      c: [{ value: { n: 1 } }],
      d: [{ value: { n: 1 } }],
      e: { valueSubject: 'counts', valueVersion: 1, records: [{ value: { n: 1 } }] },
    },
  })
  await kafka.reset()
  const values = await Promise.all(['a', 'b', 'c', 'd', 'e'].map(async topic => valuesOf(await kafka.records(topic))))
  assert.deepEqual(values.flat(), [{ reason: 'late' }, { reason: 'late' }, { n: 1 }, { n: 1 }, { n: 1 }])
  await assert.rejects(kafka.produce('c', { value: { n: 'x' } }), /records\[0\]\.value: .*\/n/)
})

test('a second start adds nothing, although a client has registered a version that the records do not fit', async t => {
  const dataDirectory = folderWith(t, {})
  const schemas = { 't-value': { versions: [COUNT, COUNT_2], compatibility: 'NONE' } }
  const options = { dataDirectory, schemas, records: { t: [{ value: { n: 1 } }] } }
  const first = await startBroker(options)
  await askRegistry(first.registryUrl, '/subjects/t-value/versions', { schema: JSON.stringify(STRICT) })
  const stored = await first.records('_schemas')
  await first.close()
  await using second = await startBroker(options)
  assert.deepEqual(await second.records('_schemas'), stored)
  assert.deepEqual(await askRegistry(second.registryUrl, '/subjects/t-value/versions'), [1, 2, 3])
  assert.deepEqual(await askRegistry(second.registryUrl, '/config/t-value'), { compatibilityLevel: 'NONE' })
  assert.deepEqual(valuesOf(await second.records('t')), [{ n: 1, unit: 'kg' }])
})

test('a cluster has its schemas on each node after a reset', async () => {
  await using kafka = await startCluster({ schemas: { 't-value': COUNT }, records: { t: [{ value: { n: 1 } }] } })
  await kafka.reset()
  for (const { registryUrl } of kafka.nodes) assert.deepEqual(await askRegistry(registryUrl, '/subjects'), ['t-value'])
  assert.deepEqual(valuesOf(await kafka.records('t', PATIENT)), [{ n: 1 }])
})

test('mistakes name their place', async () => {
  const schemas = { 't-value': COUNT }
  const cases: [StartBrokerOptions, RegExp][] = [
    [{ schemas, registry: false }, /schemas need a registry/],
    [{ schemas, options: { 'registry.listener': '' } }, /^schemas: this node has no schema registry/],
    [{ schemas: { a: 'absent.avsc' } }, /^schemas\.a: absent\.avsc: there is no such file/],
    [{ schemas: { a: [COUNT, { ...COUNT, fields: 1 }] } }, /^schemas\.a\[1\]: /],
    [{ schemas: { a: [COUNT, STRICT] } }, /^schemas\.a\[1\]: .*incompatible/],
    [{ schemas: { a: { schema: COUNT, compatibility: 'most' } } }, /^schemas\.a\.compatibility: expected one of/],
    [{ schemas: { a: { schema: '"A"', references: [{ name: 'A', subject: 'b' }] } } }, /references\[0\]\.subject: /],
    [{ schemas, records: { t: [{ value: { n: 1 } }, { value: { n: 'x' } }] } }, /^records\.t\[1\]\.value: .*\/n/],
    [{ schemas, records: { u: [{ value: { n: 1 }, valueSchemaId: 1 }] } }, /add the subject u-value to schemas/],
    [{ schemas, records: { t: { valueVersion: 2, records: ['a'] } } }, /^records\.t\.valueVersion: .* from 1 to 1/],
  ]
  for (const [options, message] of cases) await assert.rejects(startBroker(options), { name: 'TypeError', message })
})

test('the lines of an export are seed records, with the ids of the new registry', async t => {
  const schemas = { 't-value': [COUNT, COUNT_2], 'pay-value': PAYMENT }
  await using kafka = await startBroker({ schemas: { other: '"int"', ...schemas } })
  const headers = { b: 'x', a: Buffer.of(255) }
  await kafka.produce('t', { key: 2n ** 40n, value: { n: 1 }, headers }, { keyFormat: 'long', valueVersion: 1 })
  await kafka.produce('t', [
    { key: '{ "a": 9.90 }', value: { n: 2 } },
    { key: '7', value: null },
  ])
  await kafka.produce('pay', { value: { id: 2n ** 60n + 1n, amount: '12345678901234567890.10' } })
  const registry = remoteRegistry({ urls: [kafka.registryUrl!], credentials: null, tls: null }, t.signal)
  const lists: string[] = []
  const expected: string[][] = []
  for (const topic of ['t', 'pay']) {
    const codec = new RecordCodec(topic, lookupIn(registry))
    await codec.loadSubjects()
    const lines: string[] = []
    const records = await kafka.records(topic, { format: 'bytes', metadata: true })
    for (const { headers = {}, ...rest } of records) {
      const record = {
        ...rest,
        topic,
        headers: Object.entries(headers).map(([key, value]) => ({ key, value: value as Buffer })),
      }
      await codec.load(record)
      lines.push(recordToJson(record, codec))
    }
    lists.push(`"${topic}": [${lines.join(',\n')}]`)
    expected.push(hexOf(records))
  }
  const text = `{"schemas": ${JSON.stringify(schemas)}, "records": {${lists}}}`
  const withIdOne = (hex: string) => hex.replace(/ 000000000\d/, ' 0000000001')
  for (const file of ['s.json', 's.yaml']) {
    const { records } = await parseSeedFile(file, Buffer.from(text))
    assert.deepEqual(
      records.map(each => hexOf(each.records)),
      expected.map(list => list.map(withIdOne)),
      file,
    )
    assert.deepEqual(
      records[0]!.records[0]!.headers.map(({ key }) => key),
      ['b', 'a'],
    )
  }
  await using copy = await startBroker({ schemas, records: { t: JSON.parse(text).records.t.slice(0, 1) } })
  assert.deepEqual(hexOf(await copy.records('t', { format: 'bytes' })), ['0000010000000000 000000000102'])
})

test('a seed file has paths relative to itself, keeps the numbers of schemas, and has positions in errors', async t => {
  const yaml = `schemas: { t-key: '"string"', u-key: '"long"' }
records:
  t: { valueSchema: common/money.proto, records: [{ key: 42, value: { cents: 1 } }] }
  u: [{ key: 42, value: 1.0, timestamp: 1970-01-01T00:00:01Z }, { value: 1.0, valueFormat: json }]`
  const path = join(folderWith(t, { ...PROTO_FILES, 's.yaml': yaml }), 's.yaml')
  const { records } = await parseSeedFile(path, readFileSync(path))
  assert.deepEqual(hexOf(records.flatMap(each => each.records)), [
    '0000000001043432 0801',
    '000000000154 312e30',
    'null 312e30',
  ])
  assert.equal(records[1]!.records[0]!.timestamp, 1000)
  const schema = '{"type":"record","name":"A","fields":[{"name":"n","type":"long","default":9007199254740993}]}'
  for (const file of ['s.json', 's.yaml']) {
    const seed = await parseSeedFile(
      file,
      Buffer.from(`{"schemas":{"t-value":${schema}},"records":{"t":[{"value":{}}]}}`),
    )
    assert.deepEqual(hexOf(seed.records[0]!.records), ['null 00000000018280808080808020'])
  }
  await assert.rejects(
    parseSeedFile(path, Buffer.from(yaml.replace('cents: 1', 'cents: x'))),
    /s\.yaml:3:62: records\.t\.records\[0\]\.value: /,
  )
})
