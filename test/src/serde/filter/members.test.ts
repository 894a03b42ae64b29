import assert from 'node:assert/strict'
import { test } from 'node:test'
import { loadFormat } from '#src/serde/formats/format.js'
import { codecWith, resultOf } from './samples.js'

test('a Protobuf field that is not set is null or has its default, and only an unknown one is reported', async () => {
  const schema = (await loadFormat('PROTOBUF')).parse(`syntax = "proto3";
    message P { int64 id = 1; optional string long_note = 2; P parent = 3; oneof method { string card = 4; } }`)
  const result = (source: string) => resultOf(source, { value: '' }, codecWith({ value: { schema } }))
  assert.equal(await result('value.id == 0 && value.long_note == null && !has(value.parent.id)'), true)
  assert.equal(await result('value.long_note == "a" || value.parent.id > 0 || value.card.contains("a")'), false)
  assert.equal(await result('value.at == 1'), 'value has no field "at", only id, longNote, parent, card')
})
