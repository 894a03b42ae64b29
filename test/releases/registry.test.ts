/**
 * A directory of the first release with a schema registry. It has the schemas below, a fourth one that was deleted
 * permanently, the level FULL, and the topic `orders`, which validates the ids of its values.
 */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startBroker } from '#src/index.js'
import { unpackedFolder } from '../support/system/scratch-folder.js'
import { webCall } from '../support/web-call.js'

const SCHEMAS = [
  ['orders-value', 'AVRO', '"int"'],
  ['json', 'JSON', '{ "type": "object" }'],
  ['proto', 'PROTOBUF', 'syntax = "proto3"; message A { int32 a = 1; }'],
]

test('the registry finds its schemas, continues their ids and validates records', async t => {
  const path = unpackedFolder(t, 'test/releases/registry.tar.gz')
  await using kafka = await startBroker({ dataDirectory: path, registry: true, console: true })
  const ask = async (url: string, body?: object) => (await webCall(kafka.registryUrl + url, {}, body)).body
  for (const [at, [subject, schemaType, schema]] of SCHEMAS.entries()) {
    assert.equal((await ask(`/subjects/${subject}`, { schemaType, schema })).id, at + 1)
  }
  assert.equal((await ask('/subjects/new/versions', { schema: '"long"' })).id, 5)
  assert.equal((await ask('/config')).compatibilityLevel, 'FULL')
  await kafka.produce('orders', { value: Buffer.from([0, 0, 0, 0, 1, 2]) })
  await assert.rejects(kafka.produce('orders', { value: Buffer.from([0, 0, 0, 0, 2, 2]) }), /INVALID_RECORD/)
  assert.equal((await fetch(kafka.consoleUrl!, { method: 'HEAD' })).status, 200)
})
