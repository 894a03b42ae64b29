import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JobThread } from '#src/runtime/node/job-thread.js'
import type { SchemaJob, SchemaOutcome } from '#src/serde/formats/jobs.js'
import { RegistryState } from '#src/serde/registry/state/registry-state.js'
import { Checks, ParsedSchemas } from '#src/services/registry/operations/parsed-schemas.js'
import { keepingLogger } from '../../../../support/quiet-logger.js'
import { avroRecord, schemaRecord } from '../../../../support/registry/registry-api.js'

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
    assert.equal(await (await schemas.parse(state, referrer)).formatted('resolved'), `[${avroRecord(`f${id}?`)}]`)
  }
})

const many = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at))
/** Each alternative of the writer suits only one of the reader, at the other end of the list. The last suits none. */
const alternatives = (type: string) =>
  [...many(300, at => (type === 'string' ? [at, -1] : [299 - at])), [type]].map(values => ({ enum: values }))
const ROLES = { reader: 'new', writer: 'old' } as const

/** Pairs of incompatible schemas, and the operations on them that must leave the event loop. */
const PAIRS: readonly (readonly [string, (type: string) => string, RegExp])[] = [
  ['AVRO', type => JSON.stringify({ type: 'record', name: 'R', fields: [{ name: 'f', type }] }), /^$/],
  [
    'AVRO',
    type => JSON.stringify({ type: 'record', name: 'R', fields: many(1500, at => ({ name: `f${at}`, type })) }),
    /^summary summary normalized identity formatted inlineTags messages incompatibilities$/,
  ],
  [
    'PROTOBUF',
    type => `syntax = "proto3"; message M { ${many(2000, at => `${type} f${at} = ${at + 1};`).join(' ')} }`,
    /^summary summary .* incompatibilities$/,
  ],
  // These two are short, but their comparison takes many steps, or runs regular expressions.
  ['JSON', type => JSON.stringify({ anyOf: alternatives(type) }), /^incompatibilities$/],
  [
    'JSON',
    type => JSON.stringify({ patternProperties: { '^a': {} }, properties: { b: { enum: [type] } } }),
    /^incompatibilities$/,
  ],
]

async function resultsOf(schemas: ParsedSchemas, schemaType: string, textOf: (type: string) => string) {
  const parse = (type: string) => schemas.parse(new RegistryState(), { ...source(textOf(type)), schemaType }, 1)
  const [reader, writer] = [await parse('string'), await parse('double')]
  const { text, recordName, fieldNames } = reader
  const texts = [text, await reader.normalized(), await reader.identity(), await reader.formatted('resolved')]
  const lists = [fieldNames, await reader.inlineTags(), await reader.messages()]
  return { recordName, texts, lists, reasons: await reader.incompatibilities(writer, ROLES) }
}

for (const script of ['src/services/registry/schema-worker.js', 'bundle/schema-worker.cjs']) {
  test(`long work runs on the thread of ${script}, with the same results`, async () => {
    const thread = new JobThread<SchemaJob, SchemaOutcome>(new URL(`../../../../../${script}`, import.meta.url))
    for (const [schemaType, textOf, expected] of PAIRS) {
      const done: string[] = []
      const attempt = (job: SchemaJob) =>
        thread.attempt(job).then(outcome => {
          done.push(job.operation)
          return outcome
        })
      const results = await resultsOf(new ParsedSchemas({ attempt }), schemaType, textOf)
      assert.deepEqual(results, await resultsOf(new ParsedSchemas(), schemaType, textOf))
      assert.notEqual(results.reasons.length, 0)
      assert.match(done.join(' '), expected)
    }
    const invalid = source(`"unknown"${' '.repeat(40_000)}`)
    await assert.rejects(new ParsedSchemas(thread).parse(new RegistryState(), invalid), { name: 'FormatError' })
  })
}

test('long work runs on the event loop if the thread fails, which is logged once', async () => {
  const logger = keepingLogger()
  const schemas = new ParsedSchemas({ attempt: () => Promise.reject(new Error('no threads')) }, logger)
  assert.equal((await schemas.parse(new RegistryState(), source(`"int"${' '.repeat(40_000)}`))).text, '"int"')
  await schemas.parse(new RegistryState(), source(`"long"${' '.repeat(40_000)}`))
  assert.deepEqual(
    logger.lines.map(({ message }) => message.split(':')[0]),
    ['a worker thread failed'],
  )
})
