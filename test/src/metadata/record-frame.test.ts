import assert from 'node:assert/strict'
import { test } from 'node:test'
import { messageCodec } from '#protocol/codec.js'
import { ProtocolError } from '#protocol/errors.js'
import { METADATA_RECORDS } from '#protocol/internal/metadata-records.js'
import type { Message } from '#protocol/schema.js'
import { Writer } from '#protocol/writer.js'
import type { MetadataRecord } from '#src/metadata/record.js'
import { decodeFrame, encodeFrame } from '#src/metadata/record-frame.js'

test("a frame has the same bytes as Kafka's", () => {
  const record: MetadataRecord = {
    type: 'FeatureLevelRecord',
    version: 0,
    value: { name: 'group.version', featureLevel: 1 },
  }
  const bytes = Buffer.from('010c000e67726f75702e76657273696f6e000100', 'hex')
  assert.deepEqual(encodeFrame(record), bytes)
  assert.deepEqual(decodeFrame(bytes), record)
})

test('every record in every version survives encoding and decoding', () => {
  for (const schema of METADATA_RECORDS as readonly Message[]) {
    for (let version = schema.versions.from; version <= schema.versions.to; version++) {
      const writer = new Writer()
      messageCodec(schema, version).write(writer, {})
      const frame = Buffer.concat([Buffer.from([1, schema.key, version]), writer.toBuffer()])
      const record = decodeFrame(frame)
      assert.equal(record.type, schema.name)
      assert.equal(record.version, version)
      assert.deepEqual(encodeFrame(record), frame)
    }
  }
})

for (const [what, hex] of [
  ['frame version 0', '000c000e67726f75702e76657273696f6e000100'],
  ['frame version 2', '020c000e67726f75702e76657273696f6e000100'],
  ['a type that nobody has had', '0106000000'],
  ['a type of a later version', '016300'],
  ['a version of a later version', '010c010e67726f75702e76657273696f6e000100'],
  ['bytes left over', '010c000e67726f75702e76657273696f6e00010000'],
  ['bytes missing', '010c000e67726f75702e7665727369'],
  ['nothing', ''],
] as const) {
  test(`a frame with ${what} is rejected`, () => {
    assert.throws(() => decodeFrame(Buffer.from(hex, 'hex')), ProtocolError)
  })
}
