import assert from 'node:assert/strict'
import { test } from 'node:test'
import { DIFFERENT_TYPE, loadFormat } from '#src/serde/formats/format.js'
import { parse, proto3, times, vectorLines } from './vectors.js'

const BACKWARD = { reader: 'new', writer: 'old' } as const

test("changes get Confluent's verdicts and reasons", () => {
  for (const { text, old, refs = [], oldRefs = [], reasons } of vectorLines('changes.jsonl')) {
    const found = parse(text, { references: refs }).incompatibilities(parse(old, { references: oldRefs }), BACKWARD)
    assert.deepEqual({ old, text, reasons: found }, { old, text, reasons })
  }
})

test('reasons name the schemas by their roles', () => {
  const [reason] = proto3('').incompatibilities(proto3('message A {}'), { reader: 'old', writer: 'new' })
  assert.match(reason!, /The old schema is missing a MESSAGE type at path '#\/A' in the new schema/)
})

test('a schema of another format is incompatible', async () => {
  assert.deepEqual(proto3('').incompatibilities((await loadFormat('AVRO')).parse('"int"'), BACKWARD), [DIFFERENT_TYPE])
})

test('a change is found at the end of a long cycle of imported messages with many paths', () => {
  const chain = times(4999, n => `message M${n} { M${n + 1} a = 1; M${n + 1} b = 2; }`)
  const schema = (type: string) => {
    const text = `syntax = "proto3"; ${chain} message M5000 { M1 a = 1; ${type} b = 2; }`
    return parse('message A { optional M1 a = 1; }', { references: [{ name: 'm.proto', text }] })
  }
  const old = schema('int32')
  assert.deepEqual(schema('int64').incompatibilities(old, BACKWARD), [])
  assert.match(schema('string').incompatibilities(old, BACKWARD).join(), /SCALAR field at path '#\/M5000\/2'/)
})
