import assert from 'node:assert/strict'
import { test } from 'node:test'
import { fieldText, listFieldPaths, parseFieldPath } from '#src/serde/fields.js'
import { compileFilter } from '#src/serde/filter/filter.js'
import { codecWith, recordOf } from './filter/samples.js'

const record = recordOf({
  key: Buffer.from('000000000000002a', 'hex'),
  value: '{"id":9007199254740993,"customerId":1.50,"a b":{"in":"M\\u00fcller"},"items":[{"n":1}],"none":null}',
  headers: [
    ['trace-id', 'x'],
    ['via', 'a'],
    ['via', 'b'],
  ],
})

test('a field is JSON with all of its digits, or null if the record does not have it', t => {
  const codec = codecWith()
  const { mock } = t.mock.method(codec, 'content')
  const expected = {
    key: '42',
    'value.id': '9007199254740993',
    'value.customer_id': '1.50',
    'value[\'a b\']["in"]': '"Müller"',
    'value.items': '[{"n":1}]',
    'value.items[0].n': '1',
    'value.none': 'null',
    'value.none.a': null,
    'value.items[1]': null,
    'value.items.length': null,
    'value.constructor': null,
    'headers.trace-id': '"x"',
    'headers["via"]': '["a","b"]',
    timestamp: '"2025-01-31T12:00:00.250Z"',
    ' offset ': '41',
    partition: '2',
    topic: '"payments"',
  }
  for (const [path, text] of Object.entries(expected)) {
    assert.equal(fieldText(record, codec, parseFieldPath(path)), text, path)
  }
  assert.equal(mock.callCount(), 2)
  assert.equal(fieldText(recordOf({}), codec, parseFieldPath('value.id')), null)
})

test('the paths of a record are valid as columns and in filters', async () => {
  const codec = codecWith()
  const paths = listFieldPaths(record, codec)
  assert.equal(
    paths.join(' '),
    'value.id value.customerId value["a b"]["in"] value.items value.none headers["trace-id"] headers.via',
  )
  for (const path of paths) {
    assert.notEqual(fieldText(record, codec, parseFieldPath(path)), null)
    assert.equal((await compileFilter(`${path} == ${path}`)).test(record, codec), true)
  }
})

test('a wrong path is refused with a hint', () => {
  assert.throws(() => parseFieldPath('amount'), /Did you mean value\.amount\?/)
  assert.throws(() => parseFieldPath('vlaue.a'), /Did you mean value\.a or/)
  assert.throws(() => parseFieldPath('value.a[b]'), /at position 8/)
  assert.throws(() => parseFieldPath('offset.a'), /offset has no fields/)
  assert.throws(() => parseFieldPath(''), { name: 'FormatError' })
})
