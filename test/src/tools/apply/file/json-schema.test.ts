import assert from 'node:assert/strict'
import { globSync, readFileSync, writeFileSync } from 'node:fs'
import { test } from 'node:test'
import { Ajv } from 'ajv'
import { parse } from 'yaml'
import { parseSeedFile } from '#src/testing/controls/seed/seed-file.js'
import { seedSchema } from './json-schema.js'

const PATH = 'config/seed.schema.json'
const fits = new Ajv({ strict: false }).compile(seedSchema())

test('the shipped JSON Schema is up to date (UPDATE=1 rewrites it)', () => {
  const text = `${JSON.stringify(seedSchema(), null, 2)}\n`
  if (process.env.UPDATE) writeFileSync(PATH, text)
  assert.equal(readFileSync(PATH, 'utf8'), text)
})

test('the JSON Schema accepts the files of the examples and the manual', () => {
  const pages = ['docs/testing/seed.md', 'docs/operate/apply.md', 'docs/reference/apply.md']
  const blocks = pages.flatMap(page => [...readFileSync(page, 'utf8').matchAll(/^```(?:ya?ml|json)\n(.*?)^```/gms)])
  const files = globSync('examples/*/{seed,kafka}.yaml').map(path => readFileSync(path, 'utf8'))
  assert.ok(blocks.length >= 5 && files.length >= 2)
  for (const text of [...blocks.map(([, code]) => code!), ...files]) {
    assert.ok(fits(parse(text)), `${text}\n${JSON.stringify(fits.errors)}`)
  }
})

for (const mistake of [
  'topic: { a: 1 }',
  'topics: { a: { partition: 1 } }',
  'topics: { a: 0 }',
  'topics: { a: { config: { retention: 1d } } }',
  'config: { node.id: 1 }',
  'users: { a: { variable: A } }',
  'acls: [{ allow: read, topic: a }]',
  'quotas: [{ user: a, produce_byte_rate: 1 }]',
  'schemas: { a: { file: a.avsc, level: FULL } }',
  'owns: { acls: [a*] }',
  'owns: { acls: [{ user: a, topic: b }] }',
]) {
  test(`both the JSON Schema and the parser refuse ${mistake}`, async () => {
    assert.equal(fits(parse(mistake)), false)
    await assert.rejects(parseSeedFile('s.yaml', Buffer.from(mistake)), /^TypeError: s\.yaml:1:\d+: /)
  })
}
