import assert from 'node:assert/strict'
import { test } from 'node:test'
import { callRegistry } from '#src/serde/registry/registry-calls.js'
import { registryWith } from '../../../serde/files/topics.js'
import { testFolder } from '../folder.js'
import { commandsFor } from '../run.js'

const keySchema = (doc: string) => ({
  schema: JSON.stringify({ type: 'record', name: 'K', doc, fields: [{ name: 'id', type: 'long' }] }),
})
const { kafka, registry: access } = await registryWith({
  'versions-key': keySchema('first'),
  'grown-key': keySchema('first'),
  'strings-key': { schema: '"string"' },
  'avro-value': { schema: '"long"' },
})
const { run, ok, fails } = commandsFor(kafka)
const { file } = testFolder()
const registry = `--registry ${kafka.registryUrl}`
const create = (name: string) => ok(`topics create ${name} --partitions 5 -c cleanup.policy=compact`)

test('a tombstone reaches each partition that has its key', async () => {
  await create('spread')
  for (const partition of [0, 2, 3]) await ok(`produce spread -k 50 -p ${partition}`, { input: 'old' })
  await ok('produce spread -k 500', { input: 'other' })
  assert.equal(await ok('produce spread -k 50 --tombstone --dry-run'), 'Dry run: would write 3 tombstones to spread.\n')
  assert.equal(await ok('produce spread -k 50 --tombstone'), 'Wrote 3 tombstones to spread.\n')
  assert.equal(await ok('consume spread --table'), 'other\n')
})

test('a tombstone has the bytes of the stored key, whatever its schema version or number format', async () => {
  await create('versions')
  await ok(`produce versions -k {"id":50} ${registry}`, { input: 'first' })
  await callRegistry(access, 'POST', '/subjects/versions-key/versions', keySchema('second'))
  await ok(`produce versions -k {"id":50} ${registry}`, { input: 'second' })
  await ok(`produce versions -k {"id":50} --tombstone ${registry}`)
  await create('longs')
  await ok('produce longs -k 50 --key-format long', { input: 'old' })
  await ok('produce longs -k 50 --tombstone')
  assert.equal(await ok('consume versions longs --table'), '')
})

test('a key of an older schema matches if the defaults of the new fields make it equal', async () => {
  await create('grown')
  const write = (key: string, value: string) => ok(`produce grown -k ${key} ${registry}`, { input: value })
  const register = (...fields: object[]) => {
    const schema = JSON.stringify({ type: 'record', name: 'K', fields: [{ name: 'id', type: 'long' }, ...fields] })
    return callRegistry(access, 'POST', '/subjects/grown-key/versions', { schema })
  }
  await write('{"id":50}', 'old')
  await register({ name: 'region', type: 'string', default: '' })
  await write('{"id":50,"region":"eu"}', 'other region')
  await register({ name: 'tenant', type: 'string', default: '' })
  await write('{"id":50}', 'new')
  await write('{"id":50,"tenant":"b"}', 'other tenant')
  await ok(`produce grown -k {"id":50} --tombstone ${registry}`)
  assert.deepEqual((await ok('consume grown --table')).trim().split('\n').sort(), ['other region', 'other tenant'])

  // A schema file names the version of the given key. It must not hide the fields in which other keys differ.
  const fields = [
    { name: 'id', type: 'long' },
    { name: 'region', type: 'string', default: '' },
  ]
  const older = file('older.avsc', { type: 'record', name: 'K', fields })
  await ok(
    `produce grown -k {"id":50} --tombstone --key-schema ${file('first.avsc', keySchema('first').schema)} ${registry}`,
  )
  await ok(`produce grown -k {"id":50,"region":"eu"} --tombstone --key-schema ${older} ${registry}`)
  assert.equal(await ok('consume grown --table'), 'other tenant\n')
})

test('JSON keys match in any order of fields, and a text matches its JSON string but not the reverse', async () => {
  await create('json')
  const input = ['{"id":50,"t":"a"}=1', '{"t":"a","id":50}=2', '50=3', '"50"=4', '51=kept', '"51"=6'].join('\n')
  await ok('produce json --key-separator =', { input })
  for (const key of ['{"id":50,"t":"a"}', '50', '"51"']) await ok(`produce json -k ${key} --tombstone`)
  assert.equal(await ok('consume json --table'), 'kept\n')
})

test('keys with a schema are not searched without their registry', async () => {
  await create('strings')
  await ok(`produce strings -k ben ${registry}`, { input: 'old' })
  await fails('produce strings -k ben --tombstone', 1, /key of strings-\d@0 cannot be decoded.*--registry/)
  await ok(`produce strings --tombstone ${registry}`, { input: 'ben\n' })
  assert.equal(await ok('consume strings --table'), '')
})

test('each line is a key, and a key that the topic lacks is named', async () => {
  await create('list')
  await ok('produce list --key-separator = --partitioner crc32', { input: 'a=1\nb=2\nc=3\n' })
  const input = 'a\n\nc\r\nd\n'
  const { stdout } = await fails('produce list --tombstone', 1, /list has no value for the key d,/, { input })
  assert.equal(stdout, 'Wrote 2 tombstones to list.\n')
  assert.equal(await ok('consume list --table'), '2\n')
})

test('a key that is stored in another form gets no tombstone, and fails until the form is named', async () => {
  await create('binary')
  await ok('produce binary -k cafe80 --key-format hex', { input: 'old' })
  for (const flag of ['', ' --dry-run']) {
    await fails(`produce binary -k cafe80 --tombstone${flag}`, 1, /no value for the key cafe80,.*--key-format hex/)
  }
  assert.equal(await ok('consume binary'), 'old\n')
  await ok('produce binary -k cafe80 --tombstone -p 0')
  await fails('produce binary -k cafe80 --tombstone', 1, /no value for the key cafe80,/)
  await ok('produce binary -k cafe80 --tombstone --key-format hex')
  assert.equal(await ok('consume binary --table'), '')
})

test('an invalid key in a list deletes nothing', async () => {
  await create('invalid')
  await fails('produce invalid --tombstone --key-format long', 1, /nothing was written. line 2/, { input: '1\nx\n' })
  assert.equal(await ok('consume invalid'), '')
})

test('with --partition, a tombstone goes only there', async () => {
  await create('placed')
  await ok('produce placed -k a -p 0', { input: 'old' })
  await ok('produce placed -k a -p 1 --tombstone')
  assert.equal(await ok('consume placed -p 1'), 'null\n')
  assert.equal(await ok('consume placed --table'), 'old\n')
})

test('a tombstone for a topic that is not compacted gets a warning', async () => {
  await ok('topics create events')
  assert.match((await run('produce events -k a --tombstone')).stderr, /events is not compacted/)
})

test('--key without any value fails, but empty input alone does not', async () => {
  await create('avro')
  for (const input of ['', '\n']) await fails(`produce avro -k 50 ${registry}`, 1, /no value.*--tombstone/, { input })
  assert.equal(await ok(`produce avro ${registry}`), 'Wrote 0 records to avro.\n')
})
