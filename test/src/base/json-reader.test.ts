import assert from 'node:assert/strict'
import { test } from 'node:test'
import { JsonReader } from '#src/base/json-reader.js'
import { isJson } from '#src/serde/files/json-parts.js'
import { randomFor } from '../../support/random.js'

const RULES = { number: (text: string, start: number, end: number) => Number(text.slice(start, end)), depthMax: 10 }

test('strings of any length are read, and the reader stops at their first mistake', () => {
  for (let length = 0; length < 140; length++) {
    const plain = 'x'.repeat(length)
    for (const text of [plain, `${plain}"\n${plain}\\`]) {
      assert.equal(new JsonReader(JSON.stringify(text), RULES).read(), text)
    }
    for (const mistake of ['', '\n"', '\\x"', '\\u12"']) {
      const reader = new JsonReader(`"${plain}${mistake}`, RULES)
      assert.deepEqual([reader.read(), reader.at], [undefined, 1 + length])
    }
  }
})

test('comments are skipped only on request, however many there are', () => {
  const text = `${'/**/'.repeat(100_000)} [1, // 2,\r3 /* 4\n*/ ] //`
  assert.deepEqual(new JsonReader(text, { ...RULES, comments: true }).read(), [1, 3])
  assert.equal(new JsonReader(text, RULES).read(), undefined)
})

test('a problem names what other languages allow', () => {
  for (const [text, problem] of [
    ['// note\n1', 'expected a value (JSON allows no comments)'],
    ['{"a":1,\n}', 'expected a name in double quotes (JSON allows no comma after the last item)'],
    ['[-Infinity]', 'expected a value (JSON allows no NaN or Infinity outside quotes)'],
    ["{'a':1}", 'expected a name in double quotes (JSON allows no single quotes)'],
    ['```json', 'expected a value (JSON allows no Markdown fence)'],
    ['[007]', 'expected a number without leading zeros'],
    ['{"a":}', 'expected a value'],
  ] as const) {
    const reader = new JsonReader(text, RULES)
    assert.deepEqual([reader.read(), reader.problem], [undefined, problem])
  }
})

const NAMES = ['', 'a', 'ab', 'b', 'a"', 'a\\', 'a\n', 'ä', 'a rather long name']
const VALUES = ['1', '-0.5e3', 'null', '"a"', '"\\"}"', '[1, {"a": 1, "a": 2}]', '{}']

test('objects have their own names and members, whatever was read before them', context => {
  const random = randomFor(context)
  const space = () => random.pick(['', '', ' '])
  for (let round = 0; round < 5000; round++) {
    const members = Array.from({ length: random.below(4) }, () => [random.pick(NAMES), random.pick(VALUES)] as const)
    const texts = members.map(([name, json]) => ['', JSON.stringify(name), ':', json, ''].map(one => one + space()))
    const valid = `{${texts.map(pieces => pieces.join(''))}}${space()}`
    const isUnique = new Map(members).size === members.length
    assert.deepEqual(new JsonReader(valid, { depthMax: 10 }).readMembers(), isUnique ? new Map(members) : undefined)
    const names = [...(new JsonReader(valid, RULES).read() as Map<string, unknown>).keys()]
    assert.deepEqual(names, [...new Map(members).keys()])

    const at = random.below(valid.length)
    const edited = valid.slice(0, at) + random.pick(['', ...'"\\,:}\n']) + valid.slice(at + 1)
    assert.equal(new JsonReader(edited, RULES).read() !== undefined, isJson(edited), edited)
    if (!isJson(edited)) assert.equal(new JsonReader(edited, { depthMax: 10 }).readMembers(), undefined, edited)
  }
})
