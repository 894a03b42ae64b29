import assert from 'node:assert/strict'
import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { type TestContext, test } from 'node:test'
import { Fetch } from '#protocol/messages/fetch.js'
import { ListOffsets } from '#protocol/messages/list-offsets.js'
import { batchPositions } from '#protocol/records/batch.js'
import { offsetName } from '#storage/file-names.js'
import { suspectOffset } from '#storage/integrity/checked-batches.js'
import { waitFor } from '../../support/wait.js'
import { TieredNode } from '../tiered/tasks/tiered-node.js'

const KEEPS_LOCAL = { 'local.retention.bytes': -2 }
const PAUSED = { 'remote.log.copy.disable': true }

const zeroSome = (path: string) => writeFileSync(path, readFileSync(path).fill(7, 200, 300))

/** Stops the node, changes the segment with this offset, and starts the node. */
async function restartWith(node: TieredNode, change: (path: string) => void, options = {}, offset = 1): Promise<void> {
  const path = `${node.partition.log.directoryPath}/${offsetName(offset)}.log`
  await node.broker.stop()
  change(path)
  await node.start(options)
}

/** Lets the node's disk report that a fifth of it is free. */
function fillDisk(t: TestContext, node: TieredNode): void {
  t.mock.method(node.partition.log.io.disk, 'space', () => ({ totalBytes: 5e11, usableBytes: 1e11 }))
}

/** Returns a node that has three segments on its disk and in the store. */
async function withUploads(t: TestContext): Promise<TieredNode> {
  const node = await TieredNode.start(t, {}, KEEPS_LOCAL)
  await node.fill(3)
  await waitFor('all is uploaded', () => node.partition.log.highestRemoteOffset === 2)
  return node
}

test('a tiered replica that has lost its folder reports the offsets that it uses again', async t => {
  const node = await withUploads(t)
  const { logEndOffset, directoryPath } = node.partition.log
  await restartWith(node, () => rmSync(directoryPath, { recursive: true }))
  const { repairs } = node.broker.parts!.broker!.additions.repairs.status()
  assert.deepEqual(repairs[0]?.givenUp, [{ fromOffset: 0, toOffset: logEndOffset }])
})

for (const [name, config, options] of [
  ['uploads on', {}, {}],
  ['uploads off', PAUSED, {}],
  ['repairs disabled', {}, { 'log.repair.enable': false }],
] as const) {
  test(`a lost first segment that is uploaded is read from the store, with ${name}`, async t => {
    const node = await withUploads(t)
    await node.alter(config)
    await restartWith(node, rmSync, options, 0)
    await waitFor('the segment leaves the local log', () => node.partition.log.localStartOffset === 1)
    assert.deepEqual(
      { start: node.partition.log.logStartOffset, errors: node.messages('error') },
      { start: 0, errors: '' },
    )
  })
}

for (const [name, change] of [
  ['lost', rmSync],
  ['damaged', zeroSome],
] as const) {
  test(`the files stay if an uploaded segment is ${name}, until local retention is due`, async t => {
    const node = await withUploads(t)
    await restartWith(node, change)
    suspectOffset(node.partition.log, 1)
    await waitFor('the repair has given up', () => node.partition.isBeyondRepair)
    node.broker.parts!.broker!.replicas.retention.enforce(node.partition)
    const [{ reason = '' } = {}] = node.broker.parts!.broker!.additions.repairs.status().damaged
    assert.match(reason, /The object store has a copy: .* local\.retention\.bytes/)
    assert.equal(node.partition.log.localStartOffset, 0)

    await node.alter({ 'local.retention.bytes': 0 })
    await node.moved()
    assert.equal(node.partition.log.logStartOffset, 0)
  })
}

test('local retention sets a damaged segment aside, and goes on, if the store has lost its copy', async t => {
  const node = await withUploads(t)
  await restartWith(node, zeroSome)
  suspectOffset(node.partition.log, 1)
  await waitFor('the repair has given up', () => node.partition.isBeyondRepair)
  for (const key of node.bucket.keys()) if (key.includes(`/${offsetName(1)}-`)) node.bucket.objects.delete(key)
  await node.alter({ 'local.retention.bytes': 0 })
  await node.moved()
  const kept = node.partition.directory.setAside.entries.map(({ startOffset, endOffset }) => [startOffset, endOffset])
  assert.deepEqual(kept, [[1, 2]])
})

