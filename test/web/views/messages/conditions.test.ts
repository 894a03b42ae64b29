import assert from 'node:assert/strict'
import { test } from 'node:test'
import { compileFilter } from '#src/serde/filter/filter.js'
import { RecordCodec } from '#src/serde/record-codec.js'
import { SchemaCache, SchemaLookup } from '#src/serde/registry/schema-lookup.js'
import { buildCondition, narrowed, toJsonScalar } from '../../../../web/views/messages/conditions.js'
import { indented, parseLines } from '../../../../web/views/messages/json-text.js'

/** Evaluates a filter as the server does. */
async function matches(filter: string, value: string) {
  const record = {
    topic: 't',
    partition: 0,
    offset: 0,
    timestamp: 0,
    key: null,
    value: Buffer.from(value),
    headers: [],
  }
  return (await compileFilter(filter)).test(record, new RecordCodec('t', new SchemaLookup(null, new SchemaCache())))
}

test('the condition for a field selects its message on the server, and not one with another value', async () => {
  const numbers = ['9007199254740993', '-9223372036854775808', '99999999999999999999', '1.10', '-1E+3']
  const strings = ['""', String.raw`"a\/\"\\\n\ud83d\ude00\u202e"`]
  const names = ['a', 'in', 'null', 'and', 'or', 'not', 'if', 'trace-id', '7', '', 'größe']
  const cases = [
    ...[...numbers, ...strings, 'null', 'false'].map(json => ['{"a":@}', json] as const),
    ...['@', '[[@]]', '{"a":[{"item":[@]}]}', ...names.map(name => `{"${name}":@}`)].map(
      shape => [shape, '1'] as const,
    ),
  ]
  for (const [shape, json] of cases) {
    const value = shape.replace('@', json)
    const { steps, literal } = parseLines(indented(value).split('\n')).find(line => line.literal)!
    const condition = buildCondition('value', steps!, literal)!
    assert.equal(await matches(condition, value), true, condition)
    assert.notEqual(await matches(condition, shape.replace('@', '9007199254740992')), true, condition)
  }
})

test('objects, cut values and values too long for a URL get no condition', () => {
  for (const json of [undefined, '"cut', `"${'x'.repeat(1000)}"`])
    assert.equal(buildCondition('key', [], json), undefined)
  assert.equal(toJsonScalar({ format: 'json', text: ' [1]', size: 4, isCut: false }), undefined)
  assert.equal(toJsonScalar({ format: 'text', text: 'a', size: 9, isCut: true }), undefined)
  assert.equal(toJsonScalar({ format: 'text', text: '[1]', size: 3, isCut: false }), '"[1]"')
  assert.equal(buildCondition('key', [], toJsonScalar(null)), 'key == null')
  assert.equal(buildCondition('key', [], 'NaN'), 'key == "NaN"')
})

test('narrowing a filter adds parentheses only where needed, and repeats no condition', () => {
  for (const filter of ['a || b', 'a OR b', 'a ? b : c']) assert.equal(narrowed(filter, 'x'), `(${filter}) && x`)
  for (const filter of ['(a || b)', 'a == "||"', 'xx']) assert.equal(narrowed(filter, 'x'), `${filter} && x`)
  for (const filter of ['x', 'x && a', '(a || b) && x && c']) assert.equal(narrowed(filter, 'x'), filter)
  assert.equal(narrowed('', 'x'), 'x')
})

test('a condition that occurs only inside brackets or a string is still added', () => {
  for (const filter of ['!(a && x && b)', '(a && x && b || c) && d', 'a == " && x && "']) {
    assert.equal(narrowed(filter, 'x'), `${filter} && x`)
  }
})
