import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { buildBatch } from '#protocol/records/build.js'
import { encodeRecord } from '#src/serde/registry/stored/encode.js'
import type { RegistryRecord } from '#src/serde/registry/stored/records.js'
import { ORIGIN_HEADER, SchemasReader } from '#src/tools/transfer/schemas-reader.js'
import { ModelCluster } from '../backup/model-cluster.js'

function schemaOf(subject: string) {
  const value = { id: subject.charCodeAt(0), schemaType: 'AVRO', schema: '"int"', references: [], deleted: false }
  return { type: 'SCHEMA', subject, version: 1, value } as const
}

function setUp() {
  const cluster = Object.assign(new ModelCluster(), { responseBytes: 1 })
  const create = () => Object.assign(cluster.create('_schemas')[0]!, { leader: 0 })
  create()
  const log = () => cluster.topics.get('_schemas')!.logs[0]!
  const write = (record: RegistryRecord, origin?: string) => {
    const headers = origin ? [{ key: ORIGIN_HEADER, value: Buffer.from(origin) }] : []
    log().append(buildBatch({ records: [{ ...encodeRecord(record), timestamp: 1, headers }] }))
  }
  const reader = new SchemasReader(cluster.client, '_schemas')
  const read = () => reader.read().then(() => [...reader.log.content.subjectNames()].join())
  return { cluster, create, log, write, reader, read }
}

test('a reader replays the topic from its start offset, and needs one request if nothing has changed', async () => {
  const { cluster, log, write, reader, read } = setUp()
  for (const subject of 'abc') write(schemaOf(subject))
  log().start = 1
  assert.equal(await read(), 'b,c')
  const [{ revision }, requests] = [reader, [] as string[]]
  cluster.before = api => requests.push(api)
  assert.deepEqual([await read(), requests.length, reader.revision], ['b,c', 1, revision])
  write(schemaOf('d'))
  assert.deepEqual([await read(), reader.revision > revision], ['b,c,d', true])
})

test('a reader begins again if the topic is truncated, replaced or deleted', async () => {
  const { cluster, create, log, write, reader, read } = setUp()
  for (const subject of 'ab') write(schemaOf(subject), 'source')
  await read()
  log().truncate(1)
  assert.deepEqual([await read(), reader.findOrigin(schemaOf('b'))], ['a', undefined])
  create()
  for (const subject of 'xy') write(schemaOf(subject))
  assert.equal(await read(), 'x,y')
  cluster.topics.clear()
  assert.deepEqual([await read(), reader.partition], ['', null])
  const { revision } = reader
  assert.deepEqual([await read(), reader.revision], ['', revision])
})

test('a read fails while the leader is missing, is not sure of its end, or sends nothing', async () => {
  const [leaderless, unsure, silent] = [setUp(), setUp(), setUp()]
  leaderless.log().leader = -1
  await assert.rejects(leaderless.read(), /LEADER_NOT_AVAILABLE/)
  await unsure.read()
  unsure.log().epoch++
  unsure.cluster.errorOf = api => (api === 'ListOffsets' ? ErrorCode.OFFSET_NOT_AVAILABLE : 0)
  silent.write(schemaOf('a'))
  silent.log().isSilent = () => true
  for (const { read } of [unsure, silent]) await assert.rejects(read(), /OFFSET_NOT_AVAILABLE/)
})

test('an entry has its origin until it is changed here, removed, or its subject is deleted', async () => {
  const { write, reader, read } = setUp()
  for (const subject of 'abcd') write(schemaOf(subject), 'source')
  write(schemaOf('b'))
  write({ ...schemaOf('c'), value: null }, 'source')
  write({ type: 'DELETE_SUBJECT', subject: 'd', version: 1 } as RegistryRecord)
  await read()
  assert.equal([...'abcd'].map(subject => reader.findOrigin(schemaOf(subject))).join(), 'source,,,')
})

test('a reader stops at more than 512 MiB of schemas', async () => {
  const { write, reader, read } = setUp()
  await read()
  const readAt = (bytes: number) => {
    Object.defineProperty(reader.log.inventory, 'bytes', { get: () => bytes, set() {}, configurable: true })
    write(schemaOf('a'))
    return read()
  }
  assert.equal(await readAt(512 * 2 ** 20), 'a')
  await assert.rejects(readAt(512 * 2 ** 20 + 1), /has more than 512 MiB of schemas/)
})
