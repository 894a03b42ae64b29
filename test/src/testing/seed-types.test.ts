import assert from 'node:assert/strict'
import { join } from 'node:path'
import { test } from 'node:test'
import { pathToFileURL } from 'node:url'
import { type SchemaDefinitions, startBroker } from '#src/index.js'
import { folderWith } from '../../support/system/scratch-folder.js'

const SEED = `schemas: { t-value: { type: record, name: R, fields: [{ name: n, type: int }] } }
records: { t: [{ value: { n: 1 } }] }`

test('the values of a broker with a seed have the types of those with schemas', async t => {
  const seed = join(folderWith(t, { 's.yaml': SEED }), 's.yaml')
  await using byPath = await startBroker({ seed })
  await using byUrl = await startBroker({ seed: pathToFileURL(seed) })
  await using explicit = await startBroker<SchemaDefinitions>({ seed })
  const values = [(await byPath.records('t'))[0]!.value.n, (await byUrl.records('t'))[0]!.value.n]
  assert.deepEqual([...values, (await explicit.records('t'))[0]!.value.n], [1, 1, 1])

  await using plain = await startBroker({ records: { t: ['text'] } })
  // @ts-expect-error Without schemas and a seed, a value is text.
  assert.equal((await plain.records('t'))[0]!.value!.n, undefined)
})
