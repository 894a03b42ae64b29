import assert from 'node:assert/strict'
import { promises } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { type TestContext, test } from 'node:test'
import { readSchemaFile, type SchemaFile } from '#src/serde/schema-files.js'
import { folderWith } from '../../support/system/scratch-folder.js'
import { record } from './formats/examples.js'

/** Writes the files, and returns a function that reads one of them as a schema. */
function schemasIn(t: TestContext, files: Record<string, string | Buffer | object>) {
  const root = folderWith(t, files)
  return (path: string, ...importPaths: string[]) =>
    readSchemaFile(join(root, path), { importPaths: importPaths.map(folder => join(root, folder)) })
}

const outline = ({ references, uses }: SchemaFile) => [
  ...references.map(one => `${one.name}(${one.uses})`),
  `(${uses})`,
]
const shown = ({ schema }: SchemaFile, json: string) => schema.decode(schema.encode(json)).json
const refused = (message: RegExp) => ({ name: 'FormatError', message })
const proto = (text: string) => `syntax = "proto3";\n${text}`

test('imports are found next to the file, under the root of its package and on the import paths', async t => {
  const read = schemasIn(t, {
    'src/acme/shop/order.proto': proto(`package acme.shop; import "line.proto"; import "acme/common/id.proto";
      import "google/protobuf/timestamp.proto"; import "confluent/meta.proto"; import weak "gone.proto";
      import "confluent/types/decimal.proto"; import "confluent/type/variant.proto";
      message Order { Line line = 1; acme.common.Id id = 2; }`),
    'src/acme/shop/line.proto': proto('import "acme/common/id.proto"; message Line { acme.common.Id id = 1; }'),
    'src/acme/common/id.proto': proto('package acme.common; import "unit.proto"; message Id { Unit unit = 1; }'),
    'vendor/unit.proto': proto('enum Unit { PIECE = 0; }'),
  })
  const file = await read('src/acme/shop/order.proto', 'vendor')
  assert.deepEqual(outline(file), [
    'unit.proto()',
    'acme/common/id.proto(unit.proto)',
    'line.proto(acme/common/id.proto)',
    '(acme/common/id.proto,line.proto)',
  ])
  assert.equal(shown(file, '{"id":{}}'), '{"id":{"unit":"PIECE"}}')
  await assert.rejects(read('src/acme/shop/order.proto'), refused(/id\.proto: the import "unit\.proto" is not in /))
})

test('an import that begins with a folder above the file is found without a matching package', async t => {
  const read = schemasIn(t, {
    'shop/v1/order.proto': proto('package com.acme; import "shop/id.proto"; message Order { Id id = 1; }'),
    'shop/id.proto': proto('message Id {}'),
  })
  assert.deepEqual((await read('shop/v1/order.proto')).uses, ['shop/id.proto'])
})

test('Avro types come from the files nearby and from the import paths', async t => {
  const read = schemasIn(t, {
    'shop/order.avsc': record('shop.Order', { to: ['null', 'Address'], price: 'money.Price', in: 'money.Currency' }),
    'shop/parts/address.avsc': record('shop.Address', { land: { type: 'array', items: 'geo.Land' } }),
    'shop/unrelated.avsc': '{ broken',
    'shop/a-customer.avsc': record('shop.Customer', { home: record('Address', {}) }),
    'geo/land.avsc': { type: 'enum', name: 'Land', namespace: 'geo', symbols: ['DE'] },
    'shop/price.avsc': record('money.Price', { in: { type: 'enum', name: 'Currency', symbols: ['EUR'] } }),
  })
  const file = await read('shop/order.avsc')
  assert.deepEqual(outline(file), [
    'geo.Land()',
    'shop.Address(geo.Land)',
    'money.Price()',
    '(shop.Address,money.Price)',
  ])
  assert.equal(
    shown(file, '{"to":null,"price":{"in":"EUR"},"in":"EUR"}'),
    '{"to":null,"price":{"in":"EUR"},"in":"EUR"}',
  )
  await assert.rejects(
    read('shop/parts/address.avsc'),
    refused(/address\.avsc: no valid .* defines the type geo\.Land/),
  )
  assert.deepEqual((await read('shop/parts/address.avsc', 'geo')).uses, ['geo.Land'])
})

test('a JSON schema refers to files by their path or their $id, and files may refer to each other', async t => {
  const read = schemasIn(t, {
    'order.json': {
      properties: { to: { $ref: 'parts/address.json' }, const: { $ref: 'https://shop.test/id#/$defs/id' } },
    },
    'parts/address.json': {
      properties: { land: { $ref: 'land.json' }, last: { $ref: '../order.json' } },
      examples: [{ $ref: 'data.json' }],
    },
    'parts/land.json': { enum: ['DE'] },
    'parts/other.json': { $id: 'https://shop.test/id', $defs: { id: { type: 'integer' } } },
  })
  const file = await read('order.json')
  assert.deepEqual(file.uses, ['parts/address.json', 'https://shop.test/id'])
  assert.equal(shown(file, '{"to":{"land":"DE"},"const":1}'), '{"to":{"land":"DE"},"const":1}')
  assert.throws(() => shown(file, '{"to":{"last":{"to":{"land":"XX"}}}}'), refused(/at \/to\/last\/to\/land/))
  assert.throws(() => shown(file, '{"const":"a"}'), refused(/at \/const/))
})

