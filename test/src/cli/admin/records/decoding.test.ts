/** `consume` with a schema file as the reader's schema. */
import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { testFolder } from '../folder.js'
import { commandsFor } from '../run.js'

const kafka = await startBrokerFor({ after }, { registry: true })
const { file } = testFolder()
const { ok, fails, json } = commandsFor(kafka)
const REGISTRY = `--registry ${kafka.registryUrl}`
const ANNA = '{"name":"Anna","email":"anna@example.org"}'
const RESOLVED = '{"email":"anna@example.org","name":"Anna","age":-1}'

const user = (name: string, ...fields: object[]) => file(name, { type: 'record', name: 'User', fields })
const [NAME, EMAIL] = ['name', 'email'].map(name => ({ name, type: 'string' })) as [object, object]
const v1 = user('v1.avsc', NAME, EMAIL)
const v2 = user('v2.avsc', EMAIL, NAME, { name: 'age', type: 'int', default: -1 })
const swapped = user('swapped.avsc', EMAIL, NAME)
const proto = (name: string, text: string) => file(name, `syntax = "proto3"; ${text}`)

const register = (subject: string, path: string) =>
  commandsFor(null).ok(`schemas register ${subject} ${path} ${REGISTRY}`)

async function topicWith(topic: string, schema: string, input = ANNA): Promise<void> {
  await ok(`topics create ${topic}`)
  await register(`${topic}-value`, schema)
  await ok(`produce ${topic} ${REGISTRY}`, { input })
}

await topicWith('users', v1)

test('a record is decoded by its id, and shown in the form of the file', async () => {
  const read = (schema: string, flags = '') => ok(`consume users ${REGISTRY} --value-schema ${schema}${flags}`)
  assert.equal(await read(v1), `${ANNA}\n`)
  assert.equal(await read(swapped), '{"email":"anna@example.org","name":"Anna"}\n')
  assert.equal(await read(v2, ' --filter value.name=="Anna"&&value.age<0'), `${RESOLVED}\n`)
  const required = user('required.avsc', NAME, { name: 'age', type: 'int' })
  await fails(`consume users ${REGISTRY} --value-schema ${required}`, 1, /at \/age: .* has no default/)
  const other = proto('other.proto', 'message User { string name = 1; }')
  await fails(`consume users ${REGISTRY} --value-schema ${other}`, 1, /it is AVRO, but the file is PROTOBUF/)
})

test('keys, ids in headers and the test controls resolve too', async () => {
  const stored = Buffer.from(await ok('consume users --raw'))
  await ok('topics create parts')
  const headers = { __value_schema_id: stored.subarray(0, 5) }
  await kafka.produce('parts', { key: stored, value: stored.subarray(5), headers })
  const line = `consume parts ${REGISTRY} --key-schema ${v2} --value-schema ${v2} --key-separator =`
  assert.equal(await ok(line), `${RESOLVED}=${RESOLVED}\n`)
  assert.deepEqual((await kafka.records('users', { valueSchema: v2 }))[0]!.value, JSON.parse(RESOLVED))
})

test('an export names the id only if the value still has that schema', async () => {
  assert.equal((await json(`consume users ${REGISTRY} --value-schema ${v1}`)).valueSchemaId, 1)
  const exported = await json(`consume users ${REGISTRY} --value-schema ${v2}`)
  assert.deepEqual([exported.value, exported.valueSchemaId], [JSON.parse(RESOLVED), undefined])
  await ok('topics create upgraded')
  await register('upgraded-value', v2)
  await ok(`produce upgraded ${REGISTRY} --json`, { input: JSON.stringify(exported) })
  const stale = JSON.stringify({ value: exported.value, valueSchemaId: 1 })
  await ok(`produce upgraded ${REGISTRY} --json --value-schema ${v2}`, { input: stale })
  assert.equal(await ok(`consume upgraded ${REGISTRY}`), `${RESOLVED}\n${RESOLVED}\n`)
})

