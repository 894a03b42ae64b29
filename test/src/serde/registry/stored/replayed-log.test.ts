import assert from 'node:assert/strict'
import { test } from 'node:test'
import { buildBatch } from '#protocol/records/build.js'
import { RegistryState } from '#src/serde/registry/state/registry-state.js'
import { encodeRecord } from '#src/serde/registry/stored/encode.js'
import { ReplayedLog } from '#src/serde/registry/stored/replayed-log.js'
import { keepingLogger } from '../../../../support/quiet-logger.js'
import { remove, schemaRecord } from '../../../../support/registry/schemas-topic.js'

function batchOf(baseOffset: number, ...records: { key: Buffer | null; value: Buffer | null }[]): Buffer {
  return buildBatch({ baseOffset, records: records.map(record => ({ ...record, timestamp: 1 })) })
}

function replayed(...batches: Buffer[]) {
  const log = new ReplayedLog('id', new RegistryState(), keepingLogger())
  Array.from(log.replay(Buffer.concat(batches)))
  return log
}

const [first, second] = [encodeRecord(schemaRecord('a', 41)), encodeRecord(schemaRecord('b', 42))]

test('a record keeps its id, wherever its key or value is cut off', () => {
  for (const part of ['key', 'value'] as const) {
    for (let length = 1; length < second[part]!.length; length++) {
      const { content } = replayed(batchOf(0, first, { ...second, [part]: second[part]!.subarray(0, length) }))
      assert.deepEqual([content.subjectNames(), content.idMax('.')], [['a'], 42])
    }
  }
})

test('unknown records and a damaged batch do not stop the load', () => {
  const damaged = batchOf(1, second, second).fill(0, 70, 80)
  const unknown = { key: Buffer.from('{"keytype":"NEW"}'), value: Buffer.from('{"id":999}') }
  const last = batchOf(3, unknown, { key: null, value: null }, encodeRecord(schemaRecord('c', 1)))
  const { content, offset } = replayed(batchOf(0, first), damaged, last)
  assert.deepEqual([content.subjectNames(), content.idMax('.'), offset], [['a', 'c'], 43, 6])
})

test('half of a batch is never visible', () => {
  const log = replayed()
  const seen = Array.from(log.replay(batchOf(0, first, second)), () => log.content.subjectNames().length)
  assert.deepEqual([...seen, log.content.subjectNames().length], [0, 0, 2])
})

test('a deletion saves the highest id of its context', () => {
  const { inventory } = replayed(batchOf(0, first, encodeRecord(schemaRecord(':.x:a', 7))))
  const { content } = replayed(batchOf(0, ...inventory.prepare(remove(':.x:a')().records).encoded))
  assert.deepEqual([content.idMax('.'), content.idMax('.x')], [0, 7])
})
