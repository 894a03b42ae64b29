import assert from 'node:assert/strict'
import { after, test } from 'node:test'
import { startBroker } from '#src/index.js'
import { scratchFolder, writeInto } from '../../../../support/system/scratch-folder.js'
import { commandsFor } from '../run.js'

const V1 = { type: 'record', name: 'P', fields: [{ name: 'a', type: 'string' }] }
const V2 = { ...V1, fields: [...V1.fields, { name: 'b', type: 'string', default: 'none' }] }
const one = await startBroker({ schemas: { 'pay-value': V1 }, records: { pay: [{ value: { a: 'A' } }] } })
const other = await startBroker({ schemas: { 'other-value': '"int"', 'pay-value': V2 }, topics: { pay: {} } })
after(() => Promise.all([one.close(), other.close()]))
const [source, target] = [commandsFor(one), commandsFor(other)]

test('a CSV export with an undecoded schema id is refused only in another cluster', async () => {
  const input = await source.ok('consume pay --csv --value-format base64 -n 1')
  await target.fails('produce pay --format csv', 4, /another cluster/, { input })
  await source.ok('produce pay --format csv', { input })
})

test('without the name of its cluster, an id is refused if the subject lacks it', async () => {
  const { schemaCluster, ...record } = await source.json('consume pay -n 1')
  const input = JSON.stringify(record)
  const line = `produce pay --json --dry-run --registry ${other.registryUrl}`
  await target.fails(line.replace(' --dry-run', ''), 4, /schema id 1, which is no version of pay-value/, { input })
  await target.ok(`${line} --allow-unknown-schemas`, { input })
  await source.ok(`produce pay --json --registry ${one.registryUrl}`, { input })
})

test("a record that a reader's schema has decoded can be imported in another cluster", async t => {
  const folder = scratchFolder(t)
  const file = writeInto(folder, 'v2.avsc', JSON.stringify(V2))
  const input = await source.ok(`consume pay -n 1 --json --value-schema ${file} --registry ${one.registryUrl}`)
  await target.ok(`produce pay --json --registry ${other.registryUrl}`, { input })
  assert.deepEqual((await target.json(`consume pay --registry ${other.registryUrl}`)).value, { a: 'A', b: 'none' })
})

test('a seed refuses a foreign schema id only if it has schemas', async () => {
  const records = { pay: [await source.json('consume pay -n 1')] }
  await assert.rejects(startBroker({ schemas: { 'pay-value': V2 }, records }), /records.pay\[0\]: .*another cluster/)
  await (await startBroker({ records })).close()
})

test('a file is refused as a whole if a later key in its JSON has the id of another subject', async t => {
  const kafka = await startBroker({
    schemas: { 'other-value': '"int"', 'keyed-key': '"string"' },
    topics: { keyed: {} },
  })
  t.after(() => kafka.close())
  const file = writeInto(scratchFolder(t), 'keys.jsonl', '{"id":"a"}\n{"id":"\\u0000\\u0000\\u0000\\u0000\\u0001b"}\n')
  const line = `produce keyed --file ${file} --key-column id --registry ${kafka.registryUrl}`
  await commandsFor(kafka).fails(line, 4, /nothing was written. line 2: the key has the schema id 1/)
})
