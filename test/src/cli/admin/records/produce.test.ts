import assert from 'node:assert/strict'
import { randomBytes } from 'node:crypto'
import { PassThrough, Readable } from 'node:stream'
import { after, test } from 'node:test'
import { compressionTypes } from '#protocol/records/compression/compression.js'
import { startBroker } from '#src/index.js'
import { codecOfFirstBatch } from '../../../../harness/wire.js'
import { SeededRandom } from '../../../../support/random.js'
import { scratchFolder, writeInto } from '../../../../support/system/scratch-folder.js'
import { registryWith, SCHEMAS } from '../../../serde/files/topics.js'
import { commandsFor, numbered } from '../run.js'

const { kafka } = await registryWith(SCHEMAS)
const { run, ok, fails } = commandsFor(kafka)
const registry = `--registry ${kafka.registryUrl}`
const folder = scratchFolder({ after })

for (const type of compressionTypes) {
  test(`binary values keep their bytes with compression ${type}`, async () => {
    const input = Buffer.concat([Buffer.from('fffe', 'hex'), new SeededRandom(1).bytes(100_000)])
    await ok(`topics create ${type}`)
    await ok(`produce ${type} --raw --compression ${type}`, { input })
    assert.equal(await codecOfFirstBatch(kafka.bootstrapServers, type, 0), type)
    assert.deepEqual((await run(`consume ${type} --raw`)).bytes, input)
  })
}

test('records are written once and in order despite errors and lost responses', async () => {
  await ok('topics create once')
  const faults = [
    kafka.fault({ api: 'Produce', loseResponse: true, times: 2 }),
    kafka.fault({ api: 'Produce', error: 'NOT_LEADER_OR_FOLLOWER', times: 2 }),
    kafka.fault({ api: 'Fetch', disconnect: true, times: 2 }),
    kafka.fault({ api: 'Fetch', error: 'NOT_LEADER_OR_FOLLOWER', times: 2 }),
  ]
  const input = numbered(20_000)
  assert.equal(await ok('produce once', { input }), 'Wrote 20000 records to once.\n')
  assert.equal(await ok('consume once'), input)
  for (const fault of faults) assert.equal(fault.hits, 2)
})

test("batches shrink to the topic's limit, and a larger record ends the command while its input is open", async () => {
  await ok('topics create small -c max.message.bytes=1000')
  const input = new PassThrough()
  input.write(`${numbered(500)}${'x'.repeat(2000)}\nlater\n`)
  assert.equal(
    (await fails('produce small', 1, /max.message.bytes.*--start-line 501\.$/m, { input })).stdout,
    'Wrote 500 records to small.\n',
  )
  assert.equal(await ok('consume small'), numbered(500))
})

test('endless input is read only as fast as it is written', async () => {
  await ok('topics create stuck')
  kafka.fault({ api: 'Produce', topic: 'stuck', delay: 300, error: 'INVALID_RECORD', times: 1 })
  let bytes = 0
  const input = new Readable({
    read() {
      bytes += 65536
      this.push(`${'x'.repeat(65535)}\n`)
    },
  })
  await fails('produce stuck', 1, /INVALID_RECORD/, { input })
  assert.ok(bytes < 5 * 1024 * 1024, `${bytes} bytes were read`)
})

test('exactly the lines before an invalid one are written', async () => {
  await ok('topics create lines')
  await fails('produce lines --key-separator \\t', 1, /line 3: there is no '\\t'/, { input: 'a\t1\n\nb\nc\t3\n' })
  await fails('produce lines --json', 1, /line 2: vaule: .*value/, { input: '{"value":{"a":2}}\n{"vaule":3}' })
  await fails('produce lines --json', 1, /line 1: .*no partition 4/, { input: '{"value":"a","partition":4}' })
  await fails('produce lines --file dist/none.txt', 1, /no such file/)
  await fails('produce liens', 1, /Did you mean 'lines'/)
  assert.equal(await ok('consume lines --key-separator ='), 'a=1\nnull={"a":2}\n')
})

test('JSON values keep their digits, and blank lines are skipped', async () => {
  await ok('topics create digits')
  const value = '{"price":10.0,"wei":1234567890123456789012,"2":1}'
  await ok('produce digits --json', { input: ` \t\n{"value":${value}}\n\n` })
  assert.equal(await ok('consume digits'), `${value}\n`)
})

test('a second file or filter is refused instead of replacing the first', async () => {
  for (const command of ['produce t --file a --file b', 'consume t --key a --key b', 'consume t --grep a --grep b']) {
    await fails(command, 2, /only once/)
  }
})

