/** Cases for the files of pandas, DuckDB and LibreOffice. They run with stored samples, and with the real programs. */
import assert from 'node:assert/strict'
import { startBroker } from '#src/index.js'
import { commandsFor } from '../../cli/admin/run.js'
import { record } from '../formats/examples.js'

const DATE = { type: 'int', logicalType: 'date' }
const TIMESTAMP = { type: 'long', logicalType: 'timestamp-millis' }
const ROW = record('Row', {
  ...{ name: ['null', 'string'], paid: ['null', 'boolean'], count: ['null', 'int'], id: 'long', zip: 'string' },
  ...{ rate: 'double', third: 'double', gap: ['null', 'double'], day: DATE },
})
const COLUMNS = {
  name: ['ink', 'Grüße, "x"\ty', null],
  paid: [true, false, null],
  count: [7, -3, null],
  id: ['9007199254740993n', '9223372036854775807n', '1n'],
  zip: ['01067', '80331', '00501'],
  rate: [0.5, 1e-5, 2.5e-20],
  third: [1 / 3, -12.55, 2.5e22],
  gap: [1.5, null, 2],
  day: ['2025-01-01', '2025-01-02', '2025-01-31'],
}
const TABLES = [
  ...['csv', 'tsv', 'json', 'jsonl'].flatMap(extension => [`pandas.${extension}`, `duckdb.${extension}`]),
  ...['pandas-german.csv', 'libreoffice.csv', 'libreoffice.tsv'],
]

type Schema = NonNullable<NonNullable<Parameters<typeof startBroker>[0]>['schemas']>[string]

/** Starts a broker with the topic `t`, whose values have the schema if there is one. */
async function startTopic(schema?: Schema) {
  const topics = { t: { config: { 'retention.ms': -1 } } }
  const kafka = await startBroker({ topics, schemas: schema === undefined ? {} : { 't-value': schema } })
  return {
    ...commandsFor(kafka, { OTTLA_REGISTRY: kafka.registryUrl! }),
    [Symbol.asyncDispose]: () => kafka.close(),
  }
}

/** Imports a file, and returns its values by column. An id that is a JSON number is given as its digits and an n. */
async function importFile(file: string, schema?: Schema) {
  await using topic = await startTopic(schema)
  const { status, stderr } = await topic.run(`produce t --file ${file}`)
  const lines = (await topic.ok('consume t --value-format auto')).split('\n').slice(0, -1)
  const rows = lines.map(line => JSON.parse(line.replace(/"id":(\d+)/, '"id":"$1n"')))
  const columns = Object.fromEntries(Object.keys(rows[0] ?? {}).map(name => [name, rows.map(row => row[name])]))
  return { status, stderr, columns }
}

async function checkTable(folder: string, file: string): Promise<void> {
  const isCsv = file.endsWith('sv')
  const hasFifteenDigits = /^(libreoffice|pandas\.json)/.test(file)
  const typed = { ...COLUMNS, third: hasFifteenDigits ? COLUMNS.third.with(0, 0.333333333333333) : COLUMNS.third }
  const withSchema = await importFile(`${folder}/${file}`, ROW)
  assert.deepEqual([withSchema.status, withSchema.columns], [0, typed], withSchema.stderr)

  const { columns, stderr } = await importFile(`${folder}/${file}`)
  assert.deepEqual(columns, {
    ...typed,
    ...(isCsv && { name: typed.name.with(2, ''), id: typed.id.map(id => id.slice(0, -1)) }),
    ...(file.startsWith('pandas.json') && { day: typed.day.map(day => `${day}T00:00:00.000`) }),
  })
  assert.deepEqual(stderr.match(/the column \w+ is read as text/g), isCsv ? ['the column id is read as text'] : null)
}

async function checkSpecialValues(file: string): Promise<void> {
  const typed = await importFile(`${file} --timestamp-column time`, record('R', { time: TIMESTAMP, gap: 'double' }))
  const expected = { time: Array(3).fill('2025-01-31T12:00:00.250Z'), gap: [1.5, '-Infinity', 'NaN'] }
  assert.deepEqual(typed.columns, expected, typed.stderr)
  assert.match((await importFile(file)).stderr, /the column gap is read as text, because -inf is no plain number/)
}

async function checkRefused(file: string, reason: RegExp, schema?: Schema): Promise<void> {
  const { status, stderr } = await importFile(file, schema)
  assert.match(stderr, reason)
  assert.notEqual(status, 0)
}

/** Lists the checks of the files in a folder, by name. */
export function importCases(folder: string): Map<string, () => Promise<void>> {
  const cases = new Map<string, () => Promise<void>>()
  for (const file of TABLES)
    cases.set(`${file} keeps its types, with and without a schema`, () => checkTable(folder, file))
  for (const file of ['pandas-special.csv', 'duckdb-special.csv']) {
    cases.set(`${file} keeps times with a zone, NaN and infinity`, () => checkSpecialValues(`${folder}/${file}`))
  }
  for (const file of ['pandas-rounded.csv', 'libreoffice-rounded.csv']) {
    const schema = 'syntax = "proto3"; message R { string name = 1; int64 id = 2; }'
    cases.set(`the id in ${file} is refused`, () => checkRefused(`${folder}/${file}`, /line 2: id: .* rounded/, schema))
  }
  return cases.set("DuckDB's -Infinity is refused, because it is no JSON", () =>
    checkRefused(`${folder}/duckdb-special.json`, /line 2: /),
  )
}

const PAYMENTS = [
  '{"amount":12.55,"id":9007199254740993,"rate":1e-7,"paid":true,"day":"2025-01-31","note":"=1+1"}',
  '{"amount":-3.25,"id":-5,"rate":-2.5e+22,"paid":false,"day":"2025-02-01","note":"-5"}',
  '{"amount":7.00,"id":1738324800000,"rate":null,"paid":true,"day":"2025-02-02","note":"Grüße"}',
]
export const PAYMENT_SCHEMAS: Readonly<Record<string, Schema | undefined>> = {
  JSON: undefined,
  Avro: record('Payment', {
    amount: { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 },
    ...{ id: 'long', rate: ['null', 'double'], paid: 'boolean', day: DATE, note: 'string' },
  }),
  Protobuf: `syntax = "proto3"; import "confluent/type/decimal.proto"; import "google/type/date.proto";
    message Payment {
      confluent.type.Decimal amount = 1; int64 id = 2; optional double rate = 3; bool paid = 4;
      google.type.Date day = 5; string note = 6;
    }`,
}

/** Writes lines as values, and returns what `consume --columns` prints. By default, these are three payments. */
export async function exportColumns(
  schema: Schema | undefined,
  lines = PAYMENTS,
  columns = 'value.amount,value.id,value.rate,value.paid,value.day,value.note',
): Promise<string> {
  await using topic = await startTopic(schema)
  await topic.ok('produce t', { input: lines.join('\n') })
  return await topic.ok(`consume t --columns ${columns}`)
}
