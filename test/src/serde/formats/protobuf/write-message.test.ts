import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fromBinary, fromJsonString, toBinary, toJsonString } from '@bufbuild/protobuf'
import { protoCamelCase } from '@bufbuild/protobuf/reflect'
import { parseProto } from '#src/serde/formats/protobuf/parse.js'
import { Symbols } from '#src/serde/formats/protobuf/symbols.js'
import { runtimeTypes } from '#src/serde/formats/protobuf/to-descriptor.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'
import { RandomMessages, randomProto } from './random-messages.js'
import { parse } from './vectors.js'

const SCHEMAS = Number(process.env.SCHEMAS ?? 40)
const hexOf = (payload: Uint8Array) => Buffer.from(payload).toString('hex')

function* randomCases(seed: number) {
  const random = new SeededRandom(seed)
  for (let round = 0; round < SCHEMAS; round++) {
    const text = randomProto(random)
    const file = parseProto(text, () => {})
    const registry = runtimeTypes(new Symbols(file, new Map()))
    // protoc would have put the default JSON names into the descriptors.
    for (const field of [...registry].flatMap(type => (type.kind === 'message' ? type.fields : []))) {
      Object.assign(field, { jsonName: field.jsonName || protoCamelCase(field.name) })
    }
    const schema = parse(text)
    for (const name of schema.messages) {
      const type = registry.getMessage(name)!
      const bodies = Array.from({ length: 4 }, () => new RandomMessages(random, registry).message(type))
      yield { text, schema, name, registry, type, bodies, indexes: schema.indexesOf!(name) }
    }
  }
}

test('what is shown for a random payload gives the same bytes, and each template is accepted', t => {
  const seed = testSeed()
  t.diagnostic(`SEED=${seed}`)
  for (const { text, schema, name, bodies, indexes } of randomCases(seed)) {
    for (const body of bodies) {
      const payload = Buffer.concat([indexes, body])
      const { json, message } = schema.decode(payload)
      assert.equal(hexOf(schema.encode(json, message)), hexOf(payload), `${text}\n${json}`)
      const shown = JSON.parse(json)
      // A field that is not set is null in the value, and absent in the JSON.
      const fields = [...(schema.read(payload) as Map<string, unknown>)]
      const names = fields.filter(([name, value]) => value !== null || name in shown).map(([name]) => name)
      assert.deepEqual(names, Object.keys(shown))
    }
    assert.equal(schema.decode(schema.encode(schema.template(name), name)).message, name)
  }
})

test("Protobuf's standard JSON, with either kind of names, gives the bytes that the library writes for it", t => {
  const seed = testSeed()
  t.diagnostic(`SEED=${seed}`)
  let compared = 0
  for (const { text, schema, name, registry, type, bodies, indexes } of randomCases(seed)) {
    for (const [index, body] of bodies.entries()) {
      let json: string
      let expected: Uint8Array
      try {
        json = toJsonString(type, fromBinary(type, body), { registry, useProtoFieldName: index % 2 === 0 })
        expected = toBinary(type, fromJsonString(type, json, { registry }))
      } catch {
        // The standard has no JSON for a time out of range, or for an Any of an unknown type.
        continue
      }
      // The bits of the library's NaN depend on the engine.
      if (json.includes('"NaN"')) continue
      assert.equal(hexOf(schema.encode(json, name).subarray(indexes.length)), hexOf(expected), `${text}\n${json}`)
      compared++
    }
  }
  assert.ok(compared > SCHEMAS, `only ${compared} payloads were compared`)
})