test("without a registry, Avro with an id needs the user's word, which covers one id", async () => {
  const { stdout } = await fails(`consume users --value-schema ${swapped}`, 1, /another version.*--no-registry/s)
  assert.doesNotMatch(stdout, /"email"/)
  assert.equal(await ok(`consume users --value-schema ${v1} --no-registry`), `${ANNA}\n`)
  await topicWith('versions', v1)
  await register('versions-value', swapped)
  await ok(`produce versions ${REGISTRY}`, { input: ANNA })
  await fails(`consume versions --value-schema ${v1} --no-registry`, 1, /already stands for schema 1/)
})

test('a payload without an id is read with the file, even if it begins like an id', async () => {
  const ints = user('ints.avsc', ...[...'abcde'].map(name => ({ name, type: 'int' })))
  const input = '{"a":0,"b":0,"c":0,"d":0,"e":-1}\n{"a":0,"b":1,"c":2,"d":3,"e":4}\n'
  await ok('topics create bare')
  await ok(`produce bare --value-schema ${ints}`, { input })
  assert.equal(await ok(`consume bare --value-schema ${ints}`), input)
  assert.equal(await ok(`consume bare --value-schema ${ints} ${REGISTRY}`), input)
})

test('Protobuf messages match by name, and fields must keep their numbers and types', async () => {
  await topicWith('protos', proto('v1.proto', 'message User { string name = 1; string email = 2; }'))
  const line = (text: string) => `consume protos ${REGISTRY} --value-schema ${proto('reader.proto', text)}`
  const moved = 'message City { string zip = 1; } message User { string name = 1; string mail = 2; int32 age = 3; }'
  assert.equal(await ok(line(moved)), '{"name":"Anna","mail":"anna@example.org","age":0}\n')
  await fails(
    line('message User { string email = 1; string name = 2; }'),
    1,
    /User.email: the record has name as field 1/,
  )
  await fails(line('message User { int32 name = 1; }'), 1, /another type as field 1/)
  await fails(line('message City { string zip = 1; }'), 1, /no message User/)
})

test("without a registry, Protobuf with an id needs the user's word too", async () => {
  const written = proto('amount.proto', 'message Pay { int32 amount = 1; }')
  await topicWith('amounts', written, '{"amount":10}')
  const zigzag = proto('zigzag.proto', 'message Pay { sint32 amount = 1; }')
  const { stdout } = await fails(`consume amounts --value-schema ${zigzag}`, 1, /another version.*--no-registry/s)
  assert.doesNotMatch(stdout, /"amount"/)
  assert.equal(await ok(`consume amounts --value-schema ${written} --no-registry`), '{"amount":10}\n')

  await ok('topics create bare-amounts')
  await ok(`produce bare-amounts --value-schema ${written}`, { input: '{"amount":10}' })
  assert.equal(await ok(`consume bare-amounts --value-schema ${written}`), '{"amount":10}\n')
})

test('the values of a Protobuf enum may be added and renamed, but must keep their numbers', async () => {
  const paint = (values: string) =>
    proto('paint.proto', `message Paint { Color color = 1; } enum Color { RED = 0; ${values} }`)
  await topicWith('paints', paint('GREEN = 1; BLUE = 2;'), '{"color":"GREEN"}')
  const line = (values: string) => `consume paints ${REGISTRY} --value-schema ${paint(values)}`
  await fails(line('BLUE = 1; GREEN = 2;'), 1, /Paint.color: the record's enum has \w+ as value/)
  await fails(line('BLUE = 1;'), 1, /has GREEN as value 1/)
  await fails(line('PINK = 1; GREEN = 3;'), 1, /has GREEN as value 1/)
  assert.equal(await ok(line('GREEN = 1; PINK = 3;')), '{"color":"GREEN"}\n')
  assert.equal(await ok(line('COLOR_GREEN = 1; BLUE = 2;')), '{"color":"COLOR_GREEN"}\n')
})

test('JSON is shown as it was written, with or without a registry', async () => {
  await topicWith('jsons', file('v1.json', { type: 'object' }))
  const reader = file('v2.json', { type: 'object', properties: { email: { type: 'string' } } })
  assert.equal(await ok(`consume jsons --value-schema ${reader} ${REGISTRY}`), `${ANNA}\n`)
  assert.equal(await ok(`consume jsons --value-schema ${reader}`), `${ANNA}\n`)
})