test('a byte-order mark and line endings do not change a schema', async t => {
  const text = proto('// Größe\nmessage A { string a = 1 [json_name = "größe"]; }\n')
  const forms = {
    bom: `\ufeff${text}`,
    crlf: text.replaceAll('\n', '\r\n'),
    cr: text.replaceAll('\n', '\r'),
  }
  const read = schemasIn(t, forms)
  for (const name of Object.keys(forms)) assert.equal((await read(name)).text, text, name)
})

test('the content of a .json file tells Avro from JSON Schema', async t => {
  const read = schemasIn(t, { 'a.json': record('A', {}), 'b.json': '"long"', 'c.json': { type: 'object' } })
  const files = await Promise.all(['a.json', 'b.json', 'c.json'].map(name => read(name)))
  assert.deepEqual(
    files.map(({ type }) => type),
    ['AVRO', 'AVRO', 'JSON'],
  )
})

test('an error names the file that is at fault, and the cause', async t => {
  const read = schemasIn(t, {
    'syntax.proto': proto('import "broken.proto";'),
    'broken.proto': proto('message {'),
    'a.proto': proto('import "b.proto";'),
    'b.proto': proto('import "a.proto";'),
    'types.proto': proto('message A { Missing a = 1; }'),
    'empty.proto': ' \n',
    'latin.proto': Buffer.from(proto('// Größe'), 'latin1'),
    'wide.proto': Buffer.from(proto(''), 'utf16le'),
    'user.avsc': record('User', { id: 'Id' }),
    'id-1.avsc': record('Id', { a: 'int' }),
    'id-2.avsc': record('Id', { a: 'long' }),
    'outer.avsc': record('Outer', { inner: 'Inner' }),
    'inner.avsc': { type: 'record', name: 'Inner' },
    'data.avro': 'Obj\x01',
    'response.json': { schema: '"long"', version: 1 },
    'ref.json': { $ref: 'https://shop.test/none' },
    'two.json': { allOf: [{ $ref: 'x.json' }, { $ref: 'sub/y.json' }] },
    'x.json': {},
    'sub/x.json': {},
    'sub/y.json': { $ref: 'x.json' },
  })
  const expected = {
    'none.proto': /none\.proto: there is no such file/,
    sub: /sub: it is not a file/,
    'syntax.proto': /broken\.proto:2:9: expected a word/,
    'a.proto': /use each other: .*a\.proto -> .*b\.proto -> .*a\.proto/,
    'types.proto': /types\.proto: Could not resolve type: Missing/,
    'empty.proto': /it is empty/,
    'latin.proto': /latin\.proto: it is not UTF-8 text at line 2/,
    'wide.proto': /save it as UTF-8/,
    'user.avsc': /id-1\.avsc and .*id-2\.avsc define Id differently/,
    'outer.avsc': /inner\.avsc: Record has no fields/,
    'data.avro': /an Avro data file/,
    'response.json': /save only the text in its member "schema"/,
    'ref.json': /has the path or the \$id "https:\/\/shop\.test\/none"/,
    'two.json': /"x\.json" stands for two files/,
  }
  for (const [name, message] of Object.entries(expected)) await assert.rejects(read(name), refused(message))
  await assert.rejects(read('a.proto', 'none'), refused(/none: the import path is not a folder/))
})

test('a search that finds nothing names the folders and files that it could not read', async t => {
  const read = schemasIn(t, {
    'order.avsc': record('Order', { money: 'Money' }),
    'cart.avsc': record('Cart', { line: 'Line' }),
    'order.json': { $ref: 'urn:money' },
    'broken.avsc': '{"type":',
    'open/line.avsc': record('Line', {}),
    'locked/money.avsc': record('Money', {}),
  })
  // The tests may run as root, whom no mode keeps out of a folder.
  const { opendir } = promises
  const denied = Object.assign(new Error('denied'), { code: 'EACCES' })
  const { mock } = t.mock.method(promises, 'opendir', (path: string) =>
    path.endsWith('locked') ? Promise.reject(denied) : opendir(path),
  )
  syncBuiltinESMExports()
  t.after(() => {
    mock.restore()
    syncBuiltinESMExports()
  })
  await assert.rejects(read('order.avsc'), refused(/skipped \S+broken.avsc: .*locked: the permission to read it/))
  await assert.rejects(read('order.json'), refused(/skipped \S+locked: the permission to read it/))
  assert.deepEqual((await read('cart.avsc')).uses, ['Line'])
  await assert.rejects(read('cart.avsc', 'locked'), refused(/^\S+locked: the permission to read it is missing$/))
})
