/**
 * Logical types, unions and references in both directions. Ottla encodes each value, and must print it again. A client
 * has the same values in the types of its language: its serializer must give Ottla's bytes, and its deserializer must
 * read them. `COMPAT_PLAN` has the `url` of the registry, the `topic` and the `payloads` in hexadecimal.
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { RecordCodec } from '#src/serde/record-codec.js'
import { remoteRegistry } from '#src/serde/registry/remote-registry.js'
import { SchemaCache, SchemaLookup } from '#src/serde/registry/schema-lookup.js'
import { check, type SuiteContext } from '../../harness/checks.js'
import { record } from '../../src/serde/formats/examples.js'
import { registryJson } from '../../support/registry/registry-request.js'
import { compatDirectory } from '../broker.js'
import { type ClientProgram, runClientProgram } from '../suite.js'

const TOPIC = 'values'
const logical = (type: string, logicalType: string, more = {}) => ({ type, logicalType, ...more })

const MONEY = record('shop.Money', { amount: logical('bytes', 'decimal', { precision: 30, scale: 2 }) })
const VALUE = record('shop.Value', {
  id: 'long',
  price: 'shop.Money',
  rate: logical('fixed', 'decimal', { name: 'Rate', size: 4, precision: 8, scale: 4 }),
  day: logical('int', 'date'),
  time: logical('int', 'time-millis'),
  fineTime: logical('long', 'time-micros'),
  at: logical('long', 'timestamp-millis'),
  fineAt: ['null', logical('long', 'timestamp-micros')],
  local: logical('long', 'local-timestamp-millis'),
  uuid: logical('string', 'uuid'),
  raw: 'bytes',
  ratio: 'double',
  state: { type: 'enum', name: 'State', symbols: ['PAID', 'FAILED'] },
  extras: { type: 'map', values: ['null', 'string', logical('int', 'date'), 'shop.Money'] },
})

const TEXTS = [
  `{"id":1,"price":{"amount":12.50},"rate":1.0825,"day":"2026-12-24","time":"09:30:00","fineTime":"09:30:00.000001",
  "at":"2025-01-31T12:00:00.500Z","fineAt":null,"local":"2025-01-31T13:00:00",
  "uuid":"123e4567-e89b-12d3-a456-426614174000","raw":{"text":"Müller"},"ratio":0.1,"state":"PAID",
  "extras":{"a":null,"b":{"string":"2025-01-31"},"c":{"int":"2025-01-31"},"d":{"shop.Money":{"amount":-0.05}}}}`,
  `{"id":-4503599627370495,"price":{"amount":-9999999999999999999999999999.99},"rate":-0.0001,"day":"0001-01-01",
  "time":"23:59:59.999","fineTime":"00:00:00","at":"1969-12-31T23:59:59.999Z","fineAt":"2100-02-28T00:00:00.000001Z",
  "local":"1900-03-01T00:00:00","uuid":"00000000-0000-0000-0000-000000000000","raw":{"hex":"00ff"},"ratio":-0,
  "state":"FAILED","extras":{}}`,
].map(text => text.replace(/\s/g, ''))
// The serializer for JavaScript has no long beyond 2 ** 53.
const PYTHON_TEXT = TEXTS[1]!.replace('-4503599627370495', '-9223372036854775808')

export async function checkAvroValues(
  context: SuiteContext,
  { python, confluentinc }: Readonly<Record<string, ClientProgram>>,
  url: string,
): Promise<void> {
  await registryJson(`${url}/subjects/money/versions`, { schema: JSON.stringify(MONEY) })
  const references = [{ name: 'shop.Money', subject: 'money', version: 1 }]
  await registryJson(`${url}/subjects/${TOPIC}-value/versions`, { schema: JSON.stringify(VALUE), references })
  const registry = remoteRegistry({ urls: [url], credentials: null, tls: null }, new AbortController().signal)
  const codec = new RecordCodec(TOPIC, new SchemaLookup(registry, new SchemaCache()))
  const payloads: string[] = []
  await check(context, 'Ottla prints the Avro values that it has encoded', async () => {
    for (const text of [...TEXTS, PYTHON_TEXT]) {
      const written = { key: null, value: await codec.encode({ format: 'schema', text }, 'value'), headers: [] }
      await codec.load(written)
      assert.equal(codec.content(written, 'value')?.text, text)
      payloads.push(Buffer.from(written.value).toString('hex'))
    }
  })
  const env = { COMPAT_PLAN: JSON.stringify({ url, topic: TOPIC, payloads }) }
  const script = join(compatDirectory, 'clients', 'confluent', 'avro_values.py')
  await Promise.all([
    runClientProgram('avro-values-python', context, { ...python!, args: ['-B', script], env }),
    runClientProgram('avro-values-confluentinc', context, { ...confluentinc!, args: ['avro-values.mjs'], env }),
  ])
}
