import assert from 'node:assert/strict'
import { test } from 'node:test'
import { CsvWriter } from '#src/serde/files/csv-writer.js'
import { parseRecord } from '#src/serde/files/json-record.js'
import { recordToJson } from '#src/serde/files/json-writer.js'
import { RecordEncoder } from '#src/serde/files/record-encoder.js'
import { loadFormat } from '#src/serde/formats/format.js'
import type { CodecOptions, RecordCodec } from '#src/serde/record-codec.js'
import { callRegistry } from '#src/serde/registry/registry-calls.js'
import type { PlacedRecord, RecordBytes } from '#src/serde/types.js'
import { PLAIN_FORMATS } from '#src/serde/types.js'
import { SeededRandom, testSeed } from '../../../support/random.js'
import { read } from './read.js'
import { randomRecord, registryWith, SCHEMAS } from './topics.js'

const { codecOf } = await registryWith(SCHEMAS)
const other = await registryWith({ 'any-value': SCHEMAS['json-value'], 'avro-value': SCHEMAS['avro-value'] })

const hex = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString('hex')
const shown = ({ key, value, headers }: RecordBytes) => [
  hex(key),
  hex(value),
  headers.map(header => [header.key, hex(header.value)]),
]

async function exported(codec: RecordCodec, value: string, header?: string): Promise<string> {
  const headers = header ? [{ key: '__value_schema_id', value: Buffer.from(header, 'hex') }] : []
  const place = { topic: codec.topic, partition: 0, offset: 0, timestamp: 1 }
  const record = { ...place, key: null, value: Buffer.from(value, 'hex'), headers }
  await Promise.all([codec.loadSubjects(), codec.load(record)])
  return recordToJson(record, codec)
}

async function imported(codec: RecordCodec, line: string): Promise<RecordBytes> {
  return (await RecordEncoder.open(codec)).encode(parseRecord(line))
}

const importedValue = async (codec: RecordCodec, line: string) => hex((await imported(codec, line)).value)

test('an import of an export gives the same random records, as JSON and as CSV', async () => {
  const random = new SeededRandom(testSeed())
  const csv = new CsvWriter()
  const file = (await loadFormat('PROTOBUF')).parse(SCHEMAS['proto-value'].schema)
  const cases: [topic: string, shown: CodecOptions, write: CodecOptions][] = [
    ...['avro', 'proto', 'json', 'plain'].map((topic): (typeof cases)[0] => [topic, {}, {}]),
    ['plain', { value: { schema: file } }, { value: { schema: file } }],
    ['avro', { value: { decoding: 'schema' } }, {}],
    ...PLAIN_FORMATS.map((decoding): (typeof cases)[0] => ['avro', { key: { decoding } }, { key: { decoding } }]),
  ]
  for (const [index, [topic, options, write]] of cases.entries()) {
    const codec = codecOf(topic, options)
    await codec.loadSubjects()
    const encoder = await RecordEncoder.open(codecOf(topic, write))
    const records = Array.from({ length: index < 6 ? 200 : 40 }, () => randomRecord(random, topic))
    for (const record of records) await codec.load(record)
    const check = async (format: 'jsonl' | 'csv', lines: readonly string[]) => {
      const text = [...(format === 'csv' ? [csv.header] : []), ...lines].join(random.pick(['\n', '\r\n']))
      const inputs = (await read(`\ufeff${text}`, { format })).records
      assert.equal(inputs.length, records.length, `seed ${random.seed}`)
      for (const [at, record] of records.entries()) {
        const about = `seed ${random.seed}: ${lines[at]}`
        const input = inputs[at]!
        assert.doesNotMatch(lines[at]!, /[\p{Cc}\u202e]/u, about)
        if (typeof input === 'string') assert.fail(`${about}: ${input}`)
        assert.deepEqual([input.partition, input.timestamp], [record.partition, record.timestamp], about)
        const written = await Promise.resolve(encoder.encode(input)).catch(error => assert.fail(`${about}: ${error}`))
        assert.deepEqual(shown(written), shown(record), about)
      }
    }
    const linesWith = (lineOf: (record: PlacedRecord) => string) => records.map(lineOf)
    await check(
      'jsonl',
      linesWith(record => recordToJson(record, codec)),
    )
    await check(
      'csv',
      linesWith(record => csv.row(record, codec)),
    )
    if (topic === 'plain' && write.value === undefined)
      await check(
        'jsonl',
        linesWith(record => recordToJson(record, null)),
      )
  }
})

test('original bytes are written while the readable form is unchanged, and not after an edit', async () => {
  for (const [topic, stored, readable, edited] of [
    ['proto', '00000000020008070801', '{"id":1}', '0000000002000802'],
    ['plain', hex(Buffer.from('{"id": 1}'))!, '{"id":1}', hex(Buffer.from('{"id":2}'))],
  ] as const) {
    const line = await exported(codecOf(topic), stored)
    assert.ok(line.includes(`"value":${readable},`) && line.includes('"valueOriginal"'), line)
    const reformatted = JSON.stringify(JSON.parse(line), null, 2).replace('"id"', '"\\u0069d"')
    assert.equal(await importedValue(codecOf(topic), reformatted), stored)
    assert.equal(await importedValue(codecOf(topic), line.replace('"id":1', '"id":2')), edited)
    assert.equal(await importedValue(codecOf(topic), line.replace(readable, 'null')), null)
  }
  assert.doesNotMatch(await exported(codecOf('proto'), '0000000002000801'), /Original/)
})

