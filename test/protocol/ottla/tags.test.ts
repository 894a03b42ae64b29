import assert from 'node:assert/strict'
import { readdirSync, readFileSync } from 'node:fs'
import { test } from 'node:test'
import { encodeMessage } from '#protocol/codec.js'

/** A call of a helper, or a bare number in the private range. */
const DECLARATION = /(?:(\w+) =\s+)?(?:\bprivate\w*Tag(?:<.*>)?\((\w+)|\b(3[01]_?\d{3})\b)/g
const readLines = (path: string) => readFileSync(path, 'utf8').trim().split('\n')

const declared = readdirSync('protocol/ottla')
  .filter(file => file.endsWith('.ts') && file !== 'private-tag.ts')
  .flatMap(file =>
    [...readFileSync(`protocol/ottla/${file}`, 'utf8').matchAll(DECLARATION)].map(([, name, argument, bare]) => {
      return { name, tag: Number((argument ?? bare)!.replace('_', '')), module: file.replace(/\.ts$/, '.js') }
    }),
  )
const rows = readLines('protocol/ottla/README.md')
  .map(line => line.split(/\s*\|\s*/).slice(1, -1))
  .filter(cells => /^\d+$/.test(cells[1] ?? ''))
  .map(([messages, tag, , request, response, , , audit]) => ({ messages, tag, request, response, audit }))

test('the README lists exactly the declared tags, with their numbers', () => {
  const listed = rows.flatMap(row => [row.request, row.response].map(cell => `${cell} ${row.tag}`))
  const expected = declared.map(({ name, tag }) => `\`${name}\` ${tag}`)
  assert.deepEqual([...new Set(listed.filter(text => text.includes('_TAG')))].sort(), expected.sort())
})

test('no message has two tags with one number', () => {
  for (const row of rows) {
    const messages = rows.filter(({ tag }) => tag === row.tag).flatMap(other => other.messages!.split(', '))
    assert.deepEqual(messages, messages.includes('any') ? ['any'] : [...new Set(messages)], `tag ${row.tag}`)
  }
})

test('every tag is either audited and in the manual, or known not to be administrative', () => {
  const manual = readFileSync('docs/operate/acls.md', 'utf8')
  for (const { audit } of rows.filter(({ audit }) => !/^no: (reads|between nodes|only refuses)$/.test(audit!))) {
    for (const action of audit!.split(', ')) assert.ok(/^`\w+`$/.test(action) && manual.includes(action), action)
  }
})

// Released versions exchange these bytes, so never change a line of the file. The deletion notes have their own test.
for (const { name, tag, module } of declared.filter(({ name }) => name !== 'DELETION_NOTES_TAG')) {
  test(`${name} keeps its bytes`, async () => {
    const exports = await import(`#protocol/ottla/${module}`)
    const vectors = readLines('test/protocol/ottla/vectors.jsonl')
      .map(line => JSON.parse(line, (_, value) => (value?.type === 'Buffer' ? Buffer.from(value.data) : value)))
      .filter(vector => vector.name === name)
    assert.ok(vectors.length > 0, 'Add an example to vectors.jsonl.')

    for (const { side, value, hex, ...vector } of vectors) {
      const data = Buffer.from(hex, 'hex')
      if (name === 'WRITE_COPIES_TAG') assert.deepEqual(encodeMessage(exports.WriteCopies[side], 1, value), data)
      else {
        const [field] = exports[name!].write(value).unknownTaggedFields
        assert.deepEqual([field.tag, Buffer.from(field.data)], [vector.tag, data])
        assert.deepEqual(exports[name!].read({ unknownTaggedFields: [{ tag, data }] }), value)
      }
    }
  })
}
