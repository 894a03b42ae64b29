import assert from 'node:assert/strict'
import { test } from 'node:test'
import { parseSeedFile } from '#src/testing/controls/seed/seed-file.js'
import { SeededRandom, testSeed } from '../../../../support/random.js'

const parse = (text: string, file = 's.yaml') => parseSeedFile(file, Buffer.from(text))
const YAML = `topics:
  a: &base { partitions: 2, config: { retention.ms: 9223372036854775807 } }
  b: { <<: *base, partitions: 3 }
users: { alice: 007 }
acls:
  - { user: alice, allow: [read], topic: a*, cluster: true }
quotas: [{ user: 007, client: <default>, producer_byte_rate: 1MiB }]
owns: { topics: [a*, '!ab'], acls: [{ cluster: true }] }
records:
  c:
    - 1.10
    - { key: 010, value: { price: 9.90, name: grüß }, headers: { v: 1.0 }, partition: 0 }
    - { valueBase64: AP8=, headersBase64: { h: [QQ==] } }
`

test('YAML keeps text as it was written, also in a file from Windows', async () => {
  const windows = `\ufeff${YAML.replaceAll('\n', '\r\n')}`
  for (const bytes of [Buffer.from(YAML), Buffer.from(windows)]) {
    const { topics, users, acls, records } = await parseSeedFile('s.yml', bytes)
    assert.deepEqual(
      topics.map(({ name, partitions }) => `${name} ${partitions}`),
      ['a 2', 'b 3', 'c null'],
    )
    assert.equal(topics[1]!.config.get('retention.ms'), '9223372036854775807')
    assert.equal(users[0]!.password, '007')
    assert.equal(acls.length, 2)
    const [first, second, third] = records[0]!.records
    const texts = [first!.value, second!.key, second!.value, second!.headers[0]!.value, third!.headers[0]!.value]
    assert.deepEqual(texts.map(String), ['1.10', '010', '{"price":9.9,"name":"grüß"}', '1.0', 'A'])
    assert.deepEqual(third!.value, Buffer.of(0, 255))
  }
  assert.deepEqual((await parse('# nothing yet\n')).topics, [])
})

test('errors name the file, the line, the column and the property', async () => {
  const cases = [
    ['topic:\n  a: 1', 's.yaml:1:1: topic: unknown name; did you mean topics?'],
    ['topics:\n  a: 1\n  a: 2', 's.yaml:3:3: this name appears twice'],
    ['topics:\n  a:\u00a01\n  b: 2', 's.yaml:2:1: invalid YAML: replace the no-break space'],
    ['records:\n  a:\n    - value:\n        b:\n        \u00a0c: x', 's.yaml:5:9: replace the no-break space'],
    ['records:\n  a:\n    - value: {a:\u00a01}', 's.yaml:3:15: replace the no-break space'],
    ['```yaml\ntopics: [a]\n```', 's.yaml:1:1: invalid YAML: remove the Markdown fence'],
    ['topics:\n\ta: 1', 's.yaml:2:1: invalid YAML: indent with spaces'],
    ['records:\n  a:\n    - x\n    - key: k', 's.yaml:4:7: records.a[1]: a record needs a value'],
    ['records: { a: [{ valueBase64: "?" }] }', 's.yaml:1:18: records.a[0].valueBase64: expected Base64'],
    ['records: { a: [{ value: [0x20000000000001] }] }', 's.yaml:1:26: records.a[0].value[0]: this number cannot'],
    ['config: { node.id: 3 }', 's.yaml:1:11: config.node.id: Cannot update these configs dynamically'],
    ['acls: [{ user: a, allow: reed, topic: t }]', 's.yaml:1:8: acls[0]: reed is no operation'],
    ['acls: [{ user: a, deny: all, topic: "a, b" }]', "s.yaml:1:8: acls[0]: the topic 'a, b' is no list"],
    ['acls: [{ user: a, allow: all, cluster: no }]', 's.yaml:1:31: acls[0].cluster: expected true or false'],
    ['acls: [{ user: a, allow: all, topic: t, host: 1/99 }]', 's.yaml:1:41: acls[0].host: '],
    ['records: &a [*a]', 's.yaml:1:14: more than 100 levels'],
    ['{"topics": {\n "a": 1,\n "b": "x"}}', 's.json:3:2: topics.b: expected an integer'],
    ['{"topics": {\n "a": 1,\n}}', 's.json:3:1: invalid JSON: expected a name in double quotes'],
    ['{"users": {}, "users": {}}', 's.json:1:15: this name appears twice'],
  ] as const
  for (const [text, expected] of cases) {
    const message = await parse(text, expected.slice(0, 6)).then(String, error => error.message)
    assert.equal(message.slice(0, expected.length), expected)
  }
})

