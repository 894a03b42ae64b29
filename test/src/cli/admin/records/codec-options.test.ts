import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { testFolder } from '../folder.js'
import { commandsFor } from '../run.js'

const kafka = await startBrokerFor({ after }, { registry: true, topics: ['counts', 'filed', 'bare'] })
const { path, file } = testFolder()
const { ok, fails } = commandsFor(kafka)
const unnamed = commandsFor(null, { OTTLA_CONFIG_DIR: path })

const schema = file('count.avsc', { type: 'record', name: 'Count', fields: [{ name: 'n', type: 'int' }] })
await unnamed.ok(`schemas register counts-value ${schema} --registry ${kafka.registryUrl}`)
await unnamed.ok(`profiles add own -b ${kafka.bootstrapServers} --registry ${kafka.registryUrl}`)
const STORED = '\0\0\0\0\x01\x02'
await ok('produce counts --raw', { input: STORED })

test('a registry in the command config changes no output until an option asks for it', async () => {
  const line = `consume counts --command-config ${file('app.properties', `schema.registry.url=${kafka.registryUrl}`)}`
  assert.equal(await ok(line), `${STORED}\n`)
  assert.equal(await ok(`${line} --json`), await ok('consume counts --json'))
  assert.equal(await ok(`${line} --value-format auto`), '{"n":1}\n')
  assert.equal(
    await ok(`consume counts --command-config ${file('bad.properties', 'schema.registry.url=')}`),
    `${STORED}\n`,
  )
})

test('the registry of a profile or of the variable decodes, unless an option asks for the bytes', async () => {
  const env = { OTTLA_BOOTSTRAP_SERVER: kafka.bootstrapServers, OTTLA_REGISTRY: kafka.registryUrl! }
  for (const line of ['consume counts', 'consume counts --profile own']) {
    assert.equal(await unnamed.ok(line, { env }), '{"n":1}\n')
    assert.equal(await unnamed.ok(`${line} --no-registry`, { env }), `${STORED}\n`)
    assert.equal(await unnamed.ok(`${line} --raw`, { env }), STORED)
  }
})

test('options that could have no effect are refused', async () => {
  const proto = file('count.proto', 'syntax = "proto3"; message Count { int32 n = 1; }')
  for (const [flags, message] of Object.entries({
    '--value-format avro': /Avro, Protobuf and JSON Schema need only --registry URL/,
    '--value-subject other': /--value-subject needs --registry URL/,
    '--key-format schema': /needs --registry URL or --key-schema FILE/,
    [`--value-schema ${schema} --value-format long`]: /cannot be used with --value-format long/,
    [`--value-schema ${schema} --value-subject other`]: /cannot be used with --value-subject/,
    [`--value-schema ${schema} --value-message Count`]: /only for Protobuf/,
    [`--value-schema ${proto} --value-message Cuont`]: /Cuont/,
    [`--key-schema ${path}/absent.avsc`]: /--key-schema: .*absent.avsc: there is no such file/,
    [`--proto-path ${path}`]: /--proto-path needs --key-schema or --value-schema/,
  })) {
    await fails(`consume counts ${flags}`, 2, message)
  }
})

test("a schema file is written with its id if the topic's subject has it, and refused if that has only others", async () => {
  const registry = `--registry ${kafka.registryUrl}`
  const input = '{"n":1}'
  await unnamed.ok(`schemas register filed-value ${schema} ${registry}`)
  await fails(`produce filed --value-schema ${schema} ${registry}`, 0, /^$/, { input })
  const other = file('other.avsc', { type: 'record', name: 'Count', fields: [{ name: 'n', type: 'long' }] })
  await fails(`produce filed --value-schema ${other} ${registry}`, 1, /no version of the subject filed-value/, {
    input,
  })
  assert.equal(await ok('consume filed --raw'), STORED)

  await fails(`produce bare --value-schema ${schema} ${registry}`, 0, /without a schema id/, { input })
  await fails(`produce bare --value-schema ${schema}`, 0, /without a schema id/, { input })
  assert.equal(await ok('consume bare --raw'), '\x02\x02')
})

test('with a schema, lines of spaces are blank, and messages name one line and the cause', async () => {
  const line = `produce counts --dry-run --registry ${kafka.registryUrl}`
  assert.match(await ok(line, { input: '{"n":1}\n \t\n{"n":2}\n' }), /2 records/)
  await fails(line, 1, /^line 2: value: Invalid JSON at character 8/, { input: '{"n":1}\n{"n":2,}\n' })
  await fails(line, 1, /A tombstone needs a JSON record/, { input: 'null\n' })
  await fails(line, 1, /each item of a list, add --format json/, { input: '[{"n":1}]\n' })
  await fails(`${line} --json`, 1, /n: unknown name; .*choose the format jsonl/, { input: '{"n":1}\n' })
})

test('--registry says so if the topic has no subject, as with a wrong URL or subjects named after records', async () => {
  const line = `produce bare --dry-run --registry ${kafka.registryUrl}`
  await fails(line, 0, /^Note: the registry has no subject bare-value[^\n]*\n$/, { input: 'a\nb\n' })
  await fails(`${line} --value-format text`, 0, /^$/, { input: 'a\n' })
  await fails(`${line} --json`, 0, /^$/, { input: '{"value":{"n":1},"valueSchemaId":1}' })
})
