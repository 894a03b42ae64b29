import assert from 'node:assert/strict'
import { test } from 'node:test'
import { indented, parseLines, tokenize } from '../../../../web/views/messages/json-text.js'

const SAMPLE = String.raw`{"a\"":[1,{"b":"},\\"},[]],"c":{},"d":null}`

test('indentation matches JSON.stringify, but keeps digits, order and repeated names', () => {
  assert.equal(indented(SAMPLE), JSON.stringify(JSON.parse(SAMPLE), null, 2))
  assert.equal(
    indented('{"2":9007199254740993,"1":1.10,"1":0}'),
    '{\n  "2": 9007199254740993,\n  "1": 1.10,\n  "1": 0\n}',
  )
  assert.equal(indented('[[1,2],[1234]]', 5), '[\n  [1, 2],\n  [\n    1234\n  ]\n]')
})

test('JSON that is cut anywhere loses no character', () => {
  for (let at = 0; at < SAMPLE.length; at++) {
    for (const text of [SAMPLE.slice(0, at), SAMPLE.slice(at)]) {
      assert.equal([...tokenize(text)].join(''), text)
      assert.equal(
        parseLines(indented(text).split('\n'))
          .map(line => line.text)
          .join('')
          .replaceAll(' ', ''),
        text,
      )
    }
  }
})

test('the indentation of deep nesting is bounded', () => {
  assert.ok(indented('['.repeat(1000)).length <= 50 * 1000)
})

test('each line knows the path of its value, even below a name with an invalid escape', () => {
  const values = (text: string) =>
    parseLines(indented(text).split('\n')).flatMap(({ steps, literal }) => (literal ? [[steps, literal]] : []))
  assert.deepEqual(values(SAMPLE), [
    [['a"', 0], '1'],
    [['a"', 1, 'b'], '"},\\\\"'],
    [['d'], 'null'],
  ])
  assert.deepEqual(values('{"\\x":1}'), [[['"\\x"'], '1']])
})
