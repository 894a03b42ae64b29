import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Checks, ParsedSchemas } from '#src/registry/operations/parsed-schemas.js'
import { RegistryState } from '#src/registry/state/registry-state.js'
import { avroRecord, schemaRecord } from '../../../support/registry-api.js'

const source = (schema: string) => ({ subject: 'a', schemaType: 'AVRO', schema, references: [] })

test('the cache is bounded by its entries and by their size', async () => {
  for (const [count, padding] of [
    [1000, 0],
    [10, 500_000],
  ] as const) {
    const schemas = new ParsedSchemas()
    const parse = (text: string) => schemas.parse(new RegistryState(), source(text))
    const [used, unused] = [await parse('"int"'), await parse('"long"')]
    for (let index = 0; index < count; index++) {
      await parse(avroRecord(`f${index}`) + ' '.repeat(padding))
      assert.equal(await parse('"int"'), used)
    }
    assert.notEqual(await parse('"long"'), unused)
  }
})

test('a cached schema does not skip stricter checks', async () => {
  const [schemas, state] = [new ParsedSchemas(), new RegistryState()]
  const badDefault = source(avroRecord('f?').replace('0', '"zero"'))
  await schemas.parse(state, badDefault)
  await assert.rejects(schemas.parse(state, badDefault, Checks.STRICT), { name: 'FormatError' })
})

test('a schema is parsed again when its reference was replaced', async () => {
  const [schemas, state] = [new ParsedSchemas(), new RegistryState()]
  const referrer = { ...source('["R"]'), references: [{ name: 'R', subject: 'base', version: 1 }] }
  for (const id of [1, 2]) {
    state.replay(schemaRecord('base', 1, id))
    assert.equal((await schemas.parse(state, referrer)).formatted('resolved'), `[${avroRecord(`f${id}?`)}]`)
  }
})