test('the extension of a file chooses its format, unless an option does', async () => {
  const table = writeInto(folder, 'a.csv', 'id,n\r7,1\r')
  const list = writeInto(folder, 'a.jsonl', '[1, 2]\n')
  for (const [index, [flags, expected]] of [
    [`--file ${table}`, 'null={"id":7,"n":1}\n'],
    [`--file ${table} --key-column id`, '7={"id":7,"n":1}\n'],
    [`--file ${table} --format lines`, 'null=id,n\nnull=7,1\n'],
    [`--file ${table} --key-separator ,`, 'id=n\n7=1\n'],
    [`--file ${writeInto(folder, 'a.json', '[\n {"a": 1},\n 2\n]')}`, 'null={"a":1}\nnull=2\n'],
    [`--file ${list} --format jsonl`, 'null=[1, 2]\n'],
    [`--file ${writeInto(folder, 'c.jsonl', '{"id":7,"n":"a"}\n')} --key-column id`, '7={"id":7,"n":"a"}\n'],
    [`--file ${writeInto(folder, 'c.json', '[{"id":"a"}]')} --key-column id`, 'a={"id":"a"}\n'],
    [`--file ${writeInto(folder, 'c.txt', '{"id":"a"}')} --key-column id --format jsonl`, 'a={"id":"a"}\n'],
    [
      `--file ${writeInto(folder, 'd.json', 'a.b;c\n1;')} --column-dots literal --null-cells empty`,
      'null={"a.b":1,"c":null}\n',
    ],
    [`--file ${writeInto(folder, 'b.csv', '{"key":"k","value":"v"}')} --json`, 'k=v\n'],
  ].entries()) {
    await ok(`topics create extension-${index}`)
    await ok(`produce extension-${index} ${flags}`)
    assert.equal(await ok(`consume extension-${index} --key-separator =`), expected, flags)
  }
  await fails(`produce extension-0 --file ${list}`, 1, /the file is one JSON list, not JSON Lines/)
  await fails('produce t --format records --key-column id', 2, /--key-column cannot be used with --format records/)
  await fails('produce t --format json --key-column id --text-columns a', 2, /--text-columns cannot be used with/)
  await fails('produce t --format jsonl --columns a', 2, /--columns cannot be used with --format jsonl/)
  await fails('produce t --date-format dd.MM.yy', 2, /a two-digit year has no century/)
  await fails('produce extension-0 --key-column id', 1, /seems to be JSON.*--format json/, {
    input: '{"id":1,"a":"b"}',
  })
})

test('an import continues where its message says, and writes each record once', async () => {
  for (const [format, input, start] of [
    ['csv', 'a,b\n"x\ny",1\nBAD\nz,3\n', '4'],
    ['json', '[{"a":"x\\ny","b":1},BAD,{"a":"z","b":3}]', '1:2'],
    ['json', '[{\n"a":"x\\ny","b":1\n},BAD,{\n"a":"z","b":3}]', '3'],
  ] as const) {
    const topic = `resumed-${start.replace(':', '-')}`
    await ok(`topics create ${topic}`)
    const command = `produce ${topic} --format ${format}`
    const { stdout } = await fails(command, 1, new RegExp(`continue with --start-line ${start}\\.`), { input })
    assert.equal(stdout, `Wrote 1 record to ${topic}.\n`)
    const corrected = input.replace('BAD', format === 'csv' ? 'y,2' : '{"a":"y","b":2}')
    await ok(`${command} --start-line ${start}`, { input: corrected })
    assert.equal(await ok(`consume ${topic}`), '{"a":"x\\ny","b":1}\n{"a":"y","b":2}\n{"a":"z","b":3}\n')
  }
  const input = 'a,b\n"x,1\ny,2\nz,3\n'
  await fails('produce resumed-4 --format csv --start-line 3', 1, /line 2: .*cannot start at line 3/, { input })
})

test('after a refusal of one partition, the message counts the later records that were written', async () => {
  await ok('topics create halves --partitions 2 -c max.message.bytes=1000')
  const input = [
    [0, 'a'],
    [1, randomBytes(2000).toString('hex')],
    [0, 'b'],
  ]
    .map(([partition, value]) => JSON.stringify({ partition, value }))
    .join('\n')
  await fails('produce halves --json --compression gzip', 1, /--start-line 2, which repeats 1 later record/, { input })
})

for (const [name, record] of Object.entries({
  large: { key: 'k', value: 'x'.repeat(2000) },
  keyless: { value: 'x' },
  future: { key: 'k', value: 'x', timestamp: Date.now() + 30 * 86_400_000 },
})) {
  test(`an import stops exactly at a ${name} record that the broker refuses`, async () => {
    await ok(`topics create ${name} --partitions 3 -c max.message.bytes=1000 -c cleanup.policy=compact`)
    const good = (from: number) => Array.from({ length: 9 }, (_, at) => ({ key: `k${from + at}`, value: 'x' }))
    const input = [...good(0), record, ...good(10)].map(one => JSON.stringify(one)).join('\n')
    const { stdout } = await fails(`produce ${name} --json`, 1, /Continue with --start-line 10\.$/m, { input })
    assert.equal(JSON.parse(stdout).records, 9)
  })
}