test('errors show no password', async () => {
  for (const entry of ['a:hunter2', 'a: *hunter2', 'a: !hunter2 x', 'a: "\\xhunter2"', 'a: [hunter2]', 'a: @hunter2']) {
    await assert.rejects(parse(`users: { ${entry} }`), /^TypeError: s.yaml:1:\d+: (?!.*hunter)/)
  }
})

test('size, depth and aliases are limited', async () => {
  await assert.rejects(parse('#'.repeat(4 * 1048576 + 1)), /at most 4 MiB; use a .json file/)
  await assert.rejects(parseSeedFile('s.json', Buffer.alloc(64 * 1048576 + 1)), /at most 64 MiB/)
  for (const file of ['s.json', 's.yaml'])
    await assert.rejects(parse('['.repeat(5000) + ']'.repeat(5000), file), /levels/)
  const doubling = Array.from({ length: 40 }, (_, i) => `- &a${i + 1} [*a${i}, *a${i}]`)
  await assert.rejects(
    parse(`- &a0 ${'x'.repeat(10_000)}\n${doubling.join('\n')}`),
    /aliases make the content too large/,
  )
})

test('damaged files are accepted or refused with a position, and JSON as by JSON.parse', async () => {
  const random = new SeededRandom(testSeed())
  const json = JSON.stringify(
    { topics: ['a'], records: { a: ['x\n\u0001', { key: -1.5e-9, value: [{ b: null }, true] }] } },
    null,
    1,
  )
  for (let round = 0; round < 1000; round++) {
    const isJson = round % 2 === 0
    let text = isJson ? json : YAML
    for (let left = random.below(3); left >= 0; left--) {
      const at = random.below(text.length)
      text =
        text.slice(0, at) + random.pick(['', ...'{}[]:,"\\*&!?|-0e. \n\t\u001b']) + text.slice(at + random.below(4))
    }
    const outcome = await parse(text, isJson ? 's.json' : 's.yaml').then(() => 'accepted', String)
    const context = `SEED=${random.seed}: ${outcome}\n${text}`
    assert.match(outcome, /^(accepted|TypeError: s\.\w+:\d+:\d+: \P{Cc}+)$/u, context)
    if (outcome.includes('invalid JSON')) assert.throws(() => JSON.parse(text), context)
  }
})

test('JSON keeps the digits of keys, values and headers', async () => {
  const value = '{ "b": 1234567890123456789012,\n "1": [1.0, "ä \\" \\\\", { "value": null }] }'
  const record = `{ "key": 3.50, "value": ${value}, "headers": { "a": [1.0, [2.0], null], "b": { "c": 1e-400 } } }`
  const read = (await parse(`{ "records": { "t": [${record}] } }`, 's.json')).records[0]!.records[0]!
  assert.equal(String(read.key), '3.50')
  assert.equal(String(read.value), '{"b":1234567890123456789012,"1":[1.0,"ä \\" \\\\",{"value":null}]}')
  assert.deepEqual(
    read.headers.map(one => one.value?.toString()),
    ['1.0', '[2.0]', undefined, '{"c":1e-400}'],
  )
})

test('YAML keeps the digits of numbers, or refuses them', async () => {
  const withValue = (numbers: string) => parse(`records: { t: [{ value: [${numbers}] }] }`)
  for (const number of ['01234', '+1234567890123456789012', '.1234567890123456789', '.inf']) {
    await assert.rejects(withValue(number), /cannot be kept exactly/)
  }
  const { records } = await withValue('0, -0.050, 10.0, 0xfe, 1.5E30')
  assert.equal(String(records[0]!.records[0]!.value), '[0,-0.05,10,254,1.5e+30]')
  const long = '1234567890123456789012,0.1234567890123456789,1e-400'
  assert.equal(String((await withValue(long)).records[0]!.records[0]!.value), `[${long}]`)
})

test('a file in a code page of Windows is refused', async () => {
  await assert.rejects(parseSeedFile('s.yaml', Buffer.from('records: { t: [5 \x80] }', 'latin1')), /as UTF-8/)
})

test('integers and booleans may be in quotes', async () => {
  const seed = (quote: (value: number | boolean) => unknown) => ({
    topics: { a: quote(2), b: { partitions: quote(3), replicationFactor: quote(1) } },
    records: {
      a: { allowExpiry: quote(true), repartition: quote(false), records: [{ value: 'x', partition: quote(1) }] },
    },
    acls: [{ user: 'u', allow: 'read', topic: 'a', cluster: quote(false) }],
  })
  for (const file of ['s.yaml', 's.json']) {
    const quoted = await parse(JSON.stringify(seed(String)), file)
    assert.deepEqual(quoted, await parse(JSON.stringify(seed(value => value)), file))
  }
})
