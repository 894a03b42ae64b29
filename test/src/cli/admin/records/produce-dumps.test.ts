import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, test } from 'node:test'
import { startBrokerFor } from '../../../../support/system/started-nodes.js'
import { commandsFor } from '../run.js'

const DUMPS = 'test/src/cli/admin/records/dumps'
const KEPT = { 'retention.ms': -1 }
const kafka = await startBrokerFor(
  { after },
  {
    topics: { scratch: { partitions: 3, config: KEPT }, five: { partitions: 5, config: KEPT } },
  },
)
const { run, ok, fails } = commandsFor(kafka)
const parsed = (lines: string) =>
  lines
    .trim()
    .split('\n')
    .map(line => JSON.parse(line))
let topics = 0

/** Imports into a new topic that accepts any time. Returns its records in order, and the messages. */
async function imported(flags: string, input = '') {
  const name = `t${topics++}`
  await ok(`topics create ${name} --partitions 3 -c retention.ms=-1 -c message.timestamp.after.max.ms=9999d`)
  const { status, stderr } = await run(`produce ${name} ${flags}`, { input })
  assert.equal(status, 0, stderr)
  const all = parsed(await ok(`consume ${name} --json`)).sort((a, b) => a.partition - b.partition)
  return { stderr, records: all.map(({ topic, offset, schemaCluster, ...record }) => record) }
}

/** A record with the fields of `rpk topic consume`, in the order of its source code. */
const ofRpk = (fields: object) => ({ topic: 'a', ...fields, timestamp: 1738324800000, partition: 0, offset: 7 })

test('a file of kcat keeps text, bytes, nulls, empty content, headers, partitions and times', async () => {
  const { records, stderr } = await imported(`--file ${DUMPS}/kcat.jsonl`)
  const contents = [
    {
      key: 'anna',
      value: '{"amount": 12.50, "id": 9007199254740993}',
      headers: { source: ['web', 'app'], none: null, empty: '' },
    },
    { key: null, value: '42' },
    { key: '', value: 'null' },
    { key: 'cleo', value: null },
    { key: 'emil', value: '\0\0\0\0\x01\x02a' },
    { key: 'ben', value: 'Grüße 😀 "a"\\\t' },
    { key: 'dora', value: '' },
    { keyBase64: '/wE=', valueBase64: 'AAAAAAH+Cg1/', headersBase64: { trace: 'gIE=' } },
  ]
  const lines = parsed(readFileSync(`${DUMPS}/kcat.jsonl`, 'latin1'))
  assert.deepEqual(
    records,
    lines.map(({ partition, ts }, at) => ({ partition, timestamp: ts, ...contents[at] })),
  )
  assert.doesNotMatch(stderr, /--repartition/)
})

for (const name of ['murmur2', 'crc32', 'fnv1a']) {
  test(`${name} places keys as librdkafka does, and only a copy to another shape gets a warning`, async () => {
    const file = `${DUMPS}/kcat-${name}.jsonl`
    const flags = `--file ${file} --new-timestamps`
    const places = (all: ReturnType<typeof parsed>) => new Map(all.map(({ key, partition }) => [key, partition]))
    const { records } = await imported(`${flags} --repartition --partitioner ${name}`)
    assert.deepEqual(places(records), places(parsed(readFileSync(file, 'utf8'))))
    assert.doesNotMatch((await run(`produce scratch ${flags}`)).stderr, /Warning/)
    await fails(`produce five ${flags}`, 0, /Warning: .*--repartition/)
    await fails(`produce scratch ${flags} --partitioner ${name === 'crc32' ? 'fnv1a' : 'crc32'}`, 0, /do not fit/)
  })
}

test('the output of rpk keeps its headers and tombstones, whether it is pretty or compact', async () => {
  const headers = ['web', ''].map(value => ({ key: 'source', value }))
  const given = [{ key: 'a', value: '{"n": 1.0}', headers }, { value: '' }, { key: 'a' }, {}].map(ofRpk)
  const expected = [
    { key: 'a', value: '{"n": 1.0}', headers: { source: ['web', ''] } },
    { key: null, value: '' },
    { key: 'a', value: null },
    { key: null, value: null },
  ].map(record => ({ ...record, partition: 0, timestamp: 1738324800000 }))
  for (const indent of [0, 2]) {
    const input = given.map(record => JSON.stringify(record, null, indent)).join('\n')
    const { records, stderr } = await imported('--format json', input)
    assert.deepEqual(records, expected)
    assert.equal(stderr.match(/written as tombstones/g)?.length, 1)
  }
})

test('a record that has lost its content is refused', async () => {
  const command = 'produce scratch --json'
  const withValue = (text: string) => ({ input: JSON.stringify(ofRpk({ value: '?' })).replace('?', text) })
  await fails(command, 1, /rpk has replaced bytes/, withValue('a\\ufffd'))
  await ok(`${command} --encoding utf-8`, withValue('a\\ufffd'))
  for (const text of ['\ufffd', '\\\\ufffd']) await ok(command, withValue(text))
  await fails(command, 1, /--meta-only/, { input: JSON.stringify(ofRpk({ key: 'a', value_size: 3 })) })
  await fails(command, 1, /needs a value/, { input: '{"topic":"a","partition":0,"offset":1,"timestamp":1,"key":"a"}' })
})

test('headers may be a list of pairs, but no field of a pair is dropped', async () => {
  const { records } = await imported('--json', '{"value":1,"headers":[["a","1"],{"name":"b","value":null}]}')
  assert.deepEqual(records[0]!.headers, { a: '1', b: null })
  for (const pair of ['{"key":"a"}', '{"key":"a","value":"YQ==","type":"base64"}', '["a"]', '[1,2]', '{}', '[]']) {
    await fails('produce scratch --json', 1, /headers: expected/, { input: `{"value":1,"headers":[${pair}]}` })
  }
})

test('dumps that are not understood get a note, and ordinary values get none', async () => {
  for (const [flags, input, note] of [
    [' --format json', '{"Partition":0,"Offset":1,"Key":"a","Value":"b"}', /another tool/],
    ['', '{"topic":"a","partition":0,"message":{"value":"b"}}', /another tool/],
    [' --format json', '{"records":[{"value":"b"}]}', /one value/],
    [' --json', '{"value":{"type":"Buffer","data":[97]}}', /Buffer.*valueBase64/],
    [' --json', '[{"topic":"a","key":null,"value":"YQ==","partition":0,"offset":1}]', /REST proxy/],
    ['', 'CreateTime:1738324800000\ta\tb', /kafka-console-consumer/],
    [' --format json', '{"partition":"sda1","value":7}', /^$/],
    ['', '{"messages":[{"text":"hello"}]}', /^$/],
  ] as const) {
    await fails(`produce scratch --dry-run${flags}`, 0, note, { input })
  }
})
