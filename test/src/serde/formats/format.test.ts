import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { gunzipSync } from 'node:zlib'
import { DIFFERENT_TYPE, loadFormat, type ResolvedReference, type SchemaType } from '#src/serde/formats/format.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { avro, damaged, json, orNull, reasons } from './examples.js'
import { randomPair } from './random-schemas.js'

/** A corner case or a pair from random-schemas.ts. */
interface Recorded {
  readonly type: SchemaType
  readonly reader: string
  readonly writer?: string
  readonly references?: ResolvedReference[]
  /** The results of Confluent's classes in version 8.0.0 for the reader. Null stands for an exception. */
  readonly confluent: Record<string, unknown>
  /** The results in which Ottla is known to differ. */
  readonly ottla?: Record<string, unknown>
}

test('stored texts, normalized texts, incompatibilities and tags are those recorded from Confluent', async () => {
  const lines = gunzipSync(readFileSync('test/vectors/schema-formats.jsonl.gz')).toString().split('\n')
  assert.ok(lines.length > 2000)
  for (const line of lines) {
    const { type, reader, writer, references = [], confluent, ottla }: Recorded = JSON.parse(line)
    const format = await loadFormat(type)
    const parse = (text: string, strict = false) => format.parse(text, { references, strict })
    const results: Record<string, () => unknown> = {
      text: () => parse(reader).text,
      normalized: () => parse(reader, true).normalized(),
      reasons: () => reasons(parse(reader), parse(writer!)).sort(),
      tags: () =>
        parse(reader)
          .inlineTags()
          .map(({ entityPath, add }) => `${entityPath} ${add}`)
          .sort(),
    }
    for (const [name, expected] of Object.entries({ ...confluent, ...ottla })) {
      assert.deepEqual({ reader, writer, [name]: orNull(results[name]!) }, { reader, writer, [name]: expected })
    }
  }
})

for (const type of ['AVRO', 'JSON'] as const) {
  const seed = testSeed()
  test(`${type}: a damaged schema is refused, or its stored text is stable and usable (seed ${seed})`, async () => {
    const format = await loadFormat(type)
    const random = new SeededRandom(seed)
    for (let round = 0; round < 2000; round++) {
      const [first, second] = randomPair(type, seed + round)
      const schema = orNull(() => format.parse(damaged(first, random)))
      if (schema === null) continue
      assert.equal(format.parse(schema.text).text, schema.text)
      assert.deepEqual(schema.inlineTags(), [])
      orNull(() => schema.normalized())
      orNull(() => reasons(schema, format.parse(second)))
      if (round % 10 === 0) orNull(() => schema.encode('{"a":[1]}'))
    }
  })
}

test('schemas of two formats are incompatible', () => {
  assert.deepEqual(reasons(avro('int'), json({})), [DIFFERENT_TYPE])
  assert.deepEqual(reasons(json({}), avro('int')), [DIFFERENT_TYPE])
})

test('an unknown format is refused', async () => {
  await assert.rejects(loadFormat('constructor' as SchemaType), /Invalid schema type/)
})