test('a dry run names all invalid lines and writes nothing', async () => {
  await ok('topics create dry')
  const input = '{"value":1}\n{"value"\n\n{"value":2,"partition":5}\n{"value":3}'
  const { stdout } = await fails('produce dry --format records --dry-run', 1, /line 2: .*\nline 4: .*--repartition/, {
    input,
  })
  assert.equal(stdout, 'Dry run: 2 valid records, 2 invalid.\n')
  assert.match(await ok('produce dry --dry-run', { input }), /would write 5 records/)
  assert.equal(await ok('consume dry'), '')
  await ok('produce dry --json --repartition --start-line 3', { input })
  assert.equal(await ok('consume dry'), '2\n3\n')
})

test("with a registry, the topic's schemas encode each format, and plain text needs its format", async () => {
  await ok('topics create avro')
  const value = '{"id":1,"note":"7"}'
  await ok(`produce avro ${registry} --key k`, { input: `${value}\n\n` })
  await ok(`produce avro ${registry} --key k --raw`, { input: value })
  await ok(`produce avro ${registry} --key-column k`, { input: 'note;k;id\n7;k;1' })
  await ok(`produce avro ${registry} --json`, { input: `{"key":"k","value":${value}}` })
  await fails(`produce avro ${registry}`, 1, /line 1: value: .*choose the value format text/, { input: 'hello' })
  await fails(`produce avro ${registry} --format csv`, 1, /line 2: value: .*\/id/, { input: 'id,note\nx,y' })
  await ok(`produce avro ${registry} --value-format text`, { input: 'hello' })
  const expected = `${'\0\0\0\0\x04\x02\x02k=\0\0\0\0\x01\x02\x027\n'.repeat(4)}null=hello\n`
  assert.equal(await ok('consume avro --key-separator ='), expected)
})

test('a record that is too large is named by its line, also if it is the first', async () => {
  await ok('topics create narrow --partitions 2 --config max.message.bytes=1000')
  const large = `${'x'.repeat(2000)}\n`
  await fails('produce narrow', 1, /^ottla: line 1: narrow-\d: MESSAGE_TOO_LARGE/, { input: large })
  const input = `a:1\nb:2\nc:3\nd:${large}e:5\n`
  await fails('produce narrow --key-separator :', 1, /^ottla: line 4: narrow-\d: MESSAGE_TOO_LARGE/, { input })
})

test('an export in CSV is recognized on standard input, and after pandas has numbered its rows', async () => {
  for (const topic of ['source', 'piped', 'numbered']) await ok(`topics create ${topic}`)
  await ok('produce source --key k -H a=b', { input: 'one\n' })
  const csv = await ok('consume source --csv')
  await ok('produce piped', { input: csv })
  await ok(`produce numbered --file ${writeInto(folder, 'numbered.csv', `,${csv.replace('\n', '\n0,')}`)}`)
  for (const topic of ['piped', 'numbered']) {
    assert.equal((await ok(`consume ${topic} --csv`)).replace(topic, 'source'), csv)
  }
  assert.match(await ok('produce piped --format lines', { input: csv }), /Wrote 2 records/)
})

test('files that have no lines are refused with the cause, and a file needs its option', async () => {
  await ok('topics create packed')
  const workbook = writeInto(folder, 'orders.xlsx', 'PK\n\n')
  await fails(`produce packed --file ${workbook}`, 2, /a workbook; save the sheet as CSV/)
  await fails(`produce packed --file ${writeInto(folder, 'orders.csv.gz', '')}`, 2, /compressed; unpack it/)
  await fails(`produce packed ${workbook}`, 2, /Name a file with `--file FILE`/)
  assert.equal(await ok('consume packed'), '')
  for (const flag of ['--raw', '--format lines']) await ok(`produce packed --file ${workbook} ${flag}`)
})

test('an Avro timestamp in a larger unit is refused, but small numbers and text in 1970 are not', async () => {
  await using other = await startBroker({ topics: ['times'] })
  const commands = commandsFor(other)
  const produce = (unit: string) => {
    const file = writeInto(folder, `${unit}.avsc`, { type: 'long', logicalType: `timestamp-${unit}` })
    return `produce times --value-schema ${file}`
  }
  await commands.fails(produce('millis'), 1, /seems to be in seconds/, { input: '1738324800' })
  await commands.fails(produce('micros'), 1, /seems to be in milliseconds/, { input: '1738324800000' })
  await commands.ok(produce('millis'), { input: '0\n1000\n1738324800000\n"1970-01-21T02:52:04.800Z"' })
})

test('an Avro map key that is not UTF-8 keeps its bytes in an export', async () => {
  await using other = await startBroker({ topics: ['maps', 'copy'] })
  const commands = commandsFor(other)
  const schema = `--value-schema ${writeInto(folder, 'map.avsc', { type: 'map', values: 'int' })}`
  await commands.ok('produce maps --value-format hex', { input: '0202ff0200' })
  await commands.ok(`produce copy --json ${schema}`, { input: await commands.ok(`consume maps --json ${schema}`) })
  assert.equal(await commands.ok('consume copy --value-format hex'), '0202ff0200\n')
})
