import assert from 'node:assert/strict'
import { test } from 'node:test'
import { flatParser } from '#src/serde/formats/flat-objects.js'
import { loadFormat } from '#src/serde/formats/format.js'
import { JsonNumber, parseJson } from '#src/serde/formats/json-text.js'
import { randomFor, type SeededRandom } from '../../../support/random.js'
import { read, textOfInput } from '../files/read.js'

const VALUES = [
  ...['0', '-0', '7', '-12.50', '1738324800', '1738324800000', '9007199254740993', '0.1234567890123456789', '1e3'],
  ...['null', 'true', 'false', '""', '"A"', '"5"', '"NaN"', '"Jürgen 🙂"', '"a\\"b"', '"\\ud800"', '"},{"'],
  ...['[]', '{"a":1}', '{"string":"a"}'],
]
const MISTAKES = ['01', '1.', '-', '.5', 'nul', '"\t"', '"\ud800"', '"a', '1,"a":2', '1'.repeat(1001)]
const TYPES = [
  ...['int', 'long', 'float', 'double', 'string', 'bytes', 'boolean'].map(type => [type, 'null']),
  ...['long', 'double', 'string', ['null', 'string'], ['int', 'double', 'string', 'boolean', 'null']],
  { type: 'long', logicalType: 'timestamp-millis' },
]

function randomObject(random: SeededRandom, names: readonly string[]): string {
  const space = random.pick(['', '', ' '])
  const pickValue = () => random.pick(random.below(20) === 0 ? MISTAKES : VALUES)
  const given = random.below(10) === 0 ? names.map(() => random.pick(names)) : names
  return `{${given.map(name => `${JSON.stringify(name)}:${space}${pickValue()}`).join(`,${space}`)}}`
}

function outcomeOf<T>(work: () => T): T | string {
  try {
    return work()
  } catch (error) {
    return (error as Error).message
  }
}

test('the values of a flat object are those that the exact parser finds', context => {
  const random = randomFor(context)
  const names = ['a', 'b.*(', '"ä\\']
  const parse = flatParser(names)
  let matches = 0
  for (let round = 0; round < 5000; round++) {
    const text = randomObject(random, names)
    const values = parse(text)
    if (values === undefined) continue
    matches++
    assert.deepEqual(new Map(names.map((name, at) => [name, values[at]])), parseJson(text, { uniqueKeys: true }), text)
  }
  assert.ok(matches > 500)
})

test('Avro gives a flat object the same bytes or error as the exact path', async context => {
  const random = randomFor(context)
  const format = await loadFormat('AVRO')
  const prefix = Buffer.of(0, 0, 0, 0, 7)
  const results: { text: string; fast: Uint8Array | string; exact: Uint8Array | string }[] = []
  for (let round = 0; round < 200; round++) {
    const fields = ['a', 'b'].map(name => ({ name, type: random.pick<unknown>(TYPES) }))
    const schema = format.parse(JSON.stringify({ type: 'record', name: 'R', fields }))
    for (let count = 0; count < 50; count++) {
      const text = randomObject(random, ['a', 'b'])
      const fast = outcomeOf(() => schema.encode(text, undefined, prefix))
      // The fast path accepts nothing after the object.
      results.push({ text, fast, exact: outcomeOf(() => Buffer.concat([prefix, schema.encode(`${text} `)])) })
    }
  }

  // Payloads share buffers, so compare them only when all are written. A syntax error may name the added space.
  const withoutPlace = (result: Uint8Array | string) =>
    typeof result === 'string' ? result.replace(/\d+/g, '') : result
  for (const { text, fast, exact } of results) assert.deepEqual(withoutPlace(fast), withoutPlace(exact), text)
})

test('the key of a JSON line does not depend on the lines before it', async context => {
  const random = randomFor(context)
  const fields = [{ name: 'a', type: ['null', 'string', 'double', 'boolean'] }]
  const avro = (await loadFormat('AVRO')).parse(JSON.stringify({ type: 'record', name: 'R', fields }))
  for (let round = 0; round < 60; round++) {
    const names = random.pick([
      ['a', 'id'],
      ['ID', 'a', 'at'],
      ['Id', 'ID'],
      ['a.id', 'a', 'id'],
    ])
    const options = {
      format: 'jsonl' as const,
      keyColumn: random.pick(['id', 'a.id', 'a.a', 'a']),
      timestampColumn: random.pick([undefined, undefined, 'at', 'a']),
      ...(random.below(3) === 0 && { schema: avro }),
    }
    const recordsOf = async (text: string) =>
      (await read(text, options)).records.map(one =>
        typeof one === 'string'
          ? one.replace(/^line \d+/, '')
          : { key: one.key, value: textOfInput(one.value), timestamp: one.timestamp },
      )
    const lines = Array.from({ length: 40 }, () => randomObject(random, names)).filter(line => !/"a[,}]/.test(line))
    const alone = (await Promise.all(lines.map(recordsOf))).flat()
    assert.deepEqual(await recordsOf(lines.join('\n')), alone)
  }
})

test('a short number has the value that Number gives it', context => {
  const random = randomFor(context)
  const digits = () => Array.from({ length: 1 + random.below(16) }, () => random.below(10)).join('')
  for (let round = 0; round < 20_000; round++) {
    const text = `${random.pick(['', '-'])}${digits()}${random.pick(['', `.${digits()}`, `.${digits()}`, 'e5'])}`
    const { value, shortValue } = new JsonNumber(text)
    assert.equal(value, Number(text), text)
    assert.equal(shortValue !== undefined, /^-?[\d.]{1,15}$/.test(text), text)
  }
})
