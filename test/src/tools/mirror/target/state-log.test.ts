import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { readRecords, type StoredRecord } from '#protocol/records/reader.js'
import { readLog } from '#src/tools/mirror/target/read-log.js'
import { StateReader } from '#src/tools/mirror/target/state-log.js'
import { ModelTarget, STATE_TOPIC } from './model-target.js'

const entry = (bytes = 1) => ({ key: null, value: Buffer.alloc(bytes) })

async function opened() {
  const model = new ModelTarget()
  const target = await model.open()
  const requests: string[] = []
  model.cluster.before = api => requests.push(api.replace('checking ', ''))
  const { staging, client, signal } = target
  const read = (to = staging.endOffset) => offsetsOf(staging.read(client, to, signal))
  return Object.assign(model, { target, staging, requests, read })
}

async function offsetsOf(steps: AsyncIterable<StoredRecord[]>): Promise<string[]> {
  const all: string[] = []
  for await (const records of steps) all.push(records.map(({ offset }) => offset).join())
  return all
}

test('entries that wait for a write share it, and all appends fail after one has failed', async () => {
  const { staging, writes, cluster } = await opened()
  writes.length = 0
  await Promise.all([staging.append([entry()]), staging.append([entry(), entry()])])
  assert.deepEqual([writes.length, staging.endOffset], [1, 3])
  cluster.before = () => assert.fail('refused')
  await assert.rejects(staging.append([entry()]), /refused/)
  cluster.before = () => {}
  await assert.rejects(staging.append([entry()]), /refused/)
  assert.equal(staging.endOffset, 3)
})

test('a journal reads its latest batches from memory, in steps of limited size', async () => {
  const { staging, requests, read } = await opened()
  for (const sizes of [[1, 1], [1, 1], [4 << 20], [1]]) await staging.append(sizes.map(entry))
  staging.neededOffset = 1
  assert.deepEqual([await read(), await read(3)], [['1,2,3', '4', '5'], ['1,2']])
  staging.neededOffset = 3
  await staging.append([entry()])
  assert.deepEqual([await read(), requests.includes('Fetch')], [['3', '4', '5,6'], false])
})

test('the batches that have not fitted into memory are fetched, until released ones make room', async () => {
  const { staging, requests, read } = await opened()
  for (let count = 0; count < 257; count++) await staging.append([entry()])
  staging.neededOffset = 255
  await staging.append([entry()])
  assert.deepEqual(await read(), ['255', '256', '257'])
  assert.equal(requests.filter(api => api === 'Fetch').length, 1)
})

test('a journal keeps no further batch in memory once it has 8 MiB', async () => {
  const { staging, requests, read } = await opened()
  for (const bytes of [8 << 20, 1]) await staging.append([entry(bytes)])
  staging.neededOffset = 1
  assert.deepEqual([await read(), requests.includes('Fetch')], [['1'], true])
})

test('a journal is trimmed only when its needed offset has risen', async () => {
  const { staging, writes, cluster } = await opened()
  await staging.append([entry(), entry()])
  writes.length = 0
  for (const neededOffset of [0, 1, 1]) await Object.assign(staging, { neededOffset }).trim()
  assert.equal(writes.map(({ startOffset }) => startOffset).join(), '1')
  cluster.before = () => assert.fail('refused')
  await assert.rejects(Object.assign(staging, { neededOffset: 2 }).trim(), /refused/)
})

test('a writer begins with a snapshot, and writes another when the changes have outgrown it', async () => {
  const model = await opened()
  const acls = ['a', 'a', 'b', 'c'.repeat(300_000), 'd']
  for (const acl of acls) await model.target.update(() => ({ acls: [acl] }))
  const records = model.log(STATE_TOPIC).batches.flatMap(({ bytes }) => [...readRecords(bytes, 0)])
  const snapshots = records.map(({ value }) => JSON.parse(Buffer.from(value!).toString()).isSnapshot)
  assert.deepEqual(snapshots, [true, false, false, false, true, false])
  model.cluster.before = () => assert.fail('refused')
  await assert.rejects(model.target.update(() => ({ acls: [] })))
  assert.deepEqual(model.target.state.values.acls, ['d'])
})

test('a reader reads only new changes, and begins again if they are trimmed meanwhile', async () => {
  const { target, client, cluster, requests } = await opened()
  const reader = new StateReader(client, 'm')
  await target.update(() => ({ acls: ['a'] }))
  assert.deepEqual((await reader.catchUp()).values, { acls: ['a'] })
  requests.length = 0
  await reader.catchUp()
  assert.equal(requests.includes('Fetch'), false)
  await target.update(() => ({ acls: ['b'] }))
  const refuse = (errorCode: number, times: number) => {
    cluster.errorOf = api => (api === 'Fetch' && times-- > 0 ? errorCode : 0)
    return reader.catchUp()
  }
  await assert.rejects(refuse(ErrorCode.TOPIC_AUTHORIZATION_FAILED, 1), /TOPIC_AUTHORIZATION_FAILED/)
  await assert.rejects(refuse(ErrorCode.OFFSET_OUT_OF_RANGE, 21), /OFFSET_OUT_OF_RANGE/)
  assert.deepEqual((await refuse(ErrorCode.OFFSET_OUT_OF_RANGE, 20)).values, { acls: ['b'] })
})

test('a log is read within its bounds, also across an election, and never past damage or silence', async () => {
  const model = await opened()
  const log = model.create('t')[0]!
  for (const _ of [1, 2]) log.write(['a', 'b'])
  model.cluster.responseBytes = 1
  const read = () => offsetsOf(readLog(model.client, { topic: 't', partition: 0 }, 1, 3))
  let fetches = 0
  model.cluster.errorOf = () => (++fetches === 2 ? ErrorCode.NOT_LEADER_OR_FOLLOWER : 0)
  assert.deepEqual(await read(), ['1', '2'])
  assert.deepEqual(model.requests, ['Metadata', 'Fetch', 'Fetch', 'Metadata', 'Fetch'])
  log.batches[1]!.bytes.fill(9, 17, 21)
  await assert.rejects(read(), /t-0: the batch at offset 2 is damaged/)
  log.isSilent = () => true
  await assert.rejects(read(), /OFFSET_NOT_AVAILABLE/)
})