test('a flipped bit that waits for an operator holds uploads back only until the disk gets full', async t => {
  const node = await TieredNode.start(t, {}, { ...KEEPS_LOCAL, ...PAUSED })
  await node.fill(3)
  await restartWith(node, path => writeFileSync(path, readFileSync(path).fill(1, 200, 201)), {
    'log.repair.enable': false,
  })
  fillDisk(t, node)
  await node.alter({ 'remote.log.copy.disable': false, 'local.retention.bytes': 0 })
  await node.moved()
  assert.match(node.messages('error'), /uploaded a damaged segment/)
})

test('a lost segment that is not uploaded is skipped', async t => {
  const node = await TieredNode.start(t, {}, { ...KEEPS_LOCAL, ...PAUSED })
  await node.fill(3)
  await restartWith(node, rmSync)
  await waitFor('the loss is reported', () => node.messages('error').includes('consumers now skip'))
  assert.equal(node.partition.log.localStartOffset, 0)
})

/** Returns a node whose uploads wait at offset 1, which nothing can repair. */
async function withHopelessSegment(t: TestContext): Promise<TieredNode> {
  const node = await TieredNode.start(t, {}, { ...KEEPS_LOCAL, ...PAUSED })
  await node.fill(3, Date.now() - 60_000)
  await restartWith(node, zeroSome)
  await node.alter({ 'remote.log.copy.disable': false })
  await waitFor('the repair has given up', () => node.partition.isBeyondRepair)
  assert.deepEqual(node.storedOffsets, [0])
  return node
}

for (const limit of ['local.retention.bytes', 'local.retention.ms']) {
  test(`a segment that nothing can repair is uploaded from a full disk once ${limit} is exceeded`, async t => {
    const node = await withHopelessSegment(t)
    fillDisk(t, node)
    await node.alter({ [limit]: 0 })
    await waitFor('the segment leaves the local log', () => node.partition.log.localStartOffset > 1)
    await waitFor('all is uploaded', () => node.storedOffsets.length === 3)
    assert.match(node.messages('error'), /uploaded a damaged segment/)
  })
}

for (const [name, from, to] of [
  ['header', 0, 100],
  ['value', 200, 300],
] as const) {
  test(`the store serves only the intact batches of a segment with a damaged ${name} and no indexes`, async t => {
    const node = await TieredNode.start(t, {}, { ...KEEPS_LOCAL, ...PAUSED })
    for (let offset = 0; offset < 5; offset++) await node.fill(1, 1000 + offset, 2)
    const { log } = node.partition
    log.roll(Date.now())
    await log.sync()
    const [stem, at] = [`${log.directoryPath}/${offsetName(0)}`, (2 * log.size) / 5]
    writeFileSync(`${stem}.log`, readFileSync(`${stem}.log`).fill(7, at + from, at + to))
    for (const suffix of ['.index', '.timeindex']) rmSync(stem + suffix)
    fillDisk(t, node)
    await node.alter({ 'remote.log.copy.disable': false, 'local.retention.bytes': 0 })
    await node.moved()

    const { broker } = node
    const fetch = async (fetchOffset: number) => {
      const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1_000_000 }]
      const topics = [{ topic: 'orders', topicId: node.partition.topic.id, partitions }]
      const { responses } = await broker.call(broker.nodeId, Fetch, { maxWaitMs: 60_000, minBytes: 1, topics })
      const { errorCode, records } = responses[0]!.partitions[0]!
      return errorCode === 0 ? [...batchPositions(Buffer.from(records!))].length : 'error'
    }
    const find = async (timestamp: number) => {
      const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, timestamp }] }]
      const answer = await broker.call(broker.nodeId, ListOffsets, { replicaId: -1, topics, timeoutMs: 60_000 })
      return answer.topics[0]!.partitions[0]!.offset
    }
    assert.deepEqual(await Promise.all([0, 1, 2, 3, 4].map(fetch)), [2, 1, 'error', 2, 1])
    assert.deepEqual(await Promise.all([1001, 1002, 1003, 1004].map(find)), [1, -1, 3, 4])
  })
}
