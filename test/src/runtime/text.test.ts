import assert from 'node:assert/strict'
import { test } from 'node:test'
import { named, printable } from '#src/runtime/text.js'

test('control characters and changes of direction are escaped', () => {
  assert.equal(printable('a\n\r\t\u001b[2J\u009b\u007f\u202eb'), 'a\\n\\r\\t\\u001b[2J\\u009b\\u007f\\u202eb')
})

test('other text is unchanged', () => {
  const text = 'Zürau "日本" \\ 👩‍💻'
  assert.equal(printable(text), text)
})

test('a log line names ten items and the number of the others', () => {
  const some = Array.from({ length: 10 }, (_, i) => `t-${i}`)
  assert.deepEqual(named(some), some)
  assert.deepEqual(named([...some, 't-10', 't-11']), [...some, 'and 2 more'])
})