test('an id that means another schema is refused, and a subject encodes the value anew', async () => {
  const subject = { value: { subject: 'avro-value' } }
  for (const line of [
    await exported(codecOf('avro'), '0000000001020278'),
    await exported(codecOf('avro'), '020278', '0000000001'),
  ]) {
    await assert.rejects(imported(other.codecOf('new'), line), /value: schema 1 was another schema.*new-value/)
    assert.deepEqual(shown(await imported(other.codecOf('avro', subject), line)), [null, '0000000002020278', []])
  }
  const damaged = await exported(codecOf('avro'), '000000000102ff')
  await assert.rejects(imported(other.codecOf('avro', subject), damaged), /only its bytes/)
})

test("in another registry, a record gets the id that its own version has in the topic's subjects", async () => {
  const evolved = await registryWith({ 'first-value': { schema: '"int"' }, 'avro-value': SCHEMAS['avro-value'] })
  const withoutNote = '{"type":"record","name":"A","fields":[{"name":"id","type":"long"}]}'
  await callRegistry(evolved.registry, 'POST', '/subjects/avro-value/versions', { schema: withoutNote })
  const line = await exported(codecOf('avro'), '0000000001020278')
  const absent = line.replace('"valueSchemaId":1', '"valueSchemaId":77')
  for (const one of [line, absent]) assert.equal(await importedValue(evolved.codecOf('avro'), one), '0000000002020278')
  await assert.rejects(imported(evolved.codecOf('new'), absent), /this registry has no schema 77\. Register/)
})

test('null in a field that only other records of the export have is ignored, as pandas writes it', async () => {
  const empty = '"keyFormat":null,"valueSchemaId":null,"valueDigits":null,"valueBase64":null,"headers":null'
  assert.deepEqual(shown(await imported(codecOf('plain'), `{"key":"a","value":"b",${empty}}`)), ['61', '62', []])
  // This may be bytes, or a record that someone has made a tombstone.
  await assert.rejects(imported(codecOf('plain'), '{"value":null,"valueBase64":"AA=="}'), /cannot be combined/)
})

test("the topic's schema applies to content that names no format", async () => {
  const json = await exported(codecOf('plain'), hex(Buffer.from('{"id": 1, "note": "x"}'))!)
  const asString = JSON.stringify({ value: '{"id":1,"note":"x"}' })
  for (const line of [json, asString]) assert.equal(await importedValue(codecOf('avro'), line), '0000000001020278')
  await assert.rejects(imported(codecOf('avro'), '{"value":"hello"}'), /value: .*choose the value format text/)
  await assert.rejects(imported(codecOf('avro'), '{"value":{"id":1,"note":2}}'), /value: .*note/)
  assert.equal(await importedValue(codecOf('avro'), '{"value":"hi","valueFormat":"text"}'), '6869')
  assert.equal(await importedValue(codecOf('avro', { value: { decoding: 'text' } }), '{"value":"hi"}'), '6869')
  assert.equal(hex((await imported(codecOf('avro'), '{"key":"7","value":null}')).key), '0000000004020237')
  const payload = JSON.stringify({ value: '\0\0\0\0\x03"a"' })
  assert.equal(await importedValue(codecOf('json'), payload), '0000000003226122')
})

test('a long number that a tool has rounded is refused, and one that someone has changed is not', async () => {
  const json = '{"id":9007199254740993,"note":"9007199254740995","safe":[9007199254740992.0,0.30000000000000004]}'
  const line = await exported(codecOf('plain'), hex(Buffer.from(json))!)
  assert.deepEqual(JSON.parse(line).valueDigits, ['9007199254740993'])
  await assert.rejects(imported(codecOf('plain'), JSON.stringify(JSON.parse(line))), /valueDigits: .*rounded/)
  assert.equal(await importedValue(codecOf('plain'), line), hex(Buffer.from(json)))
  const edit = (text: string) => text.replace('"id":9007199254740993', '"id":5').replace('9007199254740992.0', '1')
  assert.equal(await importedValue(codecOf('plain'), edit(line)), hex(Buffer.from(edit(json))))
})

test("a database's notation for bytes in JSON gets one note, but other text with \\x gets none", async () => {
  const item = { type: 'record', name: 'Item', fields: [{ name: 'data', type: ['null', 'bytes'] }] }
  const fields = [
    { name: 'path', type: 'string' },
    { name: 'items', type: { type: 'array', items: item } },
  ]
  const schema = (await loadFormat('AVRO')).parse(JSON.stringify({ type: 'record', name: 'R', fields }))
  const notesOf = async (data: unknown) => {
    const notes: string[] = []
    const encoder = await RecordEncoder.open(codecOf('plain', { value: { schema } }), note => notes.push(note))
    const input = parseRecord(JSON.stringify({ value: { path: 'C:\\x00', items: [{ data }] } }))
    await Promise.all([encoder.encode(input), encoder.encode(input)])
    return notes.filter(note => note.includes('DuckDB')).length
  }
  for (const data of ['\\x00\\xFFA', 'A\\x00', '\\x00ff41']) assert.equal(await notesOf(data), 1, data)
  for (const data of ['abc', '\0ÿ', { text: '\\x00' }, { hex: '00' }, null]) assert.equal(await notesOf(data), 0)
})
