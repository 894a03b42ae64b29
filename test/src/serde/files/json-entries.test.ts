import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RecordInput } from '#src/serde/files/record-input.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { avro, record } from '../formats/examples.js'
import { damaged, onlyFormatError, read, saved, textOfInput } from './read.js'

function randomJson(random: SeededRandom, depth = 0): unknown {
  const text = () => Array.from({ length: random.below(4) }, () => random.pick([...'a ä😀"\\\n{}[],:'])).join('')
  const items = () => Array.from({ length: random.below(3) }, () => randomJson(random, depth + 1))
  const choice = random.below(depth > 2 ? 2 : 5)
  if (choice < 2) return choice === 0 ? text() : random.pick([null, true, -1.5, 12])
  return choice === 2 ? items() : Object.fromEntries(items().map(item => [text(), item]))
}

test('random values are found in lines, in lists and in pretty JSON, however they are saved', async () => {
  const random = new SeededRandom(testSeed())
  for (let round = 0; round < 500; round++) {
    const values = Array.from({ length: random.below(5) }, () => randomJson(random))
    const indent = random.pick([0, 2])
    const isList = random.below(2) === 0
    const texts = values.map(value => `${JSON.stringify(value, null, indent)}${random.pick(['\n', '\n \n'])}`)
    const text = isList ? JSON.stringify(values, null, indent) : texts.join('')
    const input = saved(random, text.replaceAll('\n', random.pick(['\n', '\r\n', '\r'])))
    const format = isList ? 'json' : 'jsonl'
    const found = await read(input, { format, isChosen: true })
    assert.deepEqual(
      found.values,
      values.map(value => JSON.stringify(value)),
      `seed ${random.seed}`,
    )
    const lines = texts.map((_, at) => texts.slice(0, at).join('').split('\n').length)
    if (!isList) assert.deepEqual(found.lines, lines, `seed ${random.seed}`)
    await read(damaged(random, text), { format: random.pick([format, 'records']) }).catch(onlyFormatError)
  }
})

test('a bad line is named, and does not hide the lines after it', async () => {
  const { values } = await read('{"a":"b}\n{"a": 1.0}\n{"a":[1}\n{"a":2},\n2025 report\n{\n"a" 1}', { format: 'json' })
  assert.deepEqual(
    values.map(value => value!.replace(/: invalid JSON.* at /, ' at ')),
    [
      'line 1 at character 9',
      '{"a": 1.0}',
      'line 3 at character 8',
      '{"a":2}',
      'line 5 at character 6',
      'line 6 at line 7, column 5',
    ],
  )
  assert.deepEqual((await read('[1,\n22', { format: 'json' })).values, [
    '1',
    'line 2: the input ends before the ] of its list',
  ])
})

test('one list in a .jsonl file gives its items if no record can be a list, or else names both formats', async () => {
  const items = ['{"id":1}', '{"id":2}']
  const schema = avro(record('R', { id: 'int' }))
  for (const text of [`[${items}]`, `\n[\n  ${items.join(',\n  ')}\n]\n`]) {
    for (const options of [{ schema }, { keyColumn: 'id' }]) {
      assert.deepEqual((await read(text, { format: 'jsonl', ...options })).values, items)
    }
    const { values } = await read(text, { format: 'jsonl' })
    assert.match(values.join(), /^line \d: the file is one JSON list.*--format json\..*--format jsonl$/)
    for (const options of [
      { isChosen: true },
      { schema: avro({ type: 'array', items: record('R', { id: 'int' }) }) },
    ]) {
      assert.deepEqual((await read(text, { format: 'jsonl', ...options })).values, [`[${items}]`])
    }
  }
})

test('a list among other lines is one value', async () => {
  const chunks = ['[1,2]\n', '[]\n'].map(line => Buffer.from(line))
  assert.deepEqual((await read(chunks, { format: 'jsonl' })).values, ['[1,2]', '[]'])
  const { values } = await read('{"id":1}\n[]', { format: 'jsonl', keyColumn: 'id' })
  assert.match(values[1]!, /^line 2: .* need a JSON object/)
})

test('text in another encoding is refused with its line', async () => {
  const latin1 = [Buffer.from('{"value":"ä"}', 'latin1')]
  assert.match((await read(latin1, { format: 'records' })).values[0]!, /line 1: .*not UTF-8.*--encoding/)
})

test('the output of kcat keeps its bytes, headers and times', async () => {
  const start = '{"topic":"t","partition":2,"offset":0,"tstype":"create","ts":5,"broker":1,'
  const line = `${start}"headers":["\xc3\xa4","\xff","b",null,"\xc3\xa4","x"],"key":"\xc3\xa4","payload":"\\u0000\xfe\\n"}`
  assert.deepEqual((await read([Buffer.from(line, 'latin1')], { format: 'jsonl' })).records, [
    {
      key: Buffer.from('ä'),
      value: Buffer.of(0, 0xfe, 10),
      headers: [
        { key: 'ä', value: Buffer.of(0xff) },
        { key: 'b', value: null },
        { key: 'ä', value: Buffer.from('x') },
      ],
      partition: 2,
      timestamp: 5,
    },
  ])
  const throughJq = Buffer.from(line, 'latin1').toString()
  assert.match((await read(throughJq, { format: 'records' })).values[0]!, /U\+FFFD/)
  const failed = `${start}"key":null,"payload":null,"payload_error":"unknown schema"}`
  assert.match((await read(failed, { format: 'records' })).values[0]!, /payload_error: kcat could not decode/)
})

test('a timestamp is milliseconds or ISO 8601', async () => {
  const timeOf = async (json: string) => {
    const [record] = (await read(`{"value":1,"timestamp":${json}}`, { format: 'records' })).records
    return typeof record === 'string' ? record : record!.timestamp
  }
  for (const time of ['2025-01-31T12:00:00Z', '2025-01-31 12:00', '2025-01-31T13:00:00.000999+0100', '1738324800000']) {
    assert.equal(await timeOf(`"${time}"`), 1738324800000, time)
  }
  for (const json of ['"2025-02-30"', '"01/02/2025"', '"1969-12-31"', '-1', '1.5', 'null', '""', '[]']) {
    assert.match(String(await timeOf(json)), /^line 1: timestamp: expected/, json)
  }
})

test('only objects with the fields of an export are taken for whole records', async () => {
  const exported = '{"topic":"t","partition":0,"offset":1,"key":"k","value":"v"}'
  assert.equal(textOfInput(((await read(exported, { format: 'jsonl' })).records[0] as RecordInput).key), 'k')
  for (const value of ['{"key":"k","value":"v"}', exported.replace('{', '{"reason":1,')]) {
    const { values, notes } = await read(value, { format: 'jsonl' })
    assert.deepEqual(values, [value])
    assert.match(notes.join(), /--format records/)
  }
})
