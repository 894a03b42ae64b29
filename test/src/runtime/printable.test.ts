import assert from 'node:assert/strict'
import { test } from 'node:test'
import { printable } from '#src/runtime/printable.js'

test('control characters and changes of direction are escaped', () => {
  assert.equal(printable('a\n\r\t\u001b[2J\u009b\u007f\u202eb'), 'a\\n\\r\\t\\u001b[2J\\u009b\\u007f\\u202eb')
})

test('other text is unchanged', () => {
  const text = 'Zürau "日本" \\ 👩‍💻'
  assert.equal(printable(text), text)
})
