/**
 * Protobuf and JSON Schema in both directions. A client has the values in the types of its language. Its serializers
 * register their own schemas and write the values. Ottla must print them as people read them, and encode that text to
 * the same bytes. The client's deserializers then read a value that was edited in that text.
 *
 * `COMPAT_PLAN` has the `url` of the registry, a `topic` prefix, the `descriptors`, the `jsonSchemas`, and the `file`
 * through which the payloads pass in hexadecimal. Its `action` is `write` or `read`.
 */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { protobufFormat } from '#src/serde/formats/protobuf/format.js'
import { RecordCodec, toInput } from '#src/serde/record-codec.js'
import { remoteRegistry } from '#src/serde/registry/remote-registry.js'
import { SchemaCache, SchemaLookup } from '#src/serde/registry/schema-lookup.js'
import { check, type SuiteContext, temporaryFolder } from '../../harness/checks.js'
import { compatDirectory } from '../broker.js'
import { type ClientProgram, runClientProgram } from '../suite.js'

const IMPORTS = 'protobuf/timestamp protobuf/duration protobuf/wrappers protobuf/any type/date type/money'.split(' ')
const CUSTOMER = 'syntax = "proto3"; package shop; message Customer { string full_name = 1; }'
const EVENTS = `syntax = "proto3"; package shop; import "customer.proto"; import "confluent/type/decimal.proto";
  ${IMPORTS.map(name => `import "google/${name}.proto";`).join(' ')}
  message Unused {}
  message Events {
    message Payment {
      int64 id = 1;
      Customer customer = 2;
      confluent.type.Decimal amount = 3;
      google.protobuf.Timestamp paid_at = 4;
      google.protobuf.Duration took = 5;
      google.type.Date due = 6;
      google.type.Money fee = 7;
      google.protobuf.UInt64Value limit = 8;
      State state = 9;
      oneof method { string card = 10; bytes token = 11; }
      optional bool gift = 12;
      repeated double ratios = 13;
      map<sint32, Customer> helpers = 14;
      google.protobuf.Any extra = 15;
    }
  }
  enum State { PAID = 0; FAILED = 1; }`

const JSON_SCHEMAS = {
  customer: JSON.stringify({ $id: 'customer.json', type: 'object', properties: { name: { type: 'string' } } }),
  payment: JSON.stringify({
    title: 'Payment',
    type: 'object',
    properties: { id: { type: 'integer' }, customer: { $ref: 'customer.json' }, amount: { type: 'number' } },
    additionalProperties: false,
  }),
}

const TEXTS = {
  PROTOBUF: [
    `{"id":"9007199254740993","customer":{"fullName":"Müller"},"amount":100.50,"paidAt":"2025-01-31T12:00:00.500Z",
    "took":"-1.500s","due":"2024-02-29","fee":{"currencyCode":"EUR","amount":-0.25},"limit":"18446744073709551615",
    "state":"FAILED","token":{"hex":"00ff"},"gift":false,"ratios":[0.1,-0,"Infinity"],"helpers":{"-7":{"fullName":""}},
    "extra":{"@type":"type.googleapis.com/shop.Customer","fullName":"Ada"}}`.replace(/\s/g, ''),
    '{"id":"0","amount":-99999999999999999999.99,"state":7,"card":"","ratios":[],"helpers":{}}',
  ],
  JSON: ['{"id":1,"customer":{"name":"Müller"},"amount":100.5}'],
}

function descriptorOf(text: string): string {
  return protobufFormat
    .parse(text, { references: [{ name: 'customer.proto', text: CUSTOMER }] })
    .formatted('serialized')
}

export async function checkProtobufValues(
  context: SuiteContext,
  { python, confluentinc }: Readonly<Record<string, ClientProgram>>,
  url: string,
): Promise<void> {
  const script = join(compatDirectory, 'clients', 'confluent', 'protobuf_values.py')
  const clients = {
    python: { ...python!, args: ['-B', script] },
    confluentinc: { ...confluentinc!, args: ['protobuf-values.mjs'] },
  }
  const descriptors = { 'customer.proto': descriptorOf(CUSTOMER), 'events.proto': descriptorOf(EVENTS) }
  const folder = temporaryFolder(context, 'values')
  for (const [topic, program] of Object.entries(clients)) {
    const file = join(folder, `${topic}.json`)
    const run = (action: string) => {
      const plan = { url, topic, descriptors, jsonSchemas: JSON_SCHEMAS, file, action }
      const env = { COMPAT_PLAN: JSON.stringify(plan) }
      return runClientProgram(`protobuf-values-${topic}-${action}`, context, { ...program, env })
    }
    await run('write')
    await check(context, `Ottla prints what ${topic} wrote, and encodes it to the same bytes`, () =>
      editPayloads(url, topic, file),
    )
    await run('read')
  }
}

/** Checks the payloads in the file, and replaces the first of each format by one with another amount. */
async function editPayloads(url: string, topic: string, file: string): Promise<void> {
  const registry = remoteRegistry({ urls: [url], credentials: null, tls: null }, new AbortController().signal)
  const payloads: Record<string, string[]> = JSON.parse(readFileSync(file, 'utf8'))
  for (const [type, texts] of Object.entries(TEXTS)) {
    const codec = new RecordCodec(`${topic}-${type}`, new SchemaLookup(registry, new SchemaCache()))
    for (const [index, text] of texts.entries()) {
      const record = { key: null, value: Buffer.from(payloads[type]![index]!, 'hex'), headers: [] }
      await codec.load(record)
      const content = codec.content(record, 'value')!
      assert.deepEqual([content.format, content.text], [type, text], content.problem)
      const encoded = async (json: string) =>
        Buffer.from(await codec.encode({ ...toInput(content), text: json }, 'value'))
      // Python's JSON has spaces and escapes, which an export keeps beside the readable form.
      if (type !== 'JSON' || topic !== 'python') assert.deepEqual(await encoded(text), record.value)
      payloads[type]![index] = (await encoded(text.replace('"amount":100.5', '"amount":99.7'))).toString('hex')
    }
  }
  writeFileSync(file, JSON.stringify(payloads))
}
