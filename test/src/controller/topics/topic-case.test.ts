import assert from 'node:assert/strict'
import { type TestContext, test } from 'node:test'
import { ErrorCode } from '#protocol/errors.js'
import { CreateTopics } from '#protocol/messages/create-topics.js'
import { DeleteTopics } from '#protocol/messages/delete-topics.js'
import { Metadata } from '#protocol/messages/metadata.js'
import { ZERO_UUID } from '#protocol/schema.js'
import { SimDisk, type SimSystem } from '../../../support/disks/sim-disk.js'
import { startVirtualNode } from '../../../support/virtual-node.js'

const INVALID = ErrorCode.INVALID_TOPIC_EXCEPTION
const REASON =
  "Topic 'orders' collides with topic 'Orders': the file system of the log directories ignores case, so both would " +
  'use the same folders.'

async function nodeOn(t: TestContext, system: SimSystem) {
  const node = await startVirtualNode(t, { 'log.dirs': '/data' }, new SimDisk(system))
  const client = node.connect()
  const results = async (names: readonly string[], validateOnly = false) => {
    const topics = names.map(name => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }))
    return (await node.ask(client, CreateTopics, 7, { topics, timeoutMs: 60_000, validateOnly })).topics
  }
  const codes = async (names: readonly string[], validateOnly = false) =>
    (await results(names, validateOnly)).map(({ errorCode }) => errorCode)
  return { node, client, results, codes }
}

test('a disk that tells cases apart has both topics', async t => {
  const { codes } = await nodeOn(t, 'posix')
  assert.deepEqual(await codes(['Orders', 'orders', '__Consumer_Offsets']), [0, 0, 0])
})

test('a disk that ignores case refuses the second topic with the reason, until the first is deleted', async t => {
  const { node, client, results, codes } = await nodeOn(t, 'windows')
  assert.deepEqual(await codes(['Orders', 'orders'], true), [0, INVALID])
  assert.deepEqual(await codes(['Orders', 'ORDERS']), [0, INVALID])
  assert.equal((await results(['orders']))[0]!.errorMessage, REASON)
  assert.deepEqual(await codes(['Orders']), [ErrorCode.TOPIC_ALREADY_EXISTS])
  await node.ask(client, DeleteTopics, 5, { topicNames: ['Orders'], timeoutMs: 60_000 })
  assert.deepEqual(await codes(['orders']), [0])
})

test('no topic takes the folders of the metadata log, or of an internal topic that does not exist yet', async t => {
  const { codes } = await nodeOn(t, 'windows')
  assert.deepEqual(await codes(['__Cluster_Metadata', '__Transaction_State']), [INVALID, INVALID])
})

test('automatic creation fails at once, and the log has the reason', async t => {
  const { node, client, codes } = await nodeOn(t, 'windows')
  await codes(['Orders'])
  const request = { topics: [{ name: 'orders', topicId: ZERO_UUID }], allowAutoTopicCreation: true }
  assert.equal((await node.ask(client, Metadata, 12, request)).topics[0]!.errorCode, INVALID)
  assert.deepEqual(node.warnings(), [`cannot create a topic automatically: ${REASON}`])
})
