import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ParsedSchema } from '#src/serde/formats/format.js'
import { avro, record } from '../formats/examples.js'
import { codecWith, resultOf } from './samples.js'

test('a filter asks only for the fields of the value that it names, unless it uses the whole value', async () => {
  const whole = avro(record('R', { name: 'string', count: 'int', tags: { type: 'array', items: 'string' } }))
  const value = whole.encode('{"name":"count","count":2,"tags":["a"]}')
  let asked: string | undefined
  const read: ParsedSchema['read'] = (payload, fields) => {
    asked = fields && [...fields].join()
    return whole.read(payload, fields)
  }
  const codec = codecWith({ value: { schema: { ...whole, read } } })
  const cases: [string, string | undefined][] = [
    ['value.count == 2 && has(value.tags[0]) && value["name"] != null', 'count,tags,name'],
    ['value.tags.exists(value, value == "a")', 'tags'],
    ['value.count == 2 && size(value) == 3', undefined],
    ['"tags" in value && value.count == 2', undefined],
    ['value[value.name] == 2', undefined],
  ]
  for (const [source, fields] of cases) {
    assert.deepEqual([await resultOf(source, { value }, codec), asked], [true, fields], source)
  }
  assert.match(String(await resultOf('value.count == 2 && value.nmae == ""', { value }, codec)), /did you mean .name/)
})
